/** The launcher of `paceline run` without hosts: its peers are processes on this machine. */

import { randomBytes } from 'node:crypto'
import { existsSync, statSync } from 'node:fs'
import { copyFile, mkdir, readdir } from 'node:fs/promises'
import path from 'node:path'
import { ownAbout } from '../../../agent/own-about.ts'
import { someOf } from '../../../barrier/mod.ts'
import type { Mesh } from '../../../mesh/mod.ts'
import { kinds } from '../../../plan/kinds/mod.ts'
import { localPeerNames, type Plan, severalAgents, withAgents } from '../../../plan/mod.ts'
import { agentFolder, OWN_FILES } from '../../../results/mod.ts'
import { firstFaultIn, hasFaults } from '../../../shared/deeds.ts'
import { PacelineError } from '../../../shared/errors.ts'
import { plural } from '../../../shared/format.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import type { Options } from '../../arguments/command-table.ts'
import { setEnvironment } from '../../session/env-file.ts'
import { checkFaults } from '../../session/fault-flags.ts'
import { placesOfDecisions } from '../../session/kill-logs.ts'
import { leftFolder } from '../../session/left-files.ts'
import { commandLine } from '../../session/leftovers.ts'
import { joinAsClient, readSecret } from '../../session/mesh-options.ts'
import { checkAllowedMounts } from '../../session/mounts.ts'
import type { Outcome } from '../../session/outcome.ts'
import { type Aftermath, newAftermath } from '../../session/outcome.ts'
import { removeHere } from '../../session/own-folders.ts'
import { wantsDecisionLogs } from '../../session/settle.ts'
import { checkCommandsHaveAgents } from '../../session/unrun-commands.ts'
import { showSpinner } from '../../terminal/mod.ts'
import { tellDevices, tellImpliedClouds, tellNotices, tellWorkingFolder } from '../../terminal/notices.ts'
import { canRedraw, say } from '../../terminal/say.ts'
import { type Caller, FIND_PEER_MS, type PeerSet, runOnPeers } from '../flow.ts'
import { type Leaving, leavePeers, type PeerToLeave } from '../leave.ts'
import type { NewRun } from '../remote/launcher.ts'
import type { Removal } from '../slurm/other-nodes.ts'
import { LocalPeers, type LocalPeersOptions, type SlurmTask } from './local-peers.ts'

interface LocalRun extends Omit<NewRun, 'inputs'>, Pick<LocalPeersOptions, 'onEvent'> {
  /** Folders on the storage that only this run uses. They are removed at the end. */
  readonly ownFolders?: readonly string[]
  /** Under srun: finds out what becomes of those folders on the other nodes. */
  readonly onRemoval?: ((removal: Removal) => Promise<void>) | undefined
}

/**
 * Returns the local peers of a run from the command line, which aren't started yet. It first checks the flags, applies `--env-file`, and
 * prints the run's first lines.
 */
export async function localPeersFor(given: LocalRun): Promise<PeerSet> {
  const { command } = given
  const names = namesFor(given)
  const plan = withAgents(given.plan, names)
  const run = { ...given, plan }
  checkCommandsHaveAgents(plan, names)
  const onKills = checkFaults(command, plan, names)
  if (command.envFile !== null) await setEnvironment(command.envFile)
  const peers = localPeerSet(run, await readSecret(command.secretFile))
  // On a terminal, the announcement of a line says enough about one agent.
  const isPlain = names.length === 1 && plan.outline.madeBy === 'load' && canRedraw(process.stderr)
  if (!command.json && !isPlain) say(describeStart(run, names))
  tellNotices(run, command.agents ?? names.length, ownAbout().memoryBytes)
  tellDevices(plan, names)
  if (plan.stages.some(({ type }) => kinds[type].programs?.includes('fio'))) {
    await checkAllowedMounts(command.allow)
    tellWorkingFolder(plan, command.allow)
  }
  if (onKills !== null) say(`note: ${onKills}`)
  await tellImpliedClouds(plan, command.endpoint)
  return peers
}

type Planned = Pick<LocalRun, 'command' | 'plan'>

/** Returns the names of the agents that a command starts on this machine for a plan. */
export function namesFor({ command, plan }: Planned): string[] {
  return localPeerNames(plan, command.agents ?? (hasFaults(command) ? severalAgents(plan) : null))
}

/** Says why there are `count` agents, as the end of a sentence. Empty for one agent, and if the user has typed the number. */
function reasonFor({ command, plan: { neededAgents } }: Planned, count: number): string {
  if (count < 2 || command.agents === count) return ''
  const isOfPlan = neededAgents !== null && (neededAgents.isExact || neededAgents.count === count)
  return `, because ${isOfPlan ? neededAgents.why : `--${firstFaultIn(command)} needs a majority that survives`}`
}

