/** Execute stages run a workload for a given time or in epochs, also at the pace of accelerators that train a model. */

import { z } from 'zod'
import type { ExecuteWork } from '../../../io/mod.ts'
import { count, duration, percentage } from '../../language/schema-values.ts'
import type { OpTemplate } from '../../language/storage.ts'
import { formatNanoseconds, plural } from '../../shared/format.ts'
import { acceleratorsMax, length, uncounted, untilSteady } from '../keys.ts'
import { type Part, type Reading, type Scene, stageKind, type Written } from '../kind.ts'
import { placeOfStage } from '../work.ts'
import {
  describeLoad,
  loadEffects,
  loadOf,
  opsOfAllSteps,
  readOps,
  workloadKeys,
  workloadSettings,
} from './workload.ts'

/** Lanes of a training whose plan names none. */
const lanesPerAccelerator = 4
const lanesMin = 16

const keys = {
  duration: length.optional().describe('How long to measure. Default: that of the plan.'),
  ...workloadKeys,
  ...untilSteady,
  pace: z
    .strictObject({
      batch: count(1, 1_000_000).describe('Samples in one batch. Each get is a sample.'),
      compute: duration({ min: 0.001 }).describe('How long an accelerator computes on one batch.'),
      accelerators: count(1, acceleratorsMax).prefault(1).describe('Accelerators per agent.'),
      prefetch: count(1, 10_000)
        .optional()
        .describe('Batches that each accelerator reads ahead. Default: enough for all lanes, and at least 2.'),
      needed: percentage()
        .refine((share) => share <= 1, 'must be at most 100%')
        .prefault('90%')
        .describe('How busy the accelerators must be.'),
    })
    .optional()
    .describe('Read at the pace of accelerators that train a model; see ai.md.'),
  epochs: count(1, 100)
    .optional()
    .describe('Instead of a duration: go through all objects or blocks this many times, each time up to a barrier.'),
  expected_objects: uncounted,
}

type WrittenExecute = Written<typeof keys>

export const execute = stageKind({
  about: 'Runs the workload for a given time.',
  keys,
  completion: 'duration',
  ends: 'after its duration; to end after a number of operations, use type: hybrid with expected_tasks',
  varies: [...workloadSettings, 'accelerators'],
  read(written, at) {
    const { pace, epochs } = written
    const ops = readOps(written, at)
    const fault = trainingFault(written, ops, at)
    if (fault !== null)
      at.source.problem(placeOfStage(at, pace === undefined ? 'epochs' : 'pace'), `: stage "${at.name}": ${fault}`)
    if (epochs !== undefined) checkEpochs(written, at)
    const hasLanes = at.source.has(['concurrency'])
    const time = {
      durationMs: written.duration ?? at.plan.durationMs,
      warmupMs: written.warmup_period ?? at.plan.warmupMs,
    }
    const part: Part<ExecuteWork> = {
      ...(epochs === undefined ? { time } : { times: { word: 'epoch', count: epochs }, isUneven: true }),
      dropsCache: written.cache === 'drop',
      work: (on) => ({
        ...(pace === undefined ? loadOf(on, written, ops) : pacedLoad(on, written, ops, pace, hasLanes)),
        ...(epochs === undefined ? {} : { isEpoch: true, warmupMs: 0 }),
      }),
    }
    const training = at.varied.includes('accelerators') ? (['accelerators', 'busy'] as const) : (['busy'] as const)
    return {
      metrics: [...(pace === undefined ? [] : training), 'ops', 'throughput', 'p99'],
      parts: [part],
      ops: opsOfAllSteps(written, ops),
    }
  },
  describe(work, shares) {
    if (work.pace === undefined) return describeLoad(work, shares)
    const { accelerators, batch, computeMs } = work.pace
    const each = `${plural(accelerators, 'accelerator')} and ${plural(work.concurrency, 'lane')} per agent`
    return `batches of ${plural(batch, 'get')}, ${formatNanoseconds(computeMs * 1e6)} of computing each, ${each}`
  },
  effects: loadEffects,
})

/** `hasLanes`: the plan has a `concurrency`. */
function pacedLoad(
  on: Scene,
  written: WrittenExecute,
  ops: readonly OpTemplate[],
  { batch, compute, prefetch, needed, accelerators: usual }: NonNullable<WrittenExecute['pace']>,
  hasLanes: boolean,
): ExecuteWork {
  const accelerators = Number(on.steps.accelerators ?? usual)
  const lanes = hasLanes ? undefined : Math.max(lanesMin, lanesPerAccelerator * accelerators)
  const pace = { accelerators, batch, computeMs: compute, prefetch: prefetch ?? null, needed }
  return { ...loadOf(on, written, ops, lanes), pace }
}

/** Why a training or an epoch can't run this workload; null if it can. */
function trainingFault(
  { pace, epochs, io_rate }: WrittenExecute,
  ops: readonly OpTemplate[],
  at: Reading,
): string | null {
  if (pace === undefined && epochs === undefined) return null
  const hasRate =
    at.varied.includes('io_rate') ||
    (io_rate === undefined ? at.plan.settings.rate.opsPerSecond : io_rate.iops) !== null
  if (pace !== undefined && (hasRate || ops.some(({ op }) => op.rate !== undefined))) {
    return "pace can't be combined with io_rate"
  }
  if (pace !== undefined && ops.some(({ op }) => op.op !== 'get')) return 'with pace, the workload can only have gets'
  if (epochs === undefined) return null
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
      source.notice([...keys, key], 'has no effect: an epoch uses each object or block once')
  }
}
