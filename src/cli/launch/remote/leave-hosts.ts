/** The end of a run on other hosts: leaves its peers, and gives back the hosts whose files have arrived. */

import path from 'node:path'
import { isDecided } from '../../../agent/control/plan-ends.ts'
import { agentFolder } from '../../../results/mod.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { placesOfDecisions } from '../../session/kill-logs.ts'
import { leftFolder } from '../../session/left-files.ts'
import type { Aftermath } from '../../session/outcome.ts'
import { removalCommand } from '../../session/own-folders.ts'
import { wantsDecisionLogs } from '../../session/settle.ts'
import { type Leaving, leavePeers, type PeerToLeave } from '../leave.ts'
import type { Host } from './host.ts'
import { nameHosts } from './host-list.ts'
import { abortCommand, attachCommand, type Launcher } from './launcher.ts'
import { fetchFiles, hasResults, type PeerFolder, removeFolder } from './peer-folder.ts'
import { HostWarnings } from './problems.ts'
import { forgetPeers } from './run-state.ts'

/** A host that needs longer to remove the run's own folder is named with the command that does it. */
const REMOVE_MS = 20_000

export interface RunOnHosts {
  readonly runId: string
  readonly launcher: Launcher
  /** Parent of the result folder. */
  readonly out: string
  /** Folders on the storage that only this run uses. */
  readonly ownFolders: readonly string[]
  /** Hosts that may have files of the run, but haven't answered. */
  readonly silent: readonly string[]
  /** Hosts that are gone with their files, as a deleted pod is, and whose replacement has had no peer yet. */
  readonly gone: readonly string[]
}

export interface HostPeer {
  readonly at: PeerFolder
  /** Its end is proved. */
  readonly hasEnded: boolean
  /** Resolves to false if that has failed. */
  stop(): Promise<boolean>
}

/** Stops the peers, fetches and removes their files and the run's own folders, and tells the user how to get or remove what stays. */
export async function leaveHosts(all: readonly HostPeer[], run: RunOnHosts, leaving: Leaving): Promise<void> {
  const { runId, launcher } = run
  const peers = all.filter(({ at }) => !run.gone.includes(at.host.target))
  const silent = run.silent.filter((target) => !run.gone.includes(target))
  const removal = new OwnFolderRemoval(run.ownFolders)

  // A host usually removes the own folders as soon as its peer has stopped. But an agent that still works would fail on the missing
  // files, and create new ones. So if any agent hasn't confirmed its end, the removal waits until all had their chance to stop.
  const removesAfterAll = (leaving.looseEnds?.unconfirmed.size ?? 0) > 0
  const stopped = new Set<Host>()
  const onStopped = async (host: Host): Promise<void> => {
    stopped.add(host)
    if (!removesAfterAll) await removal.removeOn(host)
  }
  const unfetched = await leavePeers(
    peers.map((peer) => toLeave(peer, leaving, onStopped)),
    leaving,
  )
  if (removesAfterAll)
    await atMost(REMOVE_MS, Promise.all([...stopped].map((host) => removal.removeOn(host))), leaving.quit)
  removal.warnings.tell()

  // The hosts whose files haven't arrived are kept, unless they are gone.
  const withFiles = [...unfetched.map(({ target }) => target), ...silent]
  const gone = withFiles.length === 0 ? [] : await launcher.goneOf(withFiles)
  const kept = withFiles.filter((target) => !gone.includes(target))
  // The idle helpers end first, or Slurm would have to kill their job steps.
  await Promise.all(peers.map(({ at }) => at.host.idle?.end()))
  await launcher.release(kept)
  const fetched = peers.flatMap(({ at }) => (kept.includes(at.host.target) ? [] : at.folder))
  await forgetPeers(runId, fetched, [...gone, ...run.gone])

  if (kept.length > 0) {
    const attach = attachCommand(runId, launcher.flagsFor(kept), run.out)
    const unstopped = kept.filter((target) => !stopped.values().some((host) => host.target === target))
    const mayGoOn = unstopped.length > 0 && leaving.end?.status !== 'completed'
    if (mayGoOn) leaving.aftermath.steps.push(introduceAttach(unstopped, runId, leaving), `  ${attach}`)
    else leaving.aftermath.steps.push(`"${attach}" fetches what is still on ${nameHosts(kept)}`)
  }
  if (leaving.started !== 'no')
    removal.noteIn(leaving.aftermath, [...peers.map(({ at }) => at.host.target), ...silent], gone)
}

