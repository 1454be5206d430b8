/** Runs prepare stages. Their lanes are in kinds/prepare/lane.ts. */

import { IoError } from '../../../shared/io-errors.ts'
import { mustOverwrite, sharesToCreate } from '../../../work/inventory/preparing.ts'
import { assumesObjects } from '../../../work/kinds/prepare/effects.ts'
import { type Collection, collectionsIn, setsIn } from '../../../work/objects/collections.ts'
import type { SetShare } from '../../../work/objects/selection.ts'
import { objectsIn } from '../../../work/objects/shares.ts'
import { limitsOfUnmeasuredWork, patienceOf } from '../../../work/progress.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import { asMadeUp, failResult } from '../../../work/results/result.ts'
import type { PrepareWork, StageContext, StageResult } from '../../../work/types.ts'
import { LaneStage, onLanes } from '../../engine/arming/lane-stage.ts'
import type { Writes } from '../../engine/arming/space-watch.ts'
import type { Runner } from '../../engine/plan/runtime.ts'
import { withAmendedEditions } from '../../engine/running/editor.ts'
import { hold } from '../../engine/running/gate.ts'
import { checkOneStorage, reachedBy } from '../../engine/same-storage/helpers.ts'
import { locksOfObjects } from '../../engine/targets/lock-rules.ts'
import { inOwnThread } from '../../engine/tasks/run-task.ts'
import { growthOfPrepare } from '../../engine/tasks/space.ts'
import { newEntryTotals } from '../../lanes/counters/entry-totals.ts'
import { fuseFoldersOf, needsOrder } from '../../stores/mounted-buckets.ts'
import { whileAnswering } from '../../system/answering.ts'
import { now, sleep } from '../../system/clock.ts'
import { isLarge } from './large-files.ts'
import { progressOfPrepare } from './progress.ts'
import { surveyMemory } from './survey.ts'
import { needsFileSyncs, syncPrepared } from './sync.ts'
import { watchPrepared } from './touches.ts'

export const prepare: Runner<PrepareWork> = {
  ...onLanes,
  locks: (work, context, isRead) => locksOfObjects(work, context, isRead).map((one) => ({ ...one, isCreated: true })),
  takeUp: (work) => work,
  // The others finish a lost share of common objects. Nobody else reaches an agent's own objects, so it creates them now.
  async recall({ work, context, isFinished }, runtime, later) {
    if (work.sharing !== 'isolated' || isFinished || later.some((one) => runtime.effectsOf(one).cleans)) return

    const alone = { ...context, agents: [context.agent], agentIndex: 0 }
    const inventory = await runtime.inventory.before(context)
    const armed = await hold<PrepareWork>((gate) => prepare.run(work, { context: alone, runtime, inventory, gate }))
    const { status, reason } = await armed.run({ startAt: now(), signal: runtime.closing })
    if (status !== 'ok') throw new IoError('PREPARE_INCOMPLETE', `Cannot finish ${context.stage} first: ${reason}`)
    runtime.inventory.noteMadeUp(context)
  },
  async run(planned, { context, runtime, inventory, gate }) {
    const { makeUp } = context
    const work = { ...planned, forceOverwrite: mustOverwrite(inventory, planned) && makeUp?.hadFinished !== true }
    await using stage = new LaneStage(context, runtime)
    await stage.connect(work, { createsBuckets: true })
    const variant = work.forceOverwrite ? runtime.variants.of(context) : 0
    const shares = sharesToCreate(inventory, work, context)
    const count = objectsIn(shares)
    if (makeUp !== undefined && count > 0) await checkOneStorage(inventory, work, context, runtime)

    const addTouches = watchPrepared(work, collectionsIn(work, context), shares)
    const cursors = surveyMemory(stage.remote === null ? 0 : count)
    const keptCounts = newEntryTotals(setsIn(work).length)
    const syncsFiles = needsFileSyncs(work)
    const writesInOrder = await mustWriteInOrder(work, shares, stage)
    if (count > 0) await stage.expect(writesOf(work, context))
    const ofPrepare = { variant, cursors, shares, keptCounts, syncsFiles, writesInOrder }
    const launched = await stage.launch(work, () => ofPrepare)
    const done = progressOfPrepare(launched.boards, collectionsIn(work, context), shares, keptCounts)
    const complete = (result: StageResult): StageResult => {
      const { created, existed } = result.objects
      return { ...judged(work, addTouches(result)), objectsToDo: Math.max(0, count - created - existed) }
    }

    const options = await gate.start()
    stage.begin(options)
    const written = complete(await stage.watch(launched, withAmendedEditions(options, complete), { done }))
    const result = syncsFiles ? written : await syncPrepared(written, work, runtime, options)
    // This gives the storage time to show new objects, and isn't included in the results.
    if (result.status === 'ok' && result.objects.created > 0)
      await sleep(work.postDelayMs, options.signal).catch(() => {})
    const own = makeUp === undefined ? withKept(result, keptCounts) : asMadeUp(result, makeUp, reachedBy(work, makeUp))
    return await stage.end(own)
  },
}

function writesOf(work: PrepareWork, context: StageContext): Writes {
  const growths = growthOfPrepare(work, context, false)
  const { silenceMs } = patienceOf(limitsOfUnmeasuredWork(work))
  const watched = { what: 'The check of free space', uris: growths.map(({ uri }) => uri), ms: silenceMs }
  return { growths, exactly: (signal) => inOwnThread({ ...watched, signal }, 'growthOfPrepare', work, context, true) }
}

/** Whether a file that several lanes would write together is on a mounted bucket. Throws IoError LANE_LOST if a mount hangs. */
async function mustWriteInOrder(work: PrepareWork, shares: readonly SetShare[], stage: LaneStage): Promise<boolean> {
  if (assumesObjects(work)) return false

  const collections = collectionsIn(work, stage.context)
  const uris = shares.flatMap(({ index, count }) => {
    const collection = collections[index] as Collection
    return count > 0 && isLarge({ collection, count }, work.concurrency) ? collection.bases : []
  })

  const { silenceMs } = patienceOf(limitsOfUnmeasuredWork(work))
  const watched = { what: 'A test write', uris, ms: silenceMs, stillMs: silenceMs, signal: stage.runtime.closing }
  for (const folder of fuseFoldersOf(uris)) {
    if (await whileAnswering(watched, () => needsOrder(folder, stage.containment))) return true
  }
  return false
}

/** The counts of a lane that hangs are missing, and then nobody knows in which sets it has kept objects. */
function withKept(result: StageResult, counts: BigInt64Array): StageResult {
  const kept = Array.from(counts, Number)
  const inAll = kept.reduce((sum, count) => sum + count, 0)
  return inAll > 0 && inAll === result.objects.existed ? { ...result, forInventory: { kept } } : result
}

function judged(work: PrepareWork, result: StageResult): StageResult {
  const { objects, stats, errorSamples } = result
  if (assumesObjects(work) && objects.existed > 0) {
    return withCauses(result, [causeOf('OBJECTS_ASSUMED', { count: objects.existed })])
  }
  const errors = stats.reduce((sum, one) => sum + one.errors, 0)
  const reason = `${errors} objects could not be created: ${errorSamples[0]?.message ?? 'unknown reasons'}`
  return errors === 0 ? result : failResult(result, new IoError('PREPARE_INCOMPLETE', reason))
}
