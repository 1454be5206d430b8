/** Chooses the way in which `paceline run` gets its peers: over SSH, from Slurm, from Kubernetes, or on this machine. */

import { PacelineError, withLines } from '../../shared/errors.ts'
import { EXIT_UNAVAILABLE } from '../../shared/exit-codes.ts'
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

/** The flags that choose a launcher, and find the hosts of an earlier run. */
type Choice = Pick<Options<'run'>, 'hosts' | 'hostsFile' | 'ssh' | 'slurm' | 'kubernetes' | 'namespace'>

/** Each kind of launcher loads its code when it is needed. */
const MAKERS: Readonly<Record<Site['kind'], () => Promise<LauncherMaker>>> = {
  ssh: async () => (await import('./ssh/maker.ts')).ssh,
  slurm: async () => (await import('./slurm/maker.ts')).slurm,
  kubernetes: async () => (await import('./kubernetes/maker.ts')).kubernetes,
}

/** Returns the kind of launcher that the flags choose; undefined if they name no hosts. */
function kindChosenBy({ hosts, hostsFile, ssh, slurm, kubernetes }: Choice): Site['kind'] | undefined {
  if (hosts !== null || hostsFile !== null || ssh) return 'ssh'
  if (slurm) return 'slurm'
  return kubernetes ? 'kubernetes' : undefined
}

/** Returns the peers for a new run, which aren't started yet. */
async function peersFor(run: NewRun): Promise<PeerSet> {
  const kind = kindChosenBy(run.command)
  if (kind === undefined) return await (await import('./local/run-local.ts')).localPeersFor(run)

  const { HostPeers } = await import('./remote/run-hosts.ts')
  return new HostPeers(run, await (await MAKERS[kind]()).forRun(run))
}

/** Runs a plan with the launcher that the flags choose, else on local peers. Returns the exit code. */
export async function runWithLauncher(command: Options<'run'>, launched: Launch): Promise<number> {
  const { plan, tell, noted } = launched
  if (command.detach) checkDetachable(plan)
  const runId = runIdOf(command, kindChosenBy(command) === undefined ? 'local' : 'run')
  if (command.cleanupRun !== null) await checkNotRunning(runId, command.secretFile, launcherOfSaved)
  const start = { ...launched, command, runId }
  // The first line is printed before the peers start, and Ctrl-C must have its usual effect from then on.
  const stop = launched.stop ?? takeStop()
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
  const maker = await MAKERS[site.kind]()
  return await maker.forAttach({ hosts: null, hostsFile: null, namespace: null }, run, site)
}

/**
 * Returns a launcher that reaches the hosts of an earlier run, for `--attach` and `abort`. The flags count first, then the `site` that this
 * machine has saved. Throws RUN_UNKNOWN if neither names a launcher.
 */
export async function launcherOfRun(command: Choice, runId: string, site: Site | null): Promise<Launcher> {
  const kind = kindChosenBy(command) ?? site?.kind
  if (kind !== undefined) return await (await MAKERS[kind]()).forAttach(command, runId, site)

  const text = `This machine knows no run "${runId}": name its hosts with --hosts, or add --slurm or --kubernetes. For a run on this machine, give its result folder to "paceline report"`
  const { nameSaved } = await import('./remote/name-runs.ts')
  throw withLines(
    new PacelineError('RUN_UNKNOWN', text, { exitCode: EXIT_UNAVAILABLE }),
    nameSaved(await loadOpenRuns()),
  )
}
