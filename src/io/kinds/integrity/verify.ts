/** Repeats the audit of one run of an integrity stage, from its ledgers alone. It only reads. */

import { resolveContainment } from '../../shared/containment.ts'
import { now, sleep } from '../../system/clock.ts'
import { openPlace } from './access.ts'
import { Audit, CLEANED, unshared } from './audit.ts'
import type { Audited, IntegrityWork, Ledger } from './data.ts'
import { folderOf } from './ledger.ts'

export interface VerifyOptions extends Pick<IntegrityWork, 'patienceMs' | 'settleMs' | 'opTimeoutMs' | 'store'> {
  /** The folder that contains the run's folder, with a slash at its end. */
  readonly base: string
  /** The plan has a cleanup, and it is unknown whether that ran. */
  readonly mayBeCleaned: boolean
  readonly endpoint: string | null
  readonly signal: AbortSignal
}

const LANES = 4

/** `ledgers`: the last one of each writer. Throws IoError if the place can't be used at all. */
export async function verifyLedgers(
  ledgers: readonly [Ledger, ...Ledger[]],
  { base, mayBeCleaned, endpoint, store, opTimeoutMs: timeoutMs, ...options }: VerifyOptions,
): Promise<{ readonly audited: readonly Audited[]; readonly folder: string; readonly isCached: boolean }> {
  const [{ run, size }] = ledgers
  const uri = base + folderOf(run)
  const containment = resolveContainment([base], false)
  const place = await openPlace({ uri, lanes: LANES, size, syncs: false, timeoutMs, containment, endpoint, store })
  try {
    const audit = new Audit({
      ...options,
      // Stale reads of the load have been reported then.
      ledgers: ledgers.map((ledger) => ({ ...ledger, stale: 0, staleMsMax: 0, examples: [] })),
      readers: [],
      excuse: (ledger) =>
        mayBeCleaned
          ? CLEANED
          : unshared(
              ledger,
              ledgers.filter((one) => one !== ledger),
            ),
      place,
      clock: { now, sleep },
      measure: (_op, _name, perform) => perform(),
    })
    return { audited: await audit.run(), folder: uri, isCached: place.isCached() }
  } finally {
    place.close()
  }
}
