/** Aborts a run through the logins to its hosts, for a machine that doesn't have its key. */

import { stopPatienceMs } from '../../../agent/control/stop-agents.ts'
import { withLines } from '../../../shared/errors.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { say } from '../../terminal/say.ts'
import { nothingFound } from './collect-results.ts'
import { askHelper } from './helper/ask.ts'
import type { PlanEvent } from './helper/requests.ts'
import { nameHosts } from './host-list.ts'
import { abortCommand, type Launcher } from './launcher.ts'
import { joinListings, type Listing, listPeersOn, listScheduled, ofLastStart, silentListing } from './list-runs.ts'
import { nameRuns, otherHostsOf } from './name-runs.ts'
import type { PeerFolder } from './peer-folder.ts'
import { HostWarnings } from './problems.ts'

/** A peer logs its end after it has written its results. */
const WRITE_MS = 5000
/** If an abort takes longer than this, the user is told whom it waits for. */
const TELL_AFTER_MS = 3000

export interface Aborted {
  /** Of each peer that was running and had a plan. */
  readonly events: readonly PlanEvent[]
  /** Hosts of the run that weren't listed, haven't answered, or whose peer hasn't ended. */
  readonly mayGoOn: readonly string[]
  /** Names of the agents whose hosts have shown that their plan or their process has ended. */
  readonly stopped: readonly string[]
}

/**
 * Logs in to the run's hosts, signals each of its peers to abort the plan, and returns how they ended and which hosts may go on. Each host
 * is told as soon as it is connected, because the login to a dead one takes long to fail. Throws if no host has the run.
 */
export async function abortRun(launcher: Launcher, runId: string, reason: string): Promise<Aborted> {
  const events: PlanEvent[] = []
  const unstopped: string[] = []
  const stopped: string[] = []
  const warnings = new HostWarnings()
  const targets = await launcher.find()
  const awaited = new Set(targets)
  const waitMs = stopPatienceMs(targets.length) + WRITE_MS

  const abort = async ({ host, folder, name }: PeerFolder): Promise<void> => {
    const request = { type: 'abort', folder, reason, waitMs } as const
    const answer = await askHelper(host, request, { limitMs: host.checkMs + waitMs }).catch(() => null)
    const hasEnded = answer?.isAlive === false
    if (answer?.event) events.push(answer.event)
    if (!hasEnded) unstopped.push(host.target)
    if (hasEnded || answer?.event?.status) stopped.push(name)
  }
  const abortAll = ({ peers }: Listing): Promise<unknown> =>
    Promise.all(peers.filter((peer) => peer.runId === runId && peer.isAlive).map(({ at }) => abort(at)))
  const abortOn = (target: string): Promise<Listing> =>
    listPeersOn(launcher, target, abortAll)
      .catch((error: unknown) => {
        warnings.add(target, error)
        return silentListing(target)
      })
      .finally(() => awaited.delete(target))

  const listings = Promise.all(targets.map(abortOn))
  if ((await atMost(TELL_AFTER_MS, listings)) === 'late')
    say(`waiting for the agents on ${nameHosts([...awaited])} to stop`)
  const listing = joinListings(await listings)
  warnings.tell()

  const own = listing.peers.filter((peer) => peer.runId === runId)
  if (own.length === 0) {
    const gone = listing.silent.length === 0 ? [] : await launcher.goneOf(listing.silent)
    const silent = listing.silent.filter((target) => !gone.includes(target))
    const others = joinListings([{ ...listing, silent: [] }, await listScheduled(launcher)])
    const again = abortCommand(runId, launcher.flagsFor(targets))
    throw withLines(nothingFound(runId, { targets, silent }, again), nameRuns(others, launcher))
  }

  const unasked = launcher.site.kind === 'ssh' ? otherHostsOf(own).filter((one) => !targets.includes(one)) : []
  // An earlier run with this ID may have left the folders of agents with the same names.
  stopped.push(...ofLastStart(own).flatMap(({ isAlive, at }) => (isAlive ? [] : at.name)))
  // A pod that is gone may still run on a node that is cut off.
  return { events, stopped, mayGoOn: [...new Set([...unstopped, ...listing.silent, ...unasked])] }
}
