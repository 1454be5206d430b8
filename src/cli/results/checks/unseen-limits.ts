/** What nobody saw leaves the limits unchecked that it could break, and no others. Pure. */

import { timedIn } from '../../../io/mod.ts'
import {
  type Doubt,
  lacksWork,
  type MetricExpectation,
  metricOf,
  type StageSummary,
  tenths,
  type Unseen,
} from '../../model/mod.ts'
import { listed } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'

/** The metrics that come from the timeline, in seconds. */
const OF_TIMELINE = ['pause', 'recovery']

const CODES = {
  no_report: 'LIMIT_LACKS_AGENTS',
  worked_on: 'LIMIT_WORKED_ON',
  gap: 'LIMIT_GAP',
  figures: 'LIMIT_ONLY_AT_END',
  findings: 'LIMIT_ONLY_AT_END',
  samples: 'LIMIT_LACKS_SAMPLES',
  waiting: 'LIMIT_LEFT_OPEN',
  failing: 'LIMIT_LEFT_OPEN',
} as const satisfies Record<Unseen['why'], Doubt['code']>

/** Undefined if the limit can be judged. */
export function unseenDoubt(expectation: MetricExpectation, all: readonly StageSummary[]): Doubt | undefined {
  return doubtAbout(all, (one, stage) => couldBreak(one, expectation, stage))
}

/** For a total rate that is too low, and that the work which nobody saw might raise above its limit. */
export function unseenGain(
  expectation: MetricExpectation,
  value: number | undefined,
  all: readonly StageSummary[],
): Doubt | undefined {
  if (value === undefined || value > expectation.limit) return undefined
  const mayReach = all.filter((stage) => value >= expectation.limit * seenShare(stage))
  return doubtAbout(mayReach, (one, stage) => lacksWork(one) && onlyGains(one, expectation, stage))
}

/** The share of the members whose work is all known. If two of three reach 200 ops/s, a limit of 250 is open, and one of 1,000 is missed. */
function seenShare({ members, unseen = [] }: StageSummary): number {
  return 1 - new Set(unseen.filter(lacksWork).map(({ agent }) => agent)).size / members.length
}

function doubtAbout(
  all: readonly StageSummary[],
  matters: (one: Unseen, stage: StageSummary) => boolean,
): Doubt | undefined {
  for (const stage of all) {
    const concerned = (stage.unseen ?? []).filter((one) => matters(one, stage))
    const [first] = concerned
    if (first === undefined) continue

    const names = concerned.filter(({ why }) => why === first.why).map(({ agent }) => agent)
    const values = { missing: listed([...new Set(names)]), iteration: stage.name, from: tenths(first.fromMs) }
    return { code: CODES[first.why], values }
  }
  return undefined
}

function couldBreak(unseen: Unseen, expectation: MetricExpectation, stage: StageSummary): boolean {
  const { metric } = expectation
  // Other counts of faults, such as lost objects, come from records that outlive a process, and say themselves if they are unknown.
  if (metricOf(metric)?.atLeast !== undefined && !OF_TIMELINE.includes(metric)) return false

  switch (unseen.why) {
    case 'no_report':
    case 'worked_on':
    case 'gap':
      return !onlyGains(unseen, expectation, stage)
    case 'figures':
      return true
    case 'findings':
      return metricOf(metric)?.ofOp === undefined && !OF_TIMELINE.includes(metric) && metric !== 'first_byte'
    case 'samples':
      return metric === 'recovery'
    case 'waiting':
    case 'failing':
      return mayLastTooLong(unseen, expectation, stage)
  }
}

/** More work of a lost agent would only raise a total rate. An agent that was too late would also lengthen the stage. */
function onlyGains({ agent }: Unseen, expectation: MetricExpectation, { excluded }: StageSummary): boolean {
  const { metric, side, isOfEachAgent } = expectation
  const isTotalRate = (metric === 'ops' || metric === 'throughput') && isOfEachAgent !== true
  const { reason } = excluded.findLast(({ name }) => name === agent) ?? {}
  return isTotalRate && side === 'above' && (reason === 'dead' || reason === 'left')
}

function mayLastTooLong(unseen: Unseen, expectation: MetricExpectation, stage: StageSummary): boolean {
  const { metric, op, side, limit, isOfEachAgent, entry } = expectation
  const { fromMs, atMostMs = Number.POSITIVE_INFINITY } = unseen
  if (side === 'above' || (op !== null && (unseen.op ?? op) !== op)) return false
  if (metric === 'pause') return atMostMs >= 1000 * limit
  if (metric === 'recovery') {
    // The times of commands and of disturbances may differ by a second.
    const commands = stage.actions.map(({ atMs }) => atMs).filter((atMs) => atMs <= fromMs + 1000)
    return fromMs + atMostMs - (commands.length === 0 ? fromMs : Math.max(...commands)) >= 1000 * limit
  }

  const tail = metricOf(metric)?.tail
  if (tail === undefined || unseen.why === 'failing' || 1000 * atMostMs < limit) return false
  if (tail === 0) return true

  // 8 open operations can move the p99 of 500 anywhere, but not that of 5,000.
  const isMeant = (one: { readonly op: string }): boolean => (op ?? one.op) === one.op
  const own = stage.agents.find(({ name }) => name === unseen.agent)
  const whose = isOfEachAgent ? own : (stage.jobs.find(({ name }) => name === entry) ?? stage)
  const ops = whose?.ops.filter(isMeant) ?? []
  const open = sum(ops, ({ unanswered = 0 }) => unanswered) || (own?.lanes ?? 1)
  const timed = sum(ops, timedIn)
  if (metric !== 'mean') return open > tail * timed
  return sum(ops, (one) => one.meanUs * timedIn(one)) + open * 1000 * atMostMs >= limit * timed
}
