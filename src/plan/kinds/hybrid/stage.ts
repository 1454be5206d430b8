/** Hybrid stages run a workload until a time is over or a number of operations is done. */

import { OPERATIONS } from '../../../work/operations.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { objectsMax } from '../../language/schema-storage.ts'
import { count } from '../../language/schema-values.ts'
import type { OpTemplate } from '../../language/storage.ts'
import { depthsOfWorkload } from '../execute/depths.ts'
import { loadOfWorkload } from '../execute/load.ts'
import { opsOfAllSteps } from '../execute/sizes.ts'
import {
  describeLoad,
  lastLookOf,
  loadEffects,
  readOps,
  timedWorkloadOf,
  workloadKeys,
  workloadSettings,
} from '../execute/workload.ts'
import { length } from '../keys.ts'
import { type Reading, type StagePart, stageKind } from '../kind.ts'
import { secondsOfLoad } from '../slow-storage.ts'

export const hybrid = stageKind({
  about: 'Runs the workload for a given time or number of operations, whichever ends first.',
  keys: {
    max_duration: length
      .optional()
      .describe(
        'Time limit of a [hybrid stage](#hybrid-stages), which can also end after expected_tasks operations. Default: duration, or no limit if expected_tasks is set.',
      ),
    duration: length.optional().describe('The same as max_duration.'),
    expected_tasks: count(1, objectsMax)
      .optional()
      .describe(
        'Maximum number of operations per agent, not counting the warm-up. With this key, a workload that creates or removes objects has no warm-up.',
      ),
    versioned_tasks: count(1, objectsMax)
      .optional()
      .describe(
        'Maximum number of operations per agent in a stage that puts into a versioned bucket, where the stage also has no warm-up. Paceline assumes versioning on Google, and if no validation or cleanup stage has tested the bucket for it.',
      ),
    ...workloadKeys,
  },
  completion: 'duration_or_tasks',
  waitsUntilArmed: true,
  varies: workloadSettings,
  read(written, at) {
    const { max_duration: longest, duration, expected_tasks: opsMax = null, versioned_tasks: versionedOpsMax } = written
    if (longest !== undefined && duration !== undefined && duration !== longest) {
      at.source.refuse([...at.keys, 'duration'], 'contradicts max_duration, which is the same setting. Remove one')
    }

    const ops = readOps(written, at)
    const durationMs = longest ?? duration ?? (opsMax === null ? at.plan.durationMs : null)
    const versioned = versionedOpsMax !== undefined && { versionedOpsMax }
    const isCounted = opsMax !== null || versioned !== false
    const limited = longest !== undefined && opsMax !== null && { hasTimeLimit: true }
    const warmupMs = warmupOf(written.warmup_period, opsMax !== null && ops.some(createsOrRemoves), at)
    const lastLook = lastLookOf(at, 'hybrid')
    const part: StagePart<ExecuteWork> = {
      ...(durationMs === null ? {} : { time: { durationMs, warmupMs } }),
      isCounted,
      dropsCache: written.cache !== 'keep',
      work: (on) => ({
        ...timedWorkloadOf(on, written, ops),
        ...lastLook,
        ...versioned,
        ...limited,
        type: 'hybrid',
        opsMax,
        warmupMs,
      }),
    }
    const metrics = written.setup ? [] : (['ops', 'throughput', 'p99'] as const)
    return { metrics, parts: [part], needsSeveral: written.shift ? 'shift' : undefined, ...opsOfAllSteps(written, ops) }
  },
  describe: describeLoad,
  load: loadOfWorkload,
  depths: depthsOfWorkload,
  estimate: secondsOfLoad,
  effects: loadEffects,
})

function createsOrRemoves({ op: { op, weight } }: OpTemplate): boolean {
  const { does, maker } = OPERATIONS[op]
  return weight > 0 && (does === 'create' || maker !== undefined)
}

/** `countsObjects`: expected_tasks says how many objects the stage creates or removes, and a warm-up would change that number. */
function warmupOf(ownMs: number | undefined, countsObjects: boolean, { source, plan, keys, name }: Reading): number {
  const warmupMs = ownMs ?? plan.warmupMs
  if (warmupMs === 0 || !countsObjects) return warmupMs

  const why = 'because that would create or remove more objects than this number allows'
  // The plan's warm-up is only a default, which its other stages may use.
  if (ownMs === undefined) source.notice([...keys, 'expected_tasks'], `: stage "${name}" has no warm-up, ${why}`)
  else
    source.refuse(
      [...keys, 'expected_tasks'],
      `: stage "${name}" can't have a warm-up, ${why}. Remove its warmup_period`,
    )
  return 0
}
