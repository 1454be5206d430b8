/**
 * The runner of workloads: operations that lanes choose, and those of a log or a script.
 *
 * A stage goes through four files. `workload.ts` finds what it works on, `arming.ts` does all that precedes the lanes, `launched-load.ts`
 * launches and runs them, and `load-result.ts` completes their result.
 */

import { takesAway } from '../../../work/inventory/choices.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { namesFolders } from '../../../work/objects/folder-paths.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { LaneStage, onLanes } from '../../engine/arming/lane-stage.ts'
import type { Armed, Runner } from '../../engine/plan/runtime.ts'
import { forTimeLeft } from '../../engine/running/late-start.ts'
import type { Scripted } from '../../engine/scripts/scripts.ts'
import { locksOfWorkload } from '../../engine/targets/lock-rules.ts'
import { checkLanes } from '../../lanes/lane-limit.ts'
import { ReplayLogs } from '../replay/log-cache.ts'
import { WorkloadArming } from './arming.ts'
import { lossesOfWorkload } from './losses.ts'
import { checkDeviceOps } from './on-devices.ts'
import { checkOps, needsObjectStorage } from './possible-ops.ts'

export const workload: Runner<ExecuteWork> = {
  ...onLanes,
  ahead({ loggedOps }, runtime) {
    if (loggedOps != null) {
      const reading = runtime.stateOf(ReplayLogs).read(loggedOps, runtime.containment)
      // Errors are reported when the stage needs the log: an earlier stage may still write it.
      reading.catch(() => {})
    }
    return runtime.pool.take(1)
  },
  check(work, context, runtime) {
    checkDeviceOps(work, context, runtime)
    checkLanes(work, context)
    if (work.ops.some((op) => needsObjectStorage(op) || namesFolders(op))) checkOps(work)
  },
  losses: lossesOfWorkload,
  locks: locksOfWorkload,
  readsShared({ pathSelection, isEpoch, shift, ops }) {
    const leavesOwnShare = pathSelection !== 'exclusive' || isEpoch === true || shift !== undefined
    const usesObjects = ops.some(({ op }) => !OPERATIONS[op].makesNames && op !== 'rmdir')
    return leavesOwnShare && usesObjects
  },
  recall({ startAt }, runtime) {
    runtime.lastStart = startAt
  },
  takeUp(work, lateByMs) {
    const { durationMs } = work
    // Nobody knows how far the former process has come, or which objects it has taken away.
    if (durationMs === null || hasFixedCourse(work) || work.ops.some(takesAway)) return null

    return forTimeLeft({ ...work, durationMs }, lateByMs)
  },
  timeLeft(work, missedMs) {
    const { durationMs } = work
    return durationMs === null ? work : forTimeLeft({ ...work, durationMs }, missedMs)
  },
  arm: (work, context, runtime, inventory) => armWorkload(work, new LaneStage(context, runtime), inventory),
}

/** Tells whether a workload has a given number or order of operations. */
function hasFixedCourse({ opsMax, versionedOpsMax, loggedOps, isEpoch, pace }: ExecuteWork): boolean {
  const isCounted = opsMax !== null || versionedOpsMax !== undefined
  return isCounted || loggedOps != null || isEpoch === true || pace !== undefined
}

/**
 * Gets a workload ready to start: it finds its objects, connects to the storage and launches the lanes. `script`: for a kind that chooses
 * all operations before the start.
 */
export async function armWorkload(
  work: ExecuteWork,
  stage: LaneStage,
  inventory: Inventory,
  script?: () => Promise<Scripted>,
): Promise<Armed> {
  const arming = new WorkloadArming(stage, work, inventory)
  const armed = await stage.arm(async () => arming.setUp(await script?.()))

  const shorten = async (left: ExecuteWork): Promise<Armed> => {
    const relaunch = arming.shorten(left)
    return arming.withFindings(relaunch === null ? armed : await stage.arm(relaunch))
  }
  return { ...arming.withFindings(armed), shorten }
}
