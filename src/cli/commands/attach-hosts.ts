/** `paceline run --attach`: follows a run on other hosts again, or fetches what its peers have left there. */

import { mkdtemp, readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  fetchFiles,
  findPeers,
  forgetRun,
  leaveRun,
  loadRun,
  type PeerFolder,
  type RunState,
  SshHost,
  type SshSettings,
  stateOf,
  USUAL_SSH,
} from '../hosts/mod.ts'
import { exitOf } from '../model/mod.ts'
import { readablePlan, writeReport } from '../report/mod.ts'
import { agentFolder, checkWritable, newFolder, rebuildResults } from '../results/mod.ts'
import { PacelineError } from '../shared/errors.ts'
import { EXIT_OF_STATUS } from '../shared/exit-codes.ts'
import { describeFailure } from '../shared/failure.ts'
import { findPlan } from './attach.ts'
import type { Options } from './commands.ts'
import { tellEnd } from './ending.ts'
import { leaveHosts, placeIn, say } from './leave-hosts.ts'
import { joinThrough, listedHosts } from './run-hosts.ts'
import { followSession, QUIT_BY_HAND, type SessionEnd } from './session.ts'
import { type StopSignals, watchSignals } from './signals.ts'

const LOOK_EVERY_MS = 2000

/** Returns the exit code. */
export async function attachToRun(command: Options<'run'>, runId: string): Promise<number> {
  const signals = watchSignals()
  const listed = await listedHosts(command)
  const state = await loadRun(runId)
  const targets = listed ?? state?.hosts.map(({ target }) => target)
  if (targets === undefined) {
    const what = `This machine has not detached a run "${runId}": name its hosts with --hosts`
    throw new PacelineError('RUN_UNKNOWN', what, { exitCode: 4 })
  }
  await checkWritable(command.out)
  const hosts = await connectAgain(targets, state?.ssh ?? USUAL_SSH)
  try {
    const peers = listed === null && state !== null ? peersOf(state, hosts) : await findPeers(hosts, runId)
    const states = await Promise.all(peers.map(stateOf))
    const there = peers.filter((_, at) => states[at] !== 'gone')
    if (there.length === 0) {
      const what = `Run "${runId}" has left nothing on ${hosts.map(({ target }) => target).join(', ')}`
      throw new PacelineError('RUN_UNKNOWN', what, { exitCode: 4 })
    }
    const isAlive = states.includes('working') || states.includes('idle')
    const end =
      state !== null && isAlive
        ? await followAgain(there, state, { command, signals })
        : await collect(there, { runId, out: command.out, signals })
    const all = state?.hosts.map(({ target }) => target) ?? targets
    tellEnd(end, runId, { ...command, hosts: all.join(','), hostsFile: null, port: state?.port ?? command.port })
    // Somebody who stops watching leaves the run alone.
    if (end.results === null || !end.isWhole) return end.exit
    const isTidy = await leaveHosts(
      there.map((at) => ({ at, stop: () => leaveRun(at) })),
      { runId, isStarted: true, dir: end.results.dir, quit: signals.next() },
    )
    if (isTidy && hosts.length >= (state?.hosts.length ?? 0)) await forgetRun(runId)
    return end.exit
  } finally {
    await Promise.all(hosts.map((host) => host.close()))
  }
}

/** Hosts that can't be reached are named, and left out. */
async function connectAgain(targets: readonly string[], ssh: SshSettings): Promise<SshHost[]> {
  const connected = await Promise.all(
    targets.map(async (target) => {
      try {
        return await SshHost.connect(target, ssh)
      } catch (error) {
        say(`warning: ${describeFailure(error).message}`)
        return null
      }
    }),
  )
  const hosts = connected.filter((one) => one !== null)
  if (hosts.length === 0) throw new PacelineError('NO_PEER', 'No host of this run can be reached', { exitCode: 4 })
  return hosts
}

function peersOf(state: RunState, hosts: readonly SshHost[]): PeerFolder[] {
  return state.hosts.flatMap(({ target, name, folder }) => {
    const host = hosts.find((one) => one.target === target)
    return host === undefined ? [] : [{ host, name, folder }]
  })
}

async function followAgain(
  peers: readonly PeerFolder[],
  { run, port, secret }: RunState,
  { command, signals }: { readonly command: Options<'run'>; readonly signals: StopSignals },
): Promise<SessionEnd> {
  const mesh = await Promise.race([joinThrough(peers, port, run, secret), signals.first])
  if (typeof mesh === 'string') return QUIT_BY_HAND
  try {
    const { plan, submission } = await findPlan(mesh, run)
    return await followSession({
      mesh,
      runId: run,
      plan,
      agents: null,
      attachedTo: submission,
      detach: false,
      out: command.out,
      quiet: command.json,
      signals,
      isPatient: true,
      quitBeforeStart: false,
      attachWith: `paceline run --attach ${run}`,
      onStarted: () => {},
    })
  } finally {
    await mesh.close()
  }
}

interface Collecting {
  readonly runId: string
  readonly out: string
  readonly signals: StopSignals
}

/** Peers that nobody can ask any more have written their results: makes one result folder from them. */
async function collect(peers: readonly PeerFolder[], { runId, out, signals }: Collecting): Promise<SessionEnd> {
  if ((await Promise.race([haveEnded(peers), signals.first])) !== undefined) return QUIT_BY_HAND
  const written = await writtenBy(peers, out)
  const [most] = written
  if (most === undefined) {
    const what = `The peers of run "${runId}" never started a plan: see ${peers[0]?.folder} on their hosts`
    throw new PacelineError('NO_PLAN', what, { exitCode: 4 })
  }
  const dir = await newFolder(path.resolve(out, most.folder))
  await fetchFiles(most.at, ['results/*/*', 'results/*/agents/*/[0-9]*'], placeIn(dir, most.at))
  for (const { at, alone } of written) {
    // What a peer did without the others doesn't fit their results.
    if (alone === 0) await fetchFiles(at, [`results/*/${agentFolder(at.name)}/[0-9]*`], placeIn(dir, at))
  }
  const summary = await rebuildResults(dir)
  await writeReport(dir)
  const { plan, status, reason, unilateral } = summary
  const source = readablePlan(await readFile(path.join(dir, 'plan.yaml'), 'utf8'))
  const end = {
    plan,
    unilateral,
    results: { dir },
    isWhole: true,
    summary,
    planned: source?.stages ?? [],
    ...(source === null ? {} : { source }),
  }
  // Peers stop, or leave the plan, if the machine that started them is gone.
  const isCutShort = status === 'running' || status === 'excluded'
  if (!isCutShort) return { ...end, status, reason, exit: exitOf(status, summary.verdict) }
  return { ...end, status: 'lost', reason: 'its peers stopped before the end', exit: EXIT_OF_STATUS.quorum_lost }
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
        let folder = ''
        const file = path.join(draft, at.name)
        await fetchFiles(at, ['results/*/decisions.jsonl'], (name) => {
          folder = name.split('/')[1] ?? ''
          return file
        })
        if (folder === '') return []
        const lines = (await readFile(file, 'utf8')).split('\n').filter(Boolean)
        const alone = lines.filter((line) => line.includes('"unilateral":true')).length
        return [{ at, folder, agreed: lines.length - alone, alone }]
      }),
    )
    return written.flat().sort((a, b) => b.agreed - a.agreed || b.alone - a.alone)
  } finally {
    await rm(draft, { recursive: true, force: true })
  }
}
