/** `paceline node`: starts one peer of a run, with its agent. `node-end.ts` says when and how it leaves. */

import { hostname } from 'node:os'
import { Agent, type AgentOptions } from '../../agent/agent.ts'
import { PlanFeed } from '../../agent/control/feed.ts'
import { peerStatus, serveClients } from '../../agent/control/serve-clients.ts'
import { TurnedAwayList } from '../../agent/control/turned-away.ts'
import type { HttpServer, openNodePages } from '../../agent/live/mod.ts'
import { createLog } from '../../agent/log.ts'
import { meshLog } from '../../agent/mesh-log.ts'
import { Observers } from '../../agent/observer.ts'
import { collectGarbageWhenIdle } from '../../agent/spare-memory.ts'
import { startTracing } from '../../agent/tracing/mod.ts'
import { resolveContainment } from '../../io/mod.ts'
import { splitHostPort } from '../../mesh/host-port.ts'
import { createMesh, type Mesh, runtimeName } from '../../mesh/mod.ts'
import { faultFlagsIn } from '../../shared/deeds.ts'
import { EXIT_INTERRUPTED, EXIT_TERMINATED } from '../../shared/exit-codes.ts'
import { wantsColor } from '../../shared/paint.ts'
import { untilAborted } from '../../shared/system/at-most.ts'
import { declareSinglePlan } from '../../shared/system/process-identity.ts'
import { rendezvousDir } from '../../shared/system/user-folder.ts'
import { ownVersion } from '../../shared/system/version.ts'
import type { CommandNews } from '../../work/timed-command.ts'
import type { Containment } from '../../work/types.ts'
import type { Options } from '../arguments/command-table.ts'
import { setEnvironment } from '../session/env-file.ts'
import { readSecret } from '../session/mesh-options.ts'
import { checkAllowedMounts, checkOut } from '../session/mounts.ts'
import { type Stop, stoppedBy, takeStop } from '../session/stop.ts'
import { leaveWhenDue, type RunningNode } from './node-end.ts'

/**
 * Runs `paceline node`: joins the run's mesh as an agent, and takes part in its plans until it is told to leave or, with `--once`, until
 * its plan has ended. Returns the exit code. `local`: if a command on this machine has started it.
 */
export async function runNode(command: Options<'node'>, local?: LocalStart): Promise<number> {
  const stop = takeStop()
  // A second signal (`atOnce`) ends the wait, which then returns 'late'.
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

  await using held = new AsyncDisposableStack()
  const web = await startWeb(command)
  const mesh = await startMesh(command, name)
  held.defer(tracing.close)

  const node = takePart({ command, mesh, observers, containment, web, local })
  const exit = await leaveWhenDue(node, stop)
  node.pages?.close()
  await web?.server.close()
  return exit
}

interface LocalStart extends Pick<AgentOptions, 'parentOut'> {
  /** The file for its log, instead of standard output. */
  readonly logFd: number
}

interface Parts extends Pick<RunningNode, 'command' | 'mesh' | 'observers'> {
  readonly containment: Containment
  readonly web: Web | null
  readonly local: LocalStart | undefined
}

/** The pages of a node that shows its run, and the server for them. */
interface Web {
  readonly server: HttpServer
  readonly openNodePages: typeof openNodePages
}

/** Loaded only if needed: a node without --http doesn't pay for it. */
async function startWeb({ http, httpTokenFile }: Options<'node'>): Promise<Web | null> {
  const at = splitHostPort(http ?? '')
  if (at === null) return null
  const { startHttp, openNodePages } = await import('../../agent/live/mod.ts')
  const server = await startHttp({ ...at, tokenFile: httpTokenFile })
  const { url, madeUpToken } = server
  if (madeUpToken !== null) process.stderr.write(`the live view is at ${url}/?token=${madeUpToken}\n`)
  return { server, openNodePages }
}

/** Starts the agent, and serves clients and pages. */
function takePart({ command, mesh, observers, containment, web, local }: Parts): RunningNode {
  const { log } = observers

  // The feed keeps what clients may follow of a plan. Its callbacks, and those of `served`, only run once `agent` below exists.
  const feed = new PlanFeed(mesh.name, () => mesh.status().leaderless, {
    stageEnded: () => agent.stageEnded(),
    stillWorking: (end) => agent.stillWorking(end),
  })
  const version = ownVersion()
  // Each observer hears the events of the agent and the mesh for which it has a function.
  observers.add(
    { meshEvent: (event) => feed.onMeshEvent(event), progress: (own) => feed.onProgress(mesh.peerId, own) },
    { post: (plan, post) => feed.onPost(plan, post), editions: (plan, editions) => feed.onEditions(plan, editions) },
    meshLog(mesh, log, web?.server.url ?? null),
    collectGarbageWhenIdle(mesh),
    { progress: (own) => mesh.publishProgress(own) },
  )
  mesh.onEvent(observers.meshEvent)
  const turnedAway = new TurnedAwayList()
  mesh.onEvent((event) => turnedAway.note(event))

  const tellDefect = (what: string) => (error: unknown) => observers.warn(what, error)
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
  const pages = web?.openNodePages(web.server, {
    mesh,
    runId: command.runId,
    version,
    agents: command.metrics ?? 'own',
    status: () => peerStatus(served),
    onDefect: tellDefect('Could not serve a page'),
  })
  if (pages !== undefined) observers.add(pages)

  if (command.once) declareSinglePlan()
  const agent = new Agent({
    mesh,
    runId: command.runId,
    containment,
    ownPlan: command.allowPlan,
    endpoint: command.endpoint,
    out: command.out,
    parentOut: local?.parentOut,
    atEnd: resultsAtEnd(command),
    faults: faultFlagsIn(command),
    observers,
  })
  serveClients(served)
  return { command, mesh, observers, agent, feed, pages, isLocal: local !== undefined }
}

/** Returns how much the agent makes of its results when a plan has ended. */
function resultsAtEnd({ results, once, stopOnEof }: Options<'node'>): AgentOptions['atEnd'] {
  if (results !== 'reports') return 'all'
  // The exit code of --once needs the verdict, unless a parent holds our standard input, and follows the plan itself.
  return once && !stopOnEof ? 'verdict' : 'nothing'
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
