/** How the user's `ssh` reaches a host, and the flags with which Paceline goes the same way without a terminal. */

import { destinationOf } from '../remote/host-list.ts'
import { runClient } from '../remote/launcher.ts'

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

/** Undoes what users configure for work at a terminal. */
const FOR_SCRIPTS = {
  RemoteCommand: 'none',
  RequestTTY: 'no',
  SessionType: 'default',
  StdinNull: 'no',
  ForkAfterAuthentication: 'no',
  ForwardX11: 'no',
  // All hosts would ask for the same local port.
  ExitOnForwardFailure: 'no',
  VisualHostKey: 'no',
  PermitLocalCommand: 'no',
}

/** An open master is still used. With ControlPersist, ssh would hide the messages of its ProxyCommand, such as a refusal. */
const NO_NEW_MASTER = { ControlMaster: 'no', ControlPersist: 'no' }

/** Notices a dead connection within half a minute. */
const KEEP_ALIVE = { ServerAliveInterval: '10', ServerAliveCountMax: '3' }
const CONNECT_SECONDS = 10
/** A host behind a jump host gets this much longer, so that a jump host that is down is named as the cause. */
const JUMP_SECONDS = 2

/**
 * Returns how ssh reaches a host: the flags for each call, its jump host, and the user's ControlMaster. It asks ssh for its configuration,
 * without a connection. If that is faulty, the login will say so.
 */
export async function routeTo(target: string, settings: SshSettings): Promise<Route> {
  const ofPlan = flagsOf(settings)
  // Without -N or a command, ssh fails on ForkAfterAuthentication.
  const { stdout } = await runClient('ssh', ['-G', '-N', ...ofPlan, ...destinationWords(target)])
  const lines = stdout.toString('utf8').matchAll(/^(\S+) (.*)$/gm)
  const configured = new Map([...lines].map(([, name = '', value = '']) => [name, value]))

  // An old ssh fails on an option that it doesn't know.
  const undone = Object.entries(FOR_SCRIPTS).filter(([name]) => configured.has(name.toLowerCase()))
  const seconds = Math.max(CONNECT_SECONDS, Number(configured.get('connecttimeout')) || 0)
  const gateway = configured.get('proxyjump') ?? configured.get('proxycommand') ?? null
  // With a lower LogLevel, a refused login looks like a dropped one.
  const common = { ...KEEP_ALIVE, LogLevel: 'INFO', ConnectTimeout: String(seconds) }
  const own = {
    ...common,
    ...(gateway !== null && { ConnectTimeout: String(seconds + JUMP_SECONDS) }),
    ...NO_NEW_MASTER,
    ...Object.fromEntries(undone),
  }
  return {
    target,
    flags: [...ofPlan, ...sshOptions(own)],
    // If hosts shared a new master of their jump host, they could lose it with the first host. But a one-time code only opens one login.
    hopFlags: sshOptions({ ...common, ...(!usesAskpass() && NO_NEW_MASTER) }),
    gateway,
    controlPath: configured.get('controlpath') ?? null,
  }
}

/** Whether the user's ssh gets its passwords from a program, even at a terminal. */
export function usesAskpass(): boolean {
  return ['force', 'prefer'].includes(process.env.SSH_ASKPASS_REQUIRE ?? '')
}

function flagsOf({ user, keyFile, knownHosts }: SshSettings): string[] {
  return [
    ...(user === null ? [] : ['-l', user]),
    ...(keyFile === null ? [] : ['-i', keyFile]),
    ...(knownHosts === null ? [] : sshOptions({ UserKnownHostsFile: knownHosts })),
  ]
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
function destinationWords(target: string): string[] {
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
