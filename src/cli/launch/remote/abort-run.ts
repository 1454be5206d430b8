/** Aborts a run through the logins to its hosts, for a machine that doesn't have its key. */

import { z } from 'zod'
import { stopPatienceMs } from '../../../agent/control/stop-agents.ts'
import { withLines } from '../../../shared/errors.ts'
import { jsonIn } from '../../../shared/json-in.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { KILLED_SIGNAL, REASON_FILE } from '../../../shared/system/parent.ts'
import { say } from '../../terminal/say.ts'
import { nothingFound } from './collect-results.ts'
import { nameHosts } from './host-list.ts'
import { abortCommand, type Launcher } from './launcher.ts'
import { joinListings, type Listing, listPeersOn, listScheduled, silentListing } from './list-runs.ts'
import { nameRuns, otherHostsOf } from './name-runs.ts'
import { HostWarnings } from './problems.ts'
import { DECIDED, IS_ALIVE, LAST_EVENT, type PeerFolder } from './remote-peer.ts'
import { askHost } from './survey.ts'

/** A peer logs its end after it has written its results. */
const WRITE_MS = 5000
/** The hosts look at their peers once a second. If an abort takes longer than this, the user is told whom it waits for. */
const TELL_AFTER_MS = 3000

/**
 * `$1`: folder of the peer, `$2`: how many seconds to wait. Standard input has the reason. A full disk costs only the reason. The log stays open, because a command that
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
while [ $seconds -lt "$2" ] && works_in "$1"; do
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
  mayStillWork: z
    .array(z.object({ name: z.string(), forMs: z.number().optional(), wasExcluded: z.literal(true).optional() }))
    .default([]),
})

/** Without a status, the peer has only accepted the plan. */
type LastEvent = z.output<typeof lastEventSchema>

export interface Aborted {
  /** Of each peer that was running and had a plan. */
  readonly events: readonly LastEvent[]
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
  const events: LastEvent[] = []
  const unstopped: string[] = []
  const stopped: string[] = []
  const warnings = new HostWarnings()
  const targets = await launcher.find()
  const awaited = new Set(targets)
  const waitMs = stopPatienceMs(targets.length) + WRITE_MS

  const abort = async ({ host, folder, name }: PeerFolder): Promise<void> => {
    const args = [folder, String(Math.ceil(waitMs / 1000))]
    const all = await askHost(host, ABORT, args, [Buffer.from(reason)], waitMs).catch(() => null)
    const event = lastEventSchema.safeParse(jsonIn(all?.('event')[0] ?? ''))
    if (event.success) events.push(event.data)
    if (all?.('alive')[0] !== 'no') unstopped.push(host.target)
    if (all?.('alive')[0] === 'no' || event.data?.status) stopped.push(name)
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
  const lastStart = own
    .map(({ startedAt }) => startedAt)
    .sort()
    .at(-1)
  stopped.push(...own.flatMap(({ isAlive, startedAt, at }) => (!isAlive && startedAt === lastStart ? at.name : [])))
  // A pod that is gone may still run on a node that is cut off.
  return { events, stopped, mayGoOn: [...new Set([...unstopped, ...listing.silent, ...unasked])] }
}