function toLeave(peer: HostPeer, leaving: Leaving, onStopped: (host: Host) => Promise<void>): PeerToLeave {
  const { at } = peer
  const { host, folder } = at
  const notStopped = `${host.target} does not answer, or could not stop its agent. Its process ID is in ${folder}/pid there`
  return {
    target: host.target,
    agent: at.name,
    async stop() {
      if (!(await peer.stop())) throw new Error(notStopped)
      await onStopped(host)
      return peer.hasEnded
    },
    hasResults: () => hasResults(at),
    fetch: (dir) => twice(() => fetchOwnFiles(at, dir, leaving)),
    resultFolders: async (patterns, draft) => {
      const onHost = patterns.map((pattern) => `results/*/${pattern}`)
      await twice(() => fetchFiles(at, onHost, placeIn(draft, at)))
      return [draft]
    },
    remove: () => twice(() => removeFolder(host, folder)),
  }
}

/** Removes the run's own folders on the storage from each host. The results don't depend on that, so a failure is only a warning. */
class OwnFolderRemoval {
  readonly warnings = new HostWarnings()
  readonly #folders: readonly string[]
  readonly #clearedHosts = new Set<string>()
  readonly #refusedFolders = new Set<string>()

  constructor(folders: readonly string[]) {
    this.#folders = folders
  }

  async removeOn(host: Host): Promise<void> {
    // One after the other, because they may be one folder on two mounts.
    for (const folder of this.#folders) {
      try {
        await removeFolder(host, folder)
      } catch (error) {
        this.#refusedFolders.add(folder)
        return this.warnings.add(host.target, error)
      }
    }
    this.#clearedHosts.add(host.target)
  }

  /** Notes for the last screen whether the folders are gone from all these hosts, and otherwise how to remove them. */
  noteIn(aftermath: Aftermath, targets: readonly string[], gone: readonly string[]): void {
    if (this.#folders.length === 0) return
    const cleared = this.#clearedHosts
    // A pod that is gone had the same volume as the others, or took its own with it.
    const uncleared = targets.filter((target) => !cleared.has(target) && !(gone.includes(target) && cleared.size > 0))
    aftermath.isRemoved = uncleared.length === 0
    if (aftermath.isRemoved) return

    const what =
      cleared.size === 0
        ? `The storage of ${nameHosts(uncleared)} may still have the test data. To remove it, run this there:`
        : `The other hosts have removed the test data. If ${nameHosts(uncleared)} left more, run this there:`
    aftermath.data.push(what, `  ${removalCommand(this.#folders)}`)
    aftermath.left.push(...[...this.#refusedFolders].map(leftFolder))
  }
}

/** Returns the sentence before the `--attach` command, for hosts whose agents couldn't be stopped and may still work. */
function introduceAttach(unstopped: readonly string[], runId: string, { end }: Leaving): string {
  const isOne = unstopped.length === 1
  const when = `When ${nameHosts(unstopped)} ${isOne ? 'is' : 'are'} back`
  if (end !== null && isDecided(end)) return `${when}, run:`

  return `${when}, stop ${isOne ? 'its agent' : 'their agents'} with "${abortCommand(runId)}", and run:`
}

/** If a connection breaks, the second attempt gets a new one. */
async function twice(step: () => Promise<void>): Promise<void> {
  await step().catch(step)
}

async function fetchOwnFiles(at: PeerFolder, dir: string, { end }: Leaving): Promise<void> {
  const decisions = wantsDecisionLogs(end) ? ['results/*/former-*/decisions.jsonl', 'results/*/decisions.jsonl'] : []
  const placeOfOwn = placeIn(dir, at)
  const nextPlaceOfDecisions = placesOfDecisions(dir, at.name)
  await fetchFiles(at, [...ownFilesOf(at), ...decisions], (file) =>
    file.endsWith('/decisions.jsonl') ? nextPlaceOfDecisions() : placeOfOwn(file),
  )
}

/** Returns the name patterns of the files in a peer's folder that no other peer has, such as its logs. */
export function ownFilesOf({ name }: PeerFolder): string[] {
  const own = `results/*/${agentFolder(name)}`
  const ofStages = ['*.tsv.zst', 'fio_*', 'samples_*', '*_whole.json'].map((pattern) => `${own}/${pattern}`)
  return ['log*.jsonl', ...ofStages, 'results/*/private/*.txt']
}

/** Maps a peer's file to its path in the result folder `dir`: `log.jsonl` to the agent's `events.jsonl`, and `results/FOLDER/a` to `a`. */
export function placeIn(dir: string, { name }: PeerFolder): (file: string) => string {
  return (file) =>
    /^log(\.\d+)?\.jsonl$/.test(file)
      ? path.join(dir, agentFolder(name), file.replace('log', 'events'))
      : path.join(dir, ...file.split('/').slice(2))
}
