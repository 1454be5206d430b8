/** Checkpoint stages write the checkpoints of a model one after another, then read each of them. */

import { loadFrom } from '../../../criteria/mod.ts'
import { formatGibibytes, plural } from '../../../shared/format.ts'
import { shortSizeText } from '../../../shared/quantities.ts'
import type { CheckpointSpec } from '../../../work/kinds/checkpoint/data.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { limitsOfUnmeasuredWork } from '../../../work/progress.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { largerParts } from '../../language/part-size.ts'
import type { Place } from '../../language/places.ts'
import { lanesMax } from '../../language/schema-storage.ts'
import { count, duration, oneOf, path, size } from '../../language/schema-values.ts'
import { expandOps, isRelative, type OpTemplate } from '../../language/storage.ts'
import { depthsOfUploads } from '../execute/depths.ts'
import { expectOf, threads, workloadOps } from '../keys.ts'
import { type Reading, type Scene, type StagePart, stageKind } from '../kind.ts'
import { slowSeconds } from '../slow-storage.ts'
import { agentsIn, noteMissingTarget, opIn, threadsOf, workloadOf } from '../work.ts'

/** The presets of the key `model`. Their ranks are as in MLPerf Storage. */
const models = {
  'llama3-8b': { parameters: 8_030_261_248, ranks: 8 },
  'llama3-70b': { parameters: 70_553_706_496, ranks: 64 },
  'llama3-405b': { parameters: 405_853_388_800, ranks: 512 },
} as const

/** The bytes that a checkpoint stores for each parameter: 2 for the weight, 12 for the state of the optimizer. */
const bytesPerParameter = 14

