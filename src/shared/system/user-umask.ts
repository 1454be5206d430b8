/**
 * Keeps the user's umask for everything but test data. If uids differ between hosts, agents must write into each other's data. Only the
 * process's umask can allow that without a `chmod` in each measured operation, so the launcher widens it. The agent's own files and the
 * plan's commands must not get those modes.
 */

import { chmodSync, lstatSync } from 'node:fs'
import { orElse } from '../io-errors.ts'

/** A launcher that has widened the agent's umask names the user's own and the wider one in these variables, in octal. */
export const USER_UMASK_VARIABLE = 'PACELINE_USER_UMASK'
export const DATA_UMASK_VARIABLE = 'PACELINE_DATA_UMASK'

/** Returns the mode with which an agent creates a file that isn't test data. */
export function ownFileMode(): number {
  return ownFolderMode() & 0o666
}

/** Returns the same for a folder. */
export function ownFolderMode(): number {
  return 0o777 & ~Number.parseInt(umaskIn(USER_UMASK_VARIABLE) ?? '0', 8)
}

/** Returns a line of the shell that runs `line` with the user's umask. */
export function lineWithUserUmask(line: string): string {
  const umask = umaskIn(USER_UMASK_VARIABLE)
  return umask === null ? line : `umask ${umask}; ${line}`
}

/** Returns the program and the arguments that run a command with the user's umask. */
export function commandWithUserUmask(command: string, args: readonly string[]): [string, string[]] {
  if (umaskIn(USER_UMASK_VARIABLE) === null) return [command, [...args]]
  return ['/bin/sh', ['-c', lineWithUserUmask('exec "$@"'), 'sh', command, ...args]]
}

/**
 * Gives files and folders that fio has created the wider modes of test data, if there are any. fio asks for 644 or less, which no umask
 * can widen.
 */
export function widenModes(created: Iterable<string>): void {
  const umask = umaskIn(DATA_UMASK_VARIABLE)
  if (umask === null) return

  const widen = (place: string): void => {
    const stats = lstatSync(place)
    const rights = (stats.isDirectory() ? 0o777 : 0o666) & ~Number.parseInt(umask, 8)
    if (!stats.isSymbolicLink()) chmodSync(place, (stats.mode & 0o7777) | rights)
  }
  // fio may create a file later, or another agent was first and owns it. If an agent then lacks a right, its fio says so.
  for (const place of created) orElse(() => widen(place), undefined)
}

/** Null if this process has the user's umask. */
function umaskIn(variable: string): string | null {
  // Deno may forbid reading it.
  const text = orElse(() => process.env[variable], undefined) ?? ''
  return /^[0-7]{1,4}$/.test(text) ? text : null
}
