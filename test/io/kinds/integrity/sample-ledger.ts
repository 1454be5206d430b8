import type { Ledger } from '../../../../src/work/kinds/integrity/data.ts'

/** The ledger of a writer that has written nothing. */
export function ledgerOf(writer: string, serial: number, run = '0123456789ab'): Ledger {
  const place = { run, sequence: 1, writer, base: 'file:///data/', size: 512 }
  const writes = { serial, at: 1, isFinal: false, acknowledged: 0, unknown: 0, lanes: [] }
  return { ...place, ...writes, stale: 0, staleMsMax: 0, seen: [], damaged: [], examples: [] }
}
