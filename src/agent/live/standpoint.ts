/** What the pages say about whoever serves them, and about the run's peers as seen from there. Data only. */

import type { CoreStatus } from '../../barrier/mod.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import type { PeerStatus } from '../control/client-protocol.ts'

export interface Standpoint {
  /** The agent whose work is "own". */
  name(): string
  readonly peerId: string
  /** The agent from which the news come. */
  source(): string
  peers(): readonly Pick<PeerInfo, 'name' | 'role' | 'runtime' | 'version' | 'connected'>[]
  /** Its name; null while there is none. */
  leader(): string | null
  isLeader(): boolean
  /** No agent is heard while a plan runs, so nothing is known about its load. */
  isCutOff(): boolean
  /** Since when the news of the source have come without a gap, own clock, ms. Infinity while none come. */
  newsSince(): number
  state(): Pick<CoreStatus, 'term' | 'clock'> & { readonly isInPlan: boolean }
  /** Null if no agent tells it. */
  status(): Promise<PeerStatus | null>
}
