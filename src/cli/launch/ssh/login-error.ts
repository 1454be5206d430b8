/** Why a login failed and what to do about it, from the messages of ssh. Pure. */

import { HostError } from '../../../shared/system/host-error.ts'
import { type Route, sshCommand } from './route.ts'
import { NO_HELPERS, UNSAFE_SSH } from './unattended.ts'

/** `refused`: another try could lock the account. `dropped`: the server hung up without refusing anything. */
type Outcome = 'refused' | 'dropped' | 'failed'

interface Cause {
  readonly line: RegExp
  readonly outcome: Outcome
  readonly cure: string
  /** PAM says why, and sshd then hangs up. So that is no sign of a failed jump host. */
  readonly endsWithClose?: boolean
}

const KEEP_OPEN = 'log in once with ControlMaster, ControlPath and ControlPersist in ~/.ssh/config'
const HUNG_UP = /exchange_identification|banner exchange: .*(reset|broken pipe)/i
const WANTS_PASSWORD = /Permission denied \(.*(password|keyboard-interactive)/
const NOT_CONNECTED = /^ssh: (connect to host|Could not resolve)/m

const DROPPED: Cause = {
  line: HUNG_UP,
  outcome: 'dropped',
  cure: 'the server or its jump host drops logins: try again later, or check MaxStartups in its sshd_config',
}

/** The first match counts: after any failure of a jump host, ssh also says that the server hung up. A site's banner must match none. */
const CAUSES: readonly Cause[] = [
  { line: new RegExp(NO_HELPERS), outcome: 'failed', cure: "set TMPDIR to a folder that isn't mounted with noexec" },
  { line: new RegExp(UNSAFE_SSH), outcome: 'refused', cure: 'give that ssh "-o BatchMode=yes"' },
  {
    line: /Permission denied \(.*SSH_ASKPASS/,
    outcome: 'refused',
    cure: `check what that program prints, or ${KEEP_OPEN}`,
  },
  {
    line: WANTS_PASSWORD,
    outcome: 'refused',
    cure: `add your key there ("ssh-copy-id HOST") or, if it needs a password or a second factor, ${KEEP_OPEN}`,
  },
  {
    line: /Permission denied \(/,
    outcome: 'refused',
    cure: 'add your key there ("ssh-copy-id HOST"), or start your SSH agent',
  },
  {
    line: /Too many authentication failures/,
    outcome: 'refused',
    cure: 'name the right key with IdentityFile and IdentitiesOnly in ~/.ssh/config',
  },
  {
    line: /Host key verification failed/,
    outcome: 'refused',
    cure: 'connect once by hand and check the key of the host',
  },
  { line: /Could not resolve|open failed: .*name/i, outcome: 'failed', cure: 'check the name' },
  {
    line: /timed out during banner exchange/,
    outcome: 'failed',
    cure: 'check that the host is up, and the firewall. If the login is only slow, raise ConnectTimeout in ~/.ssh/config',
  },
  {
    line: /(Connection|Operation|port \d+) timed out|No route to host|Network is unreachable/,
    outcome: 'failed',
    cure: 'check that the host is up, and the firewall',
  },
  { line: /Connection refused/, outcome: 'failed', cure: 'start an SSH server there, or check the port' },
  { line: /open failed: /, outcome: 'failed', cure: 'check that the jump host may forward to this host' },
  {
    line: /exec: .*not found|command not found: |^\S*sh: .*No such file or directory/m,
    outcome: 'failed',
    cure: 'install the program of your ProxyCommand, or add its folder to PATH',
  },
  {
    line: /Access denied|account has expired/,
    outcome: 'refused',
    cure: 'ask for access to this host, or get a job on it',
    endsWithClose: true,
  },
  {
    line: /System is (booting up|going down)/,
    outcome: 'failed',
    cure: 'wait until the host is up',
    endsWithClose: true,
  },
  DROPPED,
]

/** All that newer versions of ssh say about a drop. */
const CLOSED = /^Connection (closed|reset) by \S+ port \d+$/

/** The error of a failed SSH login. From the messages of ssh, it tells the cause, what to do about it, and whether another try is safe. */
export class LoginError extends HostError {
  readonly outcome: Outcome
  /** The connection ended before the host itself answered, so all hosts behind its gateway would fail alike. */
  readonly isAtGateway: boolean
  readonly isGatewayDown: boolean
  readonly wantsPassword: boolean
  readonly said: string

  /** `said`: what ssh has printed to standard error. */
  constructor({ target, gateway }: Pick<Route, 'target' | 'gateway'>, said: string) {
    const lines = said.split(/\s*\n/).filter((line) => line !== '' && !line.startsWith('Warning: Permanently added'))
    const known = CAUSES.find(({ line }) => line.test(said))
    const isClosed = CLOSED.test(lines.at(-1) ?? '')
    const cause = known ?? (isClosed ? DROPPED : undefined)
    const what = lines.findLast((line) => cause?.line.test(line)) ?? lines.at(-1) ?? 'ssh ended without a message'
    const cure = cause?.cure ?? `check what "${sshCommand(target)} true" prints`

    const code = cause?.outcome === 'refused' ? 'LOGIN_REFUSED' : 'SSH_FAILED'
    super(code, target, `${what.replace(/\.$/, '')}; ${cure}`)
    this.outcome = cause?.outcome ?? 'failed'
    // If PAM refuses on a jump host, its ssh and that of the host both see a close.
    const closes = lines.filter((line) => CLOSED.test(line)).length
    this.isAtGateway = gateway !== null && (HUNG_UP.test(said) || closes > (cause?.endsWithClose ? 1 : 0))
    this.isGatewayDown = gateway !== null && NOT_CONNECTED.test(said)
    this.wantsPassword = WANTS_PASSWORD.test(said)
    this.said = said
  }
}
