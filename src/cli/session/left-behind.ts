/** Gives `--cleanup-run` the names and mounts that only the run's result folder knows. */

import { existsSync } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { barrierLimits } from '../../barrier/mod.ts'
import { type LeftBehind, newFilesTopic } from '../../io/mod.ts'
import { type Plan, parsePlan, readablePlan, readPlanText, withLeftBehind } from '../../plan/mod.ts'
import { type ReadAttempt, type RunSummary, readAttempt, readHeard, safeName } from '../../results/mod.ts'
import { usageError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/failure.ts'
import { sum } from '../../shared/numbers.ts'
import { say } from '../terminal/say.ts'
import { foldersOf, leavesOf } from './own-data.ts'
import { hasWorked } from './resume/resumed-run.ts'

/** The storage's clock may be this far ahead, ms. */
const CLOCK_SLACK_MS = 60_000
const NO_NAMES: LeftBehind = { folders: [], files: [] }

interface CleanupFlags {
  readonly cleanupRun: string | null
  readonly out: string | null
}

/** `plan` was read from `file`. If that is the copy in the run's result folder, it gets names and mounts. Otherwise `out` may have the mounts. */
export async function withFactsFromResults(plan: Plan, file: string, { cleanupRun, out }: CleanupFlags): Promise<Plan> {
  if (cleanupRun === null) return plan

  const dir = path.dirname(file)
  refuseFolderName(cleanupRun, [path.join(dir, '..'), out ?? '.'])

  const isCopy = path.basename(file) === 'plan.yaml' && existsSync(path.join(dir, 'decisions.jsonl'))
  try {
    const own = isCopy ? await runIn(dir, cleanupRun) : null
    if (own !== null) return withFacts(plan, file, await namesOf(own, dir), own)

    // The plan of an earlier cleanup has its facts already.
    const found = out === null || /\bleft_behind:/.test(plan.yaml) ? null : await newestRunIn(out, cleanupRun)
    return found === null ? plan : { ...withFacts(plan, file, NO_NAMES, found), notices: plan.notices }
  } catch (error) {
    const what = "the mounts aren't compared, and data whose names only the result folder knows will stay"
    say(`warning: ${what}: ${describeFailure(error).message}`)
    return plan
  }
}

/** The last screen shows the result folder, so users may take its name for the ID. That cleanup would pass, and leave the run's puts. */
function refuseFolderName(typed: string, parents: readonly string[]): void {
  const [, runId] = /^(.+)-\d+-\d{8}T\d{6}Z(-\d+)?$/.exec(typed) ?? []
  if (runId === undefined || !parents.some((parent) => existsSync(path.join(parent, typed, 'decisions.jsonl')))) return

  throw usageError(`--cleanup-run takes the ID of a run, but ${typed} is its result folder. Use --cleanup-run ${runId}`)
}

interface EarlierRun extends ReadAttempt {
  readonly plan: Plan
}

/** Null if the folder is another run's, or that of a cleanup. */
async function runIn(dir: string, runId: string): Promise<EarlierRun | null> {
  const plan = readablePlan(await readPlanText(path.join(dir, 'plan.yaml')))
  if (!plan || plan.stages.every(({ cleans }) => cleans)) return null

  const attempt = await readAttempt(dir)
  return attempt.summary.run === runId ? { ...attempt, plan } : null
}

async function newestRunIn(out: string, runId: string): Promise<EarlierRun | null> {
  const names = (await readdir(out).catch(() => [])).filter((name) => name.startsWith(`${safeName(runId)}-`))
  const timeIn = (name: string): string => /\d{8}T\d{6}Z(-\d+)?$/.exec(name)?.[0] ?? ''

  for (const name of names.filter(timeIn).sort((a, b) => timeIn(b).localeCompare(timeIn(a)))) {
    const run = await runIn(path.join(out, name), runId)
    if (run !== null && hasWorked(run.plan, run.summary)) return run
  }
  return null
}

function withFacts(plan: Plan, file: string, names: LeftBehind, run: EarlierRun): Plan {
  // A validation may have failed because a mount was missing.
  const mounts = hasWorked(run.plan, run.summary) ? run.past.mounts : []
  if (names === NO_NAMES && mounts.length === 0) return plan

  const yaml = withLeftBehind(plan.yaml, { ...names, mounts })
  if (yaml.length <= barrierLimits.planCharsMax) return parsePlan(yaml, file)

  say('warning: the run had too many mounts to compare, so the cleanup deletes on the volumes that are there now')
  return parsePlan(withLeftBehind(plan.yaml, names), file)
}

async function namesOf({ plan: { stages }, summary, start }: EarlierRun, dir: string): Promise<LeftBehind> {
  if (start.id === undefined || stages.every((stage) => leavesOf(stage, null) === undefined)) return NO_NAMES

  // Without an agreed end, the agents may have come further than the folder knows.
  const begun = summary.status === 'aborted' && !summary.unilateral ? stages.slice(0, summary.stages.length) : stages
  const folders = begun.flatMap((stage) => foldersOf(stage, { summary, planId: start.id }))
  return { folders, files: await filesOfFio(dir, summary) }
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
