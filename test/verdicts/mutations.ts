/** Small bugs that must lead to a wrong verdict. */

import { type BugList, edit, type PlantedBug } from '../planted-bugs.ts'

export const VERDICT_BUGS: BugList = { folder: 'src', definedIn: 'test/verdicts/mutations.ts', lab: 'verdict-bugs' }

export interface VerdictMutation extends PlantedBug {
  /** The kind of history that finds it soonest: see `--only`. */
  readonly only: string
}

/** In place of a kind of history: the contracts in the folder `records`. */
export const RECORDS = 'records'

const bug = (name: string, only: string, ...change: Parameters<typeof edit>): VerdictMutation => ({
  name,
  only,
  edits: [edit(...change)],
})

export const mutations: readonly VerdictMutation[] = [
  bug(
    'record: a busy client proves the latency of many lanes',
    RECORDS,
    'results/record/doubts.ts',
    'lanes === 1 ||',
    'lanes !== 0 ||',
  ),
  bug('record: a busy client proves no rate', RECORDS, 'results/record/doubts.ts', ' || metric?.isRate', ''),
  bug(
    'record: a doubt in a stage without limits is ignored',
    RECORDS,
    'results/record/judge-run.ts',
    ' && objections.length === 0',
    '',
  ),
  bug(
    'record: only the best step of a curve is judged',
    RECORDS,
    'results/record/judge-run.ts',
    'ofSteps.reduce(worseOf, ofAnswer)',
    'ofAnswer',
  ),
  bug(
    'record: a limit on gets allows failed puts',
    RECORDS,
    'results/record/allowed-errors.ts',
    'sum(limited, amountOf) >= amountOf(total)',
    'limited.length >= 0',
  ),
  bug(
    'record: the counters of a busy disk clear buffered writes',
    RECORDS,
    'results/record/buffered-writes.ts',
    "syncs.includes('never')",
    "syncs.includes('never') && toDevice !== 1",
  ),
  bug(
    'record: a drop of the cache also drops names',
    RECORDS,
    'results/record/warm-share.ts',
    'readsData(other) && readsData(reader) && hasSameFiles',
    'hasSameFiles',
  ),
  bug(
    'a pause is measured at a quarter of its length',
    'execute: faults in a row',
    'work/results/pauses.ts',
    '...pause }) => rounded(pause))',
    '...pause }) => rounded({ ...pause, ms: pause.ms / 4 }))',
  ),
  bug(
    'any pause explains a hang that it touches',
    'endpoints return one by one',
    'work/results/pauses.ts',
    'isMostlyIn(hang, pause) && Math.round(hang.ms) <= pause.ms',
    'overlapMs(hang, pause) > 0',
  ),
  bug(
    'failures of a few operations are no outage',
    'a small share fails',
    'results/timeline/possible-pauses.ts',
    '|| !addsDoubt) return []',
    '|| !longest.isOpen) return []',
  ),
  bug(
    'two clean failovers after one command are one outage',
    'execute: faults in a row',
    'results/timeline/possible-pauses.ts',
    'const SUCCESSES_BETWEEN_FAULTS = 20',
    'const SUCCESSES_BETWEEN_FAULTS = 20_000',
  ),
  bug(
    'an agent has only the work of its longest process',
    'kills',
    'results/reports/processes.ts',
    'mergeStats(results.map((one) => one.stats))',
    'longest.stats',
  ),
  bug(
    'a pause in which a process was lost never ends',
    'kills',
    'results/timeline/left-open.ts',
    'return hasEnded ? Math.max(...ends) : worksAgainMs',
    'return NEVER',
  ),
  bug(
    'every pause lasts until the end',
    'execute: heals',
    'work/results/pauses.ts',
    'this.#candidates.map(({ wholeMs, ...pause }) => pause)',
    'this.#candidates.map(({ wholeMs, ...pause }) => ({ ...pause, isOpen: true }))',
  ),
  bug(
    'errors always count as stopped',
    'execute: heals in part',
    'results/timeline/seen.ts',
    'isOpen: at === spans.length - 1 && !haveStopped',
    'isOpen: at === spans.length && !haveStopped',
  ),
  bug(
    'a window never closes before the end',
    'execute: a second fault',
    'results/timeline/windows.ts',
    'const CALM_MS = 1000',
    'const CALM_MS = 100_000',
  ),
  bug(
    'a command excuses a fault that comes much later',
    'the command acts minutes late',
    'results/timeline/windows.ts',
    'const LATE_MS_MAX = 5 * 60_000',
    'const LATE_MS_MAX = 50 * 60_000',
  ),
  bug(
    'a command also excuses what began before it',
    'execute: before the command',
    'results/timeline/windows.ts',
    'if (one.fromMs >= fault.fromMs - leadMs(one) && !names.has(one))',
    'if (!names.has(one))',
  ),
  bug(
    'a lane takes a failed request for a success',
    'execute: without a command',
    'io/lanes/object-lane.ts',
    '        op.error = error\n',
    '        op.answer = 0\n',
  ),
  bug(
    'an integrity stage accepts any bytes',
    'integrity: wrong data',
    'io/kinds/integrity/judge.ts',
    ' && (wholeVersion(data, expected) ?? 0) >= expected.version',
    '',
  ),
  bug(
    'a consistency stage counts a call without an answer as a success',
    'consistency: without a command',
    'io/kinds/consistency/runner.ts',
    "answer.is === 'unknown' && !answer.isConflict",
    "answer.is === 'unknown' && answer.isConflict",
  ),
  bug(
    'unseen operations count as quick ones',
    'an agent is cut off',
    'results/figures/at-worst.ts',
    'latencies.total + further',
    'latencies.total',
  ),
  bug(
    'a command that failed counts as done',
    'execute: the command fails',
    'io/engine/commands/during.ts',
    'reason: result.reason.slice(0, 1000),',
    "reason: result.exitCode !== null ? '' : result.reason,",
  ),
]
