/** `paceline run --resume`: starts the next attempt of a plan, on the hosts that its own flags name. */

import { existsSync } from 'node:fs'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { ownAbout } from '../../agent/own-about.ts'
import { someOf } from '../../barrier/mod.ts'
import { hasEndedCleanly } from '../../results/mod.ts'
import { unlessAborted } from '../../shared/system/at-most.ts'
import type { Options } from '../arguments/command-table.ts'
import { hasLauncher, isSlurmTask } from '../arguments/where.ts'
import { tellEnd } from '../session/ending.ts'
import { checkFolderIsQuiet, tellUnknown } from '../session/resume/former-agents.ts'
import { cannotResume } from '../session/resume/refusals.ts'
import { checkAgents, nextAttempt, readUnfinished, type Unfinished, withNewsOf } from '../session/resume/resumed-run.ts'
import { holdStop, quitFromNow } from '../session/stop.ts'
import { formerEndpoint } from './former-endpoint.ts'
import { type FormerPeers, findFormerPeersHere, findFormerPeersOnHosts } from './former-peers.ts'
import { agentsOn, checkFlags, launchPlan } from './launch.ts'
import { loadRun } from './remote/run-state.ts'
import { listedHosts } from './ssh/maker.ts'

/** Runs `paceline run --resume`: starts the next attempt of the unfinished run in the result folder `dir`, and returns the exit code. */
export async function resumeRun(given: Options<'run'>, dir: string): Promise<number> {
  checkFlags(given)
  const read = await readUnfinished(dir, { runId: given.runId, agents: given.agents ?? given.nodes })
  const command = await flagsFor(read, given)
  await checkFolderIsQuiet(read)

  const { former, unfinished } = await lookBack(read, command)
  tellUnknown(unfinished, former.stopped)
  const { plan, note, past } = nextAttempt(unfinished, agentsOn(command))
  // As in a first run, a file that isn't here must be where the agents are.
  const inputs = (note.origin.inputs ?? []).filter((file) => existsSync(file))

  const written: string[] = []
  const tell: typeof tellEnd = (end, ...rest) => {
    if (end.results?.isWhole) written.push(end.results.dir)
    tellEnd(end, ...rest)
  }
  const exit = await launchPlan(command, { plan, inputs, ownFolders: [], tell, noted: { note, past } })

  for (const folder of written) await former.moveTo?.(path.join(folder, `attempt-${note.attempts?.length}`))
  return exit
}

/** Adds what the run keeps. Throws if a flag contradicts it. */
async function flagsFor(unfinished: Unfinished, given: Options<'run'>): Promise<Options<'run'>> {
  const { dir, origin, summary } = unfinished
  if (agentsOn(given) === 'this machine') checkWasHere(unfinished)

  // A file of hosts may be a pipe, which can only be read once.
  const hosts = await listedHosts(given)
  const leavesHostsOut = unfinished.plan.wanted.kind === 'names' && (hosts?.length ?? 0) > summary.agents.length
  if (hosts !== null && !leavesHostsOut) checkAgents(unfinished, hosts.length)

  if (origin.endpoint !== undefined && (given.endpoint ?? origin.endpoint) !== origin.endpoint) {
    throw cannotResume(dir, `the run keeps its endpoint, ${origin.endpoint}. Leave out --endpoint`)
  }
  if (!hasLauncher(given) && (origin.workingFolder ?? process.cwd()) !== process.cwd()) {
    throw cannotResume(dir, `its fio jobs work in ${origin.workingFolder}. Run this command there`)
  }

  const endpoint = given.endpoint ?? (await formerEndpoint(unfinished))
  return { ...given, runId: summary.run, endpoint, hosts: hosts?.join(',') ?? null, hostsFile: null }
}

/** The rest of the run would measure this machine's disks and network, and the results would mix them with those of the hosts. */
function checkWasHere({ dir, origin, summary }: Unfinished): void {
  const hosts = [...new Set(summary.machines.map(({ host }) => host))]
  const wasOnHosts =
    origin.agentsOn === undefined ? hosts.some((host) => host !== ownAbout().host) : origin.agentsOn === 'hosts'
  if (!wasOnHosts) return

  const advice =
    'Add --hosts, --slurm or --kubernetes, or use "paceline submit --resume" for nodes that you have started'
  throw cannotResume(dir, `its agents ran on ${someOf(hosts) || 'hosts'}, and would now run on this machine. ${advice}`)
}

async function lookBack(
  read: Unfinished,
  command: Options<'run'>,
): Promise<{ readonly former: FormerPeers; readonly unfinished: Unfinished }> {
  // This machine forgets a run once it has stopped all its peers.
  const areHostsLeft = hasEndedCleanly(read.summary) && (await loadRun(read.summary.run)) === null
  if (isSlurmTask(command) || (hasLauncher(command) && areHostsLeft)) {
    return { former: { stopped: [], folders: [] }, unfinished: read }
  }

  using _whileDrafting = holdStop()
  const quit = quitFromNow()
  await using draft = await mkdtempDisposable(path.join(tmpdir(), 'paceline-resume-'))
  const search = hasLauncher(command)
    ? findFormerPeersOnHosts(read, command, draft.path)
    : findFormerPeersHere(read, command)
  const former = await unlessAborted(quit, search)
  return { former, unfinished: await withNewsOf(read, former.folders, former.fetch) }
}
