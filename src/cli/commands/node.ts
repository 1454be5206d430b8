/** `paceline node`: one peer of a run. It runs until it is told to leave or, with --once, until its plan has ended. */

import { addAbortListener, once } from 'node:events'
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Agent, type AgentOptions, startAgent, warn } from '../../agent/agent.ts'
import { PlanFeed } from '../../agent/control/feed.ts'
import { isDecided } from '../../agent/control/plan-ends.ts'
import { peerStatus, serveClients } from '../../agent/control/serve-clients.ts'
import { TurnedAwayList } from '../../agent/control/turned-away.ts'
import { untilClientsLeft } from '../../agent/last-clients.ts'
import type { HttpServer, openNodePages } from '../../agent/live/mod.ts'
import { createLog } from '../../agent/log.ts'
import { meshLog } from '../../agent/mesh-log.ts'
import { Observers } from '../../agent/observer.ts'
import { collectGarbageWhenIdle } from '../../agent/spare-memory.ts'
import { startTracing } from '../../agent/tracing/mod.ts'
import { abortWaitMs } from '../../barrier/mod.ts'
import { resolveContainment } from '../../io/mod.ts'
import { splitHostPort } from '../../mesh/host-port.ts'
import { createMesh, type Mesh, runtimeName } from '../../mesh/mod.ts'
import { faultFlagsIn } from '../../shared/deeds.ts'
import { EXIT_INTERRUPTED, EXIT_OF_STATUS, EXIT_TERMINATED } from '../../shared/exit-codes.ts'
import { wantsColor } from '../../shared/paint.ts'
import { untilAborted } from '../../shared/system/at-most.ts'
import { listenToParent, NO_PARENT, type Parent } from '../../shared/system/parent.ts'
import { declareSinglePlan } from '../../shared/system/process-identity.ts'
import { rendezvousDir } from '../../shared/system/user-folder.ts'
import { ownVersion } from '../../shared/system/version.ts'
import type { CommandNews } from '../../work/timed-command.ts'
import type { Containment } from '../../work/types.ts'
import type { Options } from '../arguments/command-table.ts'
import { setEnvironment } from '../session/env-file.ts'
import { readSecret } from '../session/mesh-options.ts'
import { checkAllowedMounts, checkOut } from '../session/mounts.ts'
import { isOwnFolder, removeOwnFolder } from '../session/own-folders.ts'
import { type Stop, stoppedBy, takeStop } from '../session/stop.ts'

/** With --once: time for clients to receive the end of the plan and the last results before the node exits. */
const DRAIN_MS = 2000
const LEAVE_MS = 3000
/** After a signal, a local agent waits this long for its command to abort the plan. */
const PARENT_ABORT_MS = 2000

/**
 * Runs `paceline node`: joins the run's mesh as an agent, and takes part in its plans until it is told to leave or, with `--once`, until
 * its plan has ended. Returns the exit code. `local`: if a command on this machine has started it.
 */
export async function runNode(command: Options<'node'>, local?: LocalStart): Promise<number> {
  const stop = takeStop()
  const exit = await untilAborted(stop.atOnce, startAndTakePart(command, stop, local))
  if (exit !== 'late') return exit
  return stoppedBy(stop) === 'SIGINT' ? EXIT_INTERRUPTED : EXIT_TERMINATED
}

async function startAndTakePart(command: Options<'node'>, stop: Stop, local?: LocalStart): Promise<number> {
  if (command.envFile !== null) await setEnvironment(command.envFile)
  const name = command.name ?? defaultName()
  const isTerminal = process.stdout.isTTY === true
  const form = command.log ?? (isTerminal ? 'pretty' : 'json')
  const { runId } = command
  const observers = new Observers()
  observers.add({
    log: createLog({ form, run: runId, peer: name, color: wantsColor(isTerminal, process.env), fd: local?.logFd }),
  })
  const tracing = await startTracing({
    runId,
    peer: name,
    peerId: () => mesh.peerId,
    env: process.env,
    log: observers.log,
  })
  observers.add(tracing)
  // Fail now rather than after an hour of work.
  await checkOut(command.out)
  await checkAllowedMounts(command.allow)
  const { insecure, proxy, vmIdentity } = command
  const containment = {
    ...resolveContainment(command.allow, command.allowExec),
    insecure,
    proxy,
    vmIdentity,
    ...(command.workHere && { currentFolder: process.cwd() }),
  }

  // The others must not count on a node that would leave at once.
  const signal = stoppedBy(stop)
  if (signal !== null) {
    observers.log({ event: 'node.leaving', reason: signal })
    // The command that has started a local agent takes this code for a failed start.
    return local === undefined ? 0 : EXIT_TERMINATED
  }

  const look = await startLook(command)
  const mesh = await startMesh(command, name)
  return await takePart({ command, mesh, observers, containment, stop, look, local }).finally(tracing.close)
}

