/** Causes about whose work is in the results, and how the plan ended. Pure. */

import { type FaultKind, HIT_BY } from '../../shared/deeds.ts'
import { plural } from '../../shared/format.ts'
import type { CauseRows } from '../../work/results/cause-row.ts'
import { failure, rowsAbout } from './cause.ts'

const complete = rowsAbout('complete')
const absence = { ...failure, tells: 'absence' } as const
const afterLoss = { ...absence, explainedBy: ['AGENT_LOST'] } as const
const afterEnd = { ...failure, explainedBy: ['plan_end'] } as const
/** It takes the place of any check that held. `complete` says what the gap means for the verdict. */
const unseen = { result: 'unchecked', verdict: 'passed', direction: 'none' } as const

/** More files are only counted. */
const FILES_MAX = 5

/** Lists the damaged files of a result folder: "plan.yaml is missing, decisions.jsonl is cut short". It names five, and counts the rest. */
export function describeDamage(damaged: readonly { readonly file: string; readonly problem: string }[]): string {
  const named = damaged.slice(0, FILES_MAX).map(({ file, problem }) => `${file} is ${problem}`)
  const others = damaged.length - named.length
  return `${named.join(', ')}${others === 0 ? '' : `, and ${plural(others, 'other file')} can't be used`}`
}

/** Lists of agents. `away`: all their processes are in the results. `resumed`: only the last one is. */
type WorkValues = { count: number; killed: string; back: string; resumed?: string; away?: string }

