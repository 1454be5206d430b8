/** Runs prepare stages. Their lanes are in kinds/prepare/lane.ts. */

import { LaneStage, onLanes } from '../../engine/arming/lane-stage.ts'
import { amending } from '../../engine/editor.ts'
import { makersIn, mustOverwrite } from '../../engine/inventory/preparing.ts'
import { locksOfObjects } from '../../engine/locks.ts'
import { objectsDone } from '../../engine/meters/gauge.ts'
import type { Runner } from '../../engine/runtime.ts'
import { changedFolders } from '../../lanes/lane-plan.ts'
import { IoError } from '../../shared/errors.ts'
import { collectionsIn } from '../../shared/objects/collections.ts'
import { creationShares, objectsIn } from '../../shared/objects/shares.ts'
import { causeOf, withCauses } from '../../shared/results/causes.ts'
import { failResult } from '../../shared/results/result.ts'
import type { PrepareWork, StageResult } from '../../shared/types.ts'
import { now, sleep } from '../../system/clock.ts'
import { surveyMemory } from './survey.ts'

export const prepare: Runner<PrepareWork> = {
  ...onLanes,
  effects(work) {
    const { objects, trees, sharing } = work
    const folders = changedFolders(work)
    return { prepares: work, owns: { objects, trees, sharing, putUris: [] }, fills: folders, changes: folders }
  },
  locks: locksOfObjects,
  takeUp: (work) => work,
  // The others do without a missing share of common objects. An agent's own objects are all that it has, so it creates them now.
  async recall({ work, context, isFinished }, runtime, later) {
    if (work.sharing !== 'isolated' || isFinished || later.some((one) => runtime.effectsOf(one).cleans)) return

    const alone = { ...context, agents: [context.agent], agentIndex: 0 }
    const armed = await prepare.arm(work, alone, runtime, await runtime.inventory.before(context))
    const { status, reason } = await armed.run({ startAt: now(), signal: runtime.closing })
    if (status !== 'ok') throw new IoError('PREPARE_INCOMPLETE', `Cannot finish ${context.stage} first: ${reason}`)
    runtime.inventory.noteMadeUp(context)
  },
  arm(planned, context, runtime, inventory) {
    const work = { ...planned, forceOverwrite: mustOverwrite(inventory, planned) }
    const stage = new LaneStage(context, runtime)
    return stage.arm(async () => {
      await stage.connect(work, { createsBuckets: true })
      const variant = work.forceOverwrite ? runtime.inventory.variantFor(context) : 0
      const rotations = makersIn(inventory, work, context).map(({ rotation }) => rotation)
      const count = objectsIn(creationShares(work.sharing, collectionsIn(work, context), context, rotations))
      const cursors = surveyMemory(stage.remote === null ? 0 : count)
      const launched = await stage.launch(work, () => ({ variant, cursors, rotations }))
      return async (options) => {
        const inner = amending(options, (soFar) => judged(work, soFar))
        const watched = await stage.watch(launched, inner, { done: () => objectsDone(launched.boards, count) })
        const result = judged(work, watched)
        // This gives the storage time to show new objects, and isn't included in the results.
        if (result.status === 'ok' && result.objects.created > 0)
          await sleep(work.postDelayMs, options.signal).catch(() => {})
        return result
      }
    })
  },
}

function judged({ skipVerification, forceOverwrite }: PrepareWork, result: StageResult): StageResult {
  const { objects, stats, errorSamples } = result
  if (skipVerification && !forceOverwrite && objects.existed > 0) {
    return withCauses(result, [causeOf('OBJECTS_ASSUMED', { count: objects.existed })])
  }
  const errors = stats.reduce((sum, one) => sum + one.errors, 0)
  const reason = `${errors} objects could not be created: ${errorSamples[0]?.message ?? 'unknown reasons'}`
  return errors === 0 ? result : failResult(result, new IoError('PREPARE_INCOMPLETE', reason))
}