interface LocalStart extends Pick<AgentOptions, 'parentOut'> {
  /** The file for its log, instead of standard output. */
  readonly logFd: number
}

interface RunningNode {
  readonly command: Options<'node'>
  readonly mesh: Mesh
  readonly observers: Observers
  readonly containment: Containment
  readonly stop: Stop
  readonly look: Look | null
  readonly local: LocalStart | undefined
}

interface Leaving extends Pick<RunningNode, 'command' | 'mesh' | 'observers'> {
  /** Fires at a signal, or at the parent's word. */
  readonly stopped: AbortSignal
  readonly agent: Agent
}

/** The pages of a node that shows its run, and the server for them. */
interface Look {
  readonly server: HttpServer
  readonly openNodePages: typeof openNodePages
}

/** Loaded only if needed: a node without --http doesn't pay for it. */
async function startLook({ http, httpTokenFile }: Options<'node'>): Promise<Look | null> {
  const at = splitHostPort(http ?? '')
  if (at === null) return null
  const { startHttp, openNodePages } = await import('../../agent/live/mod.ts')
  const server = await startHttp({ ...at, tokenFile: httpTokenFile })
  const { url, madeUpToken } = server
  if (madeUpToken !== null) process.stderr.write(`the live view is at ${url}/?token=${madeUpToken}\n`)
  return { server, openNodePages }
}

async function takePart({ command, mesh, observers, containment, stop, look, local }: RunningNode): Promise<number> {
  const { log } = observers
  const feed = new PlanFeed(mesh.name, () => mesh.status().leaderless, {
    stageEnded: () => agent.stageEnded(),
    stillWorking: (end) => agent.stillWorking(end),
  })
  const version = ownVersion()
  const planEnded = Promise.withResolvers<number>()
  // Its reason says why the node leaves.
  const leaving = new AbortController()
  observers.add(
    { meshEvent: (event) => feed.onMeshEvent(event), progress: (own) => feed.onProgress(mesh.peerId, own) },
    { post: (plan, post) => feed.onPost(plan, post), editions: (plan, editions) => feed.onEditions(plan, editions) },
    meshLog(mesh, log, look?.server.url ?? null),
    collectGarbageWhenIdle(mesh),
    { progress: (own) => mesh.publishProgress(own) },
    { meshEvent: ({ type }) => type === 'fault' && leaving.abort('a defect') },
    { planFinished: (exit) => command.once && planEnded.resolve(exit) },
  )
  mesh.onEvent(observers.meshEvent)
  const turnedAway = new TurnedAwayList()
  mesh.onEvent((event) => turnedAway.note(event))
  const tellDefect = (what: string) => (error: unknown) => warn(observers, what, error)
  const served = {
    mesh,
    feed,
    turnedAway,
    untilWritten: (submission: string) => agent.untilWritten(submission),
    version,
    runtime: runtimeName(),
    onCommands: (submission: string, news: CommandNews) => agent.passOn(submission, news),
    onRefused: (from: string, got: string) =>
      log({ event: 'message.rejected', reason: 'request', from, expected: 'a request', got }),
    onDefect: tellDefect('Could not serve a client'),
  }
  const pages = look?.openNodePages(look.server, {
    mesh,
    runId: command.runId,
    version,
    agents: command.metrics ?? 'own',
    status: () => peerStatus(served),
    onDefect: tellDefect('Could not serve a page'),
  })
  if (pages !== undefined) observers.add(pages)
  if (command.once) declareSinglePlan()
  const agent = startAgent({
    mesh,
    runId: command.runId,
    containment,
    ownPlan: command.allowPlan,
    endpoint: command.endpoint,
    out: command.out,
    parentOut: local?.parentOut,
    // A parent that holds our standard input follows the plan itself.
    atEnd: command.results !== 'reports' ? 'all' : command.once && !command.stopOnEof ? 'verdict' : 'nothing',
    faults: faultFlagsIn(command),
    observers,
  })
  serveClients(served)

  const parent = command.stopOnEof ? parentOf(mesh) : NO_PARENT
  const stopped = AbortSignal.any([stop.orderly, parent.stopped])
  addAbortListener(stop.orderly, async () => {
    // `timeout` and service managers signal a command together with its agents. Its abort must be the reason, and not their leaving.
    if (local !== undefined && mesh.status().plan !== null) await sleep(PARENT_ABORT_MS)
    leaving.abort(stoppedBy(stop))
  })
  const toLeave = AbortSignal.any([leaving.signal, parent.ended])

  let exit = await untilAborted(toLeave, planEnded.promise)
  if (exit === 'late') exit = await leaveRun(toLeave.reason, { command, mesh, observers, stopped, agent })
  else {
    await untilAborted(toLeave, feed.drain(DRAIN_MS))
    // After a stall of either process, the command on this machine may first have to connect again.
    if (local !== undefined && command.workHere && hasDecidedEnd(feed) && !toLeave.aborted) await once(toLeave, 'abort')
    // A command that has started this node on another host can read its result folder instead.
    if (!command.stopOnEof) await untilClientsLeft(mesh, feed.latest, stopped, log)
    await leaveAfterPlan(mesh, stopped)
    // A command that stops this peer removes the folders itself.
    const removed = removeOwnFolders(parent, feed, command.runId).catch(tellDefect("Could not remove the run's folder"))
    await untilAborted(stopped, removed)
    if (pages !== undefined && command.linger !== null) {
      await untilAborted(AbortSignal.any([stop.orderly, parent.ended]), pages.unread(command.linger))
    }
  }
  pages?.close()
  await look?.server.close()
  return exit
}

