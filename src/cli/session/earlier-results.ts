/** Result folders that a peer or an earlier command has written. */

import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { exitOf } from '../../criteria/mod.ts'
import { readablePlan } from '../../plan/mod.ts'
import { describeDamage, planFileIn, readDecisions } from '../../results/mod.ts'
import type { Outcome } from './outcome.ts'
import { remakeFolder } from './settle.ts'

/**
 * Rebuilds the tables and the HTML report of a result folder, and returns how its plan ended. If the folder shows no end, the status is
 * `lost`.
 */
export async function endOfFolder(dir: string): Promise<Outcome> {
  const summary = await remakeFolder(dir)
  const { plan, status, reason, ending, unilateral } = summary
  const source = readablePlan(await readFile(planFileIn(dir), 'utf8').catch(() => ''))
  const [start] = await readDecisions(dir).catch(() => [])
  const end = {
    is: 'ended' as const,
    isGenerated: start?.note?.origin.isGenerated,
    plan,
    unilateral,
    results: { dir, isWhole: summary.damaged === undefined },
    summary,
    ...(source === null ? {} : { source }),
  }
  // The peers were killed, or were told to leave.
  const isCutShort = status === 'running' || status === 'excluded'
  if (!isCutShort) return { ...end, status, reason, ending, exit: exitOf(status, summary.verdict) }
  const why = summary.damaged === undefined ? 'its peers stopped before the end' : describeDamage(summary.damaged)
  return { ...end, status: 'lost', reason: why, exit: exitOf('quorum_lost', summary.verdict) }
}

/** The folder in `out` that has the same plan of the same run as `folder`; null if there is none. */
export async function folderOfSamePlan(out: string, folder: string): Promise<string | null> {
  return (await foldersOfSamePlan(out, folder))[0] ?? null
}

/** Returns all folders in `out` that have the same plan of the same run as `folder`, the newest first. */
export async function foldersOfSamePlan(out: string, folder: string): Promise<string[]> {
  const startOf = async (dir: string): Promise<string> => {
    const [start] = await readDecisions(dir).catch(() => [])
    return JSON.stringify([start?.plan, start?.startAt, start?.members])
  }
  const start = await startOf(folder)
  // Each writer ends the name with its own time.
  const prefix = path.basename(folder).replace(/\d{8}T\d{6}Z(-\d+)?$/, '')
  const same: string[] = []
  for (const name of (await readdir(out).catch(() => [])).sort().reverse()) {
    if (name.startsWith(prefix) && (await startOf(path.join(out, name))) === start) same.push(path.resolve(out, name))
  }
  return same
}
