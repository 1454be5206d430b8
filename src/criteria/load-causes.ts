/** What the causes of an iteration say about its single loads, for their rows. Pure. */

import { NEIGHBOUR_NAME } from '../work/lanes/neighbour.ts'
import type { StageSummary } from './summary-schema.ts'

/** Tells whether a load of these iterations had a path as its target, but couldn't use direct I/O on some agent. */
export function wasBuffered(results: readonly Pick<StageSummary, 'causes'>[]): boolean {
  return results.some(({ causes }) => causes.some(({ code }) => code === 'DIRECT_NOT_USED'))
}

/** Tells whether the neighbour of some agent fell behind its own fixed rate. */
export function isNeighbourBelowRate({ causes }: StageSummary): boolean {
  return causes.some(({ code }) => code === 'NEIGHBOUR_BELOW_RATE')
}

/** Returns the causes of an iteration without those that call another load than `name` buffered. */
export function causesOfLoad({ causes }: StageSummary, name: string): StageSummary['causes'] {
  return causes.filter(({ code, values }) => code !== 'DIRECT_NOT_USED' || (values.load ?? name) === name)
}

/** Returns the causes of an iteration without those that call its neighbour buffered. */
export function causesOfMainLoad({ causes }: StageSummary): StageSummary['causes'] {
  return causes.filter(({ code, values }) => code !== 'DIRECT_NOT_USED' || values.load !== NEIGHBOUR_NAME)
}
