/** Names the limits of this machine and of the hosts that a run would hit, before it starts. */

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { PacelineError } from '../../../shared/errors.ts'
import { formatCount, plural } from '../../../shared/format.ts'
import { orElse } from '../../../shared/io-errors.ts'
import { addressNote, addressProblem, ownLimits } from '../../../shared/system/process-limits.ts'
import { say } from '../../terminal/say.ts'
import { nameHosts } from './host-list.ts'
import type { Site } from './launcher.ts'
import { type HostFacts, NEIGHBORS_FILE } from './survey.ts'

/** Entries of the kernel's table of neighbors for routers, storage servers and other hosts than those of the run. */
const OTHER_NEIGHBORS = 64

/**
 * What each host costs this machine while its agent, its tunnel and one script run. Limits on processes count threads, of which srun
 * and kubectl have several.
 */
const FOR_EACH_HOST: Readonly<Record<Site['kind'], { readonly files: number; readonly threads: number }>> = {
  ssh: { files: 12, threads: 3 },
  slurm: { files: 8, threads: 10 },
  kubernetes: { files: 12, threads: 24 },
}
/** Open files of a command or an agent without its hosts and lanes. */
const OWN_FILES = 64
/** An agent without lanes, its login, and the scripts that look after it. */
const AGENT_THREADS = 24

/** How many more threads may start, and which setting says so. */
export interface ThreadRoom {
  readonly free: number
  readonly setting: string
}

export interface Machine {
  readonly openFiles: number
  readonly threads: readonly ThreadRoom[]
}

/**
 * Throws a PacelineError `LIMIT_TOO_LOW` if this machine's limits on open files, processes or threads are too low to drive this many hosts.
 */
export function checkThisMachine(hosts: number, kind: Site['kind'], machine: Machine = thisMachine()): void {
  const each = FOR_EACH_HOST[kind]
  const files = OWN_FILES + each.files * hosts
  const threads = each.threads * hosts
  const problems = machine.threads
    .filter(({ free }) => free < threads)
    .map(({ free, setting }) => {
      const need = `about ${formatCount(threads)} more processes and threads`
      return `${need}, but ${setting} leaves ${formatCount(Math.max(0, free))}`
    })
  if (machine.openFiles < files) {
    problems.push(`about ${formatCount(files)} open files, but "ulimit -Hn" allows ${formatCount(machine.openFiles)}`)
  }
  if (problems.length === 0) return

  const text = `For ${plural(hosts, 'host')}, this machine needs ${problems.join(', and ')}. Raise the limit, or use fewer hosts`
  throw new PacelineError('LIMIT_TOO_LOW', text)
}

function thisMachine(): Machine {
  const { openFiles, processes } = ownLimits()
  // The kernel doesn't apply this limit to root.
  const isLimited = Number.isFinite(processes) && process.getuid?.() !== 0
  const ofUser = isLimited ? [{ free: processes - threadsOfUser(), setting: '"ulimit -u"' }] : []
  return { openFiles, threads: [...ofUser, ...roomsOfCgroups()] }
}

const textOf = (file: string): string => orElse(() => readFileSync(file, 'utf8'), '')

function threadsOfUser(): number {
  const uid = String(process.getuid?.())
  let threads = 0
  for (const pid of orElse(() => readdirSync('/proc'), []).filter((name) => /^\d+$/.test(name))) {
    const [, owner, count] = /^Uid:\s+(\d+).*^Threads:\s+(\d+)/ms.exec(textOf(`/proc/${pid}/status`)) ?? []
    if (owner === uid) threads += Number(count)
  }
  return threads
}

/** Systemd limits each user and each service in this way, and Kubernetes each pod. */
function roomsOfCgroups(): ThreadRoom[] {
  const rooms: ThreadRoom[] = []
  const own = /^0::(\/.*)$/m.exec(textOf('/proc/self/cgroup'))?.[1]
  const names = own?.split('/').filter(Boolean) ?? []
  for (let depth = 0; depth <= names.length; depth++) {
    const folder = path.join('/sys/fs/cgroup', ...names.slice(0, depth))
    const [most, used] = ['pids.max', 'pids.current'].map((name) => Number.parseInt(textOf(`${folder}/${name}`), 10))
    const free = Number(most) - Number(used)
    if (!Number.isNaN(free)) rooms.push({ free, setting: `${folder}/pids.max (TasksMax of systemd)` })
  }
  return rooms
}

/**
 * Returns a sentence for each limit of a host (open files, processes, address space) that is too low for an agent of this run. Any agent
 * may become the leader, which has a connection to each other one.
 */
export function limitProblems({ limits, uid }: Pick<HostFacts, 'limits' | 'uid'>, agents: number): string[] {
  const problems: string[] = []
  const files = OWN_FILES + agents
  if (limits.openFiles < files) {
    const what = `"ulimit -Hn" allows ${formatCount(limits.openFiles)} open files`
    problems.push(`${what}, but an agent of this run needs over ${formatCount(files)}; raise that limit there`)
  }
  if (limits.processes < AGENT_THREADS && uid !== '0') {
    const what = `"ulimit -u" allows ${limits.processes} processes and threads`
    problems.push(
      `${what}, but an agent needs ${AGENT_THREADS}, and one for each lane on files; raise that limit there`,
    )
  }
  const ofAddresses = addressProblem(limits)
  return ofAddresses === null ? problems : [...problems, `${ofAddresses}; raise that limit there`]
}

/** Prints a note for the hosts whose limit on address space (`ulimit -v`) affects their agents. */
export function noteAddressLimits(hosts: readonly { readonly target: string; readonly facts: HostFacts }[]): void {
  for (const [note, same] of Map.groupBy(hosts, ({ facts }) => addressNote(facts.limits))) {
    if (note !== null) say(`note: on ${nameHosts(same.map(({ target }) => target))}, ${note}`)
  }
}

/**
 * Prints a warning if the kernel's ARP table, here or on a host, is too small for `count` hosts. It is only a warning, because hosts behind
 * a router take no entry.
 */
export function warnOfNeighbors(
  hosts: readonly { readonly target: string; readonly facts: Pick<HostFacts, 'neighborsMax'> }[],
  count: number,
  ownMax: number = Number(textOf(NEIGHBORS_FILE)) || Number.POSITIVE_INFINITY,
): void {
  const needed = count + OTHER_NEIGHBORS
  const tight = hosts.filter(({ facts }) => facts.neighborsMax < needed)
  const places = [
    ...(ownMax < needed ? ['this machine'] : []),
    ...(tight.length > 0 ? [nameHosts(tight.map(({ target }) => target))] : []),
  ]
  if (places.length === 0) return

  const least = Math.min(ownMax, ...tight.map(({ facts }) => facts.neighborsMax))
  const what = `Linux keeps only ${formatCount(least)} neighbors (ARP entries) on ${places.join(' and on ')}`
  const why = `This command and the leader talk to all ${formatCount(count)} hosts, and may lose some if they share a subnet`
  const cure = `Raise it there: sysctl net.ipv4.neigh.default.gc_thresh3=${4 * needed}, or net.ipv6 for IPv6`
  say(`warning: ${what}. ${why}. ${cure}`)
}
