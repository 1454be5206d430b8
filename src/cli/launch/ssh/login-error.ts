/** Why a login failed and what to do about it, from the messages of ssh. Pure. */

import { PacelineError } from '../../shared/errors.ts'
import type { Route } from './route.ts'

/** `refused`: another try could lock the account. `dropped`: the server hung up without refusing anything. */
type Outcome = 'refused' | 'dropped' | 'failed'

interface Cause {
  readonly line: RegExp
  readonly outcome: Outcome
  readonly cure: string
}

const KEEP_OPEN = 'log in once with ControlMaster, ControlPath and ControlPersist in ~/.ssh/config'
const HUNG_UP = /exchange_identification|banner exchange: .*(reset|broken pipe)/i

/** The first match counts: after any failure of a jump host, ssh also says that the server hung up. */
const CAUSES: readonly Cause[] = [
  {
    line: /Permission denied \(.*(password|keyboard-interactive)/,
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
    line: /timed out|no route|is unreachable/i,
    outcome: 'failed',
    cure: 'check that the host is up, and the firewall',
  },
  { line: /Connection refused/, outcome: 'failed', cure: 'start an SSH server there, or check the port' },
  { line: /open failed: /, outcome: 'failed', cure: 'check that the jump host may forward to this host' },
  {
    line: HUNG_UP,
    outcome: 'dropped',
    cure: 'the server or its jump host drops logins: try again later, or check MaxStartups in its sshd_config',
  },
]

/** All that newer versions of ssh say about a drop. */
const CLOSED = /^Connection (closed|reset) by \S+ port \d+$/

export class LoginError extends PacelineError {
  readonly outcome: Outcome
  /** The connection ended before the host itself answered, so all hosts behind its gateway would fail alike. */
  readonly isAtGateway: boolean
  readonly said: string

  /** `said`: what ssh has printed to standard error. */
  constructor({ target, gateway }: Pick<Route, 'target' | 'gateway'>, said: string) {
    const lines = said.split(/\s*\n/).filter((line) => line !== '' && !line.startsWith('Warning: Permanently added'))
    const known = CAUSES.find(({ line }) => line.test(said))
    const isClosed = CLOSED.test(lines.at(-1) ?? '')
    const cause = known ?? (isClosed ? CAUSES.at(-1) : undefined)
    const what = lines.findLast((line) => cause?.line.test(line)) ?? lines.at(-1) ?? 'ssh ended without a message'
    const cure = cause?.cure ?? `check what "ssh ${target} true" prints`

    super(
      cause?.outcome === 'refused' ? 'LOGIN_REFUSED' : 'SSH_FAILED',
      `${target}: ${what.replace(/\.$/, '')}; ${cure}`,
    )
    this.outcome = cause?.outcome ?? 'failed'
    this.isAtGateway = gateway !== null && (isClosed || HUNG_UP.test(said))
    this.said = said
  }
}
