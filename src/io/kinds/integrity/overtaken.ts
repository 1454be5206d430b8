/** Asks the storage whether a writer went on long after its last known ledger, as it does if only its listener died or was cut off. */

import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import { recordsOf } from '../../../work/kinds/integrity/ledger.ts'
import { judge, type Returned } from './judge.ts'
import type { Version } from './sectors.ts'

/** A writer is this many ledgers ahead only if it lived for about 0.1 s more. */
const LEDGERS_AHEAD = 10
/** Steps of a lane that may be under way when its writer dies, however slowly it writes. */
const STEPS_AHEAD = 2
/** Bounds the work for a damaged ledger. */
const STEPS_MAX = 100_000

/**
 * Tells whether a writer went on writing long after its last known ledger: it reads objects, and is true if one has a version well beyond
 * that ledger. False for a final ledger. `read` gives null if it finds nothing, or fails: the audit reports that.
 */
export async function isOvertaken(ledger: Ledger, read: (expected: Version) => Promise<Returned>): Promise<boolean> {
  const { run, size, told, isFinal, coldFrom } = ledger
  if (isFinal || told === undefined) return false
  const records = recordsOf(ledger).slice(0, coldFrom)
  const steps = STEPS_AHEAD + Math.ceil((LEDGERS_AHEAD * Math.max(1, told.writesMax)) / records.length)
  for (const record of records) {
    for (let step = 0; step < Math.min(steps, STEPS_MAX); step++) record.acknowledge(0)
    const { name, version } = record.next()
    const expected = { run, size, name, version }
    if (judge(await read(expected), { ...expected, isAtomic: true, writes: 'none' }) === null) return true
  }
  return false
}
