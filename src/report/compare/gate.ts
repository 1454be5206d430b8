/** Applies `--fail-above` to the rows of a comparison: the one place that says which change fails it. Pure. */

import { metricOf } from '../../criteria/mod.ts'
import type { RunNames } from './caveats.ts'
import { type Decided, differenceOf, exceedsNoise, includesZero, isHalvedRate, sampleOf } from './difference.ts'
import { type History, historyOf } from './history.ts'
import { type Grid, type GridRow, isJudged, nameOfMetric } from './rows.ts'
import type { Sides } from './sides.ts'
import { type Figure, measurementIn } from './table/matching.ts'
import type { MeasuredRun } from './table/runs.ts'
import { LOGGED } from './table/slices.ts'
import type { ChangeVerdict, GateVerdict, JudgedChange, Judgement } from './types.ts'

/** A row that the gate lists. */
export interface Alarm extends Omit<JudgedChange, 'stage' | 'op' | 'name'> {
  readonly row: GridRow
}

/** From the gravest: what each verdict about a change means for the whole comparison. */
const OUTCOMES: Readonly<Record<ChangeVerdict, GateVerdict>> = {
  worse: 'not_met',
  disturbed: 'unmeasured',
  unsteady: 'unmeasured',
  few_operations: 'unmeasured',
  noise: 'doubtful',
  unknown: 'doubtful',
}
const BY_GRAVITY = Object.keys(OUTCOMES)

/** The runs of each side. */
type Ends = readonly [before: readonly MeasuredRun[], after: readonly MeasuredRun[]]

/** Returns the rows that are worse by more than `limit` (0.1 for 10 %) or may be so, the gravest first. */
export function alarmsIn({ rows }: Grid, sides: Sides, names: RunNames, limit: number): Alarm[] {
  return rows.flatMap((row) => alarmOf(row, sides, names, limit) ?? []).sort(byGravity)
}

/** Returns the result of `--fail-above`. A comparison that couldn't be made never passes. `unjudged`: why that is so. */
export function judgementOf(alarms: readonly Alarm[], unjudged: readonly string[], limit: number): Judgement {
  const gravest = alarms[0] === undefined ? 'passed' : OUTCOMES[alarms[0].verdict]

  return {
    limit,
    verdict: gravest !== 'not_met' && unjudged.length > 0 ? 'failed' : gravest,
    changes: alarms.map(({ row: { step, op, metric }, ...alarm }) => ({
      stage: step.name,
      op: op ?? 'all',
      name: nameOfMetric(metric),
      ...alarm,
    })),
    ...(unjudged.length > 0 && { unjudged }),
  }
}

function byGravity(a: Pick<Alarm, 'verdict'>, b: Pick<Alarm, 'verdict'>): number {
  return BY_GRAVITY.indexOf(a.verdict) - BY_GRAVITY.indexOf(b.verdict)
}

function alarmOf(row: GridRow, sides: Sides, names: RunNames, limit: number): Alarm | null {
  const ends = endsOf(row, sides)
  const [base, other] = ends.map((runs) => sampleOf(row, runs))
  if (!base || !other || !isJudged(row, ends.flat())) return null

  const { change, interval, source, noise, mayBeOfFormat, verdict } = gravestOf(row, ends, row.history, limit)
  const figures = { row, change, interval, ...(noise !== null && { noise }), ...(mayBeOfFormat && { mayBeOfFormat }) }
  const disturbed = (runs: readonly MeasuredRun[]): Alarm | null => {
    const interference = interferenceOf(row, runs, names)
    return interference.length > 0 ? { ...figures, verdict: 'disturbed', interference } : null
  }
  const hasFewOps = base.hasFewOps || other.hasFewOps

  // A disturbed baseline hides any loss. The baseline of a history has only calm runs.
  if (base.isDisturbed && !row.history?.scatter) return disturbed(ends.flat())
  if (other.isDisturbed && verdict !== null) return disturbed(ends[1])

  if (verdict === 'worse' || verdict === 'unsteady') {
    // If only one calm run is left on each side, nothing shows how much the runs of the groups vary.
    const ofThinGroups = source === 'seconds' ? disturbed(ends.flat()) : null
    return ofThinGroups ?? { ...figures, verdict: hasFewOps ? 'few_operations' : verdict }
  }

  // The figures leave disturbed runs out. If these show a loss, the few calm ones don't disprove it.
  const ofLeftOut = disturbed([...sides.history, ...ends.flat()])
  if (ofLeftOut !== null && failsWithAllRuns(row, ends, sides, limit)) return ofLeftOut
  return verdict === null || hasFewOps ? null : { ...figures, verdict }
}

