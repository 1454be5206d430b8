/** The end of a run on other hosts: stops its peers, fetches their logs, and removes their files once those have arrived. */

import path from 'node:path'
import { agentFolder } from '../../results/mod.ts'
import { atMost } from '../../shared/at-most.ts'
import { describeFailure } from '../../shared/failure.ts'
import { attachCommand, fetchFiles, type Launcher, type PeerFolder, removeRun, say } from './mod.ts'

/** A host that hasn't stopped its peer by then doesn't answer any more. */
const STOP_MS = 20_000
/** People are told why the command hasn't ended yet. */
const TELL_AFTER_MS = 5000

export interface PeerToLeave {
  readonly at: PeerFolder
  /** Resolves to false if it may still run. */
  readonly stop: () => Promise<boolean>
}

export interface Leaving {
  readonly runId: string
  readonly launcher: Launcher
  /** Whether the plan has started, so that there are results. */
  readonly isStarted: boolean
  /** The folder with all results, which gets the logs. Null: there is none here, so everything stays on the hosts. */
  readonly dir: string | null
  /** Ends the wait. */
  readonly quit: Promise<unknown>
}

/** Gives the hosts back to their launcher. Resolves to false if something stays on a host, and says how to fetch it. */
export async function leaveHosts(peers: readonly PeerToLeave[], leaving: Leaving): Promise<boolean> {
  const left = new Set(peers.map(({ at }) => at))
  const awaited = new Set(left)
  const warnings: string[] = []
  const leaveAll = peers.map(async (peer) => {
    try {
      const why = await leaveHost(peer, leaving)
      if (why === null) left.delete(peer.at)
      else warnings.push(`${peer.at.host.target} ${why}`)
    } catch (error) {
      warnings.push(describeFailure(error).message)
    }
    awaited.delete(peer.at)
  })
  const patience = setTimeout(() => say(`waiting for ${namesOf(awaited)}; press Ctrl-C to quit now`), TELL_AFTER_MS)
  await Promise.race([Promise.all(leaveAll), leaving.quit])
  clearTimeout(patience)
  for (const warning of warnings) say(`warning: ${warning}`)
  const { launcher, isStarted, runId } = leaving
  const gone = left.size === 0 ? [] : await launcher.goneOf([...left].map(({ host }) => host.target))
  for (const at of left) if (gone.includes(at.host.target)) left.delete(at)
  const kept = [...left].map(({ host }) => host.target)
  await launcher.release(isStarted ? kept : [])
  if (left.size === 0) return true
  if (isStarted) say(`"${attachCommand(runId, launcher.flagsFor(kept))}" fetches what is still on ${namesOf(left)}`)
  return false
}

function namesOf(peers: ReadonlySet<PeerFolder>): string {
  return [...peers].map(({ host }) => host.target).join(', ')
}

/** Null, or why its files stay. */
async function leaveHost({ at, stop }: PeerToLeave, { isStarted, dir }: Leaving): Promise<string | null> {
  const isStopped = await atMost(STOP_MS, stop())
  if (isStopped === 'late') return 'does not answer'
  if (!isStopped) return `could not stop its peer: see ${at.folder}/pid`
  if (isStarted && dir === null) return 'keeps its results, because those on this machine are not complete'
  if (dir !== null) {
    const own = `results/*/${agentFolder(at.name)}`
    await fetchFiles(at, ['log.jsonl', `${own}/*.tsv.zst`, `${own}/*_whole.json`], placeIn(dir, at))
  }
  await removeRun(at)
  return null
}

/** Where a file from the folder of a peer belongs in a result folder. */
export function placeIn(dir: string, { name }: PeerFolder): (file: string) => string {
  return (file) =>
    file === 'log.jsonl'
      ? path.join(dir, agentFolder(name), 'events.jsonl')
      : path.join(dir, ...file.split('/').slice(2))
}
