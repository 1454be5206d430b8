/** The end of a run with any launcher: stops its peers, fetches their files, and removes only what has arrived. */

import { atMost } from '../../shared/at-most.ts'
import { describeFailure } from '../../shared/failure.ts'
import type { SessionEnd } from '../session/session.ts'
import { say } from '../terminal/say.ts'
import type { Answer } from './remote/launcher.ts'

/** Hosts don't answer any more if none has stopped its peer for this long. 1,000 hosts together may take much longer. */
const STOP_MS = 20_000
/** After this time, the user is told why the command hasn't ended yet. */
const TELL_AFTER_MS = 5000

export interface PeerToLeave {
  /** Its host, as messages name it. */
  readonly target: string
  /** Rejects if the peer may still run. */
  stop(): Promise<void>
  hasResults(): Promise<Answer>
  /** Copies what only this peer has into a result folder. Rejects unless all of it has arrived. */
  fetch(dir: string): Promise<void>
  /** Removes its logs and results. Rejects if they may still be there. */
  remove(): Promise<void>
}

export interface Leaving {
  /** Whether the plan has started. A plan may have been accepted although the answer was lost. */
  readonly started: Answer
  /** Null after an error. */
  readonly end: SessionEnd | null
  /** Ends the wait. Null: nothing does. */
  readonly quit: Promise<unknown> | null
}

/** Resolves to the peers whose results may not have arrived. Their files stay, so their hosts must stay too. */
export async function leavePeers<Peer extends PeerToLeave>(peers: readonly Peer[], leaving: Leaving): Promise<Peer[]> {
  const kept = new Set(peers)
  const awaited = new Set(peers)
  const warnings: string[] = []
  const silence = Promise.withResolvers<'late'>()
  const timer = setTimeout(() => silence.resolve('late'), STOP_MS)
  const leaveAll = Promise.all(
    peers.map(async (peer) => {
      try {
        if ((await Promise.race([peer.stop(), silence.promise])) === 'late')
          throw new Error(`${peer.target} does not answer`)
        timer.refresh()
        if (await clearPeer(peer, leaving)) kept.delete(peer)
      } catch (error) {
        warnings.push(describeFailure(error).message)
      }
      awaited.delete(peer)
    }),
  )
  if (leaving.quit === null) await leaveAll
  else {
    const ended = Promise.race([leaveAll, leaving.quit])
    if ((await atMost(TELL_AFTER_MS, ended)) === 'late') {
      say(`waiting for ${[...awaited].map(({ target }) => target).join(', ')}; press Ctrl-C to quit now`)
    }
    await ended
  }
  clearTimeout(timer)
  for (const warning of warnings) say(`warning: ${warning}`)
  return leaving.started === 'no' ? [] : [...kept]
}

/** False if its files stay. */
async function clearPeer(peer: PeerToLeave, { started, end }: Leaving): Promise<boolean> {
  if (end?.results != null) await peer.fetch(end.results.dir)
  const hasArrived = end?.results != null && end.isWhole
  if (!hasArrived && (started === 'unknown' ? await peer.hasResults() : started) !== 'no') return false
  await peer.remove()
  return true
}