function parentOf(mesh: Mesh): Parent {
  let hasStarted = false
  let isReturning = false
  mesh.onEvent((event) => {
    if (event.type === 'plan_started') hasStarted = true
    if (event.type === 'plan_elsewhere') isReturning = event.isReturning
    if (event.type === 'plan_withdrawn') isReturning = false
  })

  const parent = listenToParent({
    hasPlan: () => hasStarted || isReturning || mesh.status().plan !== null,
    abortMs: () => abortWaitMs(mesh.status().members.length, mesh.crowdedMs()),
  })
  addAbortListener(parent.killed, () => {
    const text: string | null = parent.killed.reason
    if (mesh.status().plan === null) return
    mesh.abort(text === null ? { code: 'stopped', by: 'killed_command' } : { code: 'stopped', by: 'abort', text })
  })
  return parent
}

function hasDecidedEnd({ latest }: PlanFeed): boolean {
  return latest?.finished != null && isDecided(latest.finished)
}

/** Only after an end that the group has decided, and all have confirmed. After any other, the remaining agents may still work in these folders. */
async function removeOwnFolders({ ownFolders }: Parent, { latest }: PlanFeed, runId: string): Promise<void> {
  if (latest?.finished == null || !isDecided(latest.finished) || latest.finished.stillWorking?.length) return
  for (const folder of ownFolders) if (isOwnFolder(folder, runId)) await removeOwnFolder(folder)
}

/** An agent that is cut off may still need the last decision from this node. `stopped` ends the wait for it. */
async function leaveAfterPlan(mesh: Mesh, stopped: AbortSignal): Promise<void> {
  const left = mesh.leave(LEAVE_MS, { isPatient: true })
  if ((await untilAborted(stopped, left)) === 'late') await mesh.leave(LEAVE_MS)
}

/** A leader hands over, the other peers learn of it at once, and the results so far are completed. */
async function leaveRun(why: string, { command, mesh, observers, stopped, agent }: Leaving): Promise<number> {
  const isUnderWay = mesh.status().plan !== null
  const isByHand = why === 'SIGINT'
  observers.log({ event: 'node.leaving', reason: why })
  if (isUnderWay && why !== 'a defect') await agent.handOver()
  // A broken core can't say goodbye.
  if (why === 'a defect') await mesh.close()
  else await (command.once && !isUnderWay ? leaveAfterPlan(mesh, stopped) : mesh.leave(LEAVE_MS))
  const exit = await agent.leave(isByHand ? EXIT_INTERRUPTED : EXIT_OF_STATUS.excluded)
  // Its state may be wrong: exit with an error, so that a service manager restarts it.
  if (why === 'a defect') return 1
  // With --once, also if the plan has just ended and its results were still being written.
  return exit !== null && (command.once || (isByHand && isUnderWay)) ? exit : 0
}

async function startMesh(command: Options<'node'>, name: string): Promise<Mesh> {
  return await createMesh({
    runId: command.runId,
    name,
    listen: command.listen,
    join: command.join,
    secret: await readSecret(command.secretFile),
    mdns: !command.noMdns,
    rendezvousDir: command.noRendezvous ? null : rendezvousDir(),
    role: 'agent',
    watchesProgress: command.http !== null,
    version: ownVersion(),
  })
}

/** "<hostname>-<pid>", with characters that a name can't contain replaced. */
function defaultName(): string {
  const host = hostname()
    .replaceAll(/[^A-Za-z0-9._-]/g, '-')
    .replace(/^[^A-Za-z0-9]+/, '')
    .slice(0, 48)
  return `${host === '' ? 'peer' : host}-${process.pid}`
}
