/** How the user's `ssh` reaches a host, and the flags with which Paceline goes the same way without a terminal. */

import { destinationOf } from '../remote/host-list.ts'

/** Settings of a plan's `distributed.ssh`. For missing ones, the user's configuration applies. */
export interface SshSettings {
  readonly user: string | null
  readonly keyFile: string | null
  readonly knownHosts: string | null
}

export interface Route {
  readonly target: string
  /** For each call of ssh. Of two values for one option, ssh takes the first. */
  readonly flags: readonly string[]
  /** For each ssh that ssh itself starts to reach a jump host. They need no quotes. */
  readonly hopFlags: readonly string[]
  /** The jump hosts or the ProxyCommand. Null if ssh connects directly. */
  readonly gateway: string | null
  /** The socket of the user's own ControlMaster, which may not be open. */
  readonly controlPath: string | null
}

/** Whether the user's ssh gets its passwords from a program, even at a terminal. */
export function usesAskpass(): boolean {
  return ['force', 'prefer'].includes(process.env.SSH_ASKPASS_REQUIRE ?? '')
}

/** Returns these ssh options as arguments: `-o NAME=VALUE` for each. */
export function sshOptions(values: Readonly<Record<string, string>>): string[] {
  return Object.entries(values).flatMap(([name, value]) => ['-o', `${name}=${value}`])
}

/** The arguments of ssh, up to the remote command. `flags` win over those of the route. */
export function sshWords(route: Route, flags: readonly string[]): string[] {
  return [...flags, ...route.flags, ...destinationWords(route.target)]
}

/** ssh only takes a port after a colon in a URI, and old versions take no URI. */
export function destinationWords(target: string): string[] {
  const { user, host, port } = destinationOf(target)
  return [...(port === null ? [] : ['-p', String(port)]), '--', user === null ? host : `${user}@${host}`]
}

/** The start of a command with which the user logs in to this host. */
export function sshCommand(target: string): string {
  return ['ssh', ...destinationWords(target).filter((word) => word !== '--')].join(' ')
}

/** Quotes a word for any login shell. Even between single quotes, fish reads backslashes and tcsh reads exclamation marks. */
export function quoted(word: string): string {
  return `'${word.replace(/['\\!]/g, "'\\$&'")}'`
}
