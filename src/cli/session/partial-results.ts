/** Result folders of commands that stopped following a plan before its end. The whole results make them unnecessary. */

import { readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import { readDecisions, rebuildResults } from '../../results/mod.ts'
import { EXIT_DATA_LOST } from '../../shared/exit-codes.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { say } from '../terminal/say.ts'
import { foldersOfSamePlan } from './earlier-results.ts'
import type { Heard } from './outcome.ts'

/**
 * Returns `end` with the exit code for lost data if another, partial result folder of the same plan shows a loss, and tells the user;
 * otherwise `end` as it is. Only the command that followed a cut-off agent may have heard of its wrong data, and that still decides the
 * verdict.
 */
export async function withLossInPartial(end: Heard): Promise<Heard> {
  if (end.results === null || end.exit === EXIT_DATA_LOST) return end

  const whole = path.resolve(end.results.dir)
  for (const dir of await foldersOfSamePlan(path.dirname(whole), whole)) {
    // `removePartial` names a folder that can't be read.
    if (dir === whole || !(await showsLoss(dir).catch(() => false))) continue

    say(`The results in ${dir} show lost data that the other agents never heard of`)
    return { ...end, exit: EXIT_DATA_LOST }
  }
  return end
}

async function showsLoss(dir: string): Promise<boolean> {
  return (await rebuildResults(dir)).verdict === 'data_lost'
}

/**
 * Deletes the result folders of the same plan beside `whole` that have fewer decisions than it. Call it after the peers have left: a
 * command that still listened has the end by then.
 */
export async function removePartialFolders(whole: string): Promise<void> {
  for (const dir of await foldersOfSamePlan(path.dirname(whole), whole)) {
    if (dir === path.resolve(whole)) continue
    try {
      if ((await agreedIn(dir)) < (await agreedIn(whole))) await removePartial(dir)
    } catch (error) {
      say(`note: the partial results in ${dir} stay: ${describeFailure(error).message}`)
    }
  }
}

/**
 * Deletes a partial result folder, and returns true. If the folder may have what no other has (lost data, or the hosts' logs), it warns
 * instead, and returns false.
 */
export async function removePartial(dir: string): Promise<boolean> {
  const why = await whyNeeded(dir).catch((error: unknown) => describeFailure(error).message)
  if (why === null) await rm(dir, { recursive: true, force: true })
  else say(`warning: the partial results in ${dir} stay: ${why}`)
  return why === null
}

async function whyNeeded(dir: string): Promise<string | null> {
  // Its command may be the only witness.
  if (await showsLoss(dir)) return 'they show lost data'

  const files = await readdir(dir, { recursive: true })
  const hasLogs = files.some((file) => path.basename(file) === 'events.jsonl')
  return hasLogs ? 'they have logs that were fetched from the hosts' : null
}

/**
 * Counts the barrier decisions in a result folder on which the agents agreed. Those that an agent made alone, without a quorum, don't
 * count.
 */
export async function agreedIn(dir: string): Promise<number> {
  return (await readDecisions(dir)).filter(({ unilateral }) => unilateral !== true).length
}
