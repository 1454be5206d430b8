/** Makes a table for a comparison that an older release has saved as JSON. That has values and changes, but no intervals. Pure. */

import { letterOf } from '../groups.ts'
import type { ComparedTable, Comparison, TableRow } from '../types.ts'

/** Builds the table for a comparison that an older release has saved without one. It has values and changes, but no intervals. */
export function savedTable({ runs, stages }: Comparison): ComparedTable {
  const rows = stages.flatMap(({ stage, op, isMeasured, measures }) =>
    measures.map(({ name, metric, unit, values, change, verdict }): TableRow => {
      // Its "same" also stood for runs that were too unsteady to tell.
      const difference = {
        change,
        interval: null,
        source: null,
        answer: verdict === 'same' ? 'unknown' : verdict,
        isSure: false,
      } as const
      const cells = values.map((value, at) => {
        if (value === null) return null
        return {
          value,
          interval: null,
          source: null,
          difference: isMeasured && at === values.length - 1 ? difference : null,
        }
      })
      return { stage, op, metric, name, unit, role: isMeasured ? 'further' : 'setup', cells }
    }),
  )

  const columns = runs.map(
    ({ verdict }, at) =>
      ({ name: letterOf(at, runs.length), runs: [at], state: verdict === 'passed' ? 'passed' : 'doubtful' }) as const,
  )
  return {
    of: 'runs',
    isOverTime: true,
    columns,
    rows,
    settings: [],
    best: null,
    leadingRow: null,
    judged: 'the newest run against the oldest',
    notes: [],
    charts: [],
  }
}
