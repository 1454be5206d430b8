/** Stages that run several times with the same settings, and what is expected of them. */

import { durationText } from '../language/quantities.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import type { Steps } from './steps.ts'
import type { Expectation, LoadCurve, SteadyRule } from './types.ts'

type Limits = { readonly [K in Expectation['measure']]?: number | undefined }

export interface WrittenRepeats {
  readonly repeat?: number | undefined
  readonly until_steady?: (SteadyRule & { readonly round?: number | undefined; readonly at_most: number }) | undefined
  readonly expect?: (Limits & { readonly [K in NonNullable<Expectation['op']>]?: Limits | undefined }) | undefined
}

/** Runs of a stage, one after another. */
export interface Series extends Steps {
  /** Null: that of the stage. */
  readonly durationMs: number | null
}

/** Whether all runs have the same settings, which makes them no load curve. */
export function isRepeat({ setting }: Pick<LoadCurve, 'setting'>): boolean {
  return ['round', 'run', 'epoch', 'checkpoint'].includes(setting)
}

const roundMs = 60_000

/** None for a stage that runs once. `at`: the mapping that has the keys. */
export function readRepeats(source: PlanSource, written: WrittenRepeats, at: Path, type: string): Series[] {
  const { repeat, until_steady: steady } = written
  const runs: Series[] =
    repeat === undefined ? [] : [{ setting: 'run', values: upTo(repeat), durationMs: null, stopWhen: null }]
  if (steady === undefined) return runs
  const { round, at_most: count, window, range, slope } = steady
  const path = [...at, 'until_steady']
  if (window > count) source.problem([...path, 'window'], `: at most ${count} rounds never fill a window of ${window}`)
  if (type === 'fio' && round !== undefined) {
    source.problem([...path, 'round'], 'has no effect on fio: set runtime in the job')
  }
  if (runs.length === 0 && source.has([...at, 'duration'])) {
    source.notice([...at, 'duration'], `has no effect: each round takes ${durationText(round ?? roundMs)}`)
  }
  const stopWhen = { p99AboveMs: null, gainBelow: null, gainSteps: 1, steady: { window, range, slope } }
  // The runs that follow begin in the steady state.
  return [{ setting: 'round', values: upTo(count), durationMs: round ?? roundMs, stopWhen }, ...runs]
}

function upTo(count: number): string[] {
  return Array.from({ length: count }, (_, at) => String(at + 1))
}

const measures = ['ops_above', 'p99_below', 'errors_below'] as const

export function expectationsIn({ expect = {} }: WrittenRepeats): Expectation[] {
  const { ops_above, p99_below, errors_below, ...byOp } = expect
  const all = { ops_above, p99_below, errors_below }
  const ops = Object.keys(byOp) as (keyof typeof byOp)[]
  return [{ op: null, limits: all }, ...ops.map((op) => ({ op, limits: byOp[op] ?? {} }))].flatMap(({ op, limits }) =>
    measures.flatMap((measure) => {
      const limit: number | undefined = limits[measure]
      return limit === undefined ? [] : [{ op, measure, limit }]
    }),
  )
}
