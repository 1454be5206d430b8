/** Runs prepare stages. Their lanes are in kinds/prepare/lane.ts. */

import { LaneStage, onLanes } from '../../engine/arming/lane-stage.ts'
import { amending } from '../../engine/editor.ts'
import { locksOfObjects } from '../../engine/locks.ts'
import { objectsDone } from '../../engine/meters/gauge.ts'
import type { PlanRuntime, Runner } from '../../engine/runtime.ts'
import { changedFolders } from '../../lanes/lane-plan.ts'
import { IoError } from '../../shared/errors.ts'
import { collectionsIn } from '../../shared/objects/collections.ts'
import { creationShares, objectsIn } from '../../shared/objects/shares.ts'
import { causeOf, withCauses } from '../../shared/results/causes.ts'
import { failResult } from '../../shared/results/result.ts'
import type { PrepareWork, StageContext, StageResult } from '../../shared/types.ts'
import { now, sleep } from '../../system/clock.ts'
import { surveyMemory } from './survey.ts'

export const prepare: Runner<PrepareWork> = {
  ...onLanes,
  owns: ({ objects, trees, sharing }) => ({ objects, trees, sharing, putUris: [] }),
  fills: ({ objects, trees }) => [...objects, ...trees].flatMap(({ baseUris }) => baseUris),
  changes: changedFolders,
  locks: locksOfObjects,
  takeUp: (work) => work,
  writes: (work, context) => ({
    sets: collectionsIn(work, context).filter(({ isHollow }) => !isHollow),
    isRewrite: work.forceOverwrite,
  }),
  async recall({ work, context, isFinished }, runtime, later) {
    const { agent, agents } = context
    // The others avoid a missing share of common objects. An agent's own objects are all that it has, so it creates them now.
    if (work.sharing === 'isolated' && !isFinished && !later.some((one) => runtime.runnerOf(one).cleans)) {
      const armed = await prepare.arm(work, { ...context, agents: [agent], agentIndex: 0 }, runtime)
      const { status, reason } = await armed.run({ startAt: now(), signal: runtime.closing })
      if (status !== 'ok') throw new IoError('PREPARE_INCOMPLETE', `Cannot finish ${context.stage} first: ${reason}`)
    } else
      remember(work, agents.includes(agent) ? context : { ...context, agent: agents[0] ?? '', agentIndex: 0 }, runtime)
  },
  arm(work, context, runtime) {
    const stage = new LaneStage(context, runtime)
    return stage.arm(async () => {
      await stage.connect(work, { createsBuckets: true })
      const variant = work.forceOverwrite ? runtime.variants.newFor(context) : 0
      const count = objectsIn(creationShares(work.sharing, collectionsIn(work, context), context))
      const cursors = surveyMemory(stage.remote === null ? 0 : count)
      const launched = await stage.launch(work, () => ({ variant, cursors }))
      return async (options) => {
        const inner = amending(options, (soFar) => judged(work, soFar))
        const watched = await stage.watch(launched, inner, { done: () => objectsDone(launched.boards, count) })
        const result = judged(work, watched)
        remember(work, context, runtime)
        runtime.variants.claim(collectionsIn(work, context), variant, result, context)
        // This gives the storage time to show new objects, and isn't included in the results.
        if (result.status === 'ok' && result.objects.created > 0)
          await sleep(work.postDelayMs, options.signal).catch(() => {})
        return result
      }
    })
  },
}

/** Stores what later stages must know: all objects exist again. */
function remember(work: PrepareWork, context: StageContext, runtime: PlanRuntime): void {
  runtime.consumed.clear()
  runtime.gaps.note(work, context)
  if (!work.forceOverwrite) return
  runtime.overwritten.clear()
  for (const { id } of collectionsIn(work, context)) runtime.filled.delete(id)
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