export const checkpoint = stageKind({
  about:
    'Simulates training checkpoints: all ranks write their part at once, with fsync, and other agents then read the parts; see tenants-and-ai.md.',
  keys: {
    model: oneOf(Object.keys(models) as (keyof typeof models)[])
      .optional()
      .describe('A preset for size and ranks.'),
    size: size(1).optional().describe('Total size of one checkpoint, instead of a model.'),
    ranks: count(1, lanesMax)
      .optional()
      .describe(
        'Number of ranks (writers of one part each), divided among the agents. Default: one per agent, unless the key "model" presets the number.',
      ),
    count: count(1, 100).prefault(1).describe('Number of checkpoints. All of them stay until the cleanup.'),
    every: duration().prefault(0).describe('Minimum time between the starts of two checkpoints.'),
    path: path()
      .prefault('checkpoints/')
      .describe('Folder for the checkpoint files: a path relative to the target, or a URI.'),
    cache: oneOf(['keep', 'drop'])
      .refine(
        (cache) => cache === 'drop',
        'can only be drop: a restore reads from the storage. To measure cached reads, use an execute stage',
      )
      .prefault('drop')
      .describe('Only drop is allowed, because a checkpoint is always dropped from the page cache before it is read.'),
    threads,
    ...expectOf(workloadOps),
  },
  completion: 'tasks_done',
  waitsUntilArmed: true,
  read(written, at) {
    const { source, keys, name } = at
    const model = written.model === undefined ? undefined : models[written.model]
    if (model === undefined && written.size === undefined)
      source.problem(keys, `: stage "${name}" needs a model or a size`)
    if (model !== undefined && written.size !== undefined)
      source.problem([...keys, 'size'], "can't be combined with model")
    if (/[*?[{]/.test(written.path)) source.problem([...keys, 'path'], 'must be a folder, without wildcards')
    noteMissingTarget(at, 'relative paths', [written.path])
    const bytes = written.size ?? (model?.parameters ?? 0) * bytesPerParameter
    const ranks = written.ranks ?? model?.ranks ?? null
    checkPartSize(written.path, bytes, ranks, at)
    const ops = [opIn(written.path, 'put', bytes), opIn(written.path, 'get', bytes)]
    const parts = ops.map((op): StagePart<ExecuteWork> => {
      const isWrite = op.op.op === 'put'
      const everyMs = (number: number): number => (isWrite && number > 1 ? written.every : 0)
      const timeoutMs = (number: number): number | null =>
        at.timeoutMs === null ? null : everyMs(number) + at.timeoutMs
      const stagesAgo = isWrite ? null : written.count
      return {
        name: isWrite ? name : `${name}-read`,
        times: { word: 'checkpoint', count: written.count, isImplied: true },
        judged: [op.op.op],
        isUneven: true,
        dropsCache: !isWrite,
        timeoutMs,
        work: (on) => ({
          ...workOf(on, op, { bytes, ranks, everyMs: everyMs(on.number), stagesAgo }, timeoutMs(on.number)),
          ...threadsOf(on, written.threads),
        }),
      }
    })
    return { metrics: ['checkpoint', 'throughput'], parts, ops }
  },
  describe({ checkpoint }) {
    const { bytes = 0, ranks = null, stagesAgo } = checkpoint ?? {}
    const who = ranks === null ? 'one rank per agent' : plural(ranks, 'rank')
    return `${stagesAgo === null ? 'writes' : 'reads'} ${formatGibibytes(bytes)} by ${who}`
  },
  load: ({ checkpoint, concurrency }) =>
    loadFrom({ size: checkpoint && shortSizeText(checkpoint.bytes), ranks: checkpoint?.ranks, concurrency }),
  depths: (work) =>
    work.checkpoint?.stagesAgo === null ? depthsOfUploads(work, urisOf(work), work.checkpoint.bytes) : [],
  needs({ checkpoint, sharing, ops }, { members }) {
    if (checkpoint?.stagesAgo !== null) return {}
    const ranks = checkpoint.ranks ?? members.count
    const bytes = checkpoint.bytes * (sharing === 'isolated' ? Math.ceil(ranks / members.count) / ranks : 1)
    return { stores: { uris: ops.flatMap(({ uris }) => uris), bytes } }
  },
  estimate({ checkpoint, concurrency }, agents) {
    const { bytes = 0, ranks, everyMs = 0 } = checkpoint ?? {}
    const working = Math.min(agents, ranks ?? agents)
    return everyMs / 1000 + slowSeconds({ ops: concurrency, bytes: bytes / working }, concurrency, working)
  },
  effects: ({ iterations }) => ({
    writes: iterations.flatMap((shares) => {
      const spec = shares[0]?.work.checkpoint
      if (spec?.stagesAgo !== null) return []
      const places = shares.flatMap(({ work }) => work.ops.flatMap(({ uris }) => uris))
      return { amount: { objects: spec.ranks ?? agentsIn(shares), bytes: spec.bytes }, places }
    }),
  }),
})

/** Without `ranks`, the size of each object depends on the number of agents, which isn't known yet. */
function checkPartSize(path: string, bytes: number, ranks: number | null, { source, plan, name }: Reading): void {
  const uri = isRelative(path) ? plan.target : path
  const cut = ranks === null || uri === null ? null : largerParts([uri], bytes / ranks, plan.settings.store?.partBytes)
  if (cut !== null) source.refuse([], `in stage "${name}", ${cut}`)
}

/** Builds one agent's work for writing or reading one checkpoint, with a lane for each of its ranks. Any error fails the stage. */
function workOf(on: Scene, op: OpTemplate, spec: CheckpointSpec, timeoutMs: number | null): ExecuteWork {
  const { members } = on.place
  const urisAt = (at: Place): string[] => expandOps([op], at).flatMap(({ uris }) => uris)
  const sharers = members.sharersOf(on.place, `checkpoints ${op.path}`, urisAt)
  return {
    ...workloadOf(on, [op], Math.ceil((spec.ranks ?? 1) / members.count)),
    ...(spec.stagesAgo === null ? {} : { dropsCache: true }),
    // A part may take minutes, and a checkpoint needs all of them.
    ...limitsOfUnmeasuredWork(on.plan.settings),
    opTimeoutMs: timeoutMs ?? undefined,
    errorShareMax: 0,
    checkpoint: { ...spec, ...(sharers === undefined ? {} : { sharers }) },
  }
}
