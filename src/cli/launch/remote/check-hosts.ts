/** Finds everything that keeps a run from starting on its hosts, on all of them at the same time. */

import { someOf } from '../../../barrier/mod.ts'
import { PacelineError, withLines } from '../../../shared/errors.ts'
import { problemIn } from '../../../shared/system/host-error.ts'
import { cleanupTooEarlyError } from '../../session/left-behind.ts'
import { say } from '../../terminal/say.ts'
import { chooseHome, type Home } from './home.ts'
import type { Host, Problem } from './host.ts'
import type { PlannedHost } from './host-list.ts'
import { HostProgress } from './host-progress.ts'
import { abortCommand, type Launcher } from './launcher.ts'
import { limitProblems, noteAddressLimits, warnOfNeighbors } from './limits.ts'
import { joinListings, type Listing, listOn } from './list-runs.ts'
import { nameRunning } from './name-runs.ts'
import { tableOf } from './problems.ts'
import { GLIBC_MIN, type Program, programFor } from './program.ts'
import { describeGrant, type Grant, tryRights } from './rights.ts'
import { type HostFacts, mountsOn, surveyHost } from './survey.ts'

export interface ReadyHost extends PlannedHost {
  readonly host: Host
  readonly facts: HostFacts & Home
  readonly program: Program
  /** What its agent adds to the user's umask, so that agents with other uids can write into its folders. */
  readonly grant: Grant | null
  /** The local places of its agent. */
  readonly storage: readonly string[]
  /** Mount points of its agent's storage. */
  readonly mounts: readonly string[]
}

/** What a run needs of each host. A place is a path on the host that the plan uses. */
export interface Needs {
  readonly port: number
  /** The number of agents in the run. */
  readonly agents: number
  readonly usesFio: boolean
  /** Local places that must exist on the host of an agent. */
  readonly folders: (agent: string) => readonly string[]
  /** All local places of an agent. */
  readonly storageOf: (agent: string) => readonly string[]
  /** Those to which it will write. */
  readonly writtenBy: (agent: string) => readonly string[]
  /** Local places whose mounts must be there again before an agent returns. */
  readonly mountsOf: (agent: string) => readonly string[]
}

/**
 * Connects to all hosts, checks that the run can start on each, and returns the hosts that are ready. It also warns of other runs that are
 * running there. Throws a PacelineError `HOSTS_NOT_READY` with a table of all problems, and then closes all connections.
 * `cleanupRun`: the cleanup of that run leaves out the hosts that have problems, and throws STILL_RUNNING if a host has an agent of that
 * run.
 */
export async function checkHosts(
  hosts: readonly PlannedHost[],
  launcher: Launcher,
  needs: Needs,
  cleanupRun: string | null = null,
  progress = new HostProgress(),
): Promise<ReadyHost[]> {
  const connected: Host[] = []
  const listings = new Map<PlannedHost, Listing>()
  let noProgramError: PacelineError | undefined
  // Never rejects, so that one table can show the problems of all hosts.
  const check = async (planned: PlannedHost): Promise<ReadyHost | Problem[]> => {
    try {
      const host = await launcher.connect(planned.target)
      connected.push(host)
      const checked = await checkHost(planned, host, needs, (listing) => listings.set(planned, listing))
      return Array.isArray(checked) ? checked.map((text) => [planned.target, text]) : checked
    } catch (error) {
      if (isNoProgram(error)) noProgramError = error
      return [[planned.target, problemIn(error)]]
    }
  }
  const checked = await progress.all('Checking hosts', hosts.map(check))

  const ready = checked.filter((one) => 'host' in one)
  const hostProblems = checked.flatMap((one) => ('host' in one ? [] : one))
  const listing = joinListings(hosts.flatMap((planned) => listings.get(planned) ?? []))
  const otherRuns = nameRunning(listing, launcher)
  const closeAllBut = (kept: readonly ReadyHost[]) => {
    const unused = new Set(connected).difference(new Set(kept.map(({ host }) => host)))
    return Promise.all([...unused].map((host) => host.close()))
  }

  try {
    // A missing program is this machine's problem, so it doesn't belong in the table of hosts.
    if (noProgramError !== undefined) throw withLines(noProgramError, otherRuns)
    if (cleanupRun !== null) checkHasEnded(cleanupRun, listing, launcher)

    const { grant, problems: rightsProblems } = await tryRights(ready, needs.writtenBy)
    const mayLeaveOut = cleanupRun !== null && ready.length > 0
    if (rightsProblems.length > 0 || (hostProblems.length > 0 && !mayLeaveOut)) {
      throw withLines(hostsNotReady([...hostProblems, ...rightsProblems], hosts.length), otherRuns)
    }

    if (hostProblems.length > 0)
      say(`warning: the cleanup goes on without these hosts\n${tableOf(hostProblems).join('\n')}`)
    await closeAllBut(ready)
    if (otherRuns.length > 0)
      say(['warning: these hosts have another run, whose load may change your figures', ...otherRuns].join('\n'))
    noteAddressLimits(ready)
    warnOfNeighbors(ready, hosts.length)
    if (grant !== null) say(`note: ${describeGrant(grant, ready)}`)
    return ready.map((one) => ({ ...one, grant }))
  } catch (error) {
    await closeAllBut([])
    throw error
  }
}

