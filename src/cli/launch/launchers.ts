/** The table of launchers: all ways in which `paceline run` gets peers. */

import { PacelineError, withLines } from '../../shared/errors.ts'
import { untilAborted } from '../../shared/system/at-most.ts'
import type { Options } from '../arguments/command-table.ts'
import type { Launch } from '../session/ending.ts'
import { checkOut } from '../session/mounts.ts'
import { type Outcome, quitIfStopped } from '../session/outcome.ts'
import { takeStop } from '../session/stop.ts'
import { checkDetachable } from '../session/unrun-commands.ts'
import { type PeerSet, runIdOf, runOnPeers } from './flow.ts'
import type { Launcher, LauncherMaker, NewRun, Site } from './remote/launcher.ts'
import { loadOpenRuns, type RunState } from './remote/run-state.ts'
import { checkNotRunning } from './still-running.ts'

/** A run as a launcher gets it. */
interface Start extends NewRun {
  /** Folders on the storage that only this run uses, and that its hosts remove at the end. */
  readonly ownFolders: readonly string[]
}

/** The flags that choose a launcher, and find the hosts of an earlier run. */
type Choice = Pick<Options<'run'>, 'hosts' | 'hostsFile' | 'ssh' | 'slurm' | 'kubernetes' | 'namespace'>

/** One way to start peers. Each row loads its code when it is needed. */
interface Row {
  readonly isChosen: (command: Choice) => boolean
  /** Start of a generated run ID. */
  readonly idPrefix: string
  /** Returns the peers for a new run, which aren't started yet. */
  readonly peersFor: (start: Start) => Promise<PeerSet>
  /** Loads what makes this launcher, for `--attach`. Null if the peers end with their command, so that nobody can attach to them. */
  readonly maker: (() => Promise<LauncherMaker>) | null
}

/** The row of a launcher whose hosts run shell scripts. */
interface HostRow extends Row {
  readonly maker: () => Promise<LauncherMaker>
}

/** Returns the row of a launcher that starts its peers on other hosts. */
function onHosts(isChosen: Row['isChosen'], maker: HostRow['maker']): HostRow {
  const peersFor = async (start: Start): Promise<PeerSet> => {
    const { HostPeers } = await import('./remote/run-hosts.ts')
    return new HostPeers(start, await (await maker()).forRun(start), start.ownFolders)
  }
  return { isChosen, idPrefix: 'run', peersFor, maker }
}

const LAUNCHERS: Readonly<Record<Site['kind'], HostRow> & { local: Row }> = {
  ssh: onHosts(
    ({ hosts, hostsFile, ssh }) => hosts !== null || hostsFile !== null || ssh,
    async () => (await import('./ssh/maker.ts')).ssh,
  ),
  slurm: onHosts(
    ({ slurm }) => slurm,
    async () => (await import('./slurm/maker.ts')).slurm,
  ),
  kubernetes: onHosts(
    ({ kubernetes }) => kubernetes,
    async () => (await import('./kubernetes/maker.ts')).kubernetes,
  ),
  local: {
    isChosen: () => false,
    idPrefix: 'local',
    peersFor: async (start) => await (await import('./local/run-local.ts')).localPeersFor(start),
    maker: null,
  },
}

/** Returns the launcher that the flags choose; undefined if they choose none. */
function chosenBy(command: Choice): Row | undefined {
  return Object.values(LAUNCHERS).find(({ isChosen }) => isChosen(command))
}

/** Runs a plan with the launcher that the flags choose, else on local peers. Returns the exit code. */
export async function runWithLauncher(
  command: Options<'run'>,
  { plan, inputs, tell, announcement, line, noted, stop: given }: Launch,
  ownFolders: readonly string[],
): Promise<number> {
  if (command.detach) checkDetachable(plan)

  const { idPrefix, peersFor } = chosenBy(command) ?? LAUNCHERS.local
  const runId = runIdOf(command, idPrefix)
  if (command.cleanupRun !== null) await checkNotRunning(runId, command.secretFile, launcherOfSaved)
  const start = { command, runId, plan, inputs, ownFolders, announcement, line }
  // The first line is printed before the peers start, and Ctrl-C must have its usual effect from then on.
  const stop = given ?? takeStop()
  const peers = await untilAborted(stop.orderly, peersFor(start))
  if (peers === 'late') {
    const end = quitIfStopped(stop.orderly.reason)
    tell(end, runId, command)
    return end.exit
  }
  await checkOut(command.out)
  const onEnd = (end: Outcome): void => tell(end, runId, { ...command, ...peers.flags() })
  return (await runOnPeers(peers, start, { stop, onEnd, noted })).exit
}

/** Returns a launcher that reaches the hosts of an earlier run, from the state that this machine has saved about it. */
export async function launcherOfSaved({ run, site }: RunState): Promise<Launcher> {
  const maker = await LAUNCHERS[site.kind].maker()
  return await maker.forAttach({ hosts: null, hostsFile: null, namespace: null }, run, site)
}

/**
 * Returns a launcher that reaches the hosts of an earlier run, for `--attach` and `abort`. The flags count first, then the `site` that this
 * machine has saved. Throws RUN_UNKNOWN if neither names a launcher.
 */
export async function launcherOfRun(command: Choice, runId: string, site: Site | null): Promise<Launcher> {
  const maker = (chosenBy(command) ?? LAUNCHERS[site?.kind ?? 'local']).maker
  if (maker !== null) return await (await maker()).forAttach(command, runId, site)
  const text = `This machine knows no run "${runId}": name its hosts with --hosts, or add --slurm or --kubernetes. For a run on this machine, give its result folder to "paceline report"`
  const { nameSaved } = await import('./remote/name-runs.ts')
  throw withLines(new PacelineError('RUN_UNKNOWN', text, { exitCode: 4 }), nameSaved(await loadOpenRuns()))
}
