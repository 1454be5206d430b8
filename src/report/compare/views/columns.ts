/** How the views head the columns of a comparison. Pure. */

import type { ComparedTable, TableColumn } from '../types.ts'

/** More runs of one group are a trend, which its charts show better than their columns. */
const RUNS_MAX = 16

export const MARKS: Readonly<Record<TableColumn['state'], string>> = { passed: '', doubtful: ' !', failed: ' ✗' }
export const STATES: Readonly<Record<TableColumn['state'], string>> = {
  passed: '',
  doubtful: ' (doubtful)',
  failed: ' (failed)',
}

/** The indexes of the columns that text and charts have: all groups, but of many runs only the oldest and the newest. */
export function drawnColumns(of: ComparedTable['of'], columns: readonly unknown[]): number[] {
  return of === 'runs' && columns.length > RUNS_MAX ? [0, columns.length - 1] : [...columns.keys()]
}