/** The first line. Users expect one agent and one load, so it says why there are more, and what the storage gets. */
function describeStart({ command, plan }: Planned, peers: readonly string[]): string {
  // Further peers take no part in a plan that names its agents.
  const names = plan.wanted.kind === 'names' ? plan.wanted.names : peers
  const start = `Starting ${plural(names.length, 'agent')} on this machine${reasonFor({ command, plan }, names.length)}`
  // Agents share the work of an epoch, for example, or `steps` says how many of them work.
  const isMultiplied = plan.outline.stages.some(
    ({ metrics, iterations }) =>
      metrics.length > 0 &&
      iterations.some(
        ({ isUneven, steps }) => !isUneven && !steps.some(({ setting }) => setting === 'agents' || setting === 'agent'),
      ),
  )
  if (names.length < 2 || !isMultiplied || plan.outline.madeBy === 'diagnose') return `${start}.`
  // The plan's own agents may each have another load.
  if (plan.wanted.kind === 'names') return `${start}: ${someOf(names)}. Their loads add up.`
  const hasRoles = plan.outline.stages.some(({ iterations }) =>
    iterations.some(({ otherWork }) => otherWork !== undefined),
  )
  if (hasRoles || plan.stages.some(({ agents }) => agents !== undefined)) return `${start}. Their loads add up.`

  return `${start}. Each runs the load, so the storage gets it ${names.length === 2 ? 'twice' : `${names.length} times`}.`
}

/**
 * Starts peers on this machine, runs the plan on them, and returns its end. Programs use it, and so does a task of srun: there, the tasks
 * on other nodes start the other agents.
 */
export async function runOnLocalPeers(
  command: Options<'run'>,
  plan: Plan,
  secret: Uint8Array | null,
  {
    ownFolders = [],
    onEvent,
    onRemoval,
    ...caller
  }: Caller & Pick<LocalRun, 'ownFolders' | 'onEvent' | 'onRemoval'> & { readonly task?: SlurmTask },
): Promise<Outcome> {
  const runId = command.cleanupRun ?? command.runId ?? `local-${randomBytes(4).toString('hex')}`
  const names = caller.task?.all ?? namesFor({ command, plan })
  const run = { command, runId, ownFolders, onEvent, onRemoval, plan: withAgents(plan, names) }
  return await runOnPeers(localPeerSet(run, secret, caller.task), run, caller)
}

function localPeerSet(run: LocalRun, secret: Uint8Array | null, task?: SlurmTask): PeerSet {
  const { command, runId, plan, onEvent } = run
  const names = task === undefined ? namesFor(run) : [task.name]
  const peers = new LocalPeers({ runId, names, plan, command, task, onEvent })
  let starting: Promise<void> | undefined
  return {
    isHere: true,
    flags: () => ({}),
    async start(_stop, onFailure) {
      starting = peers.start()
      await starting
      void peers.firstFailure.then(({ words, exitCode }) => {
        onFailure(new PacelineError('PEER_NOT_STARTED', `Cannot start a local peer: ${words}`, { exitCode }))
      })
      return {
        names: task?.all ?? names,
        plan,
        session: { peers: { are: 'children', areAll: task === undefined, isAnyAlive: () => !peers.haveEnded } },
        join: (stop) => join(run, peers, secret, stop),
        conclude: async (end) => ({ ...end, killedHere: peers.killed }),
      }
    },
    async leave(leaving) {
      // A refusal of --http or --servers comes before any peer starts.
      if (starting === undefined) return

      // Ctrl-C may come while the processes are being started.
      const [start] = await Promise.allSettled([starting])
      if (start.status === 'rejected') return peers.kill()

      const { ownFolders = [], onRemoval } = run
      const { end, aftermath, quit } = leaving
      await leave(peers, names, leaving).finally(async () => {
        const left = removeOwnFolders(ownFolders, aftermath, end?.status === 'interrupted')
        await Promise.all([left, onRemoval?.({ end, left, aftermath, quit })])
        // The other tasks of srun may have their own disks.
        if (task === undefined) aftermath.isRemoved = ownFolders.length > 0 && aftermath.left === undefined
      })
    },
  }
}

async function join(
  { command, runId }: LocalRun,
  peers: LocalPeers,
  secret: Uint8Array | null,
  stop: AbortSignal,
): Promise<Mesh> {
  // These peers may all be starting on one busy CPU. If one of them fails, the search ends at once.
  const flags = { runId, secretFile: command.secretFile, noMdns: true, peer: [], wait: 4 * FIND_PEER_MS }
  const spinner =
    canRedraw(process.stderr) && !command.json ? showSpinner(process.stderr, 'waiting for the local peers') : null
  const isStarting = () => peers.areStarting
  return await joinAsClient({ ...flags, isStarting }, secret, stop).finally(() => spinner?.close())
}

