/** Why a plan didn't complete, and what to do about it, for the last line of a run. Pure. */

import type { RunSummary } from '../results/mod.ts'

const ADVICE: readonly (readonly [RegExp, string])[] = [
  [
    /ENOSPC|EDQUOT|no space left/i,
    'free some space (df -h) or inodes (df -i) on the target, or prepare fewer or smaller objects',
  ],
  [
    /EACCES|EPERM|EROFS|permission|access ?denied/i,
    'check the permissions of the target for the user that runs the nodes',
  ],
  [/EMFILE|ENFILE/, 'allow more open files with "ulimit -n"'],
  [/--allow/, ''],
  [
    /ENOENT|does not exist|NoSuchKey/,
    'prepare the objects first, and check that all hosts share the target; if each has its own, set distributed.shared_filesystem: false',
  ],
  [/^majority: /, 'restart the lost agents, or use the policy best_effort'],
  [/ (?:died|left|was lost)\b/, 'to continue without lost agents, use the policy majority'],
  [/is not ready/, 'raise agent_barrier_timeout, or use the policy majority to continue without slow agents'],
]

/** The reason of an abort, with the errors of the agents that it names. */
export function causeOf(reason: string, summary: RunSummary | null): string {
  const agents = summary?.stages.at(-1)?.agents ?? []
  const errors = agents.filter(({ name, status, partial }) => status === 'failed' && !partial && reason.includes(name))
  const unsaid = [...new Set(errors.map((agent) => agent.reason))].filter(
    (text) => text !== '' && !reason.includes(text),
  )
  return [reason, ...unsaid].filter((text) => text !== '').join(': ')
}

/** Empty if there is nothing better to say than the cause itself. */
export function adviceFor(cause: string): string {
  return ADVICE.find(([pattern]) => pattern.test(cause))?.[1] ?? ''
}
