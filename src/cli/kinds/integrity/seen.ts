/** What the reads of a load found wrong. An audit includes it, but it must not be forgotten if the run ends before that. Pure. */

import type { Ledger } from '../../../io/mod.ts'
import { sum } from '../../shared/numbers.ts'

export interface Seen {
  /** Objects. */
  readonly corrupt: number
  /** Reads. */
  readonly stale: number
  readonly staleMsMax: number
  readonly examples: readonly Ledger['examples'][number][]
}

/** `all` may have several ledgers of one agent. Null if all reads were right. */
export function seenIn(all: readonly Ledger[]): Seen | null {
  const ledgers = [...new Map(all.toSorted((a, b) => a.serial - b.serial).map((one) => [one.writer, one])).values()]
  const corrupt = new Set(ledgers.flatMap(({ damaged }) => damaged)).size
  const stale = sum(ledgers, (one) => one.stale)
  if (corrupt + stale === 0) return null
  const staleMsMax = Math.round(Math.max(...ledgers.map((one) => one.staleMsMax)))
  const examples = ledgers.flatMap((one) => one.examples.filter(({ kind }) => kind === 'corrupt')).slice(0, 1)
  return { corrupt, stale, staleMsMax, examples }
}
