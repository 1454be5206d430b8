/** The chart that a page draws first for a sweep. */

import { sweepChart, usualAcross, usualFigure, usualOnly } from '../../src/report/page/charts/sweep-view.ts'
import type { Chart } from '../../src/report/shown.ts'
import type { ShownSweep } from '../../src/report/study/chart-types.ts'

/** Returns the default chart of a sweep, as it is before the reader chooses anything. */
export function usualChart(sweep: ShownSweep): Chart {
  const across = usualAcross(sweep)
  return sweepChart(sweep, { ...across, figure: usualFigure(sweep, across), only: usualOnly(sweep, across.axis) })
}
