/** Chooses the figures that the chart of a sweep offers, from the table of metrics. Pure. */

import { LATENCY_METRICS, metricOf } from '../../criteria/mod.ts'
import type { ChartFigure, ShownSweep } from './chart-types.ts'
import type { Sweep } from './types.ts'

/**
 * Returns the sweeps with the figures that their charts offer: the rates, latencies and headline that are above 0 somewhere. A sweep is
 * left out if it has no such figure, fewer than two points, or a headline that is always 0.
 */
export function shownSweeps(sweeps: readonly Sweep[]): ShownSweep[] {
  return sweeps.flatMap((sweep) => {
    const metrics = [...new Set(['ops', 'throughput', ...LATENCY_METRICS, sweep.headline])]
    const isDrawn = (metric: string): boolean => sweep.points.some(({ figures }) => (figures[metric] ?? 0) > 0)
    const [first, ...others] = metrics.filter(isDrawn).flatMap(figureOf)

    // Turns without a pause, or without a loss, would only draw a line at 0.
    const isFlat = sweep.points.every(({ figures }) => figures[sweep.headline] === 0)
    if (first === undefined || isFlat || sweep.points.length < 2) return []
    return { ...sweep, figures: [first, ...others] } satisfies ShownSweep
  })
}

function figureOf(metric: string): ChartFigure[] {
  const row = metricOf(metric)
  if (row === undefined) return []

  const { title, unit, isRate } = row
  if (LATENCY_METRICS.includes(metric)) return [{ metric, title: `${title} latency`, unit, kind: 'latency' }]
  return [{ metric, title: metric === 'ops' ? 'IOPS' : title, unit, kind: isRate ? 'rate' : 'other' }]
}
