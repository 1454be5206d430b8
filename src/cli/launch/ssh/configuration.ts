/** Reads the route to a host from ssh's configuration. That makes no connection itself, but it runs the commands of `Match exec`, and these may. */

import { runClient } from '../remote/launcher.ts'
import { LoginError } from './login-error.ts'
import { destinationWords, type Route, type SshSettings, sshOptions, usesAskpass } from './route.ts'
import { REFUSAL_FILE, unattendedFunction } from './unattended.ts'

/** Only if a command of `Match exec` was stopped. Neither ssh nor the shell has this code. */
const EXIT_REFUSED = 77
const EXIT_NOT_FOUND = 127

/** `$@`: the arguments of ssh. */
const SHOW = `
unattended "\${TMPDIR:-/tmp}" 2> /dev/null
ssh -G "$@" 2> /dev/null
code=$?
[ -z "$helpers" ] || ! cat "$helpers/${REFUSAL_FILE}" >&2 2> /dev/null || code=${EXIT_REFUSED}
rm -rf "$helpers"
exit $code
`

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
 * without a connection. If that is faulty, the login will say so. Throws a LoginError if a command of `Match exec` can't log in.
 */
export async function routeTo(target: string, settings: SshSettings): Promise<Route> {
  const ofPlan = flagsOf(settings)
  // Without -N or a command, ssh fails on ForkAfterAuthentication.
  const configured = await configurationOf(target, ['-N', ...ofPlan, ...destinationWords(target)])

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

function flagsOf({ user, keyFile, knownHosts }: SshSettings): string[] {
  return [
    ...(user === null ? [] : ['-l', user]),
    ...(keyFile === null ? [] : ['-i', keyFile]),
    ...(knownHosts === null ? [] : sshOptions({ UserKnownHostsFile: knownHosts })),
  ]
}

/**
 * Returns ssh's options for a host, by their names in lower case; none if the configuration is faulty. `words`: the arguments of ssh.
 * Throws a LoginError if a `Match exec` starts an ssh that asks for a password: each later call of ssh would send it an empty one.
 */
async function configurationOf(target: string, words: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const script = unattendedFunction({ gateway: null, hopFlags: [] }) + SHOW
  const { code, stdout, stderr } = await runClient('sh', ['-c', script, 'sh', ...words])
  if (code === EXIT_REFUSED) throw new LoginError({ target, gateway: null }, stderr)
  // This throws the usual error for a missing program.
  if (code === EXIT_NOT_FOUND) await runClient('ssh', ['-V'])

  const lines = stdout.toString('utf8').matchAll(/^(\S+) (.*)$/gm)
  return new Map([...lines].map(([, name = '', value = '']) => [name, value]))
}
