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

/** What the search for the run's result folder has found. A run has worked if it has come past its validation. */
type Finding =
  /** The plan file is the copy in the run's own folder, so the user has named that folder. */
  | { readonly kind: 'named by user'; readonly earlier: EarlierRun }
  /** The newest folder in `out` whose run has this ID, and has worked. */
  | { readonly kind: 'found in out'; readonly earlier: EarlierRun }
  /** Folders in `out` have this ID, but none of their runs has worked. */
  | { readonly kind: 'never worked' }
  | { readonly kind: 'unknown ID' }

/** `yaml`: the cleanup's plan, with the steps that the run has really made. */
type Search = Finding & { readonly yaml: string }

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

  refuseFolderName(run, [aboveFolderOf(file), out, '.'])

  const search = await orWarning(() => searchResults(run, plan, file, out))
  const asItRan = { ...plan, yaml: search?.yaml ?? plan.yaml }

  if (search?.kind === 'named by user') {
    const facts = await orWarning(() => allFactsOf(search.earlier, flags))
    if (facts !== null) return withFacts(asItRan, file, { ...facts, run })
  }

  // The plan of an earlier cleanup has its facts already.
  if (/\bleft_behind:/.test(plan.yaml)) return withFactsAndOldNotices(asItRan, file, { run })

  const facts = search === null ? null : await orWarning(() => factsWithoutNames(search, plan, out, flags))
  return withFactsAndOldNotices(asItRan, file, { lacksNames: true, ...facts, run })
}

/** Returns what `read` finds in result folders. If it fails, the cleanup goes on without that: this warns, and returns null. */
async function orWarning<Found>(read: () => Found | Promise<Found>): Promise<Found | null> {
  try {
    return await read()
  } catch (error) {
    if (describeFailure(error).code === 'STILL_RUNNING') throw error

    const what = "the mounts aren't compared, and data whose names only the result folder knows will stay"
    say(`warning: ${what}: ${describeFailure(error).message}`)
    return null
  }
}

/** Looks for the result folder of `run`: first the one that holds `file`, then those in `out`. Throws STILL_RUNNING. */
async function searchResults(run: string, plan: Plan, file: string, out: string): Promise<Search> {
  // A copy may also be in the folder of another run, or in that of a cleanup.
  const isCopy = isInResults(file)
  const named = isCopy ? await runIn(path.dirname(file), run) : null
  const attempts = named === null ? await runsIn(out, run) : [named]
  await refuseRunning(attempts, plan, isCopy ? [out, aboveFolderOf(file)] : [out])

  const lastThatWorked = attempts.find((one) => hasWorked(one.plan, one.summary))
  // Steps over the size have their sizes in the names of their folders, so the cleanup needs the steps that were run.
  const yaml = lastThatWorked === undefined ? plan.yaml : await planAsItRan(plan.yaml, lastThatWorked.summary)

  if (named !== null) return { kind: 'named by user', earlier: named, yaml }
  if (lastThatWorked !== undefined) return { kind: 'found in out', earlier: lastThatWorked, yaml }
  return { kind: attempts.length > 0 ? 'never worked' : 'unknown ID', yaml }
}

/** For the copy of a plan in a result folder, this is where the other result folders are. */
function aboveFolderOf(file: string): string {
  return path.join(path.dirname(file), '..')
}

/** Returns the names and the hosts from the run's own folder. `lacksNames` replaces a `true` that the plan may have already. */
function allFactsOf(earlier: EarlierRun, flags: CleanupFlags): Facts {
  return { ...createdNamesOf(earlier), lacksNames: false, ...hostFactsOf(earlier, flags) }
}

/** Returns what the folders in `out` tell a cleanup that doesn't get the names. */
async function factsWithoutNames(finding: Finding, plan: Plan, out: string, flags: CleanupFlags): Promise<Facts> {
  switch (finding.kind) {
    case 'found in out':
      // That folder knows the hosts, but its plan may differ from this one.
      return { ...hostFactsOf(finding.earlier, flags), ...(await otherPlanOf(finding.earlier, plan, out)) }
    case 'unknown ID':
      // It may be mistyped.
      return { otherRuns: await runIdsIn(out) }
    default:
      return {}
  }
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
  return hostsWithData.length === 0 ? plan : withFactsAndOldNotices(plan, file, { hostsWithData })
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
  return parsePlan(yaml, file)
}

/** The same for a plan that may be the user's own file. Its first notices are kept, because they have that file's line numbers. */
function withFactsAndOldNotices(plan: Plan, file: string, facts: Facts): Plan {
  return { ...withFacts(plan, file, facts), notices: plan.notices }
}
