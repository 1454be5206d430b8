/** A host that lost power is back before its old connections end: the process that had the name there is gone. */

import type { Evidence } from '../../barrier/mod.ts'
import type { Whereabouts } from '../discovery/whereabouts.ts'
import type { Hello } from '../messages/wire.ts'
import type { PeerInfo } from '../types.ts'
import type { PeerRecord, Records } from './peer-records.ts'

export interface PredecessorParts {
  readonly records: Records
  readonly where: Whereabouts
  onEvidence(peer: PeerInfo, evidence: Evidence): void
  reach(record: PeerRecord): Promise<'there' | 'gone' | 'silent'>
  hangUp(record: PeerRecord, why: string): void
}

/**
 * Looks for earlier processes with the name of `record`, the peer that has just said this hello. Reports the evidence about their end, and
 * closes the connections of those on its host that are gone.
 */
export async function dropPredecessors(record: PeerRecord, hello: Hello, parts: PredecessorParts): Promise<void> {
  const { records, where, onEvidence, reach, hangUp } = parts
  for (const old of [...records.all()]) {
    if (old === record || old.info === undefined || old.info.name !== hello.name) continue
    if (where.hasTakenOver(record, old.addrs)) onEvidence(old.info, { kind: 'gone' })

    if (!old.up || !where.areOnOneHost(old.id, record.id)) continue
    if ((await reach(old)) === 'gone') hangUp(old, 'another process took its place')
  }
}
