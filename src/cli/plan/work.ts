/** The work of one agent in one stage. */

import {
  type ExecuteWork,
  type FioWork,
  meanBytes,
  type ObjectSet,
  patternsOf,
  type StageWork,
  type TreeSpec,
  treeFiles,
  type ValidationWork,
} from '../../io/mod.ts'
import type { AgentPlace, Place, PlacesContext } from '../language/places.ts'
import {
  expandObjects,
  expandOps,
  expandTree,
  isBelow,
  nowhere,
  type OpTemplate,
  type PrepareTemplate,
} from '../language/storage.ts'
import type { StageDraft } from './draft.ts'
import { stepEnvironment } from './steps.ts'

type WorkSettings = Pick<
  ExecuteWork,
  | 'rate'
  | 'pathSelection'
  | 'partitionOverlap'
  | 'sharing'
  | 'verify'
  | 'dynamicPutPool'
  | 'opTimeoutMs'
  | 'errorLimits'
  | 'errorShareMax'
  | 'retries'
  | 'perfLogIntervalMs'
  | 'checksum'
  | 'store'
>

export interface PlanContext extends PlacesContext {
  readonly durationMs: number
  readonly concurrency: number
  readonly warmupMs: number
  /** The same for all execute and hybrid stages. */
  readonly settings: WorkSettings
  readonly prepare: PrepareTemplate | null
  readonly workload: readonly OpTemplate[]
  readonly drafts: readonly StageDraft[]
  /** What the prepare stages make. If there are none, what the section names: an earlier run has made it. */
  readonly made: readonly (PrepareTemplate | null)[]
  /** The operations of all stages. */
  readonly operations: readonly OpTemplate[]
  /** If no stage puts anything, the puts of the plan's workload: an earlier plan of the run has done them. */
  readonly puts: readonly OpTemplate[]
  /** The puts of replays, if their logs turn out to be traces of KV caches. */
  readonly blockPuts: readonly OpTemplate[]
}

/** What all stages together make and do. */
export function totalsOf({
  drafts,
  prepare,
  workload,
}: Pick<PlanContext, 'drafts' | 'prepare' | 'workload'>): Pick<
  PlanContext,
  'made' | 'operations' | 'puts' | 'blockPuts'
> {
  const prepares = drafts.filter(({ type }) => type === 'prepare')
  const made = [...new Set(prepares.length === 0 ? [prepare] : prepares.map((draft) => draft.prepare ?? prepare))]
  const working = drafts.filter(({ type }) => type === 'execute' || type === 'hybrid' || type === 'checkpoint')
  const own = [...new Set(working.flatMap((draft) => draft.workload ?? []))]
  const operations = working.some((draft) => draft.workload === null) ? [...workload, ...own] : own
  const puts = (working.length > 0 ? operations : workload).filter(({ op }) => op.op === 'put' || op.op === 'copy')
  return { made, operations, puts, blockPuts: drafts.flatMap(({ kvCache }) => kvCache?.puts ?? []) }
}

export function workOf(context: PlanContext, draft: StageDraft, place: AgentPlace): StageWork {
  const ofAgent = draft.step?.curve.setting === 'concurrency' ? null : place.concurrency
  const concurrency = ofAgent ?? draft.concurrency ?? context.concurrency
  const onStores = context.settings.store === undefined ? {} : { store: context.settings.store }
  switch (draft.type) {
    case 'validation':
      return {
        type: 'validation',
        ...onStores,
        ...targetsOf(context, place),
        commands: commandsOf(context),
        logs: logsOf(context),
        jobs: jobsOf(context).map((one) => withEnvironment(fioWorkOf(one), place, one)),
      }
    case 'prepare':
      return prepareWork(context, draft, place, concurrency)
    case 'execute':
    case 'hybrid':
      return executeWork(context, draft, place, concurrency)
    case 'cleanup': {
      const { objects, trees } = setsOf(context.made, place)
      const modes = [context.prepare, ...context.made].map((prepare) => prepare?.cleanupMode ?? 'tolerant')
      const mode = modes.find((one) => one !== 'tolerant') ?? 'tolerant'
      const { sharing } = context.settings
      const urisAt = (at: Place): string[] => [...putUrisOf(context, at), ...blockFolders(context.blockPuts, at)]
      const putUris = urisAt(place)
      const putSharers = place.members.sharersOf(place, 'puts', urisAt)
      const sharers = putSharers === undefined ? {} : { putSharers }
      return {
        type: 'cleanup',
        ...onStores,
        objects,
        trees,
        putUris,
        putsAreLiteral: true,
        ...sharers,
        sharing,
        concurrency,
        mode,
      }
    }
    case 'replay':
      return replayWork(context, draft, place, concurrency)
    case 'checkpoint':
      return checkpointWork(context, draft, place)
    case 'custom':
      return withEnvironment(draft.custom ?? noCommand, place, draft)
    case 'fio':
      return withEnvironment(fioWorkOf(draft), place, draft)
  }
}

