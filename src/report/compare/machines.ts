/** What the machines did for each load, in each column of a comparison. Nothing is judged by it. Pure. */

import { medianOf } from '../../shared/numbers.ts'
import { ALL_COLUMNS } from '../machines/columns.ts'
import type { Group } from './groups.ts'
import type { MatchedStep } from './table/matching.ts'
import type { ComparedMachines } from './types.ts'

/** Returns a row for each load and figure that any run has. There are none unless a run has read servers. */
export function comparedMachines(steps: readonly MatchedStep[], columns: readonly Group[]): ComparedMachines[] {
  const hasServers = steps.some(({ inRuns }) => [...inRuns.values()].some(({ machines }) => machines?.servers != null))
  if (!hasServers) return []

  return steps.flatMap(({ name, title, inRuns }) => {
    const byColumn = columns.map(({ runs }) => runs.flatMap((run) => inRuns.get(run)?.machines ?? []))
    const missing = byColumn.map((own) => [
      ...new Set(own.flatMap(({ servers }) => servers?.missing.map((server) => server.name) ?? [])),
    ])

    const figures = ALL_COLUMNS.flatMap(({ key, valueIn }) => {
      const values = byColumn.map((own) => {
        const known = own.flatMap((one) => valueIn(one) ?? [])
        return known.length === 0 ? null : medianOf(known)
      })
      return values.some((value) => value !== null) ? [[key, values] as const] : []
    })
    return figures.length === 0 ? [] : { stage: name, title, figures: Object.fromEntries(figures), missing }
  })
}
