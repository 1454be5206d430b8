import type { CheckpointSpec, KvCacheSpec, PaceSpec, ReplaySpec, StageWork } from '../../io/mod.ts'
import type { Path } from '../language/schema-walk.ts'
import type { OpTemplate, PrepareTemplate } from '../language/storage.ts'
import type { FioDraft } from './fio.ts'
import type { StageType, WrittenBarrier } from './schema-stages.ts'
import type { CurveStep, Expectation } from './types.ts'

/** A stage before the settings of single agents are applied. */
export interface StageDraft {
  readonly type: StageType
  readonly name: string
  readonly optional: boolean
  readonly barrier: WrittenBarrier | undefined
  readonly timeoutMs: number | null
  readonly durationMs: number | null
  readonly opsMax: number | null
  readonly concurrency: number | null
  /** Rate of each agent; null: that of the plan. */
  readonly opsPerSecond: number | null
  readonly warmupMs: number | null
  /** Drop the cached pages of its files before it starts. */
  readonly dropsCache: boolean
  readonly prepare: PrepareTemplate | null
  readonly workload: readonly OpTemplate[] | null
  readonly custom: Extract<StageWork, { type: 'custom' }> | null
  readonly fio: FioDraft | null
  readonly replay: ReplaySpec | null
  readonly checkpoint?: CheckpointSpec
  readonly pace?: PaceSpec
  readonly isEpoch?: boolean
  /** `puts`: where the blocks go if the log of a replay is a trace. */
  readonly kvCache?: Omit<KvCacheSpec, 'folders'> & { readonly puts: readonly OpTemplate[] }
  readonly step: CurveStep | null
  readonly expect: readonly Expectation[]
  /** Its place in the plan. */
  readonly path: Path
}
