/** What to do about a plan that didn't complete, and in whose words advice is given. Each advice belongs to a code. Pure. */

import type { Input } from '../work/results/cause-row.ts'
import type { Cause } from './causes/cause.ts'
import { rowOf } from './causes/table.ts'
import { FINDINGS } from './kinds/table.ts'
import type { Outline } from './outline.ts'
import type { StageSummary } from './summary-schema.ts'

/** Returns what the user has run in a stage of this type. */
export function inputOf(type: string, { madeBy }: Pick<Outline, 'madeBy'>): Input {
  const [own] = FINDINGS.flatMap((kind) => kind.inputOf?.(type) ?? [])
  return own ?? (madeBy === 'load' ? 'line' : 'plan')
}

/** Lets a cause give the advice for this input, if it has its own for that. */
export function withAdviceFor<One extends Cause>(input: Input, cause: One): One {
  return rowOf(cause.code)?.adviceFor?.[input] === undefined ? cause : { ...cause, values: { ...cause.values, input } }
}

const SPACE = 'free some space (df -h) or inodes (df -i)'
const QUOTA = "raise the quota of the user or the folder (df doesn't show it), or write less"
const PERMISSIONS = 'check the permissions of the target for the user that runs the nodes'
const READ_ONLY = 'mount the target for writing, or only read from it'
const UNSUPPORTED =
  'leave this operation out, or check the options of the mount; a mounted bucket takes a file only once and in order'
const REFUSED = `${UNSUPPORTED}. Elsewhere, the file may be immutable, or belong to another user`
const OPEN_FILES = 'allow more open files with "ulimit -n"'
const PREPARE =
  'prepare the objects first, and check that all hosts share the target; if each has its own, set distributed.shared_filesystem: false'

/** By the error that the storage gave. Other errors of Paceline say themselves what to do. */
const OF_ERRORS: Readonly<Record<string, string>> = {
  ENOSPC: SPACE,
  EDQUOT: QUOTA,
  EACCES: PERMISSIONS,
  EPERM: REFUSED,
  ENOSYS: UNSUPPORTED,
  ENOTSUP: UNSUPPORTED,
  ESPIPE: UNSUPPORTED,
  EROFS: READ_ONLY,
  EMFILE: OPEN_FILES,
  ENFILE: OPEN_FILES,
}

/** Codes of stages that failed because of the storage. A command or a log that can't be opened needs other advice. */
const OF_STORAGE = [
  'NOT_WRITABLE',
  'NOT_REACHABLE',
  'PREPARE_INCOMPLETE',
  'CLEANUP_INCOMPLETE',
  'TOO_MANY_ERRORS',
  'FAILED',
]

function lacksObjects(code: string, cause: string): boolean {
  return code === 'TOO_MANY_ERRORS' && (cause === 'ENOENT' || cause === 'NOT_FOUND')
}

/**
 * Returns what the user can do about a failed stage, or an empty text if there is nothing to add to its message. `code`: why the agent's
 * stage failed. `cause`: the code of the error behind that, such as ENOSPC.
 */
export function adviceOnFailure(code: string, cause: string): string {
  if (lacksObjects(code, cause)) return PREPARE
  const error = OF_STORAGE.includes(code) ? cause : code
  return Object.hasOwn(OF_ERRORS, error) ? (OF_ERRORS[error] ?? '') : ''
}

/**
 * Returns what the user can do about a plan that didn't complete, from the summary of its last stage. Empty if there is no advice.
 * `barrier`: how to name the barrier's keys; null if the plan's command doesn't take them. `hasLoss`: the storage has lost objects, which explains why some are missing.
 */
export function adviceOnAbort(
  {
    agents,
    excluded,
    members,
    policy,
    sequence,
    ops,
  }: Pick<StageSummary, 'agents' | 'excluded' | 'members' | 'policy' | 'sequence' | 'ops'>,
  barrier: BarrierKey | null,
  hasLoss = false,
): string {
  for (const { status, partial, code = '', cause = '' } of agents) {
    if (status !== 'failed' || partial) continue
    if (hasLoss && lacksObjects(code, cause)) return ''

    const advice = adviceOnFailure(code, cause)
    if (advice !== '') return advice
  }

  const reasons = new Set(excluded.map(({ reason }) => reason))
  if (reasons.size === 0 || reasons.has('failed')) return ''

  // Nothing is lost yet. And an implied validation needs all agents, whatever the plan's policy.
  const isBeforeWork = sequence === 1 && ops.length === 0
  if (isBeforeWork && !reasons.has('straggler')) return 'restart the lost agents, and run the plan again'

  if (barrier === null) {
    return `run the command again once the ${reasons.has('straggler') ? 'slow' : 'lost'} hosts are healthy, or without them`
  }

  // `majority` only helps if more than half of the members stay.
  const next = policy === 'all_or_nothing' && 2 * excluded.length < members.length ? 'majority' : 'best_effort'
  if (!reasons.has('straggler')) return adviceOnLoss(next, barrier)

  return `wait longer (${barrier}.agent_barrier_timeout=TIME), or leave slow agents behind (${barrier}.type=${next})`
}

type BarrierKey = '--set barrier' | 'barrier'

/** Names the policy with which a run goes on after the loss that has ended this one. */
export function adviceOnLoss(policy: 'majority' | 'best_effort', barrier: BarrierKey): string {
  return `with ${barrier}.type=${policy}, a run survives such a loss`
}
