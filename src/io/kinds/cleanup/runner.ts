/** Runs cleanup stages. Their lanes are in kinds/cleanup/lane.ts; other kinds delete the data whose names only they know. */

import { storedPutsIn } from '../../../work/inventory/checkable.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { leftoversOf } from '../../../work/inventory/leftovers.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { withCauses } from '../../../work/results/causes.ts'
import { asMadeUp, withRemoved } from '../../../work/results/result.ts'
import type { CleanupWork, Run, StageResult } from '../../../work/types.ts'
import { LaneStage, onLanes } from '../../engine/arming/lane-stage.ts'
import { objectsDone } from '../../engine/meters/gauge.ts'
import type { RemoveLeft, Runner } from '../../engine/plan/runtime.ts'
import { withAmendedEditions } from '../../engine/running/editor.ts'
import { failedAtGate } from '../../engine/running/gate.ts'
import { locksOfObjects } from '../../engine/targets/lock-rules.ts'
import { areFew, compute } from '../../engine/tasks/run-task.ts'
import { announceStart } from '../../system/begin.ts'
import { now } from '../../system/clock.ts'
import { checkAllowed, narrowed } from '../../system/containment.ts'
import { cursorsFor } from './cursors.ts'
import { checkFormerMounts } from './former-mounts.ts'
import { untilListingsAreFresh } from './fresh-listings.ts'
import { preparedShareOf } from './prepared-share.ts'
import { CleanupCheck } from './put-check.ts'
import { PutShare } from './put-share.ts'
import { lookForDataSets, runFoundBy } from './typed-names.ts'

/** Returns the runner of cleanup stages. `removers` delete what other kinds of stages have left behind in an earlier run. */
export const cleanupWith = (removers: readonly RemoveLeft[]): Runner<CleanupWork> => ({
  ...onLanes,
  inherits: true,
  // The former process has deleted some of the objects.
  takeUp: (work) => (work.mode === 'strict' ? { ...work, mode: 'tolerant' } : work),
  losses: ({ dataSets = [] }) =>
    dataSets.map((uri) => ({
      uri,
      what: `The cleanup deletes the data set in ${uri}, which this plan doesn't create`,
    })),
  locks: (work, context) => locksOfObjects(work, context, false),
  async run(work, { context, runtime, inventory, gate }) {
    await checkFormerMounts(work, context, runtime)
    const own =
      work.dataSets === undefined ? work : { ...work, dataSets: await runtime.locks.ownDataSets(work, context) }
    await using stage = new LaneStage(context, runtime)
    // If the lanes can't run, the other kinds still delete their data.
    const lanes = setUp(stage, own, inventory)
    await Promise.allSettled([lanes])
    const untilFree = await runtime.locks.guard(work, context)

    const options = await gate.start()
    const { signal } = options
    await untilFree(signal).catch((error) => signal.aborted || Promise.reject(error))
    const lags = await untilListingsAreFresh({ work: own, context, runtime, inventory, signal })
    const dataSets = await lookForDataSets(own, runtime, signal)
    // They come first, so that the lanes find the target empty and can remove it.
    const removed = await Promise.all(
      [...runtime.states.values()].flatMap((state) => state.remove?.(signal, context) ?? []),
    )
    if (work.leftBehind !== undefined) {
      const cleaning = { work, agent: context.agent, runtime, signal }
      for (const remove of removers) removed.push(await remove(work.leftBehind, cleaning))
    }

    const complete = (result: StageResult): StageResult => removed.reduce(withRemoved, result)
    const ofLanes = await lanes
      .then((run) => run(withAmendedEditions(options, complete)))
      .catch((error) => failedAtGate(error, gate))
    const cleaned = complete(await stage.end(ofLanes))
    const result = withCauses(cleaned, [...lags, ...dataSets, runFoundBy(work, cleaned)])
    return context.makeUp === undefined ? result : asMadeUp(result, context.makeUp, context.makeUp.lost)
  },
})

/** The check of the puts needs the reports of the stage before, and the lanes' thread. So the lanes are then only launched after it. */
async function setUp(stage: LaneStage, work: CleanupWork, inventory: Inventory): Promise<Run> {
  const check = CleanupCheck.of(stage, work, inventory)
  if (check === null) return await setUpLanes(stage, work, inventory)

  const putWriters = [...new Set(storedPutsIn(inventory).flatMap(({ agents }) => agents))]
  await confine(stage, work)
  return async (options) => {
    stage.begin(options)
    options.onDelayed?.()
    await announceStart(options)
    const run = await launchLanes(stage, { ...work, putWriters }, inventory, check, options.signal)
    return await run({ ...options, startAt: now(), onStarted: () => {} })
  }
}

/**
 * Gets the lanes of a cleanup ready, and returns the function that runs them. It changes `stage.containment`, so that they can only delete
 * in the plan's own places. Throws IoError if a place isn't allowed.
 */
export async function setUpLanes(stage: LaneStage, work: CleanupWork, inventory: Inventory): Promise<Run> {
  await confine(stage, work)
  return await launchLanes(stage, work, inventory, null, stage.runtime.closing)
}

async function confine(stage: LaneStage, work: CleanupWork): Promise<void> {
  const { context, runtime } = stage
  await stage.connect(work, { createsBuckets: false })
  if (work.removesFolders === true)
    for (const uri of work.topFolders ?? context.targets ?? []) checkAllowed(uri, stage.containment)
  const uris = urisOf(work)
  const own = uris.flatMap((uri) => runtime.places.get(uri) ?? [])
  stage.containment = narrowed(stage.containment, own)
  for (const uri of uris) checkAllowed(uri, stage.containment)
}

async function launchLanes(
  stage: LaneStage,
  work: CleanupWork,
  inventory: Inventory,
  check: CleanupCheck | null,
  signal: AbortSignal,
): Promise<Run> {
  const { context, runtime } = stage
  const leftovers = areFew(inventory, work)
    ? leftoversOf(inventory, work, context)
    : await compute(runtime, 'leftoversOf', inventory, work, context)
  const putRoll = await check?.begin(leftovers, signal)
  const launched = await stage.launch(work, () => ({
    leftovers,
    putRoll,
    cursors: cursorsFor(new PutShare(work, context)),
  }))

  const { count } = preparedShareOf(work, launched.job)
  return async (options) => {
    stage.begin(options)
    const result = await stage.watch(launched, options, {
      // The number of puts and of kept objects is only known when their listings have ended.
      done: () => (work.putUris.length > 0 || work.dataSets !== undefined ? null : objectsDone(launched.boards, count)),
      usualOp: 'delete',
    })
    return check?.addTo(result, launched, options) ?? result
  }
}