/** Throws STILL_RUNNING if a host has a process of the run. An agent that has only lost its link to the others may still write. */
function checkHasEnded(runId: string, { peers, foreign }: Listing, launcher: Launcher): void {
  const targets = [
    ...peers.flatMap((peer) => (peer.isAlive && peer.runId === runId ? peer.at.host.target : [])),
    ...foreign.flatMap((peer) => (peer.runId === runId ? peer.target : [])),
  ]
  if (targets.length > 0)
    throw cleanupTooEarlyError(runId, `on ${someOf(targets)}`, abortCommand(runId, launcher.flagsFor(targets)))
}

function isNoProgram(error: unknown): error is PacelineError {
  return error instanceof PacelineError && error.code === 'NO_PROGRAM'
}

/** Returns the error `HOSTS_NOT_READY`, with one table of all problems that keep a run from starting. */
export function hostsNotReady(rows: readonly Problem[], hostCount: number): PacelineError {
  const count = new Set(rows.map(([target]) => target)).size
  const text = `Cannot start: ${count} of ${hostCount} hosts ${count === 1 ? 'has' : 'have'} problems\n${tableOf(rows).join('\n')}`
  return new PacelineError('HOSTS_NOT_READY', text)
}

/** Returns the ready host, or its problems. With `onListed`, a host that seems to have another run is asked for it. Throws `NO_PROGRAM`. */
export async function checkHost(
  planned: PlannedHost,
  host: Host,
  needs: Needs,
  onListed?: (listing: Listing) => void,
): Promise<ReadyHost | string[]> {
  const { port, usesFio } = needs
  const folders = needs.folders(planned.name)
  const facts = await surveyHost(host, port, folders)
  // A listing reads all of Paceline's folders, also a home that PACELINE_HOME avoids because it hangs.
  const listing = onListed !== undefined && (facts.isPortTaken || facts.hasPeer) ? await listOn(host) : null
  if (listing !== null) onListed?.(listing)

  const problems = limitProblems(facts, needs.agents)
  if (facts.isPortTaken) problems.push(portProblem(port, listing))
  if (usesFio && !facts.hasFio) problems.push('fio is not installed; install it, or add its folder to PATH there')
  for (const folder of folders) {
    if (!facts.folders.includes(folder)) problems.push(`${folder} does not exist; create or mount it`)
  }
  const unsupported = whyUnsupported(facts)
  if (unsupported !== null) return [...problems, unsupported]

  try {
    const program = await programFor(facts.platform)
    const storage = needs.storageOf(planned.name)
    const home = await chooseHome(host, program.version, storage)
    if (problems.length > 0) return problems

    const mounts = await mountsOn(host, needs.mountsOf(planned.name))
    return { ...planned, host, facts: { ...facts, ...home }, program, grant: null, storage, mounts }
  } catch (error) {
    if (isNoProgram(error)) throw error
    return [...problems, problemIn(error)]
  }
}

/** Describes a port that is in use. While a run is there, it doesn't advise another port: that would put a second load on the storage. */
function portProblem(port: number, listing: Listing | null): string {
  const running = listing === null ? [] : [...listing.peers.filter(({ isAlive }) => isAlive), ...listing.foreign]
  if (running.length === 0) return `port ${port} is in use; choose another one with --port`

  const runIds = [...new Set(running.map(({ runId }) => runId))]
  return `port ${port} is in use, and the host is busy with ${runIds.join(' and ')}; wait for its end, or stop it`
}

/** Returns why the program can't run on a host, or null. If the host doesn't name its C library, the first start decides. */
function whyUnsupported({ platform, libc }: HostFacts): string | null {
  if (!platform.startsWith('linux-')) return `runs ${platform}; use a host with Linux on x64 or arm64`

  const needed = `glibc ${GLIBC_MIN}`
  const fits = libc === null || (libc !== 'musl' && libc.localeCompare(needed, 'en', { numeric: true }) >= 0)
  return fits ? null : `has ${libc}; use a system or a container with ${needed} or later, such as RHEL 8 or Debian 10`
}
