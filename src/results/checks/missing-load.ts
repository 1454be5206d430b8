/**
 * `rejoin` excuses the absence of an agent. But its load is missing meanwhile, and a storage with less load answers sooner. So a result
 * is doubtful if its load was lighter than planned for longer than that result can bear. Pure.
 */

import {
  type Cause,
  causeOf,
  isCurve,
  type MetricExpectation,
  metricOf,
  type StageSummary,
} from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { LOST_MS_MAX } from '../figures/unseen.ts'
import type { Checked } from './iteration.ts'

/** The load is lighter while at least this share of the agents is away: 1 of 10, but not 1 of 11. */
const AWAY_SHARE_MIN = 0.1

/** Ms after the start of the load. */
interface Period {
  readonly fromMs: number
  readonly untilMs: number
}

/**
 * Returns the cause LOAD_MISSING if agents that `rejoin` excuses were away for so long that the lighter load makes an iteration's result
 * doubtful, or if no agent reached its end.
 */
export function missingLoad(iteration: Checked): Cause[] {
  const { result, excused, killed, isMeasured, overload } = iteration
  // No process was lost, or the results are too old to say when.
  if (result.unseen === undefined || result.agents.length === 0) return []

  // If nobody has reached the end, nobody knows how much of a replay was left, or what the storage did afterwards.
  if (result.agents.every(({ partial }) => partial))
    return [causeOf('LOAD_MISSING', { away: result.members.join(', ') })]

  // A step that was outside its limit even with less load is rightly outside.
  if (!isMeasured || !result.watchesPauses || overload !== undefined) return []

  // A loss without an excuse is doubtful by itself, and `--kill` waits for the end of the work.
  const away = [...result.partial, ...result.missing].filter((name) => excused.includes(name) && !killed.includes(name))
  const share = lighterShare(iteration, away)
  if (share <= bearableShare(iteration, away)) return []

  return [causeOf('LOAD_MISSING', { away: away.join(', '), percent: Math.ceil(100 * share) })]
}

/** For how much of the measured time the load may be lighter, 0..1. */
function bearableShare({ result, stage, planned, isChosen }: Checked, away: readonly string[]): number {
  // Nobody does the rest of a replay or an epoch, which may have been its hardest part.
  const isTimed = (planned.expectedSeconds !== null && planned.repeat?.word !== 'epoch') || planned.timesItself === true
  if (!isTimed && !away.every((name) => wasContinued(name, result))) return 0

  // This step may only be the best one because the storage could catch up meanwhile.
  if (isChosen && isCurve(planned.steps)) return 0

  // With the full load for half of the time, the p99 of the stage is still at least the p98 of that half.
  if ((stage.limits ?? stage.expect).some(isEasierWithLessLoad)) return 0.5

  // While all hosts restart in turn, one of them is always away. Such a test asks about pauses and data.
  return 1
}

/** A new process only continues a load with a duration. Outlines of format 6 don't say that a fio job has one. */
function wasContinued(name: string, { agents }: StageSummary): boolean {
  const processes = agents.find((row) => row.name === name)?.processes ?? []
  return processes.some(({ fromMs, untilMs, isFinal }) => isFinal && fromMs > 0 && untilMs > fromMs)
}

function isEasierWithLessLoad({ metric, side, entry, isOfEachAgent }: MetricExpectation): boolean {
  const countsFaults = metricOf(metric)?.bounds !== undefined || metric === 'errors'
  if (countsFaults) return false

  // An absence lowers the total rate. But it leaves more of the storage to the other agents and entries.
  const isRate = metric === 'ops' || metric === 'throughput' || metric === 'names'
  const needsTotalRate = isRate && side === 'above' && entry === undefined && !isOfEachAgent
  return !needsTotalRate
}

/** The share of the measured time in which too many of these agents were away at once. */
function lighterShare({ result, planned }: Checked, away: readonly string[]): number {
  if (result.seconds === 0) return 0

  const ends = result.agents.filter(({ partial }) => !partial).map(({ startedAt, endedAt }) => endedAt - startedAt)
  const untilMs = Math.min(Math.max(...ends), 1000 * (planned.expectedSeconds ?? Number.POSITIVE_INFINITY))
  // `seconds` lacks the warm-up.
  const measured = { fromMs: Math.max(0, untilMs - 1000 * result.seconds), untilMs }

  const absences = away.flatMap((name) => absencesOf(name, result, measured))
  const present = result.agents.filter(({ name, ops }) => ops.length > 0 && !away.includes(name))
  const workers = present.length + away.length

  // Between two neighbouring edges, the same agents are away.
  const edges = absences.flatMap((absence) => [absence.fromMs, absence.untilMs]).sort((a, b) => a - b)
  const lighterMs = edges.map((atMs, index) => {
    const absent = absences.filter((absence) => absence.fromMs <= atMs && atMs < absence.untilMs)
    return absent.length / workers >= AWAY_SHARE_MIN ? (edges[index + 1] ?? atMs) - atMs : 0
  })

  return sum(lighterMs) / Math.max(1, measured.untilMs - measured.fromMs)
}

/** The times before, between and after the processes of an agent. Without any edition, it was away from the start. */
function absencesOf(name: string, { agents }: StageSummary, measured: Period): Period[] {
  const processes = agents.find((row) => row.name === name)?.processes ?? []
  // A process may have worked for 2 s after its last edition. In a load of 2 s, that must not hide the whole absence.
  const unreportedMs = Math.min(LOST_MS_MAX, measured.untilMs / 4)

  return [0, ...processes.map(({ untilMs }) => untilMs)]
    .map((knownUntilMs, next) => ({
      fromMs: Math.max(measured.fromMs, knownUntilMs + unreportedMs),
      untilMs: Math.min(measured.untilMs, processes[next]?.fromMs ?? measured.untilMs),
    }))
    .filter(({ fromMs, untilMs }) => fromMs < untilMs)
}