/** Says how the client was disturbed in each of these runs: "in B, agent-1 was stalled for 9 s". */
function interferenceOf({ step }: Figure, runs: readonly MeasuredRun[], names: RunNames): string[] {
  return [...new Set(runs)].flatMap((run) => {
    const text = step.inRuns.get(run)?.interference
    return text ? `in ${names.get(run)?.column}, ${text}` : []
  })
}

/** Each run of a shell loop has only some loads, so the ends of a history are the first and the last run that have the figure. */
function endsOf(figure: Figure, { base, other, history }: Sides): Ends {
  if ([base, other].every(({ runs }) => sampleOf(figure, runs) !== null)) return [base.runs, other.runs]

  const having = history.filter((run) => measurementIn(run, figure) !== undefined)
  return [having.slice(0, 1), having.slice(1).slice(-1)]
}

function failsWithAllRuns(row: GridRow, ends: Ends, { history }: Sides, limit: number): boolean {
  const inRuns = new Map([...row.step.inRuns].map(([run, step]) => [run, { ...step, interference: null }]))
  const asIfCalm = { ...row, step: { ...row.step, inRuns } }
  const { verdict } = gravestOf(asIfCalm, ends, historyOf(asIfCalm, history), limit)
  return verdict === 'worse' || verdict === 'unsteady'
}

type Judged = Decided & { readonly verdict: ChangeVerdict | null }

/** A history has several differences that may fail: that of its newest level, and that of its newest run. */
function gravestOf(figure: Figure, ends: Ends, history: History | null, limit: number): Judged {
  const [base, other] = ends.map((runs) => sampleOf(figure, runs))
  if (!base || !other) throw new Error('Both sides must have the figure')

  const judge = (one: Decided): Judged => ({ ...one, verdict: verdictOf(figure.metric, one, limit) })
  if (!history?.scatter) return judge(differenceOf(figure, base, other, 1))

  const newest = judge(history.newest)
  const others = history.others.map(judge)
  // A loss is only over if the newest run is within the limit again.
  const former = newest.verdict !== null && history.recoveredFrom !== null ? [judge(history.recoveredFrom)] : []
  const alarming = [newest, ...others, ...former].flatMap(({ verdict, ...one }) => (verdict ? { ...one, verdict } : []))
  return alarming.sort(byGravity)[0] ?? newest
}

/** Null if the figure isn't worse by more than `limit`. Runs that counted in different ways are always `unknown`. */
function verdictOf(metric: string, decided: Decided, limit: number): ChangeVerdict | null {
  const { change, interval, noise, mayBeOfFormat } = decided
  if (mayBeOfFormat) return 'unknown'

  const sign = metricOf(metric)?.better === 'lower' ? 1 : -1
  if (sign * (change ?? Number.POSITIVE_INFINITY) <= limit) return null

  if (change === null) return 'worse'
  if (isHalvedRate(metric, 1 + change)) return includesZero(interval) ? 'unsteady' : 'worse'
  if (noise !== null) return exceedsNoise(change, noise) ? 'worse' : 'noise'
  // A longer stage gives no estimate for metrics that aren't logged, so the limit alone decides.
  return LOGGED[metric] === undefined ? 'worse' : 'unknown'
}
