/** Aborts a run through the logins to its hosts, for a machine that doesn't have its key. */

import { z } from 'zod'
import { withLines } from '../../../shared/errors.ts'
import { jsonIn } from '../../../shared/json-in.ts'
import { ABORT_MAX_MS, KILLED_SIGNAL, REASON_FILE } from '../../../shared/system/parent.ts'
import { nothingFound } from './collect-results.ts'
import { abortCommand, type Launcher } from './launcher.ts'
import { joinListings, type Listing, listPeersOn, listScheduled, silentListing } from './list-runs.ts'
import { nameRuns, otherHostsOf } from './name-runs.ts'
import { HostWarnings } from './problems.ts'
import { DECIDED, IS_ALIVE, LAST_EVENT, type PeerFolder } from './remote-peer.ts'
import { askHost } from './survey.ts'

/** A peer without a majority leaves after ABORT_MAX_MS, and then has to write its results. */
const WAIT_SECONDS = (2 * ABORT_MAX_MS) / 1000

/**
 * `$1`: folder of the peer. Standard input has the reason. A full disk costs only the reason. The log stays open, because a command that
 * follows the run removes the folder as soon as the plan has ended.
 */
const ABORT = `
${IS_ALIVE}
${LAST_EVENT}
is_alive "$1" || { echo 'alive no'; exit; }
exec 4< "$1/log.jsonl"
cat > "$1/${REASON_FILE}"
kill -s ${KILLED_SIGNAL.replace('SIG', '')} "$pid"
seconds=0
while [ $seconds -lt ${WAIT_SECONDS} ] && works_in "$1"; do
  case $(last_event < "$1/log.jsonl") in ${DECIDED}) break;; esac
  sleep 1
  seconds=$((seconds + 1))
done
if works_in "$1"; then echo 'alive yes'; else echo 'alive no'; fi
printf 'event %s\\n' "$(last_event <&4)"
`

const lastEventSchema = z.object({
  plan: z.number(),
  status: z.string().default(''),
  reason: z.string().default(''),
  unilateral: z.boolean().default(false),
})

/** Without a status, the peer has only accepted the plan. */
type LastEvent = z.output<typeof lastEventSchema>

export interface Aborted {
  /** Of each peer that was running and had a plan. */
  readonly events: readonly LastEvent[]
  /** Hosts of the run that weren't listed, haven't answered, or whose peer hasn't ended. */
  readonly mayGoOn: readonly string[]
}

/**
 * Logs in to the run's hosts, signals each of its peers to abort the plan, and returns how they ended and which hosts may go on. Each host
 * is told as soon as it is connected, because the login to a dead one takes long to fail. Throws if no host has the run.
 */
export async function abortRun(launcher: Launcher, runId: string, reason: string): Promise<Aborted> {
  const events: LastEvent[] = []
  const unstopped: string[] = []
  const warnings = new HostWarnings()

  const abort = async ({ host, folder }: PeerFolder): Promise<void> => {
    const all = await askHost(host, ABORT, [folder], [Buffer.from(reason)]).catch(() => null)
    const event = lastEventSchema.safeParse(jsonIn(all?.('event')[0] ?? ''))
    if (event.success) events.push(event.data)
    if (all?.('alive')[0] !== 'no') unstopped.push(host.target)
  }
  const abortAll = ({ peers }: Listing): Promise<unknown> =>
    Promise.all(peers.filter((peer) => peer.runId === runId && peer.isAlive).map(({ at }) => abort(at)))
  const abortOn = (target: string): Promise<Listing> =>
    listPeersOn(launcher, target, abortAll).catch((error: unknown) => {
      warnings.add(target, error)
      return silentListing(target)
    })

  const targets = await launcher.find()
  const listing = joinListings(await Promise.all(targets.map(abortOn)))
  warnings.tell()
  const gone = listing.silent.length === 0 ? [] : await launcher.goneOf(listing.silent)
  const silent = listing.silent.filter((target) => !gone.includes(target))

  const own = listing.peers.filter((peer) => peer.runId === runId)
  if (own.length === 0) {
    const others = joinListings([{ ...listing, silent: [] }, await listScheduled(launcher)])
    const again = abortCommand(runId, launcher.flagsFor(targets))
    throw withLines(nothingFound(runId, { targets, silent }, again), nameRuns(others, launcher))
  }

  const unasked = launcher.site.kind === 'ssh' ? otherHostsOf(own).filter((one) => !targets.includes(one)) : []
  return { events, mayGoOn: [...new Set([...unstopped, ...silent, ...unasked])] }
}
