/** Refuses a plan with `verify: true` that would verify nothing. Unlike fio, Paceline doesn't read its writes back by itself. */

import { devicePath } from '../shared/system/paths.ts'
import { isWholeEpoch } from '../work/objects/epochs.ts'
import { transferOf } from '../work/operations.ts'
import type { ExecuteWork, WorkloadOp } from '../work/types.ts'
import { isStored, type PlanContext } from './kinds/mod.ts'
import type { PlanSource } from './language/source.ts'
import type { ParsedStage } from './stages/read-stages.ts'
import type { Schedule } from './stages/schedule.ts'

/**
 * Tells whether a run must verify at least one read, or else get the verdict `doubtful`. True if the plan has `verify: true`, unless the
 * run only sets up or cleans up, or a stage checks for corruption by itself. `stages`: those of `all` that aren't skipped.
 */
export function mustVerify(plan: PlanContext, stages: readonly ParsedStage[], all: readonly ParsedStage[]): boolean {
  const onlySetsUp = stages.length < all.length && stages.every(({ metrics }) => metrics.length === 0)
  const onlyCleans = stages.every(({ cleans }) => cleans)
  const hasOwnAudit = stages.some(({ promises }) => promises?.includes('no_corruption'))

  return plan.settings.verify && !onlySetsUp && !onlyCleans && !hasOwnAudit
}

/** Refuses `verify: true` if no stage reads data whose contents Paceline knows. */
export function checkSomethingToVerify(
  source: PlanSource,
  plan: PlanContext,
  stages: readonly ParsedStage[],
  schedule: Schedule,
): void {
  if (stages.some(({ readsItsPuts }) => readsItsPuts)) return

  const agents = plan.agents.length === 0 ? [''] : plan.agents.map(({ name }) => name)
  const works = stages.flatMap((stage) => agents.flatMap((agent) => schedule.worksOf(stage, agent)))

  let mayBeFilled = false
  for (const work of works.filter((one): one is ExecuteWork => 'verify' in one)) {
    const reads = work.ops.filter(({ op, uris }) => transferOf(op) === 'get' && uris.some(isStored))
    if (reads.some((read) => mayBeFilled || !readsUnwrittenBlocks(read, work))) return

    mayBeFilled ||= work.ops.some(({ op }) => op === 'put' || (op === 'write' && isWholeEpoch(work)))
  }

  const advice = 'Add a stage that reads what the plan has written, or remove verify'
  source.refuse(['verify'], `is true, but no stage reads data whose contents Paceline knows. ${advice}`)
}

/** Devices and files with `fill: none` have unknown contents until an epoch has written all their blocks. */
function readsUnwrittenBlocks({ uris, blocks }: WorkloadOp, { prepared, trees }: ExecuteWork): boolean {
  if (blocks === 'written') return false

  return uris.every((uri) => {
    const sets = [...prepared, ...trees].filter(({ baseUris }) => baseUris.some((base) => uri.startsWith(base)))
    return devicePath(uri) !== null || (sets.length > 0 && sets.every(({ isSparse }) => isSparse))
  })
}
