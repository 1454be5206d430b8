/** Searches result folders for the runs that a deletion (`--cleanup-run` or `--delete-data`) concerns. */

import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { type Plan, readablePlan, readPlanText } from '../../plan/mod.ts'
import { planFileIn, type ReadAttempt, type RunSummary, readAttempt, safeName } from '../../results/mod.ts'
import { isOfOneHost } from '../../shared/file-systems.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { placeOf } from '../../shared/uri.ts'
import { effectsOf } from '../../work/kinds/effects.ts'
import { setsIn } from '../../work/objects/collections.ts'
import { dataSetOf } from '../../work/objects/data-sets.ts'
import { say } from '../terminal/say.ts'
import { isStillWritten, lastChangeIn } from './resume/former-agents.ts'
import { hasWorked } from './resume/resumed-run.ts'

/** Matches "nightly-1-20270115T080000Z": the run's ID (group 1), the plan's number, and the time (group 2), perhaps with a counter. */
export const FOLDER_NAME = /^(.+)-\d+-(\d{8}T\d{6}Z(?:-\d+)?)$/
const RUN_IDS_MAX = 10
/** A running plan changes its folder each second. The rest is for a file server whose clock is behind, ms. */
const RECENT_MS = 600_000

export interface EarlierRun extends ReadAttempt {
  readonly plan: Plan
  readonly dir: string
}

/** The names of the result folders in `out`, the newest first. */
export async function foldersIn(out: string): Promise<string[]> {
  const timeIn = (name: string): string => FOLDER_NAME.exec(name)?.[2] ?? ''
  const names = await readdir(out).catch(() => [])
  return names.filter(timeIn).sort((a, b) => timeIn(b).localeCompare(timeIn(a)))
}

/** Returns the text of a result folder's plan, without its private texts if it is another user's. Empty if the folder has none. */
export async function planTextIn(dir: string): Promise<string> {
  return await readPlanIn(dir).catch(() => '')
}

async function readPlanIn(dir: string): Promise<string> {
  return await readPlanText(path.join(dir, 'plan.yaml')).catch(() => readPlanText(planFileIn(dir)))
}

/** Reads the plan and the results of the run `runId` from a result folder. Null if the folder is another run's, or that of a cleanup. */
export async function runIn(dir: string, runId: string): Promise<EarlierRun | null> {
  const plan = readablePlan(await readPlanIn(dir))
  if (!plan || plan.stages.every(({ cleans }) => cleans)) return null

  const attempt = await readAttempt(dir)
  return attempt.summary.run === runId ? { ...attempt, plan, dir } : null
}

/** Reads the result folders in `out` that have this run ID, the newest first, up to the first run that has worked on the storage. */
export async function runsIn(out: string, runId: string): Promise<EarlierRun[]> {
  const runs: EarlierRun[] = []
  for (const name of await foldersIn(out)) {
    const run = name.startsWith(`${safeName(runId)}-`) ? await runIn(path.join(out, name), runId) : null
    if (run === null) continue

    runs.push(run)
    if (hasWorked(run.plan, run.summary)) break
  }
  return runs
}

/** Returns the IDs of the last few runs in `out`, the newest first. A cleanup doesn't count, because its ID may be mistyped too. */
export async function runIdsIn(out: string): Promise<string[]> {
  const ids = new Set<string>()
  for (const name of await foldersIn(out)) {
    const yaml = await planTextIn(path.join(out, name))
    const isCleanup = /\bleft_behind:/.test(yaml)
    if (yaml !== '' && !isCleanup) ids.add(FOLDER_NAME.exec(name)?.[1] ?? name)
    if (ids.size === RUN_IDS_MAX) break
  }
  return [...ids]
}

/**
 * Looks in `out` for a run that is still running, and uses prepared objects that `cleanup` would delete. Null if there is none. Prepared
 * objects have no run ID in their names, so a cleanup would take them from any run that has them.
 */
