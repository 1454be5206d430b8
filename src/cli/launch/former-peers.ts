/** Looks for the peers of a run that is resumed: whether they have ended, and what only their folders know. */

import { lstat, readdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { ownAbout } from '../../agent/own-about.ts'
import { someOf } from '../../barrier/mod.ts'
import { safeName } from '../../results/mod.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import type { Options } from '../arguments/command-table.ts'
import { joinAsClient } from '../session/mesh-options.ts'
import { checkNodes } from '../session/resume/former-agents.ts'
import { cannotResume, stillRunning } from '../session/resume/refusals.ts'
import { ofSameAttempt, type Unfinished } from '../session/resume/resumed-run.ts'
import { say } from '../terminal/say.ts'
import { launcherOfRun } from './launchers.ts'
import { SCRATCH_PREFIX } from './local/local-peers.ts'
import { findRun } from './remote/find-run.ts'
import { abortCommand, attachCommand, type Launcher } from './remote/launcher.ts'
import { ownFilesOf, placeIn } from './remote/leave-hosts.ts'
import { fetchFiles, type PeerFolder, removeFolder } from './remote/peer-folder.ts'
import { planHosts } from './remote/plan-hosts.ts'
import { loadRun } from './remote/run-state.ts'

export interface FormerPeers {
  /** The agents that are known not to run the plan. */
  readonly stopped: readonly string[]
  /** Result folders on this machine that may be theirs. */
  readonly folders: readonly string[]
  /** On hosts: the command that fetches their results. */
  readonly fetch?: string
  /** Moves their logs into this folder, and removes their files from the hosts. */
  moveTo?(dir: string): Promise<void>
}

/** How long a peer on this machine may take to answer. */
const ANSWER_MS = 3000

/**
 * Looks on this machine for the peers of a run that is to be resumed. Returns the agents that are known to have stopped, and the result
 * folders that they left. Throws STILL_RUNNING if they still run the plan.
 */
export async function findFormerPeersHere(
  unfinished: Unfinished,
  { secretFile }: Options<'run'>,
): Promise<FormerPeers> {
  const { run, machines } = unfinished.summary
  const flags = { runId: run, secretFile, noMdns: true, peer: [], wait: 0, busyPeerMs: ANSWER_MS }

  const askedAt = performance.now()
  await using mesh = await joinAsClient(flags).catch((error: unknown) => {
    if (describeFailure(error).code !== 'NO_PEER') throw error
    return null
  })
  // The search only takes this long if the process of a peer exists, and may be suspended.
  const isSilent = mesh === null && performance.now() - askedAt >= ANSWER_MS
  if (mesh !== null) await checkNodes(mesh, unfinished)

  const folders = (await ofSameAttempt(unfinished, await leftInTemp(run))).map(({ dir }) => dir)
  const wasHere = !isSilent && (await loadRun(run)) === null
  const stopped = machines.filter(({ host }) => wasHere && host === ownAbout().host).map(({ name }) => name)
  return { stopped, folders }
}

/** The result folders of local peers whose commands were killed. Those of other users aren't trusted. */
async function leftInTemp(run: string): Promise<string[]> {
  const entriesOf = async (dir: string): Promise<string[]> =>
    (await readdir(dir).catch(() => [])).map((name) => path.join(dir, name))

  const folders: string[] = []
  for (const scratch of await entriesOf(tmpdir())) {
    if (!path.basename(scratch).startsWith(SCRATCH_PREFIX)) continue
    if ((await lstat(scratch).catch(() => null))?.uid !== process.getuid?.()) continue

    for (const out of await entriesOf(path.join(scratch, 'results'))) folders.push(...(await entriesOf(out)))
  }
  return folders.filter((folder) => path.basename(folder).startsWith(safeName(run)))
}

/**
 * Looks on the hosts that the flags name for the peers of a run that is to be resumed, and copies their results into the empty folder
 * `draft`. Returns the agents that have stopped, and those copies. Throws STILL_RUNNING if a peer still works.
 */
export async function findFormerPeersOnHosts(
  unfinished: Unfinished,
  command: Options<'run'>,
  draft: string,
): Promise<FormerPeers> {
  const { dir, summary, plan } = unfinished
  const saved = await loadRun(summary.run)
  const listed = command.ssh ? { ...command, hosts: plan.hosts.join(',') } : command
  const site = saved?.site ?? (plan.ssh && { kind: 'ssh' as const, ...plan.ssh })
  const launcher = await launcherOfRun(listed, summary.run, site)

  // A scheduler may have forgotten the job.
  await using found = await findRun(launcher, summary.run, null).catch(() => null)
  if (found === null) return { stopped: [], folders: [] }

  const working = found.peers.filter(({ state }) => state === 'working').map(({ target }) => target)
  const abort = abortCommand(summary.run, launcher.flagsFor(found.targets))
  if (working.length > 0) throw stillRunning(dir, summary.run, `on ${someOf(working)}`, abort)

  const ended = found.peers.filter(({ hasFiles }) => hasFiles).map(({ at }) => at)
  const fetch = attachCommand(summary.run, launcher.flagsFor(found.targets), command.out)
  if (ended.length > 0 && command.kubernetes) {
    throw cannotResume(dir, `its pods still exist. "${fetch}" removes them, and prints the folder to resume`)
  }

  const copyOf = ({ name }: PeerFolder): string => path.join(draft, name)
  await Promise.all(ended.map((at) => fetchFiles(at, ['results/*/*'], placeIn(copyOf(at), at))))
  const folders = (await ofSameAttempt(unfinished, ended.map(copyOf))).map((one) => one.dir)
  const own = ended.filter((at) => folders.includes(copyOf(at)))

  // Agents are named after their hosts, unless the plan names them.
  const answering = found.targets.filter((target) => !found.silent.includes(target))
  const stopped = [...ended, ...(answering.length === 0 ? [] : planHosts(answering, []))].map(({ name }) => name)
  return { stopped, folders, fetch, moveTo: (to) => moveFiles(launcher, own, to) }
}

/** It connects again, because the resumed plan may have run for hours. */
async function moveFiles(launcher: Launcher, peers: readonly PeerFolder[], dir: string): Promise<void> {
  const move = async (former: PeerFolder): Promise<void> => {
    await using host = await launcher.connect(former.host.target)
    const at = { ...former, host }
    await fetchFiles(at, ownFilesOf(at), placeIn(dir, at))
    await removeFolder(host, at.folder)
  }
  const warn = ({ folder, host }: PeerFolder, error: unknown): void =>
    say(`warning: ${folder} stays on ${host.target}: ${describeFailure(error).message}`)

  await Promise.all(peers.map((former) => move(former).catch((error: unknown) => warn(former, error))))
}
