/** Work that nobody saw leaves the limits unchecked that it could break, and no others. Pure. */

import {
  isReleased,
  judgeBounds,
  type LimitCause,
  lacksWork,
  type MetricExpectation,
  mayHaveDoneMore,
  metricOf,
  roundedSeconds,
  type StageSummary,
  type Unseen,
} from '../../criteria/mod.ts'
import { listed } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { timedIn } from '../../work/results/stats.ts'
import { valueAtWorst } from './at-worst.ts'
import { unreported } from './iteration.ts'
import { type Chosen, missingAgentsCause } from './limit-evidence.ts'

/** The metrics that come from the timeline, in seconds. */
const OF_TIMELINE = ['pause', 'recovery']
/** The times of commands and of disturbances may differ by this much. */
const CLOCKS_APART_MS = 1000

const CODES = {
  no_report: 'LIMIT_LACKS_AGENTS',
  worked_on: 'LIMIT_WORKED_ON',
  gap: 'LIMIT_GAP',
  figures: 'LIMIT_ONLY_AT_END',
  findings: 'LIMIT_ONLY_AT_END',
  samples: 'LIMIT_LACKS_SAMPLES',
  waiting: 'LIMIT_LEFT_OPEN',
  failing: 'LIMIT_LEFT_OPEN',
} as const satisfies Record<Unseen['why'], LimitCause['code']>

export interface MissingWork {
  /** Names of the iterations that the plan has, and the results don't. */
  readonly lacking: readonly string[]
  /** Agents whose work nobody expects in an iteration. */
  excusedIn(result: StageSummary): readonly string[]
}

/**
 * Returns the cause that leaves all limits unchecked because work was never done: an iteration didn't run or was cut short, or an agent
 * failed. Undefined if all work was done.
 */
export function unfinishedCause(
  all: readonly StageSummary[],
  { lacking, excusedIn }: MissingWork,
): LimitCause | undefined {
  const [notRun] = lacking
  if (notRun !== undefined) return { code: 'LIMIT_NOT_RUN', values: { iteration: notRun } }

  const stopped = all.find((iteration) => !isReleased(iteration) || iteration.outcome === 'failed')
  if (stopped !== undefined) return { code: 'LIMIT_CUT_SHORT', values: { iteration: stopped.name } }

  // `unseenCause` judges lost processes, for each limit. That leaves agents that failed, and the losses of older formats.
  const rest = all.map((iteration) => (iteration.unseen === undefined ? iteration : { ...iteration, unseen: [] }))
  return missingAgentsCause(rest.flatMap((iteration) => unreported(iteration, excusedIn(iteration))))
}

/**
 * Returns the cause that leaves a limit unchecked because lost processes didn't report all of their work. Undefined if that work couldn't
 * have broken this limit.
 */
export function unseenCause(expectation: MetricExpectation, { results, all }: Chosen): LimitCause | undefined {
  const isSafe = isMetUpTo(valueAtWorst(expectation, results, all), expectation)
  return doubtAbout(all, (one, stage) => !(isSafe && mayHaveDoneMore(one)) && couldBreak(one, expectation, stage))
}

/**
 * Returns the cause that leaves a lower limit on the total rate unchecked: `value` is too low, but the unreported work of lost processes
 * might raise it above the limit. Undefined otherwise.
 */
export function unseenGain(
  expectation: MetricExpectation,
  value: number | undefined,
  all: readonly StageSummary[],
): LimitCause | undefined {
  if (value === undefined) return undefined

  const mayReach = all.filter((stage) => {
    const share = seenShare(stage)
    const upper = share > 0 ? value / share : Number.POSITIVE_INFINITY
    return judgeBounds({ lower: value, upper }, expectation).is === 'unchecked'
  })
  return doubtAbout(mayReach, (one, stage) => lacksWork(one) && onlyGains(one, expectation, stage))
}

/** Whether a limit is met by each value from 0 to `upper`. */
function isMetUpTo(upper: number, expectation: MetricExpectation): boolean {
  return judgeBounds({ lower: 0, upper }, expectation).is === 'met'
}

/** The share of the members whose work is all known. If two of three reach 200 ops/s, a limit of 250 is open, and one of 1,000 is missed. */
function seenShare({ members, unseen = [] }: StageSummary): number {
  const lacking = new Set(unseen.filter(lacksWork).map(({ agent }) => agent))
  return 1 - lacking.size / members.length
}

