/** Gives `--cleanup-run` the names that only the run's result folder knows. */

import { existsSync } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { type LeftBehind, newFilesTopic } from '../../io/mod.ts'
import { type Plan, parsePlan, readablePlan, readPlanText, withLeftBehind } from '../plan/mod.ts'
import { type RunSummary, readAttempt, readHeard } from '../results/mod.ts'
import { describeFailure } from '../shared/failure.ts'
import { sum } from '../shared/numbers.ts'
import { say } from '../terminal/say.ts'
import { foldersOf, leavesOf } from './own-data.ts'

/** The storage's clock may be this far ahead, ms. */
const CLOCK_SLACK_MS = 60_000

/** `plan` was read from `file`. It stays as it is, unless that is the copy in a result folder of the run `cleanupRun`. */
export async function withNamesFromResults(plan: Plan, file: string, cleanupRun: string | null): Promise<Plan> {
  const dir = path.dirname(file)
  const isCopy = path.basename(file) === 'plan.yaml' && existsSync(path.join(dir, 'decisions.jsonl'))
  if (cleanupRun === null || !isCopy) return plan

  try {
    const { stages = [] } = readablePlan(await readPlanText(file)) ?? {}
    if (stages.every((stage) => leavesOf(stage, null) === undefined)) return plan

    const { summary, start } = await readAttempt(dir)
    if (summary.run !== cleanupRun || start.id === undefined) return plan

    // Without an agreed end, the agents may have come further than the folder knows.
    const begun = summary.status === 'aborted' && !summary.unilateral ? stages.slice(0, summary.stages.length) : stages
    const folders = begun.flatMap((stage) => foldersOf(stage, { summary, planId: start.id }))
    return parsePlan(withLeftBehind(plan.yaml, { folders, files: await filesOfFio(dir, summary) }), file)
  } catch (error) {
    say(`warning: the data whose names only ${dir} knows will stay: ${describeFailure(error).message}`)
    return plan
  }
}

async function filesOfFio(dir: string, { stages }: RunSummary): Promise<LeftBehind['files']> {
  const notes = (await readHeard(dir)).statesOf(newFilesTopic).filter(({ groups }) => groups.length > 0)
  const cut = notes.find(({ isCut }) => isCut)
  if (cut !== undefined)
    say(
      `warning: fio created more files than the results can name, so some will stay. Look into ${cut.groups[0]?.folder}`,
    )

  const endedAt = await lastChangeIn(dir)
  const runMs = 1000 * sum(stages, ({ seconds }) => seconds)
  // A later run of the job uses the same names.
  const all = notes.flatMap(({ agent, groups, toldAt = 0 }) => {
    // The agent's clock may be ahead of this host's.
    const afterRun = Math.max(endedAt, toldAt + runMs) + CLOCK_SLACK_MS
    return groups.map(({ newestAt = afterRun, ...group }) => ({ ...group, agent, madeBefore: Math.ceil(newestAt) }))
  })

  // Agents may share a file, and each may have created it again.
  return [...Map.groupBy(all, ({ identity }) => identity).values()].flatMap((groups) => {
    const madeBefore = Math.max(...groups.map((group) => group.madeBefore))
    return groups.map((group) => ({ ...group, madeBefore }))
  })
}

async function lastChangeIn(dir: string): Promise<number> {
  const all = await Promise.all((await readdir(dir)).map((name) => stat(path.join(dir, name))))
  return Math.max(...all.map(({ mtimeMs }) => mtimeMs))
}
