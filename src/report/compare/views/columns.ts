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

/**
 * Returns the indexes of the columns that text output and charts show: all of them, or only the first and the last if they are more than 16
 * runs. Groups are never left out.
 */
export function drawnColumns(of: ComparedTable['of'], columns: readonly unknown[]): number[] {
  return of === 'runs' && columns.length > RUNS_MAX ? [0, columns.length - 1] : [...columns.keys()]
}
