/**
 * The runner of workloads: operations that lanes choose, and those of a log or a script.
 *
 * `runWorkload` has the steps of a stage. `workload.ts` finds what it works on, `arming.ts` gets its objects ready, `launched-load.ts`
 * launches and runs the lanes, and `load-result.ts` completes their result.
 */

import { takesAway } from '../../../work/inventory/choices.ts'
import { laneGroups } from '../../../work/lanes/lane-plan.ts'
import { namesFolders } from '../../../work/objects/folder-paths.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import { plainResult } from '../../../work/results/result.ts'
import type { ExecuteWork, RunOptions, StageResult } from '../../../work/types.ts'
import { LaneStage, onLanes } from '../../engine/arming/lane-stage.ts'
import type { Runner, Stage } from '../../engine/plan/runtime.ts'
import { failedAtGate } from '../../engine/running/gate.ts'
import { forTimeLeft } from '../../engine/running/late-start.ts'
import type { Scripted } from '../../engine/scripts/scripts.ts'
import { locksOfWorkload } from '../../engine/targets/lock-rules.ts'
import { checkLanes } from '../../lanes/lane-limit.ts'
import { announceStart } from '../../system/begin.ts'
import { now, sleep } from '../../system/clock.ts'
import { ReplayLogs } from '../replay/log-cache.ts'
import { armObjects, checkPutsOfIdle } from './arming.ts'
import { launchLoad, runLoad } from './launched-load.ts'
import { lossesOfWorkload } from './losses.ts'
import { MissedObjects } from './missed-objects.ts'
import { checkDeviceOps } from './on-devices.ts'
import { checkOps, needsObjectStorage } from './possible-ops.ts'
import { withVersionsBounded } from './versions.ts'
import { dropCached, openWorkload, type Workload } from './workload.ts'

/** After a pause, lanes learn of their start this long before it, ms. */
const START_AHEAD_MS = 50

export const workload: Runner<ExecuteWork> = {
  ...onLanes,
  prepareAhead({ loggedOps }, runtime) {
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
  run: (work, stage) => runWorkload(work, stage),
}

/** Tells whether a workload has a given number or order of operations. */
function hasFixedCourse({ opsMax, versionedOpsMax, loggedOps, isEpoch, pace }: ExecuteWork): boolean {
  const isCounted = opsMax !== null || versionedOpsMax !== undefined
  return isCounted || loggedOps != null || isEpoch === true || pace !== undefined
}

/** Runs a stage whose work is a workload. `script`: for a kind that has chosen all operations before the start. */
export async function runWorkload(
  planned: ExecuteWork,
  stage: Stage<ExecuteWork>,
  script?: Scripted,
): Promise<StageResult> {
  const { context, runtime, inventory, gate } = stage
  await using lanes = new LaneStage(context, runtime)
  const missed = new MissedObjects(lanes, planned, inventory)

  // The result names lost and damaged objects, also if the stage fails before its load because they are gone.
  const result = await armAndRun({ planned, lanes, missed, script }, stage).catch((error) => failedAtGate(error, gate))
  return missed.addTo(await lanes.end(result), await gate.start())
}

interface Parts {
  readonly planned: ExecuteWork
  readonly lanes: LaneStage
  readonly missed: MissedObjects
  readonly script: Scripted | undefined
}

async function armAndRun({ planned, lanes, missed, script }: Parts, stage: Stage<ExecuteWork>): Promise<StageResult> {
  const { context, runtime, inventory, gate } = stage
  const bounded = withVersionsBounded(planned, runtime.retention)
  if (bounded.warmupMs < planned.warmupMs) lanes.warnings.push(causeOf('VERSIONS_PREVENT_WARMUP', {}))

  // A replay on a path looks at its files, which other agents may write until the stage before has ended.
  const signal = planned.loggedOps?.directUnit === undefined ? runtime.closing : (await gate.released()).signal
  const opened = await openWorkload(bounded, { stage: lanes, inventory, script, signal })
  const { work } = opened
  const cached = opened.kind === 'script' ? opened.script.cached : []
  if (work.dropsCache === true && cached.length > 0) await dropCached(cached, work, lanes, signal)

  const startsTogether = context.agents.length === 1 || inventory.late.length === 0
  const arming = { work, stage: lanes, gate, missed, startsTogether }
  // All ops of the workload may be for other agents.
  if (laneGroups(work, context).length === 0) {
    if (opened.kind === 'objects') await checkPutsOfIdle({ ...arming, resolved: opened.resolved })
    const startedAt = await announceStart(await untilDue(opened, lanes, await gate.start()))
    return withCauses(plainResult({ startedAt, endedAt: startedAt }), lanes.warnings)
  }

  let listings = opened.kind === 'devices' ? opened.devices.listings : []
  if (opened.kind === 'objects') listings = await armObjects({ ...arming, resolved: opened.resolved })
  let load = await launchLoad(opened, listings, lanes)

  const options = await gate.start()
  // The stage starts late, and is shortened. The waiting lanes were given its full duration, so they are launched again.
  if (options.shortened !== undefined) {
    const { durationMs, warmupMs } = options.shortened
    const shorter = withVersionsBounded({ ...work, durationMs, warmupMs }, runtime.retention)
    await load.launched.cancel()
    load = await launchLoad({ ...opened, work: shorter }, listings, lanes)
  }
  return await runLoad(load, await untilDue(opened, lanes, options), missed)
}

/** Waits until a script with `everyMs` is due, and returns the options with that start. All agents count from the same previous start. */
async function untilDue(opened: Workload, lanes: LaneStage, options: RunOptions): Promise<RunOptions> {
  const { runtime } = lanes
  lanes.begin(options)
  const everyMs = opened.kind === 'script' ? (opened.script.everyMs ?? 0) : 0
  const startAt = everyMs === 0 ? options.startAt : Math.max(options.startAt, runtime.lastStart + everyMs)
  runtime.lastStart = startAt
  if (startAt === options.startAt) return options

  options.onDelayed?.()
  await sleep(startAt - START_AHEAD_MS - now(), options.signal)
  return { ...options, startAt }
}