export async function findRunSharingObjects(cleanup: Plan, out: string): Promise<EarlierRun | null> {
  for (const name of await foldersIn(out)) {
    const dir = path.join(out, name)
    if ((await lastChangeIn(dir).catch(() => 0)) < Date.now() - RECENT_MS) continue

    const run = await runUnlessDamaged(dir, await planTextIn(dir))
    const onlyDeletes = run?.plan.outline.removal !== undefined
    if (run === null || onlyDeletes) continue

    const [agent = ''] = run.summary.agents
    const deleted = new Set(preparedPlaces(cleanup, agent))
    const isShared = preparedPlaces(run.plan, agent).some((place) => deleted.has(place))
    if (isShared && (await isStillWritten(run))) return run
  }
  return null
}

function preparedPlaces(plan: Plan, agent: string): string[] {
  return setsIn(plan.claimFor(agent)).flatMap(({ baseUris }) => baseUris.map(placeOf))
}

/**
 * Returns the hosts whose local disks may still have the `--data` sets that the plan `deletion` deletes. It reads the result folders in
 * `out`, back to the last such deletion that passed. Empty if the plan deletes no data set.
 */
export async function hostsWithDataOf(deletion: Plan, out: string): Promise<string[]> {
  const sets = deletedSets(deletion)
  if (sets.length === 0) return []

  const setNames = sets.map((set) => path.basename(set))
  const holding = new Set<string>()
  // The folders come newest first, so these hosts were cleaned after the run that the loop looks at.
  const cleaned = new Set<string>()

  for (const name of await foldersIn(out)) {
    const dir = path.join(out, name)
    const yaml = await planTextIn(dir)
    const run = setNames.some((one) => yaml.includes(one)) ? await runUnlessDamaged(dir, yaml) : null
    if (run === null) continue

    const { plan, summary } = run
    const hosts = summary.machines.map(({ host }) => host)
    const deleted = deletedSets(plan)
    const isSameDeletion = sets.every((set) => deleted.includes(set))
    if (isSameDeletion) {
      if (summary.verdict === 'passed') break
      if (hasCleanedItsHosts(summary)) for (const host of hosts) cleaned.add(host)
    } else if (hasDataOnEachHost(run) && keptSets(plan).some((set) => sets.includes(set))) {
      for (const host of hosts) if (!cleaned.has(host)) holding.add(host)
    }
  }
  return [...holding].filter(Boolean)
}

/** Tells whether each host got its own copy of the data. A local file system alone doesn't show that: containers can share one. */
function hasDataOnEachHost({ plan, summary }: EarlierRun): boolean {
  return plan.claimFor('').sharing === 'isolated' && usesOwnDisks(summary) && hasWorked(plan, summary)
}

/** Tells whether any storage of the run was a file system that only one host sees, such as a local disk. */
export function usesOwnDisks({ storage }: RunSummary): boolean {
  return storage.some(({ fileSystem }) => isOfOneHost(fileSystem))
}

function hasCleanedItsHosts({ status, checks }: RunSummary): boolean {
  const causes = checks.flatMap(({ causes }) => causes)
  return status === 'completed' && !causes.some(({ code }) => code === 'REMOVAL_INCOMPLETE')
}

function deletedSets({ stages }: Plan): string[] {
  return stages.flatMap(({ workFor }) => effectsOf(workFor('')).cleans?.dataSets ?? []).map(placeOf)
}

function keptSets({ stages }: Plan): string[] {
  const sets = stages.flatMap(({ workFor }) => effectsOf(workFor('')).prepares?.objects ?? [])
  return sets.flatMap(({ baseUris, isKept }) => (isKept ? baseUris.map(dataSetOf).map(placeOf) : []))
}

/** Null if the folder has no plan, or is damaged. That must not keep a deletion from starting. */
async function runUnlessDamaged(dir: string, yaml: string): Promise<EarlierRun | null> {
  const plan = readablePlan(yaml)
  if (plan === null) return null

  try {
    return { ...(await readAttempt(dir)), plan, dir }
  } catch (error) {
    say(`warning: this deletion can't check the run in ${dir}: ${describeFailure(error).message}`)
    return null
  }
}