const noCommand = { type: 'custom', command: '', args: [], env: {}, timeoutMs: null } as const

function fioWorkOf({ fio, dropsCache }: StageDraft): FioWork {
  const work = { type: 'fio', phase: fio?.phase ?? 'run', job: fio?.job ?? '', env: fio?.env ?? {} } as const
  return dropsCache ? { ...work, dropsCache } : work
}

/** What an agent sets wins over what the stage sets, but not over what changes from step to step. */
function withEnvironment<T extends { readonly env: Readonly<Record<string, string>> }>(
  work: T,
  agent: AgentPlace,
  { step }: StageDraft,
): T {
  return { ...work, env: { ...work.env, ...agent.env, ...stepEnvironment(step) } }
}

/** fio jobs that must work: a stage that may fail isn't checked before. */
function jobsOf({ drafts }: PlanContext): StageDraft[] {
  return drafts.filter(({ fio, optional }) => fio?.phase === 'layout' && !optional)
}

/** The times of an execute or hybrid stage. `durationMs` is null if only a number of operations ends it. */
export function timesOf(
  context: Pick<PlanContext, 'durationMs' | 'warmupMs'>,
  { type, durationMs, opsMax, warmupMs, isEpoch }: StageDraft,
): { durationMs: number | null; warmupMs: number } {
  if (isEpoch === true || type === 'checkpoint') return { durationMs: null, warmupMs: 0 }
  const isUntimed = type === 'hybrid' && durationMs === null && opsMax !== null
  return { durationMs: isUntimed ? null : (durationMs ?? context.durationMs), warmupMs: warmupMs ?? context.warmupMs }
}

function prepareWork(context: PlanContext, draft: StageDraft, place: AgentPlace, concurrency: number): StageWork {
  const prepare = draft.prepare ?? context.prepare
  const { settings } = context
  return {
    type: 'prepare',
    ...setsOf([prepare], place),
    sharing: settings.sharing,
    concurrency,
    skipVerification: prepare?.skipVerification ?? false,
    forceOverwrite: prepare?.forceOverwrite ?? false,
    strategy: prepare?.strategy ?? 'sequential',
    postDelayMs: prepare?.postDelayMs ?? 0,
    ...(settings.store === undefined ? {} : { store: settings.store }),
    ...(settings.checksum === undefined ? {} : { checksum: settings.checksum }),
  }
}

function executeWork(context: PlanContext, draft: StageDraft, place: AgentPlace, concurrency: number): ExecuteWork {
  const { objects, trees } = setsOf(context.made, place)
  const { settings } = context
  return {
    type: draft.type === 'hybrid' ? 'hybrid' : 'execute',
    ops: expandOps(draft.workload ?? context.workload, place),
    concurrency,
    ...timesOf(context, draft),
    opsMax: draft.opsMax,
    ...settings,
    ...(draft.opsPerSecond === null ? {} : { rate: { ...settings.rate, opsPerSecond: draft.opsPerSecond } }),
    prepared: objects,
    trees,
    endpointStrategy: place.endpointStrategy,
    ...(draft.pace === undefined ? {} : { pace: draft.pace }),
    ...(draft.isEpoch === true ? { isEpoch: true } : {}),
    ...(draft.dropsCache ? { dropsCache: true } : {}),
    ...(place.endpoints !== null && place.endpoints.length > 1 ? { endpoints: place.endpoints } : {}),
  }
}

/** Its operations, their number and their places are only known where the log is. */
function replayWork(context: PlanContext, draft: StageDraft, place: AgentPlace, concurrency: number): StageWork {
  const { puts = [], blockBytes = 0, memoryBlocks = null } = draft.kvCache ?? {}
  return {
    ...executeWork(context, { ...draft, workload: [] }, place, concurrency),
    type: 'hybrid',
    durationMs: null,
    warmupMs: 0,
    rate: { opsPerSecond: null, arrivals: 'fixed' },
    verify: false,
    replay: draft.replay,
    kvCache: { folders: blockFolders(puts, place), blockBytes, memoryBlocks },
  }
}

function blockFolders(puts: readonly OpTemplate[], place: Place): string[] {
  return expandOps(puts, place).flatMap(({ uris }) => uris.filter((uri) => !uri.startsWith(nowhere)))
}

