/** `paceline run --attach`: finds a run on its hosts, and follows it to its end as the command that started it would. */

import type { Mesh } from '../../../mesh/mod.ts'
import { hasRejoin, type Plan } from '../../../plan/mod.ts'
import { PacelineError, withLines } from '../../../shared/errors.ts'
import { unlessAborted } from '../../../shared/system/at-most.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import type { Options } from '../../arguments/command-table.ts'
import { tellEnd } from '../../session/ending.ts'
import { variablesForHosts } from '../../session/env-file.ts'
import { findPlan } from '../../session/find-plan.ts'
import { checkOut } from '../../session/mounts.ts'
import { type Heard, withAddition } from '../../session/outcome.ts'
import { followSession } from '../../session/session.ts'
import { settle } from '../../session/settle.ts'
import { type Stop, takeStop } from '../../session/stop.ts'
import { say } from '../../terminal/say.ts'
import { endRun } from '../end-run.ts'
import { launcherOfRun } from '../launchers.ts'
import { type LiveView, startLiveView } from '../live-view.ts'
import { type Servers, startServers } from '../servers/start-servers.ts'
import { nothingFound } from './collect-results.ts'
import { type FoundRun, findRun, howStarted, joinOnHosts } from './find-run.ts'
import { nameHosts } from './host-list.ts'
import { HostedRun, UNHEARD } from './hosted-run.ts'
import { abortCommand, attachCommand, type Launcher } from './launcher.ts'
import { joinListings, listOn, listScheduled } from './list-runs.ts'
import { nameRuns } from './name-runs.ts'
import { forgetPeers, hasPeerIn, loadRun, type RunState } from './run-state.ts'
import { type HowStarted, startedText } from './started.ts'

/** What the command has before it has found the run. */
interface Attaching {
  readonly command: Options<'run'>
  readonly runId: string
  /** What this machine has saved under that ID. */
  readonly state: RunState | null
  readonly stop: Stop
  readonly live?: LiveView | null
  readonly servers?: Servers | null
}

interface Attached extends Attaching {
  readonly launcher: Launcher
  readonly found: FoundRun
  /** The flags and own folders of the run's start, as its hosts have stored them. Null for a run of an earlier release. */
  readonly started: HowStarted | null
  readonly run: HostedRun
}

type StateWithKey = RunState & { readonly secret: string }

/** Follows the run to its end, fetches its results, and returns the exit code. */
export async function attachToRun(command: Options<'run'>, runId: string): Promise<number> {
  const state = await loadRun(runId)
  const launcher = await launcherOfRun(command, runId, state?.site ?? null)
  await using live = await startLiveView(command, { runId, isAttachable: true })
  const stop = takeStop()
  await using servers = await startServers(command, stop.orderly)
  return await attachWith(launcher, { command, runId, state, stop, live, servers })
}

/** Does the same with a given launcher. Throws if no host has the run. */
export async function attachWith(launcher: Launcher, attaching: Attaching): Promise<number> {
  const { command, runId, state } = attaching
  await checkOut(command.out)

  // Hosts on the command line override those that this machine has saved.
  const hasHostFlags = command.hosts !== null || command.hostsFile !== null
  const saved = !hasHostFlags && state?.site.kind === launcher.site.kind ? state : null
  await using found = await unlessAborted(attaching.stop.orderly, findRun(launcher, runId, saved))
  const { targets, peers, silent } = found
  const answering = peers.filter(({ hasFiles }) => hasFiles)
  if (answering.length === 0) {
    await forgetGone(runId, found)
    throw await notFound(launcher, attaching, found)
  }

  const started = await howStarted(answering, runId)
  const ownFolders = started?.ownFolders ?? []
  await using run = new HostedRun(peers, { runId, launcher, targets, silent, ownFolders, out: command.out })
  return await followToEnd({ ...attaching, launcher, found, started, run })
}

/** Follows the plan while it runs, makes its results, and leaves the peers unless it goes on. Returns the exit code. */
async function followToEnd(attached: Attached): Promise<number> {
  const { runId, found, run, stop, live } = attached
  const heard = await listen(attached)
  if (heard === UNHEARD && attached.servers) {
    say(
      'note: the servers are not read, because this command hears no agent: the plan has ended, or another machine has its key',
    )
  }
  await attached.servers?.close()
  const concluded = await run.conclude(heard, stop.orderly)
  const end = concluded.status === 'interrupted' ? leftAlone(concluded, attached) : concluded

  // Without whole results, as after Ctrl-C, the peers and their files stay on the hosts.
  if (!end.results?.isWhole) {
    const outcome = await settle(end, {})
    printEnd(outcome, attached)
    return outcome.exit
  }

  const outcome = await endRun(end, {
    started: 'yes',
    leave: (leaving) => forgetGone(runId, found).then(() => run.leave(leaving)),
    tell: (settled) => printEnd(settled, attached),
  })
  await live?.linger(outcome, stop.orderly)
  return outcome.exit
}

/** Returns the outcome after Ctrl-C. That only ends the watching, so the last lines must not offer a cleanup. */
function leftAlone(end: Heard, { launcher, runId, command, state, found }: Attached): Heard {
  const again = attachCommand(runId, launcher.flagsFor(found.targets), command.out)
  const stop = abortCommand(runId, state?.secret == null ? launcher.flagsFor(found.targets) : {})
  const stays = `The run stays on its hosts: "${again}" follows it again, and "${stop}" stops it`
  return withAddition({ ...end, is: 'goes_on', status: 'interrupted', isDetached: true }, stays)
}

