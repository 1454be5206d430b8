/** `paceline run --attach`: follows a run on other hosts again, or fetches what its peers have left there. */

import { mkdtemp, readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Options } from '../../arguments/command-table.ts'
import { agentFolder, checkWritable, newFolder, readDecisions } from '../../results/mod.ts'
import { endOfFolder, folderOfSamePlan } from '../../session/earlier-results.ts'
import { tellEnd } from '../../session/ending.ts'
import { findPlan } from '../../session/find-plan.ts'
import { QUIT_BY_HAND, type SessionEnd } from '../../session/session.ts'
import { type StopSignals, watchSignals } from '../../session/signals.ts'
import { PacelineError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/failure.ts'
import { launcherOfRun } from '../launchers.ts'
import { leaveHosts, placeIn } from './leave-hosts.ts'
import {
  fetchFiles,
  findPeers,
  forgetRun,
  type Host,
  type Launcher,
  leaveRun,
  loadRun,
  type PeerFolder,
  type RunState,
  say,
  stateOf,
} from './mod.ts'
import { followOnHosts } from './run-hosts.ts'

const LOOK_EVERY_MS = 2000

/** Returns the exit code. */
export async function attachToRun(command: Options<'run'>, runId: string): Promise<number> {
  const signals = watchSignals()
  const state = await loadRun(runId)
  const launcher = await launcherOfRun(command, runId, state)
  const isListed = command.hosts !== null || command.hostsFile !== null
  const found = await launcher.find()
  const targets = isListed || state === null ? found : state.hosts.map(({ target }) => target)
  await checkWritable(command.out)
  const hosts = await connectAgain(targets, launcher)
  try {
    const peers = !isListed && state !== null ? peersOf(state, hosts) : await findPeers(hosts, runId)
    const states = await Promise.all(peers.map(stateOf))
    const there = peers.filter((_, at) => states[at] !== 'gone')
    if (there.length === 0) {
      const what = `Run "${runId}" has left nothing on ${hosts.map(({ target }) => target).join(', ')}`
      throw new PacelineError('RUN_UNKNOWN', what, { exitCode: 4 })
    }
    const isAlive = states.includes('working') || states.includes('idle')
    const end =
      state !== null && isAlive
        ? await followOnHosts(there, state, command, signals, async (mesh, follow) => {
            const { plan, submission } = await findPlan(mesh, runId)
            return await follow({ plan, attachedTo: submission, attachWith: `paceline run --attach ${runId}` })
          })
        : await collect(there, runId, command.out, signals)
    const all = state?.hosts.map(({ target }) => target) ?? targets
    const { site } = launcher
    const where = {
      hosts: site.kind === 'ssh' ? all.join(',') : null,
      slurm: site.kind === 'slurm',
      kubernetes: site.kind === 'kubernetes',
      namespace: site.kind === 'kubernetes' ? site.namespace : null,
    }
    tellEnd(end, runId, { ...command, ...where, hostsFile: null, port: state?.port ?? command.port })
    // Somebody who stops watching leaves the run alone.
    if (end.results === null || !end.isWhole) return end.exit
    const isTidy = await leaveHosts(
      there.map((at) => ({ at, stop: () => leaveRun(at) })),
      { runId, launcher, isStarted: true, dir: end.results.dir, quit: signals.next() },
    )
    if (isTidy && hosts.length >= (state?.hosts.length ?? 0)) await forgetRun(runId)
    return end.exit
  } finally {
    await Promise.all(hosts.map((host) => host.close()))
  }
}

/** Hosts that can't be reached are named, and left out. */
async function connectAgain(targets: readonly string[], launcher: Launcher): Promise<Host[]> {
  const warn = (error: unknown) => say(`warning: ${describeFailure(error).message}`)
  const connected = await Promise.all(targets.map((target) => launcher.connect(target).catch(warn)))
  const hosts = connected.filter((one) => one !== undefined)
  if (hosts.length === 0) throw new PacelineError('NO_PEER', 'No host of this run can be reached', { exitCode: 4 })
  return hosts
}

function peersOf(state: RunState, hosts: readonly Host[]): PeerFolder[] {
  return state.hosts.flatMap(({ target, name, folder }) => {
    const host = hosts.find((one) => one.target === target)
    return host === undefined ? [] : [{ host, name, folder }]
  })
}

/** Peers that nobody can ask any more have written their results: makes one result folder from them. */
async function collect(
  peers: readonly PeerFolder[],
  runId: string,
  out: string,
  signals: StopSignals,
): Promise<SessionEnd> {
  if ((await Promise.race([haveEnded(peers), signals.first])) !== undefined) return QUIT_BY_HAND
  const written = await writtenBy(peers, out)
  const [most] = written
  if (most === undefined) {
    const what = `The peers of run "${runId}" never started a plan: see ${peers[0]?.folder} on their hosts`
    throw new PacelineError('NO_PLAN', what, { exitCode: 4 })
  }
  const dir = most.known ?? (await newFolder(path.resolve(out, most.folder)))
  if (most.known === null)
    await fetchFiles(most.at, ['results/*/*', 'results/*/agents/*/[0-9]*'], placeIn(dir, most.at))
  for (const { at, alone } of written) {
    // What a peer did without the others doesn't fit their results.
    if (alone === 0) await fetchFiles(at, [`results/*/${agentFolder(at.name)}/[0-9]*`], placeIn(dir, at))
  }
  return await endOfFolder(dir)
}

/** Resolves once no peer works on a plan any more. */
async function haveEnded(peers: readonly PeerFolder[]): Promise<void> {
  for (let isTold = false; ; isTold = true) {
    const states = await Promise.all(peers.map(stateOf))
    const working = peers.filter((_, at) => states[at] === 'working').map(({ name }) => name)
    if (working.length === 0) return
    if (!isTold)
      say(`${working.join(', ')} still ${working.length === 1 ? 'works' : 'work'} on the plan; waiting for its end`)
    await sleep(LOOK_EVERY_MS)
  }
}

interface Written {
  readonly at: PeerFolder
  /** Name of its result folder. */
  readonly folder: string
  /** A folder of the same plan on this machine that has more decisions; its files join that one. */
  readonly known: string | null
  /** Number of its decisions: of the group, and without the others. */
  readonly agreed: number
  readonly alone: number
}

/** What each peer has recorded. The one that knows most comes first. */
async function writtenBy(peers: readonly PeerFolder[], out: string): Promise<Written[]> {
  const draft = await mkdtemp(path.join(out, '.paceline-'))
  try {
    const written = await Promise.all(
      peers.map(async (at): Promise<Written[]> => {
        const own = path.join(draft, at.name)
        await fetchFiles(at, ['results/*/decisions.jsonl'], (name) => path.join(own, ...name.split('/').slice(1)))
        const [folder] = await readdir(own).catch(() => [])
        if (folder === undefined) return []
        const lines = await readDecisions(path.join(own, folder))
        const alone = lines.filter(({ unilateral }) => unilateral === true).length
        const agreed = lines.length - alone
        const same = await folderOfSamePlan(out, path.join(own, folder))
        const known = same !== null && (await readDecisions(same)).length > agreed ? same : null
        return [{ at, folder, known, agreed, alone }]
      }),
    )
    return written.flat().sort((a, b) => b.agreed - a.agreed || b.alone - a.alone)
  } finally {
    await rm(draft, { recursive: true, force: true })
  }
}
