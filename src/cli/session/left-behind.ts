/** Writes into a deletion's plan what only result folders know: names, mounts, hosts, and whether the run exists or is still running. */

import { existsSync } from 'node:fs'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { barrierLimits } from '../../barrier/mod.ts'
import { type Plan, parsePlan, readablePlan, withLeftBehind } from '../../plan/mod.ts'
import { agentsWithHosts } from '../../results/checks/removal.ts'
import { planAsItRan, safeName } from '../../results/mod.ts'
import { PacelineError, usageError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { shellWord } from '../../shared/width.ts'
import type { LeftBehind } from '../../work/kinds/table.ts'
import { OUT_DEFAULT } from '../arguments/common-flags.ts'
import { say } from '../terminal/say.ts'
import { createdNamesOf } from './created-names.ts'
import {
  type EarlierRun,
  FOLDER_NAME,
  findRunSharingObjects,
  foldersIn,
  hostsWithDataOf,
  planTextIn,
  runIdsIn,
  runIn,
  runsIn,
  usesOwnDisks,
} from './earlier-runs.ts'
import { isStillWritten } from './resume/former-agents.ts'
import { hasWorked } from './resume/resumed-run.ts'

type Facts = Partial<LeftBehind>

interface CleanupFlags {
  readonly cleanupRun: string | null
  readonly out: string | null
  /** The cleanup starts its agents on this machine. */
  readonly isHere?: boolean
}

/**
 * Returns a cleanup plan with what only the earlier run's result folders know added as `left_behind`: its mounts and hosts, and the names
 * of its files and folders. A plan that deletes a data set gets the hosts that have it, and other plans are returned as they are.
 * `plan` was read from `file`. It only gets the names if that is the copy in the run's result folder; otherwise the folders in `out` are
 * searched for the rest. Throws STILL_RUNNING if the run, or another one with the same prepared objects, still writes its result folder.
 */
export async function withFactsFromResults(plan: Plan, file: string, flags: CleanupFlags): Promise<Plan> {
  const run = flags.cleanupRun ?? plan.cleanupRun
  const out = flags.out ?? OUT_DEFAULT
  if (run === undefined) return await withHostsOfDataSets(plan, file, out)

  const parent = path.join(path.dirname(file), '..')
  refuseFolderName(run, [parent, out, '.'])

  // The plan of an earlier cleanup has its facts already.
  const hasFacts = /\bleft_behind:/.test(plan.yaml)
  // These two keep what was found out before an error.
  let { yaml } = plan
  let facts: Facts = hasFacts ? {} : { lacksNames: true }
  try {
    const isCopy = isInResults(file)
    const runOfCopy = isCopy ? await runIn(path.dirname(file), run) : null
    const attempts = runOfCopy === null ? await runsIn(out, run) : [runOfCopy]
    await refuseRunning(attempts, plan, isCopy ? [out, parent] : [out])

    const lastThatWorked = attempts.find((one) => hasWorked(one.plan, one.summary))
    // Steps over the size have their sizes in the names of their folders, so the cleanup needs the steps that were run.
    if (lastThatWorked !== undefined) yaml = await planAsItRan(yaml, lastThatWorked.summary)

    if (runOfCopy !== null) {
      // The user has named the run's own result folder, which knows all.
      facts = { ...createdNamesOf(runOfCopy), lacksNames: false, ...hostFactsOf(runOfCopy, flags) }
    } else if (!hasFacts && lastThatWorked !== undefined) {
      // A folder in `out` knows the hosts, but its plan may differ from this one.
      facts = { ...facts, ...hostFactsOf(lastThatWorked, flags), ...(await otherPlanOf(lastThatWorked, plan, out)) }
    } else if (!hasFacts && attempts.length === 0) {
      // No folder has this ID, so it may be mistyped.
      facts = { ...facts, otherRuns: await runIdsIn(out) }
    }
  } catch (error) {
    if (describeFailure(error).code === 'STILL_RUNNING') throw error

    const what = "the mounts aren't compared, and data whose names only the result folder knows will stay"
    say(`warning: ${what}: ${describeFailure(error).message}`)
  }
  return withFacts({ ...plan, yaml }, file, { ...facts, run })
}

/** Throws STILL_RUNNING if one of these `attempts` still writes its folder, or a run in `parents` with objects that `cleanup` would delete. */
async function refuseRunning(
  attempts: readonly EarlierRun[],
  cleanup: Plan,
  parents: readonly string[],
): Promise<void> {
  for (const one of attempts) {
    if (await isStillWritten(one)) throw cleanupTooEarlyError(one.summary.run, `${one.dir} still changes`)
  }

  for (const parent of new Set(parents.map((one) => path.resolve(one)))) {
    const other = await findRunSharingObjects(cleanup, parent)
    if (other === null) continue
    throw cleanupTooEarlyError(other.summary.run, `${other.dir} still changes, and has the same prepared objects`)
  }
}

/** Tells whether a plan file is the copy in a result folder. */
export function isInResults(file: string): boolean {
  return path.basename(file) === 'plan.yaml' && existsSync(path.join(path.dirname(file), 'decisions.jsonl'))
}

async function withHostsOfDataSets(plan: Plan, file: string, out: string): Promise<Plan> {
  const hostsWithData = plan.outline.removal === undefined ? [] : await hostsWithDataOf(plan, out)
  return hostsWithData.length === 0 ? plan : withFacts(plan, file, { hostsWithData })
}

/** Returns the error STILL_RUNNING for the cleanup of a run. `sign`: what shows that it runs. `abort`: the command that stops it. */
export function cleanupTooEarlyError(
  runId: string,
  sign: string,
  abort = `paceline abort --run-id ${shellWord(runId)}`,
): PacelineError {
  const advice = `Wait for its end, or stop it with "${abort}"`
  return new PacelineError('STILL_RUNNING', `Cannot clean up: run ${runId} is still running (${sign}). ${advice}`)
}

/** The last screen shows the result folder, so users may take its name for the ID. That cleanup would pass, and leave the run's puts. */
function refuseFolderName(typed: string, parents: readonly string[]): void {
  const [, runId] = FOLDER_NAME.exec(typed) ?? []
  if (runId === undefined || !parents.some((parent) => existsSync(path.join(parent, typed, 'decisions.jsonl')))) return

  throw usageError(`--cleanup-run takes the ID of a run, but ${typed} is its result folder. Use --cleanup-run ${runId}`)
}

/**
 * Returns the run's own plan file as `otherPlan` if `plan` names other objects than the run did, as after `--set` or an edit. Nodes can run
 * several plans under one ID, and one with the same objects is enough.
 */
async function otherPlanOf(newest: EarlierRun, plan: Plan, out: string): Promise<Facts> {
  const { run, agents } = newest.summary
  const [agent = ''] = agents
  for (const name of await foldersIn(out)) {
    if (FOLDER_NAME.exec(name)?.[1] !== safeName(run)) continue

    const former = readablePlan(await planTextIn(path.join(out, name)))
    if (former === null || former.outline.removal !== undefined) continue
    if (isDeepStrictEqual(namingOf(former, agent), namingOf(plan, agent))) return {}
  }
  return { otherPlan: path.join(newest.dir, 'plan.yaml') }
}

/** What decides the names of a plan's objects. */
function namingOf(plan: Plan, agent: string): object {
  const { objects, trees, ...puts } = plan.claimFor(agent)
  return { ...puts, sets: [...objects, ...trees].map((set) => ({ ...set, size: null, data: null })) }
}

/** Returns what a cleanup needs to know about the run's agents: their number, their mounts, and which of them have their own data. */
function hostFactsOf({ plan, summary, past, start }: EarlierRun, { isHere = false }: CleanupFlags): Facts {
  // A run that ended in its validation may have lacked a mount, so its mounts prove nothing.
  if (!hasWorked(plan, summary)) return {}

  const { objects, trees, sharing } = plan.claimFor(summary.agents[0] ?? '')
  const hasOwnFolders = sharing === 'isolated' && objects.length + trees.length > 0
  // Local agents can't stand in for hosts, and one machine couldn't start hundreds of them.
  const hasMoved = isHere && start.note?.origin?.agentsOn === 'hosts'
  return {
    ...(!hasMoved && { agents: summary.agents.length }),
    mounts: past.mounts,
    ...(hasOwnFolders && { owners: summary.agents }),
    ...(usesOwnDisks(summary) && { onOwnDisks: agentsWithHosts(summary) }),
  }
}

/** Writes the facts into the plan as `left_behind`, and parses it again. */
function withFacts(plan: Plan, file: string, facts: Facts): Plan {
  let yaml = withLeftBehind(plan.yaml, facts)
  if (yaml.length > barrierLimits.planCharsMax) {
    say('warning: the run had too many mounts to compare, so the cleanup deletes on the volumes that are there now')
    yaml = withLeftBehind(plan.yaml, { ...facts, mounts: [] })
  }

  const known = parsePlan(yaml, file)
  // If the plan is the user's own file, its first notices are kept, because they have that file's line numbers.
  const isCopyInResults = facts.lacksNames === false
  return isCopyInResults ? known : { ...known, notices: plan.notices }
}
