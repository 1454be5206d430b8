/** Finds out whether agents of an earlier attempt are still at work. */

import { readdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type AskedMesh, askPeers } from '../../../agent/control/ask-peers.ts'
import { someOf } from '../../../barrier/mod.ts'
import { hasEndedCleanly } from '../../../results/mod.ts'
import { shellWord } from '../../../shared/width.ts'
import { say } from '../../terminal/say.ts'
import { findPlan } from '../find-plan.ts'
import { cannotResume, stillRunning } from './refusals.ts'
import type { Unfinished } from './resumed-run.ts'

/** A folder gets editions each second while its plan runs. */
const QUIET_MS = 2500

/** Throws STILL_RUNNING if a process still writes the folder. */
export async function checkFolderIsQuiet({ dir, summary }: Unfinished): Promise<void> {
  if (await isStillWritten({ dir, summary })) throw stillRunning(dir, summary.run, 'its folder still changes')
}

/** Tells whether a process still writes the result folder of an unfinished run. It watches the folder's logs for up to a few seconds. */
export async function isStillWritten({ dir, summary }: Pick<Unfinished, 'dir' | 'summary'>): Promise<boolean> {
  if (summary.status !== 'running') return false

  // The agents of a killed command need a moment to end, and may write once more.
  for (let looks = 0; looks < 2; looks++) {
    const changedAt = await lastChangeIn(dir)
    await sleep(Math.max(0, Math.min(QUIET_MS, changedAt + QUIET_MS - Date.now())))
    if ((await lastChangeIn(dir)) === changedAt) return false
  }
  return true
}

/** Returns when a log (*.jsonl) of a result folder was last changed, in ms since 1970; 0 if it has none. */
export async function lastChangeIn(dir: string): Promise<number> {
  const logs = (await readdir(dir)).filter((name) => name.endsWith('.jsonl'))
  const all = await Promise.all(logs.map((name) => stat(path.join(dir, name)).catch(() => null)))
  return Math.max(0, ...all.map((stats) => stats?.mtimeMs ?? 0))
}

/**
 * Asks a run's nodes whether it can be resumed from this folder, and returns the names of those that have answered. Throws if a node runs a
 * plan, or has got further than the folder.
 */
export async function checkNodes(mesh: AskedMesh, { dir, id, summary, past }: Unfinished): Promise<string[]> {
  const rows = (await askPeers(mesh)).filter(({ status }) => status !== null)
  const busy = rows.filter(({ status }) => status?.plan?.status === 'running').map(({ name }) => name)
  if (busy.length > 0) throw stillRunning(dir, summary.run, `on ${someOf(busy)}`)

  const decided = past.releases.length + (summary.status === 'aborted' ? 1 : 0)
  const isAhead = rows.some(({ status }) => (status?.plan?.starts.length ?? 0) > decided)
  if (isAhead && (await findPlan(mesh, summary.run)).id === id) {
    const attach = `paceline submit --attach --run-id ${shellWord(summary.run)}`
    throw cannotResume(dir, `the nodes have got further than this folder. "${attach}" fetches their results; use those`)
  }
  return rows.map(({ name }) => name)
}

/**
 * Prints a note that names the former agents that may still run the plan that is being resumed. `stopped`: the agents that are known not to
 * run it.
 */
export function tellUnknown({ summary }: Unfinished, stopped: readonly string[]): void {
  const aborted = hasEndedCleanly(summary) ? (summary.stages.at(-1)?.members ?? []) : []
  const unknown = summary.agents.filter((name) => !stopped.includes(name) && !aborted.includes(name))
  if (unknown.length === 0) return

  const advice = 'Make sure that they have ended: their load would be in no figure'
  say(`note: Paceline can't know whether former agents still run the plan: ${someOf(unknown)}. ${advice}`)
}