/** The first case that matters, with all agents of its iteration that have the same one. */
function doubtAbout(
  all: readonly StageSummary[],
  matters: (one: Unseen, stage: StageSummary) => boolean,
): LimitCause | undefined {
  for (const stage of all) {
    const concerned = (stage.unseen ?? []).filter((one) => matters(one, stage))
    const [first] = concerned
    if (first === undefined) continue

    const names = concerned.filter(({ why }) => why === first.why).map(({ agent }) => agent)
    const values = { missing: listed([...new Set(names)]), iteration: stage.name, from: roundedSeconds(first.fromMs) }
    return { code: CODES[first.why], values }
  }
  return undefined
}

function couldBreak(unseen: Unseen, expectation: MetricExpectation, stage: StageSummary): boolean {
  const { metric } = expectation
  // Other counts of faults, such as lost objects, come from records that outlive a process, and say themselves if they are unknown.
  if (metricOf(metric)?.bounds !== undefined && !OF_TIMELINE.includes(metric)) return false

  switch (unseen.why) {
    // Operations are missing, and they may have been the slowest.
    case 'no_report':
    case 'worked_on':
    case 'gap':
      return !onlyGains(unseen, expectation, stage)

    // A command has reported nothing at all.
    case 'figures':
      return true

    // Its operations are known. Only the metrics that its kind of stage adds are missing.
    case 'findings':
      return metricOf(metric)?.ofOp === undefined && !OF_TIMELINE.includes(metric) && metric !== 'first_byte'

    // Only the recovery is read from the chart.
    case 'samples':
      return metric === 'recovery'

    // The process was lost in a disturbance.
    case 'waiting':
    case 'failing':
      return mayLastTooLong(unseen, expectation, stage)
  }
}

/** More work of a lost agent would only raise a total rate. An agent that was too late would also lengthen the stage. */
function onlyGains({ agent }: Unseen, expectation: MetricExpectation, { excluded }: StageSummary): boolean {
  const { metric, side, isOfEachAgent } = expectation
  const isTotalRate = (metric === 'ops' || metric === 'throughput' || metric === 'names') && isOfEachAgent !== true
  const { reason } = excluded.findLast(({ name }) => name === agent) ?? {}
  return isTotalRate && side === 'above' && (reason === 'dead' || reason === 'left')
}

/** Whether a wait or a time of failures would break the limit if it lasted as long as it can have. */
function mayLastTooLong(unseen: Unseen, expectation: MetricExpectation, stage: StageSummary): boolean {
  const { metric, op, side } = expectation
  const { fromMs, atMostMs = Number.POSITIVE_INFINITY } = unseen

  const isOfOtherOperation = op !== null && unseen.op !== undefined && unseen.op !== op
  if (side === 'above' || isOfOtherOperation) return false

  // The bounds of a pause include this time already.
  if (metric === 'pause') return false

  // After a command at second 10, a wait of up to 5 s from second 12 makes a recovery of up to 7 s.
  if (metric === 'recovery') {
    const earlier = stage.actions.map(({ atMs }) => atMs).filter((atMs) => atMs <= fromMs + CLOCKS_APART_MS)
    const commandMs = earlier.length === 0 ? fromMs : Math.max(...earlier)
    return !isMetUpTo((fromMs + atMostMs - commandMs) / 1000, expectation)
  }

  return unseen.why === 'waiting' && mayBreakLatency(unseen.agent, 1000 * atMostMs, expectation, stage)
}

/** Whether the open operations of this agent would break a limit on latency if each had taken `longestUs`. */
function mayBreakLatency(
  agent: string,
  longestUs: number,
  expectation: MetricExpectation,
  stage: StageSummary,
): boolean {
  const { metric, op, isOfEachAgent, entry } = expectation
  const tail = metricOf(metric)?.tail
  if (tail === undefined || isMetUpTo(longestUs, expectation)) return false

  const own = stage.agents.find(({ name }) => name === agent)
  const subject = isOfEachAgent ? own : (stage.jobs.find(({ name }) => name === entry) ?? stage)
  const ops = subject?.ops.filter((figures) => op === null || figures.op === op) ?? []
  const timed = sum(ops, timedIn)
  // If the report doesn't count them, each lane may have had one.
  const open = sum(ops, ({ unanswered = 0 }) => unanswered) || Math.max(1, own?.lanes ?? 1)

  if (metric === 'mean') {
    const knownUs = sum(ops, (figures) => figures.meanUs * timedIn(figures))
    return !isMetUpTo((knownUs + open * longestUs) / timed, expectation)
  }

  // 8 open operations can move the p99 of 500 anywhere, but not that of 5,000. One is enough for `max`.
  return open > tail * timed
}
