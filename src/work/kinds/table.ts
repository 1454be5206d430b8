/** What the kinds add to the general data of the engine. Unlike the table of runners, this table loads no code that runs a stage. */

import { z } from 'zod'
import { mountSchema } from '../results/evidence.ts'
import { type Data, text } from '../results/result-values.ts'
import { acceleratorsResult, type PacedWork } from './accelerators/data.ts'
import { type CheckpointWork, checkpointCauses, checkpointResult } from './checkpoint/data.ts'
import { type ConsistencyWork, consistencyResult } from './consistency/data.ts'
import { type FioWork, fioCauses, fioResult, groupSchema } from './fio/data.ts'
import { endSchema, livesSchema } from './fio/ends.ts'
import { type IntegrityWork, integrityCauses, integrityResult } from './integrity/data.ts'
import { KV_CACHE_FOLDER, type KvCacheWork, kvCacheCauses, kvCacheFolders, kvCacheResult } from './kv-cache/data.ts'
import { type CopiesWork, copiesCauses, copiesResult } from './replay/data.ts'

export { PROMISES } from './consistency/data.ts'
export { faultOfOneMount } from './consistency/one-mount.ts'
export type { FioWork } from './fio/data.ts'

/** More types of work, by their `type`. */
export interface KindWorks {
  fio: FioWork
  integrity: IntegrityWork
  consistency: ConsistencyWork
}

/** Fields of `ExecuteWork` that turn a workload into another kind. */
export interface KindWork extends CheckpointWork, PacedWork, KvCacheWork, CopiesWork {}

/** The names of the folders in which a kind puts objects into any subfolder. */
export const DEEP_PUT_FOLDERS: readonly string[] = [KV_CACHE_FOLDER]

/** For each format of traces: the folders into which its replay may put objects with the names of puts. The plan owns these objects. */
export const TRACED_FOLDERS: readonly ((work: KindWork) => readonly string[])[] = [kvCacheFolders]

/** Fields of `StageResult`. All are optional. The findings in src/criteria/kinds/KIND join those of all agents. */
export const KIND_RESULTS = {
  ...checkpointResult,
  ...acceleratorsResult,
  ...kvCacheResult,
  ...copiesResult,
  ...fioResult,
  ...integrityResult,
  ...consistencyResult,
}

/** Rows of the table of causes that an agent reports. */
export const KIND_CAUSES = {
  ...checkpointCauses,
  ...kvCacheCauses,
  ...copiesCauses,
  ...fioCauses,
  ...integrityCauses,
}

/** What a cleanup knows about an earlier run beyond its plan, such as data whose names don't follow from that plan. */
export const leftBehindSchema = z.object({
  /** Below the targets. They are deleted with all that is in them, so no other name is accepted. */
  folders: z.array(z.string().regex(/^(integrity|consistency|replay)-[0-9a-f]{12}\/$/)),
  /** Those of fio. `lives`: when the run's attempts were alive. */
  files: z.array(groupSchema.extend({ agent: text(256), lives: livesSchema.default([]) })),
  /** How fio has left its files in each folder. A folder in which it was killed has no entry. */
  fileEnds: z.array(z.object({ folder: z.string(), end: endSchema })).exactOptional(),
  /** Where fio may have created files that `files` lacks, because their agents died before they could tell. */
  untold: z.array(z.string()).exactOptional(),
  /** Where each agent had its folders. Missing if no result folder says so. */
  mounts: z.array(z.object({ agent: z.string(), host: z.string(), all: z.array(mountSchema) })).exactOptional(),
  /** The run's ID, as the user has typed it. */
  run: z.string().exactOptional(),
  /** Only if no result folder has that ID: the IDs that they have. */
  otherRuns: z.array(z.string()).exactOptional(),
  /** `folders` and `files` are empty because nobody knows them. */
  lacksNames: z.boolean().exactOptional(),
  /** The plan.yaml in the run's result folder, if it has other objects than this plan. */
  otherPlan: z.string().exactOptional(),
  /** The number of the run's agents. A cleanup starts as many, unless its command says otherwise. */
  agents: z.int().min(1).max(1000).exactOptional(),
  /** The agents of the run, if each had objects of its own. */
  owners: z.array(z.string()).exactOptional(),
  /** The agents of the run in their order, if it has written to their hosts' own disks. */
  onOwnDisks: z.array(z.object({ name: z.string(), host: z.string() })).exactOptional(),
  /** The hosts whose own disks have the data sets that the cleanup deletes. */
  hostsWithData: z.array(z.string()).exactOptional(),
  /** The agents whose hosts don't answer this cleanup. */
  absent: z.array(z.string()).exactOptional(),
})
export type LeftBehind = Data<typeof leftBehindSchema>