function checkpointWork(context: PlanContext, draft: StageDraft, place: AgentPlace): StageWork {
  const { checkpoint, timeoutMs, workload } = draft
  if (checkpoint === undefined || workload === null || timeoutMs === null) throw new TypeError('Not a checkpoint')
  const urisAt = (at: Place): string[] => expandOps(workload, at).flatMap(({ uris }) => uris)
  const sharers = place.members.sharersOf(place, `checkpoints ${workload[0]?.path}`, urisAt)
  return {
    ...executeWork(context, draft, place, Math.ceil((checkpoint.ranks ?? 1) / place.members.count)),
    rate: { opsPerSecond: null, arrivals: 'fixed' },
    // A part may take minutes, and a checkpoint needs all of them.
    opTimeoutMs: timeoutMs,
    errorShareMax: 0,
    checkpoint: { ...checkpoint, ...(sharers === undefined ? {} : { sharers }) },
  }
}

/** Bytes of the checkpoints on one agent's storage. */
function checkpointBytes({ drafts, settings }: PlanContext, { members }: AgentPlace): number {
  return drafts.reduce((sum, { checkpoint }) => {
    if (checkpoint === undefined || checkpoint.stagesAgo !== null) return sum
    const ranks = checkpoint.ranks ?? members.count
    return sum + checkpoint.bytes * (settings.sharing === 'isolated' ? Math.ceil(ranks / members.count) / ranks : 1)
  }, 0)
}

function setsOf(
  prepares: readonly (PrepareTemplate | null)[],
  place: AgentPlace,
): { objects: ObjectSet[]; trees: TreeSpec[] } {
  return {
    objects: prepares.flatMap((prepare) => expandObjects(prepare?.objects ?? [], place)),
    trees: prepares.flatMap((prepare) => expandTree(prepare?.tree ?? null, place)),
  }
}

/** What the names of new objects start with. */
function putUrisOf({ puts }: PlanContext, place: Place): string[] {
  const patterns = expandOps(puts, place).flatMap(patternsOf)
  return [...new Set(patterns.map(({ folder, prefix }) => folder + prefix))]
}

function targetsOf(context: PlanContext, place: AgentPlace): Pick<ValidationWork, 'targets' | 'bytesNeeded'> {
  const { objects, trees } = setsOf(context.made, place)
  const targets = new Map<string, { writes: boolean; readonly ranges: Set<number> }>()
  const add = (uri: string, writes: boolean, range: number | null = null): void => {
    const target = targets.get(uri) ?? { writes: false, ranges: new Set() }
    targets.set(uri, target)
    target.writes ||= writes
    if (range !== null) target.ranges.add(range)
  }
  for (const { baseUris } of [...objects, ...trees]) for (const uri of baseUris) add(uri, true)
  for (const { replay, kvCache } of context.drafts) {
    for (const uri of replay?.target == null ? blockFolders(kvCache?.puts ?? [], place) : [replay.target])
      add(uri, true)
  }
  for (const op of expandOps(context.operations, place)) {
    const folders = patternsOf(op).map(({ folder }) => folder)
    // A folder that prepare creates through one endpoint doesn't exist yet on the others either.
    const isMade = folders.some((folder) => targets.get(folder)?.writes === true)
    for (const folder of folders) add(folder, isMade || ['put', 'delete', 'copy', 'tag'].includes(op.op), op.rangeBytes)
  }
  if (context.drafts.some(({ type }) => type === 'cleanup')) {
    for (const uri of putUrisOf(context, place)) add(uri.slice(0, uri.lastIndexOf('/') + 1), true)
  }
  const inSets = objects.reduce((sum, set) => sum + set.count * meanBytes(set), 0)
  const bytesNeeded = trees.reduce((sum, tree) => sum + treeFiles(tree) * meanBytes(tree), inSets)
  return {
    targets: [...targets].map(([uri, { writes, ranges }]) => ({
      uri,
      writes,
      ...(ranges.size === 0 ? {} : { ranges: [...ranges] }),
    })),
    bytesNeeded: Math.round(bytesNeeded + checkpointBytes(context, place)),
  }
}

export function usedPlaces(context: PlanContext, place: AgentPlace): ValidationWork['targets'] {
  const logs = context.drafts.flatMap(({ replay }) => replay?.log ?? [])
  const { targets } = targetsOf(context, place)
  // A cleanup looks for blocks even if their replay is skipped.
  const blocks = blockFolders(context.blockPuts, place).filter((uri) => !targets.some((one) => isBelow(uri, one.uri)))
  return [
    ...targets,
    ...blocks.map((uri) => ({ uri, writes: true })),
    ...logs.map((log) => ({ uri: `file://${log}`, writes: false })),
  ]
}

/** Logs that must exist before the run. A command may still write those of later stages. */
function logsOf({ drafts }: PlanContext): string[] {
  const custom = drafts.findIndex(({ type }) => type === 'custom')
  return drafts.slice(0, custom < 0 ? drafts.length : custom).flatMap(({ replay }) => replay?.log ?? [])
}

/** Commands that nodes must allow. An optional stage may fail, so its command isn't one of them. */
function commandsOf({ drafts }: PlanContext): string[] {
  return drafts.flatMap(({ custom, optional }) => (custom === null || optional ? [] : [custom.command]))
}
