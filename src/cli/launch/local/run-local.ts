/** The launcher of `paceline run` without hosts: its peers are processes on this machine. */

import { ownAbout } from '../../../agent/own-about.ts'
import { someOf } from '../../../barrier/mod.ts'
import type { Mesh } from '../../../mesh/mod.ts'
import { kinds } from '../../../plan/kinds/mod.ts'
import { localPeerNames, severalAgents, withAgents } from '../../../plan/mod.ts'
import { firstFaultIn, hasFaults } from '../../../shared/deeds.ts'
import { PacelineError } from '../../../shared/errors.ts'
import { plural } from '../../../shared/format.ts'
import { setEnvironment } from '../../session/env-file.ts'
import { checkFaults } from '../../session/fault-flags.ts'
import { joinAsClient, readSecret } from '../../session/mesh-options.ts'
import { checkAllowedMounts } from '../../session/mounts.ts'
import type { Outcome } from '../../session/outcome.ts'
import { checkCommandsHaveAgents } from '../../session/unrun-commands.ts'
import { showSpinner } from '../../terminal/mod.ts'
import { tellDevices, tellImpliedClouds, tellNotices, tellWorkingFolder } from '../../terminal/notices.ts'
import { canRedraw, say } from '../../terminal/say.ts'
import { type Caller, FIND_PEER_MS, type PeerSet, runIdOf, runOnPeers } from '../flow.ts'
import type { NewRun } from '../remote/launcher.ts'
import type { Removal } from '../slurm/other-nodes.ts'
import { leaveLocalPeers, removeOwnFolders } from './leave-local.ts'
import { LocalPeers, type LocalPeersOptions } from './local-peers.ts'

interface LocalRun
  extends Pick<NewRun, 'command' | 'runId' | 'plan' | 'ownFolders'>,
    Pick<LocalPeersOptions, 'task' | 'onEvent'> {
  readonly secret: Uint8Array | null
  /** Under srun: finds out what becomes of the run's own folders on the other nodes. */
  readonly onRemoval?: (removal: Removal) => Promise<void>
}

/** Checks the flags, applies `--env-file`, prints the run's first lines, and returns the local peers, which aren't started yet. */
export async function localPeersFor(given: NewRun): Promise<PeerSet> {
  const { command } = given
  const names = namesFor(given)
  const plan = withAgents(given.plan, names)
  const run = { ...given, plan }
  checkCommandsHaveAgents(plan, names)
  const faultNote = checkFaults(command, plan, names)
  if (command.envFile !== null) await setEnvironment(command.envFile)
  const peers = localPeerSet({ ...run, secret: await readSecret(command.secretFile) })

  // On a terminal, `paceline load` has already announced its test, and that is enough for one agent.
  const isAnnounced = names.length === 1 && plan.outline.madeBy === 'load' && canRedraw(process.stderr)
  if (!command.json && !isAnnounced) say(describeStart(run, names))
  tellNotices(run, command.agents ?? names.length, ownAbout().memoryBytes)
  tellDevices(plan, names)
  if (plan.stages.some(({ type }) => kinds[type].programs?.includes('fio'))) {
    await checkAllowedMounts(command.allow)
    tellWorkingFolder(plan, command.allow)
  }
  if (faultNote !== null) say(`note: ${faultNote}`)
  await tellImpliedClouds(plan, command.endpoint)
  return peers
}

/** The settings of `steps` that say which agents work. */
const AGENT_STEPS: readonly string[] = ['agents', 'agent']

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
  // More agents mean more load, unless they divide the work, as in an epoch, or `steps` says how many of them work.
  const measured = plan.outline.stages.flatMap(({ metrics, iterations }) => (metrics.length > 0 ? iterations : []))
  const isMultiplied = measured.some(
    ({ isUneven, steps }) => !isUneven && !steps.some(({ setting }) => AGENT_STEPS.includes(setting)),
  )
  if (names.length < 2 || !isMultiplied || plan.outline.madeBy === 'diagnose') return `${start}.`

  // The plan's own agents may each have another load.
  if (plan.wanted.kind === 'names') return `${start}: ${someOf(names)}. Their loads add up.`
  const hasRoles = plan.outline.stages.some(({ iterations }) =>
    iterations.some(({ otherWork }) => otherWork !== undefined),
  )
  const hasStageOfSomeAgents = plan.stages.some(({ agents }) => agents !== undefined)
  if (hasRoles || hasStageOfSomeAgents) return `${start}. Their loads add up.`

  return `${start}. Each runs the load, so the storage gets it ${names.length === 2 ? 'twice' : `${names.length} times`}.`
}

/** Runs a plan on peers of this machine, for a program or for a task of srun. Under srun, the other tasks start the other agents. */
export async function runOnLocalPeers(given: Omit<LocalRun, 'runId'>, caller: Caller): Promise<Outcome> {
  const { command, plan, task } = given
  const run = { ...given, runId: runIdOf(command, 'local'), plan: withAgents(plan, task?.all ?? namesFor(given)) }
  return await runOnPeers(localPeerSet(run), run, caller)
}

function localPeerSet(run: LocalRun): PeerSet {
  const { command, runId, plan, task, ownFolders, onEvent, onRemoval } = run
  const names = task === undefined ? namesFor(run) : [task.name]
  const peers = new LocalPeers({ runId, names, plan, command, task, onEvent })
  /** Undefined until `start` is called. */
  let starting: Promise<void> | undefined
  return {
    isHere: true,
    flags: () => ({}),
    async start(_stop, onFailure) {
      starting = peers.start()
      await starting
      void peers.firstFailure.then(({ message, exitCode }) => {
        onFailure(new PacelineError('PEER_NOT_STARTED', `Cannot start a local peer: ${message}`, { exitCode }))
      })
      return {
        names: task?.all ?? names,
        plan,
        session: { peers: { are: 'children', areAll: task === undefined, isAnyAlive: () => !peers.haveEnded } },
        join: (stop) => join(run, peers, stop),
        conclude: async (end) => ({ ...end, killedHere: peers.killed }),
      }
    },
    async leave(leaving) {
      // A refusal of --http or --servers comes before any peer starts.
      if (starting === undefined) return

      // Ctrl-C may come while the processes are being started.
      const [start] = await Promise.allSettled([starting])
      if (start.status === 'rejected') return peers.kill()

      const { end, aftermath, quit } = leaving
      try {
        await leaveLocalPeers(peers, names, leaving)
      } finally {
        // Own folders are those on the storage that only this run uses.
        const left = removeOwnFolders(ownFolders, aftermath, end?.status === 'interrupted')
        await Promise.all([left, onRemoval?.({ end, left, aftermath, quit })])
        // The other tasks of srun may have their own disks.
        if (task === undefined) aftermath.isRemoved = ownFolders.length > 0 && aftermath.left.length === 0
      }
    },
  }
}

async function join({ command, runId, secret }: LocalRun, peers: LocalPeers, stop: AbortSignal): Promise<Mesh> {
  // These peers may all be starting on one busy CPU. If one of them fails, the search ends at once.
  const flags = { runId, secretFile: command.secretFile, noMdns: true, peer: [], wait: 4 * FIND_PEER_MS }
  using _spinner =
    canRedraw(process.stderr) && !command.json ? showSpinner(process.stderr, 'waiting for the local peers') : null
  const isStarting = () => peers.areStarting
  return await joinAsClient({ ...flags, isStarting }, secret, stop)
}
