/** How the user's `ssh` reaches a host, and the flags with which Paceline goes the same way without a terminal. */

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
}

/** Notices a dead connection within half a minute. */
const KEEP_ALIVE = { ServerAliveInterval: '10', ServerAliveCountMax: '3' }
const CONNECT_SECONDS = 10
/** A host behind a jump host gets this much longer, so that a jump host that is down is named as the cause. */
const JUMP_SECONDS = 2

/** Asks ssh for its configuration, without a connection. If that is faulty, the login will say so. */
export async function routeTo(target: string, settings: SshSettings): Promise<Route> {
  const ofPlan = flagsOf(settings)
  // Without -N or a command, ssh fails on ForkAfterAuthentication.
  const { stdout } = await runClient('ssh', ['-G', '-N', ...ofPlan, '--', target])
  const lines = stdout.toString('utf8').matchAll(/^(\S+) (.*)$/gm)
  const configured = new Map([...lines].map(([, name = '', value = '']) => [name, value]))

  // An old ssh fails on an option that it doesn't know.
  const undone = Object.entries(FOR_SCRIPTS).filter(([name]) => configured.has(name.toLowerCase()))
  const seconds = Math.max(CONNECT_SECONDS, Number(configured.get('connecttimeout')) || 0)
  const unattended = options({
    ...(usesAskpass() ? { NumberOfPasswordPrompts: '1' } : { BatchMode: 'yes' }),
    // A program that only knows a password would be asked about a new host key for ever.
    ...(usesAskpass() && configured.get('stricthostkeychecking') === 'ask' && { StrictHostKeyChecking: 'yes' }),
    ...KEEP_ALIVE,
    ConnectTimeout: String(seconds),
    ControlMaster: 'no',
    // Otherwise ssh hides the messages of its ProxyCommand, such as a refusal.
    ControlPersist: 'no',
    // With less, a refused login looks like a dropped one.
    LogLevel: 'INFO',
  })

  const jumps = configured.get('proxyjump')
  const proxy =
    jumps === undefined
      ? []
      : options({
          ProxyCommand: jumpCommand(jumps.split(','), unattended),
          ConnectTimeout: String(seconds + JUMP_SECONDS),
        })
  return {
    target,
    flags: [...ofPlan, ...proxy, ...unattended, ...options(Object.fromEntries(undone))],
    gateway: jumps ?? configured.get('proxycommand') ?? null,
    controlPath: configured.get('controlpath') ?? null,
  }
}

/** Whether the user's ssh gets its passwords from a program, even at a terminal. */
export function usesAskpass(): boolean {
  return ['force', 'prefer'].includes(process.env.SSH_ASKPASS_REQUIRE ?? '')
}

/**
 * The command that ssh makes of a ProxyJump, with our flags, which ssh wouldn't pass on. Without them and without a terminal, it sends
 * empty passwords to the jump host, and these can lock the account.
 */
function jumpCommand(hops: readonly string[], flags: readonly string[]): string {
  const [, host = '', port] = /^(.*?)(?::(\d+))?$/.exec(hops.at(-1) ?? '') ?? []
  // Each ssh fills in the tokens of its ProxyCommand, so those of an inner one are escaped.
  const earlier =
    hops.length > 1 ? options({ ProxyCommand: jumpCommand(hops.slice(0, -1), flags).replaceAll('%', '%%') }) : []
  const destination = [...(port === undefined ? [] : ['-p', port]), '--', host.replace(/[[\]]/g, '')]
  return ['ssh', ...flags, ...earlier, '-W', '[%h]:%p', ...destination].map(quoted).join(' ')
}

function flagsOf({ user, keyFile, knownHosts }: SshSettings): string[] {
  return [
    ...(user === null ? [] : ['-l', user]),
    ...(keyFile === null ? [] : ['-i', keyFile]),
    ...(knownHosts === null ? [] : options({ UserKnownHostsFile: knownHosts })),
  ]
}

export function options(values: Readonly<Record<string, string>>): string[] {
  return Object.entries(values).flatMap(([name, value]) => ['-o', `${name}=${value}`])
}

/** The arguments of ssh, up to the remote command. `flags` win over those of the route. */
export function sshWords(route: Route, flags: readonly string[]): string[] {
  return [...flags, ...route.flags, '--', route.target]
}

/** Quotes a word for any login shell. Even between single quotes, fish reads backslashes and tcsh reads exclamation marks. */
export function quoted(word: string): string {
  return `'${word.replace(/['\\!]/g, "'\\$&'")}'`
}
