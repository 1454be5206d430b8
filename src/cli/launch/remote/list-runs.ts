/**
 * Asks hosts which runs they have. It needs no run ID, no key and nothing that the machine of the start has saved. It is a shell script,
 * like the survey, because it also examines hosts that have no program yet, and must leave nothing on them.
 */

import { plainName } from '../../../shared/names.ts'
import { HOMES } from './home.ts'
import type { Host } from './host.ts'
import type { Launcher } from './launcher.ts'
import type { PeerFolder } from './peer-folder.ts'
import { type HowStarted, readStarted } from './started.ts'
import { askHost } from './survey.ts'

/** Defines `works_in FOLDER` for the process `$pid`. After a restart of the host, another program may have a peer's number, but not its folder. */
export const WORKS_IN = `
works_in() { cwd=$(cd "/proc/$pid/cwd" 2> /dev/null && pwd -P) && [ "$cwd" = "$(cd "$1" && pwd -P)" ]; }
`

/**
 * Prints these lines. A peer's folder is named RUN@STARTED@AGENT, and its file `pid` has the process ID and the name of its host.
 *
 *     peer LIFE<tab>FOLDER<tab>JSON   a peer of this host. LIFE is `alive`, `ended` or `elsewhere`, and JSON is its started.json
 *     unreadable FOLDER               a peer whose `pid` can't be read
 *     foreign USER RUN                another user's agent, known by its command line, unless it is in a container (another network)
 *     listed yes                      the list is complete
 *
 * Slurm sets `every_host` if it reads a shared home in place of a node. The peers of all hosts are then listed, as `elsewhere`.
 */
const LIST = `
${HOMES}
${WORKS_IN}
own_node=$(uname -n)
list_in() {
  for folder in "$1"/runs/*@*@*; do
    [ -f "$folder/pid" ] || continue
    { read -r pid; read -r node; true; } < "$folder/pid" || { printf 'unreadable %s\\n' "$folder"; continue; }
    if [ -n "$every_host" ]; then life=elsewhere
    elif [ "$node" != "$own_node" ]; then continue
    elif works_in "$folder"; then life=alive
    else life=ended; fi
    printf 'peer %s\\t%s\\t%s\\n' $life "$folder" "$(cat "$folder/started.json")"
  done
}
each_home list_in
for process in $(grep -ls 'stop-on-e[o]f.*--secret-file./dev/fd/3' -a /proc/[0-9]*/cmdline | cut -d / -f 1-3); do
  [ ! -O $process ] && [ $process/net/tcp -ef /proc/self/net/tcp ] || continue
  run=$(grep -aoE -e '--run-id.[A-Za-z0-9._-]+' $process/cmdline | head -n 1 | cut -b 10-)
  ls -ld $process | { read -r _ _ user _ && echo "foreign $user $run"; }
done
echo 'listed yes'
`

/** Its groups: life, folder (with run ID, start and agent), and started.json. */
const PEER = /^(alive|ended|elsewhere)\t(.*\/([^/@]+)@(\d{8}T\d{6}Z)@([^/@\t]+))\t(.*)$/
const FOREIGN = /^(\w[\w.@-]*) (\S+)$/

export interface ListedPeer {
  readonly at: PeerFolder
  readonly runId: string
  /** As in 20270102T043000Z. */
  readonly startedAt: string
  readonly isAlive: boolean
  /** Another machine with the same home has answered in place of its host. */
  readonly isElsewhere: boolean
  /** Null for a run of an earlier release. */
  readonly started: HowStarted | null
}

/** A running agent of another user. */
export interface ForeignPeer {
  readonly target: string
  readonly user: string
  readonly runId: string
}

export interface Listing {
  readonly peers: readonly ListedPeer[]
  readonly foreign: readonly ForeignPeer[]
  /** Hosts that haven't answered. */
  readonly silent: readonly string[]
}

/** Lists a host's peers of any run, running or ended. Never rejects, and takes a bounded time: a host that doesn't answer is `silent`. */
export async function listOn(host: Host): Promise<Listing> {
  const listing = await listFolders(host)
  // Slurm can't say whether a run that was started over SSH has ended.
  const peers = listing.peers.filter(({ isElsewhere, started }) => !isElsewhere || started?.command.slurm)
  return { ...listing, peers }
}

/** Lists the peers of all folders that a host can see. It counts as silent if it doesn't answer, or can't read a folder of the run `wanted`. */
export async function listFolders(host: Host, wanted?: string): Promise<Listing> {
  const { target } = host
  const linesOf = await askHost(host, LIST, []).catch(() => null)
  if (linesOf === null || linesOf('listed').length === 0) return silentListing(target)
  if (linesOf('unreadable').some((folder) => folder.includes(`/runs/${wanted}@`))) return silentListing(target)

  const peers = linesOf('peer').flatMap((line) => {
    const [, life, folder = '', runId = '', startedAt = '', name = '', text = ''] = PEER.exec(line) ?? []
    if (!plainName.pattern.test(runId)) return []
    const started = readStarted(text, runId)
    const at = { host, name, folder }
    return { at, runId, startedAt, isAlive: life === 'alive', isElsewhere: life === 'elsewhere', started }
  })
  const foreign = linesOf('foreign').flatMap((line) => {
    const [, user = '', runId = ''] = FOREIGN.exec(line) ?? []
    return plainName.pattern.test(runId) ? { target, user, runId } : []
  })
  return { peers, foreign, silent: [] }
}

/** Connects to a host, and lists its peers. `use` may work on them before the connection is closed. Rejects if there is no connection. */
export async function listPeersOn(
  launcher: Launcher,
  target: string,
  use?: (listing: Listing) => Promise<unknown>,
): Promise<Listing> {
  await using host = await launcher.connect(target)
  const listing = await listOn(host)
  await use?.(listing)
  return listing
}

/** Lists the peers of all runs that the launcher's scheduler knows, because each run has its own hosts there. Empty without a scheduler. */
export async function listScheduled(launcher: Launcher): Promise<Listing> {
  const listings: Listing[] = []
  try {
    for (const other of (await launcher.ofAllRuns?.()) ?? []) {
      const visits = (await other.find()).map((target) => listPeersOn(other, target).catch(() => silentListing(target)))
      listings.push(...(await Promise.all(visits)))
    }
  } catch {
    listings.push(silentListing('the scheduler'))
  }
  return joinListings(listings)
}

/** Of the peers of one run ID, returns those of the run that started last. */
export function ofLastStart(peers: readonly ListedPeer[]): ListedPeer[] {
  const starts = peers.map(({ startedAt }) => startedAt).sort()
  return peers.filter(({ startedAt }) => startedAt === starts.at(-1))
}

export function silentListing(target: string): Listing {
  return { peers: [], foreign: [], silent: [target] }
}

export function joinListings(listings: readonly Listing[]): Listing {
  return {
    peers: listings.flatMap(({ peers }) => peers),
    foreign: listings.flatMap(({ foreign }) => foreign),
    silent: listings.flatMap(({ silent }) => silent),
  }
}
