/** Takes a measurement of several loads apart, so that each can be shown as if it had run alone. Pure. */

import { type Depth, type Figures, type Load, ofLoads, readingsOfOps, type StageSummary } from '../../criteria/mod.ts'
import { joinReadings, type Measurement } from '../../results/mod.ts'
import { sum } from '../../shared/numbers.ts'

export interface LoadApart<P extends Measurement> {
  readonly name: string
  /** Its `load`, `metrics`, `depths`, and the operations and lanes in its `results` are only those of this load. */
  readonly point: P
}

type LoadFigures = NonNullable<StageSummary['loads']>[number]

/** Returns each load of a measurement, in the order of the plan. Empty if it has one load, or if its results don't tell them apart. */
export function loadsApart<P extends Measurement & { readonly neighbour?: Load | null }>(point: P): LoadApart<P>[] {
  const { results, depths = [] } = point
  const found = results.flatMap((stage) =>
    (stage.loads ?? loadsOfEntries(stage, depths)).map((load) => ({ stage, load })),
  )
  const positionOf = (name: string): number => depths.findIndex(({ load }) => load === name)

  return [...Map.groupBy(found, ({ load }) => load.name)]
    .sort(([a], [b]) => positionOf(a) - positionOf(b))
    .map(([name, runs]) => {
      const depth = depths[positionOf(name)]
      const own = runs.map(({ stage, load }) => ({
        ...ofLoads(stage, [load]),
        seconds: load.seconds,
        metrics: load.metrics,
      }))
      const planned = runs[0]?.load.isNeighbour && point.neighbour && { load: point.neighbour }
      return {
        name,
        point: { ...point, ...planned, results: own, metrics: joinReadings(own), depths: depth && [depth] },
      }
    })
}

/** Tells whether the plan gives a measurement several loads. */
export function hasSeveralLoads({ results, depths = [] }: Pick<Measurement, 'results' | 'depths'>): boolean {
  return depths.length > 1 || results.some(({ loads = [] }) => loads.length > 1)
}

/** Results before format 11 only have the figures of named entries. Those serve if each load is one such entry. */
function loadsOfEntries({ jobs, ops: all }: StageSummary, depths: readonly Depth[]): LoadFigures[] {
  const loads = depths.flatMap(({ load: name, entries = [] }) => {
    const job = entries.length === 1 ? jobs.find((one) => one.name === entries[0]) : undefined
    if (name === undefined || job?.ops.length !== 1) return []
    return { name, seconds: job.seconds, entries, ops: job.ops, metrics: readingsOfOps(job.ops, null) }
  })
  const countOf = (ops: readonly Figures[]): number => sum(ops, ({ count, errors }) => count + errors)
  const isWhole = loads.length === depths.length && sum(loads, ({ ops }) => countOf(ops)) === countOf(all)
  return isWhole ? loads : []
}
