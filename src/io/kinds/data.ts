/** What the kinds add to the general data of the engine. Unlike the table of runners, this table loads no code that runs a stage. */

import { z } from 'zod'
import { mountSchema } from '../shared/results/evidence.ts'
import { type Data, text } from '../shared/results/result-values.ts'
import { acceleratorsResult, type PacedWork } from './accelerators/data.ts'
import { type CheckpointWork, checkpointCauses, checkpointResult } from './checkpoint/data.ts'
import { type ConsistencyWork, consistencyResult } from './consistency/data.ts'
import { type FioWork, fioCauses, fioResult, groupSchema } from './fio/data.ts'
import { type IntegrityWork, integrityCauses, integrityResult } from './integrity/data.ts'
import { type KvCacheWork, kvCacheCauses, kvCacheResult } from './kv-cache/data.ts'

export type { FioWork } from './fio/data.ts'

/** More types of work, by their `type`. */
export interface KindWorks {
  fio: FioWork
  integrity: IntegrityWork
  consistency: ConsistencyWork
}

/** Fields of `ExecuteWork` that turn a workload into another kind. */
export interface KindWork extends CheckpointWork, PacedWork, KvCacheWork {}

/** Fields of `StageResult`. All are optional. The findings in src/cli/kinds/KIND join those of all agents. */
export const KIND_RESULTS = {
  ...checkpointResult,
  ...acceleratorsResult,
  ...kvCacheResult,
  ...fioResult,
  ...integrityResult,
  ...consistencyResult,
}

/** Rows of the table of causes that an agent reports. */
export const KIND_CAUSES = {
  ...checkpointCauses,
  ...kvCacheCauses,
  ...fioCauses,
  ...integrityCauses,
}

/** The data of an earlier run whose names don't follow from its plan and its ID. */
export const leftBehindSchema = z.object({
  /** Below the targets. They are deleted with all that is in them, so no other name is accepted. */
  folders: z.array(z.string().regex(/^(integrity|consistency)-[0-9a-f]{12}\/$/)),
  /** Those of fio. `madeBefore`: wall clock, ms. */
  files: z.array(groupSchema.extend({ agent: text(256), madeBefore: z.number() })),
  /** Where each agent had its folders. Missing if no result folder says so. */
  mounts: z.array(z.object({ agent: z.string(), host: z.string(), all: z.array(mountSchema) })).exactOptional(),
})
export type LeftBehind = Data<typeof leftBehindSchema>
