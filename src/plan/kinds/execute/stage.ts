/** Execute stages run a workload for a given time or in epochs. */

import { isFixedRate } from '../../../work/rates.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { count } from '../../language/schema-values.ts'
import type { OpTemplate } from '../../language/storage.ts'
import {
  checkPaceSteps,
  defaultLanes,
  describePace,
  paceFault,
  paceKeys,
  paceMetrics,
  paceOf,
  paceSettings,
} from '../accelerators/stage.ts'
import { length, uncounted, untilSteady } from '../keys.ts'
import { type Reading, type Scene, type StagePart, stageKind, type Written } from '../kind.ts'
import { secondsOfLoad } from '../slow-storage.ts'
import { placeOfStage } from '../work.ts'
import { depthsOfWorkload } from './depths.ts'
import { loadOfWorkload } from './load.ts'
import { opsOfAllSteps } from './sizes.ts'
import {
  describeLoad,
  lastLookOf,
  loadEffects,
  readOps,
  timedWorkloadOf,
  workloadKeys,
  workloadSettings,
} from './workload.ts'

const keys = {
  duration: length.optional().describe('How long to measure. Default: that of the plan.'),
  ...workloadKeys,
  ...untilSteady,
  ...paceKeys,
  epochs: count(1, 100)
    .optional()
    .describe('Number of passes over all objects or blocks, instead of a duration. Each pass ends at a barrier.'),
  max_duration: length
    .optional()
    .describe('With epochs: end each epoch after this time, even if objects or blocks are left.'),
  expected_objects: uncounted,
}

type WrittenExecute = Written<typeof keys>

export const execute = stageKind({
  about: 'Runs the workload for a given time.',
  keys,
  completion: 'duration',
  waitsUntilArmed: true,
  ends: 'after its duration; to end after a number of operations, use type: hybrid with expected_tasks',
  varies: [...workloadSettings, ...paceSettings],
  read(written, at) {
    const { pace, epochs, max_duration: limitMs } = written
    const ops = readOps(written, at)
    const fault = trainingFault(written, ops, at)
    if (fault !== null)
      at.source.problem(placeOfStage(at, pace === undefined ? 'epochs' : 'pace'), `: stage "${at.name}": ${fault}`)
    if (epochs !== undefined) checkEpochs(written, at)
    else if (limitMs !== undefined)
      at.source.problem([...at.keys, 'max_duration'], 'needs epochs; for a fixed time, use duration')
    if (pace !== undefined) checkPaceSteps(at)
    const hasLanes = at.source.has(['concurrency'])
    const time = {
      durationMs: written.duration ?? at.plan.durationMs,
      warmupMs: written.warmup_period ?? at.plan.warmupMs,
    }
    const loadIn = (on: Scene): ExecuteWork => {
      if (pace === undefined) return timedWorkloadOf(on, written, ops)
      const own = paceOf(pace, on)
      return { ...timedWorkloadOf(on, written, ops, hasLanes ? undefined : defaultLanes(own)), pace: own }
    }
    const lastLook = lastLookOf(at, 'execute')
    const part: StagePart<ExecuteWork> = {
      ...(epochs === undefined ? { time } : { times: { word: 'epoch', count: epochs }, isUneven: true }),
      ...(limitMs !== undefined && { time: { durationMs: limitMs, warmupMs: 0 }, isCounted: true }),
      dropsCache: written.cache !== 'keep',
      work: (on) => ({
        ...loadIn(on),
        ...lastLook,
        ...(epochs === undefined ? {} : { isEpoch: true, warmupMs: 0 }),
        ...(limitMs !== undefined && { hasTimeLimit: true }),
      }),
    }
    return {
      needsSeveral: written.shift ? 'shift' : undefined,
      metrics: written.setup ? [] : [...(pace === undefined ? [] : paceMetrics(at)), 'ops', 'throughput', 'p99'],
      parts: [part],
      ...opsOfAllSteps(written, ops),
    }
  },
  describe: (work, shares) =>
    work.pace === undefined ? describeLoad(work, shares) : describePace(work.pace, work.concurrency, shares),
  load: loadOfWorkload,
  depths: depthsOfWorkload,
  estimate: secondsOfLoad,
  effects: loadEffects,
})

/** Why a training or an epoch can't run this workload; null if it can. */
function trainingFault(
  { pace, epochs, io_rate }: WrittenExecute,
  ops: readonly OpTemplate[],
  at: Reading,
): string | null {
  if (pace === undefined && epochs === undefined) return null
  const hasRate = at.varied.includes('io_rate') || isFixedRate(io_rate ?? at.plan.settings.rate)
  const fault = pace === undefined ? null : paceFault(ops, hasRate)
  if (fault !== null || epochs === undefined) return fault
  const endless = ops.find(({ op }) => /^(put|mkdir|list|versions)$/.test(op.op))?.op.op
  if (endless !== undefined) {
    return `an epoch goes through existing objects, so it can't have ${endless}. Use type: hybrid with expected_tasks`
  }
  return ops.some(({ op }) => op.op === 'get' && op.rangeBytes !== null)
    ? 'with epochs, a get reads whole objects. For blocks, use read'
    : null
}

function checkEpochs(written: WrittenExecute, { source, keys }: Reading): void {
  for (const key of ['repeat', 'until_steady'] as const) {
    if (written[key] !== undefined) source.problem([...keys, key], "can't be combined with epochs")
  }
  for (const key of ['duration', 'warmup_period']) {
    if (source.has([...keys, key]))
      source.refuse(
        [...keys, key],
        `has no effect: an epoch uses each object or block once${key === 'duration' ? '; max_duration limits its time' : ''}`,
      )
  }
}
