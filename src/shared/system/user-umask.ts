/**
 * Keeps the user's umask for everything but test data. If uids differ between hosts, agents must write into each other's data. Only the
 * process's umask can allow that without a `chmod` in each measured operation, so the launcher widens it. The agent's own files and the
 * plan's commands must not get those modes.
 */

import { orElse } from '../io-errors.ts'

/** A launcher that has widened the agent's umask names the user's own in this variable, in octal. */
export const USER_UMASK_VARIABLE = 'PACELINE_USER_UMASK'

/** Returns the mode with which an agent creates a file that isn't test data. */
export function ownFileMode(): number {
  return ownFolderMode() & 0o666
}

/** Returns the same for a folder. */
export function ownFolderMode(): number {
  return 0o777 & ~Number.parseInt(userUmask() ?? '0', 8)
}

/** Returns a line of the shell that runs `line` with the user's umask. */
export function lineWithUserUmask(line: string): string {
  const umask = userUmask()
  return umask === null ? line : `umask ${umask}; ${line}`
}

/** Returns the program and the arguments that run a command with the user's umask. */
export function commandWithUserUmask(command: string, args: readonly string[]): [string, string[]] {
  if (userUmask() === null) return [command, [...args]]
  return ['/bin/sh', ['-c', lineWithUserUmask('exec "$@"'), 'sh', command, ...args]]
}

/** Null if this process has the user's umask. */
function userUmask(): string | null {
  // Deno may forbid reading it.
  const text = orElse(() => process.env[USER_UMASK_VARIABLE], undefined) ?? ''
  return /^[0-7]{1,4}$/.test(text) ? text : null
}
