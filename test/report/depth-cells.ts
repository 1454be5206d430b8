/** What the rows of a run say about its depths, for tests that hold them against a storage's log. */

import type { RunSummary } from '../../src/criteria/mod.ts'
import { describeSizeAndDepth } from '../../src/report/size-and-depth.ts'
import { loadsApart } from '../../src/report/study/loads-apart.ts'
import { loadedPoints } from '../../src/report/study/points.ts'

/** Returns the cell "size x depth" of each load of the row that has this iteration. Empty if it has no row. */
export function depthCellsOf(summary: RunSummary, sequence: number): string[] {
  const point = loadedPoints(summary).find(({ answer, counted }) => answer !== null && counted.includes(sequence))
  if (point === undefined) return []

  const loads = loadsApart(point)
  return (loads.length === 0 ? [point] : loads.map((load) => load.point)).map(describeSizeAndDepth)
}