async function leave(peers: LocalPeers, names: readonly string[], leaving: Leaving): Promise<void> {
  // The session has waited for their results. By themselves, they would wait some seconds for other clients.
  await peers.stop(leaving.quit)
  const untraced = await peers.warningOf('TRACES_NOT_EXPORTED').catch(() => null)
  if (untraced !== null) say(untraced)
  const kept = await leavePeers(
    names.map((name) => toLeave(peers, name, leaving.end)),
    // Copying on this machine is quick.
    { ...leaving, quit: undefined },
  )
  // After an error, the logs may say why.
  const { end } = leaving
  if (kept.length === 0 && (end?.results?.isWhole || end?.status === 'interrupted')) await peers.removeScratch()
  else {
    const copy = end?.unwritten === undefined ? [] : await linesOnOwnResults(peers, names)
    if (copy.length === 0) say(`Peer logs: ${peers.scratch}`)
    leaving.aftermath.steps.push(...copy)
  }
}

/** If the command couldn't write its result folder, the agents that have completed the plan have the same results. Others may have a part. */
async function linesOnOwnResults(peers: LocalPeers, all: readonly string[]): Promise<string[]> {
  const foldersOf = async (names: readonly string[]): Promise<string[]> =>
    (await Promise.all(names.map((name) => peers.resultsOf(name)))).flat()
  const whole = await foldersOf(peers.completed())
  const [folders, has] = whole.length > 0 ? [whole, 'has'] : [await foldersOf(all), 'may have a part of']
  const bytesIn = (folder: string): number =>
    statSync(path.join(folder, 'decisions.jsonl'), { throwIfNoEntry: false })?.size ?? 0
  const [fullest] = folders.filter(bytesIn).sort((a, b) => bytesIn(b) - bytesIn(a))
  return fullest === undefined
    ? []
    : [`An agent's copy ${has} the results:`, commandLine(['paceline', 'report', fullest])]
}

/** Removes the run's own folders from this machine, and notes and returns those that stay. `isHurried`: the user has asked to quit at once. */
export async function removeOwnFolders(
  folders: readonly string[],
  aftermath: Aftermath,
  isHurried: boolean,
): Promise<string[]> {
  const left: string[] = []
  for (const folder of folders) {
    const lines = await removeHere([folder], isHurried)
    aftermath.data.push(...lines)
    if (lines.length > 0) left.push(folder)
  }
  if (left.length > 0) aftermath.left = [...(aftermath.left ?? []), ...left.map(leftFolder)]
  return left
}

/** The peers stop together, and share one folder. */
function toLeave(peers: LocalPeers, name: string, end: Outcome | null): PeerToLeave {
  return {
    target: name,
    agent: name,
    stop: async () => true,
    hasResults: async () => ((await peers.resultsOf(name)).length > 0 ? 'yes' : 'no'),
    fetch: (dir) =>
      copyOwnFiles(peers, name, dir, end).catch((error: unknown) => {
        throw new Error(`Could not copy the logs of ${name}: ${describeFailure(error).message}`)
      }),
    resultFolders: () => peers.resultsOf(name),
    remove: async () => {},
  }
}

/**
 * Stops these local peers, and copies the files that only they have, such as logs, into the result folder. Returns false if some results
 * may not have arrived, so that the peers' temporary folder must stay.
 */
export async function keepLogs(peers: LocalPeers, names: readonly string[], end: Outcome): Promise<boolean> {
  const all = names.map((name) => toLeave(peers, name, end))
  return (await leavePeers(all, { started: 'unknown', end, aftermath: newAftermath() })).length === 0
}

/** Copies the files that only this peer has into the result folder `dir`. */
async function copyOwnFiles(peers: LocalPeers, name: string, dir: string, end: Outcome | null): Promise<void> {
  const folder = path.join(dir, agentFolder(name))
  await mkdir(folder, { recursive: true })
  await copyFile(peers.logOf(name), path.join(folder, 'events.jsonl'))
  for (const [at, log] of peers.formerLogsOf(name).entries())
    await copyFile(log, path.join(folder, `events.${at + 1}.jsonl`))
  if (wantsDecisionLogs(end)) await copyDecisionLogs(peers, name, dir)

  for (const results of await peers.resultsOf(name)) {
    const own = path.join(results, agentFolder(name))
    // A peer that was lost early has none.
    const files = existsSync(own) ? await readdir(own) : []
    for (const file of files.filter((name) => OWN_FILES.test(name)))
      await copyFile(path.join(own, file), path.join(folder, file))
  }
}

async function copyDecisionLogs(peers: LocalPeers, name: string, dir: string): Promise<void> {
  const nextPlace = placesOfDecisions(dir, name)
  for (const results of await peers.resultsOf(name)) {
    const former = (await readdir(results)).filter((one) => one.startsWith('former-'))
    const logs = [...former, '.'].map((folder) => path.join(results, folder, 'decisions.jsonl'))
    for (const log of logs.filter(existsSync)) await copyFile(log, nextPlace())
  }
}
