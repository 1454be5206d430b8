/** What the stages of one plan share on an agent, and what a kind of stage must provide to run. */

import type { FioStages } from '../fio/stage.ts'
import type { LanePool } from '../lanes/pool.ts'
import type { Loss } from '../shared/containment.ts'
import type { ArmedStage, Containment, StageContext, StageWork } from '../shared/types.ts'
import type { IntegrityStages } from './integrity.ts'
import type { Locks } from './locks.ts'
import type { OpLog } from './op-log.ts'
import type { PlanMemory } from './plan-memory.ts'

export interface PlanRuntime {
  readonly containment: Containment
  /** S3 endpoint for targets without a host. Null: from the environment. */
  readonly endpoint: string | null
  readonly opLog: OpLog | null
  readonly pool: LanePool
  readonly memory: PlanMemory
  readonly locks: Locks
  readonly fio: FioStages
  readonly integrity: IntegrityStages
  /** Logs and files in which the check for losses has found nothing foreign. The plan's own stages may fill them afterwards. */
  readonly harmless: Set<string>
  /** Folders into which the stages that were checked so far put objects. */
  readonly putFolders: Set<string>
  /** Aborted when the plan is over. */
  readonly closing: AbortSignal
}

export interface Armed extends ArmedStage {
  /** Called instead of `run` if the members change or the plan ends first. */
  disarm?(): Promise<void>
}

export interface Runner<Work extends StageWork = StageWork> {
  /** Called when the plan starts, for slow preparations. The first stage is armed when they are done. */
  ahead?(work: Work, runtime: PlanRuntime): Promise<unknown>
  /**
   * What the stage would destroy although the plan doesn't own it; nothing if it only uses the plan's own names. The stage is
   * then only armed with `--allow` for these places. `isAhead`: a validation stage asks, before the plan has changed anything.
   */
  losses(
    work: Work,
    context: StageContext,
    runtime: PlanRuntime,
    isAhead: boolean,
  ): Iterable<Loss> | AsyncIterable<Loss>
  /** Folders that must answer before the stage is armed, and how long they may take, ms. */
  needsAnswer?(work: Work): { readonly uris: readonly string[]; readonly ms: number | undefined }
  /** URIs that the stage uses beside the plan's targets. Results say what they are stored on. */
  targets?(work: Work, runtime: PlanRuntime): readonly string[]
  /** Gets the stage ready, so that only its start is missing. If it can't run, the result of `run` says why. */
  arm(work: Work, context: StageContext, runtime: PlanRuntime): Armed | Promise<Armed>
}