/**
 * Shows the plan while it runs, and returns its end. That needs the key, which only the machine that has started the run has. Without the
 * key, or if the plan is ending or over, it returns `UNHEARD`, and the end must come from the files on the hosts.
 */
async function listen(attached: Attached): Promise<Heard> {
  const { state, run } = attached
  const working = run.peers.filter((peer) => peer.state === 'working').map(({ at }) => at)
  const saved = state !== null && hasPeerIn(state, run.folders) ? state : null
  if (working.length === 0 || saved?.isOver) return UNHEARD
  run.watch()

  const isEnding = run.peers.some((peer) => peer.state === 'decided')
  const withKey = saved?.secret == null ? null : { ...saved, secret: saved.secret }
  const heard = withKey === null || isEnding ? null : await followLive(attached, withKey)
  if (heard !== null) return heard

  const names = nameHosts(working.map(({ name }) => name))
  say(`${names} still ${working.length === 1 ? 'works' : 'work'} on the plan; waiting for its end`)
  if (attached.live && withKey === null)
    say('note: until then, --http serves nothing. Only the machine that has started the run has the key to watch it')
  return UNHEARD
}

/** Joins the run's mesh, and follows its plan. Null if no agent tells of a plan: they may have ended with it a moment ago. */
async function followLive(attached: Attached, state: StateWithKey): Promise<Heard | null> {
  const { command, runId, run, stop } = attached
  const { session } = run
  const folders = run.peers.map(({ at }) => at)
  const searching = AbortSignal.any([stop.orderly, session.peers.gaveUp])
  await using mesh = await joinOnHosts(folders, state, searching).catch(nullIf('NO_PEER'))
  if (mesh === null) return null

  const running = await findPlan(mesh, runId).catch(nullIf('NO_PLAN'))
  if (running === null) return null
  const { plan, submission } = running
  run.tellEnds(mesh)
  if (hasRejoin(plan)) await restartLostPeers(attached, state, plan, mesh)

  return await followSession({
    ...session,
    mesh,
    runId,
    plan,
    stop,
    attachedTo: submission,
    watcher: attached.live?.follow({ mesh, plan, isAttached: true }),
    servers: attached.servers,
    agents: null,
    out: command.out,
    quiet: command.json,
    detach: false,
  })
}

function nullIf(code: string): (error: unknown) => null {
  return (error) => {
    if (describeFailure(error).code !== code) throw error
    return null
  }
}

/** Starts lost peers again, with the flags and variables of the start. */
async function restartLostPeers(
  { runId, found, started, run }: Attached,
  state: StateWithKey,
  plan: Plan,
  mesh: Mesh,
): Promise<void> {
  if (started === null) return
  const agents = state.hosts.flatMap((saved) => {
    const atStart = state.atStart?.[saved.name]
    if (atStart === undefined) return []
    const host = found.hosts.find(({ target }) => target === saved.target) ?? null
    // A new pod has another address.
    const addresses = host?.addresses.length ? host.addresses : atStart.addresses
    return { ...saved, host, peer: null, atStart: { ...atStart, addresses } }
  })

  try {
    const environment = await variablesForHosts(started.command.envFile)
    const settings = { ...started, runId, plan, environment, secret: state.secret, started: startedText(started) }
    run.keepPeers(agents, { settings, mesh })
  } catch (error) {
    say(`warning: lost peers won't be started again: ${describeFailure(error).message}`)
  }
}

/** Prints the last screen. A cleanup command on it gets the flags of the run's start. */
function printEnd(end: Heard, { launcher, command, runId, state, found, started }: Attached): void {
  const ofNow = { ...command, hostsFile: null, ...launcher.flagsFor(found.targets), port: state?.port ?? command.port }
  const flags = { ...(started?.command ?? ofNow), json: command.json }

  // A run's own folder is removed as a whole.
  const commandHandlesData = (started?.ownFolders.length ?? 0) > 0
  tellEnd({ ...end, commandHandlesData }, runId, flags)
}

/** Removes the peers that are gone from the saved run. Don't call it while the plan runs: with `rejoin`, they may still be replaced. */
async function forgetGone(runId: string, { peers, gone }: FoundRun): Promise<void> {
  const folders = peers.filter(({ state }) => state === 'gone').map(({ at }) => at.folder)
  await forgetPeers(runId, folders, gone)
}

/** Returns the error for a run that no host has. The ID may be wrong, so it names the runs that the hosts do have. */
async function notFound(launcher: Launcher, { runId, command }: Attaching, found: FoundRun): Promise<PacelineError> {
  const answering = found.hosts.filter(({ target }) => !found.silent.includes(target))
  const listing = joinListings(await Promise.all([...answering.map(listOn), listScheduled(launcher)]))
  const again = attachCommand(runId, launcher.flagsFor(found.targets), command.out)
  const runs = nameRuns(listing, launcher, command.out)
  const error = nothingFound(runId, found, again)
  if (runId !== 'list' || error.code !== 'RUN_UNKNOWN') return withLines(error, runs)

  // The manual tells users who have forgotten their run's ID to type `--attach list`.
  const where = nameHosts(found.targets) || 'any host'
  const text = runs.length === 0 ? `There are no runs on ${where}` : 'Choose one of these runs'
  return withLines(new PacelineError(error.code, text, { exitCode: error.exitCode }), runs)
}