export const WORK_CAUSES = {
  WORK_COUNTED: {
    ...complete.held,
    when: 'No work is missing, except that of agents that a planned fault took out, or that restarted and rejoined in time',
    text: ({ count, killed, back, resumed = '', away = '' }: WorkValues) =>
      `The results have the work of ${plural(count, 'agent')}${killed && `, without ${killed}, which a planned fault took out`}${back && `, without ${back}, which came back within rejoin`}${resumed && `; that of ${resumed} only since the return`}${away && `; ${away} worked for a part of the time`}`,
  },
  LOAD_MISSING: {
    ...complete.broken,
    direction: 'better',
    when: 'Agents were down or disconnected for so long that the storage had less load than planned',
    text: ({ away, percent }: { away: string; percent?: number }) =>
      percent === undefined
        ? 'The end of the load is missing: every agent was lost before it, and no new process continued the work'
        : `Without ${away}, the load was lighter than planned for ${percent} % of the time, so the storage may look better than it is`,
    advice: 'Repeat it with all agents. To test restarts, use a load with a long duration',
  },
  LOAD_WITHOUT_LEASE: {
    ...complete.broken,
    when: 'The figures include time in which a [cut-off agent](../guide/lost-agents.md#leases) paused its I/O',
    text: "The figures include the wait for a lease, which isn't the storage's doing",
    advice: 'Check the network between the agents, and repeat the stage',
  },
  PLAN_COMPLETED: { ...complete.held, text: 'The plan ran to its end, with results of {count:iteration}' },
  PLAN_NOT_COMPLETED: { ...complete.unchecked, explainedBy: ['plan_end'], text: 'The plan did not complete' },
  CONTINUED_ALONE: {
    ...complete.broken,
    shown: 'for_run',
    explainedBy: ['RELEASED_ALONE'],
    when: 'This agent lost contact with the others, so later results contain only its own work',
    text: 'This agent lost the others and continued alone: from then on, results contain only its own work',
  },
  DECISIONS_DIFFER: {
    ...complete.broken,
    verdict: 'failed',
    when: 'After a run with `--kill`, two copies of decisions.jsonl differ at the same barrier',
    text: 'The decision logs of {one} and {other} differ at barrier {sequence}, so the agents may not have run the same plan together',
    advice: 'This is a defect of Paceline, unless a file was edited. Please report it with this result folder',
  },
  STAGE_STOPPED: {
    ...complete.broken,
    verdict: 'unfinished',
    when: 'Somebody stopped the run',
    text: 'The stage was aborted',
  },
  STAGE_ABORTED: {
    ...complete.broken,
    verdict: 'failed',
    when: 'The stage was aborted because an agent failed or was excluded',
    text: 'The stage was aborted',
  },
  STAGE_FAILED: { ...complete.broken, verdict: 'failed', explainedBy: ['AGENT_FAILED'], text: 'The stage failed' },
  NOTHING_MEASURED: {
    ...complete.broken,
    verdict: 'failed',
    when: 'A measured stage, or one of its steps, ended without a successful operation in its measured time',
    text: 'No operation succeeded in the measured time of {iteration}, so there is no result',
  },
  STORAGE_HAD_FAILED: {
    ...complete.broken,
    verdict: 'failed',
    text: 'The storage failed before the run was resumed: {reason}',
  },
  STAGE_DEGRADED: { ...complete.broken, text: 'Operations failed, or work is missing' },
  NOT_RUN: { ...complete.unchecked, text: 'There are no results of {iteration}' },
  FOLDER_DAMAGED: {
    ...complete.unchecked,
    when: 'Result files are missing or damaged. The field `values` says what is wrong with each file',
    text: (files: Record<string, string>) =>
      `The result folder is incomplete: ${describeDamage(Object.entries(files).map(([file, problem]) => ({ file, problem })))}`,
    advice: 'Copy the folder again, or use the folder of another agent',
  },
  FOLDER_UNWRITTEN: { ...complete.unchecked, text: 'The result folder is incomplete: {reason}' },

  UNSEEN_ITERATION: { ...unseen, text: 'There are no results of {iteration}' },
  UNSEEN_AGENTS: { ...unseen, text: 'The work of {count:agent} is missing', advice: 'Repeat the test with all agents' },
  UNSEEN_BEFORE_LOSS: {
    ...unseen,
    when: '{agents} never reported its part of a prepare or cleanup stage, which other agents then took over',
    text: 'Some checks are open for what {agents} did before the others took over',
  },
  UNSEEN_REST: {
    ...unseen,
    explainedBy: ['plan_end'],
    when: 'The stage was stopped early',
    text: 'The stage was stopped early, so some checks are open',
  },
  NO_AGENT_RESULTS: {
    checks: ['reached_storage', 'client_had_room'],
    result: 'unchecked',
    direction: 'either',
    text: 'There are no results of {agent}',
  },

  NOT_RELEASED: {
    ...afterEnd,
    when: "The run ended before the agents passed this stage's barrier",
    text: 'The run ended before this stage was released',
  },
  RELEASED_ALONE: {
    ...failure,
    when: "This agent passed the barrier without a majority, so the other agents' work is only included as far as they had reported it to this one",
    text: 'Released without a quorum: one agent went on alone, with the results that it had',
  },
  ABORTED: { ...afterEnd, when: 'The plan was aborted: {reason}', text: 'aborted: {reason}' },
  AGENT_FAILED: { ...failure, text: '{agents} failed: {reason}' },
  AGENT_LOST: {
    ...absence,
    phrases: ({ known, by }: { known?: string; by?: FaultKind }): { lost: string } => ({
      lost: by === undefined ? `lost${known === undefined ? '' : ` (${known})`}` : HIT_BY[by],
    }),
    when: '{agents} was lost: its process ended, a planned fault took it out, its host refused connections, or it gave no answer for too long',
    text: '{agents} {was} {lost}',
  },
  SHARE_MADE_UP: {
    severity: 'warning',
    shown: 'as_answer',
    when: 'The remaining agents finished the prepare or cleanup work of {agents}',
    phrases: ({ lostAt }: { lostAt?: string }) =>
      lostAt === 'barrier'
        ? { did: 'only had to check', how: ', which was done before the loss' }
        : { did: 'finished', how: ', on the storage that they can reach' },
    text: 'The others {did} the share of {agents}{how}',
  },
  OBJECTS_NOT_PREPARED: {
    ...complete.broken,
    severity: 'error',
    verdict: 'failed',
    phrases: ({ unsure }: { unsure: number }) => ({ lacks: unsure > 0 ? 'lacks up to' : 'lacks' }),
    when: 'Up to {count} objects are missing after the prepare stage',
    text: 'The storage {lacks} {count:object} of this prepare',
    advice: 'Run it again with --prepare-only, which keeps the objects that exist',
  },
  AGENT_LEFT: { ...absence, text: '{agents} left the run' },
  AGENT_UNREACHABLE: { ...absence, text: '{agents} {was} not reachable' },
  EXCLUDED_FAILED: { ...afterEnd, text: '{agents} {was} excluded because its stage failed' },
  EXCLUDED_LATE: {
    ...absence,
    when: "{agents} was excluded because it didn't reach the barrier in time",
    text: '{agents} {was} excluded because it was too late',
  },
  RESULTS_LACKING: { ...afterLoss, text: "Results don't include {agents}" },
  RESULTS_TOO_LATE: {
    ...absence,
    when: "{agents} reached the barrier too late, so its work isn't in the results",
    text: "Results don't include {agents}: too late for the barrier",
  },
  AGENT_ABSENT: {
    ...afterLoss,
    when: '{agents} was lost or excluded in an earlier stage',
    text: '{agents} took no part: lost or excluded in an earlier stage',
  },
  AGENT_STOPPED: {
    ...afterEnd,
    ...absence,
    when: '{agents} was stopped before the end',
    text: 'Incomplete: {agents} {was} stopped before the end',
  },
  AGENT_CAME_BACK: {
    ...afterLoss,
    when: '{agents} was lost, and rejoined at second {seconds}. The results lack its earlier work',
    text: 'The results have the work of {agents} only from {seconds} s on, after it came back',
  },
  START_MISSED: {
    ...absence,
    when: "{agents} received the stage's start time too late, and only began at second {seconds}",
    text: '{agents} learned of the common start late, and {was} absent until second {seconds}',
    advice: 'Check the network between the agents',
  },
  MAY_HAVE_GONE_ON: {
    severity: 'warning',
    when: 'An agent ({agents}) stopped responding. Its I/O, fio jobs or commands may have outlasted this stage',
    text: '{agents} fell silent. Operations in flight, fio and commands may have gone on there after this stage',
  },
  MAY_HAVE_WORKED_ON: {
    severity: 'warning',
    when: 'An agent ({agents}) stopped responding. Under `best_effort`, that agent may have kept generating load after this stage',
    text: "{agents} fell silent, and may have gone on working after this stage, because under best_effort an agent that is cut off doesn't stop by itself",
  },
  AGENT_WAS_AWAY: {
    ...absence,
    merge: 'never',
    when: 'The work of {agents} is missing from second {from} to {until}',
    text: 'The results have no work of {agents} from second {from} to {until}',
  },
  AGENT_KNOWN_UNTIL: {
    ...absence,
    merge: 'never',
    when: 'The work of {agents} is only known up to second {seconds}',
    text: 'The results have the work of {agents} up to second {seconds}',
  },
  AGENT_WITHOUT_FIGURES: {
    ...absence,
    when: "{agents} didn't finish, and had reported no figures yet",
    text: '{agents} had reported no figures yet',
  },
  AGENT_STOPPED_APART: {
    ...afterLoss,
    when: "{agents} was stopped early. Its work is shown separately, and isn't included in the totals",
    text: '{agents} {was} stopped before the end; its work is listed separately and not included in the totals',
  },
  WORK_ADDED: {
    severity: 'warning',
    shown: 'for_run',
    when: "The work of {agents} missed the end of the plan. A launcher or `report --join` has added it from the agents' own folders",
    text: "The work of {agents} missed the end of the plan, and was added from the agents' own folders",
  },
  AGENT_LATE: { ...failure, text: '{agents} finished after the barrier was released' },
  AGENT_LATE_APART: {
    ...failure,
    when: "{agents} finished after the barrier was released. Its work is shown separately, and isn't included in the totals",
    text: '{agents} finished after the barrier was released; its work is listed separately and not included in the totals',
  },
  REPORT_UNREADABLE: {
    ...failure,
    when: "An agent's report is unreadable: {reason}",
    text: 'Cannot read the report of {reason}',
  },
  AGENT_CUT_OFF: {
    severity: 'warning',
    when: "{agents} couldn't reach the other agents from {from} to {until} UTC",
    text: '{agents} {was} cut off from {from} to {until} UTC, and came back',
  },
  AGENT_SILENT: {
    severity: 'warning',
    when: "{agents} didn't answer the leader for {seconds} s, from {from} UTC. It was cut off, suspended or overloaded",
    text: '{agents} gave no answer for {seconds} s, from {from} UTC',
  },
  // A note in a summary of format 1 or 2.
  OTHER_NOTE: {
    result: 'broken',
    severity: 'warning',
    when: 'An older Paceline version wrote these results, and reported a problem: {text}',
    text: '{text}',
  },
} as const satisfies CauseRows
