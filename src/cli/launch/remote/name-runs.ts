/** Names the runs that hosts have, with commands that follow and stop them from any machine. Pure. */

import { someOf } from '../../../barrier/mod.ts'
import { plural } from '../../../shared/format.ts'
import { orElse } from '../../../shared/io-errors.ts'
import { printable } from '../../../shared/width.ts'
import { agentNameOf, inRanges, readHostList, withUser } from './host-list.ts'
import { abortCommand, attachCommand, type HostFlags, type Launcher } from './launcher.ts'
import type { ForeignPeer, ListedPeer, Listing } from './list-runs.ts'
import type { RunState } from './run-state.ts'

/** Results that nobody fetches pile up, so only the newest are named. All running runs are named. */
const ENDED_MAX = 10

type Place = Pick<Launcher, 'site' | 'flagsFor'>

/**
 * Returns lines that name the runs of a listing, the running ones first, with the commands that follow, stop or fetch each. `out`: where
 * those commands put results.
 */
export function nameRuns(listing: Listing, place: Place, out?: string): string[] {
  const ended = runsOf(listing.peers).filter(({ isRunning }) => !isRunning)
  const lines = nameRunning(listing, place, out)

  for (const run of ended.slice(0, ENDED_MAX)) {
    lines.push(`${titleOf(run)} has ended, and its files are on ${someOf(targetsOf(run.peers))}`)
    lines.push(`  "${attachCommand(run.runId, flagsOf(run, place), out)}" fetches its results`)
  }
  const older = ended.slice(ENDED_MAX).map(({ runId }) => runId)
  if (older.length > 0)
    lines.push(`The hosts also have the files of ${plural(older.length, 'older run')}: ${someOf(older)}`)

  if (listing.silent.length > 0) lines.push(`There may be further runs: no answer from ${someOf(listing.silent)}`)
  return lines
}

/** Returns lines that name the runs that still have a process, also those of other users, with the commands that follow and stop each. */
export function nameRunning({ peers, foreign }: Listing, place: Place, out?: string): string[] {
  const own = runsOf(peers)
    .filter(({ isRunning }) => isRunning)
    .flatMap((run) => [
      `${titleOf(run)} is running on ${someOf(targetsOf(run.peers.filter(({ isAlive }) => isAlive)))}`,
      ...followAndStop(run.runId, flagsOf(run, place), out),
    ])
  return [...own, ...nameForeign(foreign, out)]
}

/**
 * Returns lines that name the runs that this machine remembers, with the commands that follow and stop each. No host was asked, so they may
 * have ended.
 */
export function nameSaved(states: readonly RunState[]): string[] {
  return states.flatMap(({ run, hosts }) => [
    `This machine has started run ${run} on ${someOf(hosts.map(({ target }) => target))}`,
    ...followAndStop(run, {}),
  ])
}

function nameForeign(foreign: readonly ForeignPeer[], out?: string): string[] {
  const lines: string[] = []
  for (const [user, ofUser] of Map.groupBy(foreign, (one) => one.user)) {
    for (const [runId, ofRun] of Map.groupBy(ofUser, (one) => one.runId)) {
      const targets = [...new Set(ofRun.map(({ target }) => withoutUser(target)))]
      const hosts = inRanges(targets.map((target) => withUser(target, user))).join(',')
      lines.push(`Run ${runId} of the user ${user} is running on ${someOf(targets)}`)
      lines.push(...followAndStop(runId, { hosts }, out))
    }
  }
  return lines
}

function followAndStop(runId: string, flags: HostFlags, out?: string): string[] {
  return [
    `  "${attachCommand(runId, flags, out)}" follows it and fetches its results`,
    `  "${abortCommand(runId, flags)}" stops it`,
  ]
}

interface ListedRun {
  readonly runId: string
  readonly peers: readonly ListedPeer[]
  /** Several runs may have had this ID. This peer is of the one that was started last. */
  readonly newest: ListedPeer
  readonly isRunning: boolean
}

/** The newest first. */
function runsOf(all: readonly ListedPeer[]): ListedRun[] {
  const sorted = all.toSorted((a, b) => b.startedAt.localeCompare(a.startedAt))
  return [...Map.groupBy(sorted, ({ runId }) => runId)].flatMap(([runId, peers]) => {
    const [newest] = peers
    return newest === undefined ? [] : { runId, peers, newest, isRunning: peers.some(({ isAlive }) => isAlive) }
  })
}

function titleOf({ runId, newest: { startedAt, started } }: ListedRun): string {
  const time = startedAt.replace(/^(....)(..)(..)T(..)(..).*/, '$1-$2-$3 $4:$5 UTC')
  const label = started?.command.label ?? null
  return `Run ${runId} (${label === null ? '' : `${printable(label)}, `}started ${time})`
}

function flagsOf(run: ListedRun, place: Place): HostFlags {
  // The printed commands have no plan that could name the user.
  const user = place.site.kind === 'ssh' ? place.site.user : null
  const asLogin = (target: string): string => (target.includes('@') ? target : withUser(target, user))
  return place.flagsFor([...targetsOf(run.peers), ...otherHostsOf(run.peers)].map(asLogin))
}

/**
 * Returns the hosts in `--hosts` of the run's start on which none of these peers was found. The peers must be of one run. Empty if the
 * names can't be matched up, because this machine may know the hosts by other names.
 */
export function otherHostsOf(peers: readonly ListedPeer[]): string[] {
  const found = targetsOf(peers)
  const known = new Set([...found.map(withoutUser), ...peers.map(({ at }) => at.name)])
  const atStart = hostsAtStart(runsOf(peers)[0]?.newest.started?.command.hosts ?? '')
  const unlisted = atStart.filter((target) => !known.has(withoutUser(target)))
  const unnamed = unlisted.filter((target) => !known.has(agentNameOf(target)))

  // If the numbers don't add up, a host would be listed under two names.
  return [unlisted, unnamed].find(({ length }) => found.length + length === atStart.length) ?? []
}

function targetsOf(peers: readonly ListedPeer[]): string[] {
  return [...new Set(peers.map(({ at }) => at.host.target))]
}

function withoutUser(target: string): string {
  return withUser(target, null)
}

/** The list comes from a file on a host, which may be damaged. */
function hostsAtStart(list: string): string[] {
  return orElse(() => readHostList(list), [])
}
