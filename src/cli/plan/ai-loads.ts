/** The stages of checkpoints, trainings and KV caches. */

import type { ReplaySpec } from '../../io/mod.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import { asFolder, type OpTemplate } from '../language/storage.ts'
import type { StageDraft } from './draft.ts'
import { expectationsIn, type WrittenRepeats } from './repeats.ts'
import { models, type WrittenCheckpoint, type WrittenTraining } from './schema-ai.ts'
import type { WrittenSteps } from './steps.ts'

/** 2 for the weight, 12 for the state of the optimizer. */
const bytesPerParameter = 14
/** Without `timeout_secs`, a rank that hangs fails after this time. */
const checkpointMsMax = 3_600_000
/** Lanes of a training whose plan names none. */
const lanesPerAccelerator = 4
const lanesMin = 16

/** An op whose objects the engine names itself, in a folder. */
function opIn(folder: string, op: 'put' | 'get', bytesMax: number): OpTemplate {
  const size = op === 'put' ? ({ kind: 'uniform', min: 0, max: bytesMax } as const) : null
  const data = { fill: 'random', dedupFactor: 1, compressFactor: 1 } as const
  return {
    path: asFolder(folder),
    spread: null,
    op: { op, weight: 1, size, data, concurrency: null, rangeBytes: null, partBytes: null },
  }
}

/** A stage that writes each checkpoint, then one that reads each. `at`: the mapping that has the keys. */
export function readCheckpoints(
  source: PlanSource,
  written: WrittenCheckpoint,
  at: Path,
  draft: StageDraft,
): StageDraft[] {
  const { size, count, every, path } = written
  const model = written.model === undefined ? undefined : models[written.model]
  if (model === undefined && size === undefined) source.problem(at, `: stage "${draft.name}" needs a model or a size`)
  if (model !== undefined && size !== undefined) source.problem([...at, 'size'], "can't be combined with model")
  if (/[*?[{]/.test(path)) source.problem([...at, 'path'], 'must be a folder, without wildcards')
  const bytes = size ?? (model?.parameters ?? 0) * bytesPerParameter
  const ranks = written.ranks ?? model?.ranks ?? null
  return (['put', 'get'] as const).flatMap((op) => {
    const curve = { name: op === 'put' ? draft.name : `${draft.name}-read`, setting: 'checkpoint', stopWhen: null }
    const workload = [opIn(path, op, bytes)]
    const expect = expectationsIn(written).filter((one) => one.op !== (op === 'put' ? 'get' : 'put'))
    return Array.from({ length: count }, (_, before) => {
      const everyMs = op === 'put' && before > 0 ? every : 0
      return {
        ...draft,
        name: `${curve.name}-${before + 1}`,
        step: { curve, value: String(before + 1) },
        timeoutMs: everyMs + (draft.timeoutMs ?? checkpointMsMax),
        dropsCache: op === 'get',
        workload,
        expect,
        checkpoint: { bytes, ranks, everyMs, stagesAgo: op === 'put' ? null : count },
      }
    })
  })
}

/** Gives the steps or runs of a stage their pace, and splits them into epochs. */
export function readTraining(
  source: PlanSource,
  written: WrittenTraining & WrittenSteps & WrittenRepeats,
  at: Path,
  drafts: readonly StageDraft[],
): StageDraft[] {
  const { pace, epochs } = written
  const paced = drafts.map((draft) => (pace === undefined ? draft : withPace(draft, pace, source.has(['concurrency']))))
  if (epochs === undefined) return paced
  for (const key of [['repeat'], ['until_steady'], ...(epochs > 1 ? [['stop_when', 'gain_below']] : [])]) {
    if (source.has([...at, ...key])) source.problem([...at, ...key], "can't be combined with epochs")
  }
  if (epochs > 1 && written.steps?.concurrency === 'auto') {
    source.problem([...at, 'steps', 'concurrency'], 'must be a list of values if there are several epochs')
  }
  for (const key of ['duration', 'warmup_period']) {
    if (source.has([...at, key])) source.notice([...at, key], 'has no effect: an epoch reads each object once')
  }
  return paced.flatMap((draft) => {
    const curve = { name: draft.name, setting: 'epoch', stopWhen: null }
    return Array.from({ length: epochs }, (_, before) => ({
      ...draft,
      name: `${draft.name}-epoch-${before + 1}`,
      step: draft.step ?? { curve, value: String(before + 1) },
      isEpoch: true,
    }))
  })
}

/** `hasLanes`: the plan has a `concurrency`. */
function withPace(draft: StageDraft, written: NonNullable<WrittenTraining['pace']>, hasLanes: boolean): StageDraft {
  const { batch, compute, prefetch = null, needed } = written
  const accelerators = draft.step?.curve.setting === 'accelerators' ? Number(draft.step.value) : written.accelerators
  const lanes = hasLanes ? null : Math.max(lanesMin, lanesPerAccelerator * accelerators)
  return {
    ...draft,
    concurrency: draft.concurrency ?? lanes,
    pace: { accelerators, batch, computeMs: compute, prefetch, needed },
  }
}

/** Why a training can't run this workload; null if it can. */
export function trainingFault(
  { pace, isEpoch }: StageDraft,
  workload: readonly OpTemplate[],
  hasRate: boolean,
): string | null {
  if (pace === undefined && isEpoch !== true) return null
  if (pace !== undefined && hasRate) return "pace can't be combined with io_rate"
  if (workload.some(({ op }) => op.op !== 'get')) return 'with pace or epochs, the workload can only have gets'
  const isPlain = workload.length <= 1 && workload.every(({ op }) => op.rangeBytes === null)
  return isEpoch === true && !isPlain ? 'with epochs, the workload must be one get of whole objects' : null
}

/** Only the agents can look into a log. */
export function isNamedLikeTrace(log: string): boolean {
  return /\.(jsonl?|csv)(\.(gz|zst))?$/i.test(log)
}

/** Blocks go below the target of the stage. Else they go below that of the plan, which replays of other logs don't touch. */
export function blockPuts({ log, target }: ReplaySpec, hasCacheKeys: boolean): OpTemplate[] {
  if (target === null && !hasCacheKeys && !isNamedLikeTrace(log)) return []
  return [opIn(`${asFolder(target ?? '')}kv-cache/`, 'put', 0)]
}
