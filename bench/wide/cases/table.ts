/** All rows. It follows the tables of kinds and operations, so a new one without a row is an error. */

import { stageTypes } from '../../../src/plan/kinds/table.ts'
import { OPERATIONS, WORKLOAD_OPS } from '../../../src/work/operations.ts'
import type { Row } from '../row.ts'
import { BUCKET_OPERATIONS } from './buckets.ts'
import { COMMANDS } from './commands.ts'
import { FILE_OPERATIONS } from './files.ts'
import { KINDS } from './kinds.ts'
import { STARTS } from './starts.ts'

function required(rows: readonly Row[] | undefined, what: string): readonly Row[] {
  if (rows === undefined || rows.length === 0) throw new Error(`No row measures ${what}: add one in bench/wide/cases`)
  return rows
}

export const ROWS: readonly Row[] = [
  ...STARTS,
  ...WORKLOAD_OPS.filter((op) => OPERATIONS[op].needs !== 'objects').flatMap((op) =>
    required(FILE_OPERATIONS[op], `${op} on files`),
  ),
  ...WORKLOAD_OPS.filter((op) => OPERATIONS[op].needs !== 'files').flatMap((op) =>
    required(BUCKET_OPERATIONS[op], `${op} on buckets`),
  ),
  ...stageTypes.flatMap((type) => required(KINDS[type], `${type} stages`)),
  ...COMMANDS,
]
