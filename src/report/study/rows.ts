/** Puts the measurements of a run into the order in which all its tables have them. Pure. */

import type { Outline } from '../../criteria/mod.ts'
import { neighbourInBrief } from './load-words.ts'
import type { LoadedPoint } from './points.ts'
import { inOrder, varyingParts } from './varying.ts'

export interface PointRow {
  /** Its load says a neighbour in brief, so it is only for names. */
  readonly point: LoadedPoint
  /** The parts of the load that tell it from the other rows of its phase, in the order in which its name has them. */
  readonly parts: readonly string[]
}

/**
 * Returns a row for each measurement: phase by phase, and sorted so that one whole curve follows another. `varyingIn` gives the parts of
 * the load that vary in a phase, for a run that doesn't have all its iterations yet.
 */
export function pointRows(
  points: readonly LoadedPoint[],
  outline: Outline,
  varyingIn?: (phase: string) => readonly string[],
): PointRow[] {
  return [...Map.groupBy(points, ({ phase }) => phase)].flatMap(([phase, own]) => {
    const stepped = own.flatMap(({ steps }) => steps.map(({ setting }) => setting))
    const varying = varyingIn?.(phase) ?? varyingParts([own], [...new Set(stepped)])
    // A row has other figures beside a neighbour, also if all rows have the same one.
    const named = [...new Set(['beside', ...varying])].toReversed()

    return inOrder(own, varying).map((point) => {
      const load = { ...point.load, ...(point.neighbour && { beside: neighbourInBrief(point.neighbour, outline) }) }
      return { point: { ...point, load }, parts: named.filter((part) => part in load) }
    })
  })
}
