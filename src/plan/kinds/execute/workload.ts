/** What execute and hybrid stages have in common: a weighted mix of operations. */

import { pathOfLimit } from '../../../criteria/mod.ts'
import { formatBytes, formatCount, plural, withoutZeros } from '../../../shared/format.ts'
import { listSchemes, localPath } from '../../../shared/schemes.ts'
import { isRemote } from '../../../shared/uri.ts'
import { isPathOfFolders, namesFolders } from '../../../work/objects/folder-paths.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import { isOnRawDevice } from '../../../work/objects/raw-devices.ts'
import type { SkewSpec } from '../../../work/objects/skew.ts'
import { changesExisting, OPERATIONS } from '../../../work/operations.ts'
import { isFixedRate } from '../../../work/rates.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import { ioRate, workload } from '../../language/schema-storage.ts'
import { count, duration, flag, oneOf } from '../../language/schema-values.ts'
import { asFolder, isRelative, type OpTemplate, readWorkload } from '../../language/storage.ts'
import { answered, expectationsIn, expectOf, lanes, repeat, stepped, threads, workloadOps } from '../keys.ts'
import type { Effects, Reading, Scene, Shares, StageWorks, Written } from '../kind.ts'
import {
  isStored,
  lanesOf,
  lanesText,
  noteMissingTarget,
  placeOfStage,
  placesText,
  sizesText,
  workloadOf,
} from '../work.ts'
import { createdText, creates } from './created.ts'
import { checkJobs, jobKeys, jobsIn, jobsText } from './jobs.ts'
import { checkNeighbour } from './neighbour.ts'
import { pacedWritesText } from './paced-writes.ts'
import { agentsAtStageRate, checkByteRates, rateIn, ratesText, rateText } from './rates.ts'
import { type Role, rolesIn, shareAmong } from './roles.ts'
import { checkSizes, withSizes } from './sizes.ts'

export const workloadKeys = {
  setup: flag()
    .optional()
    .describe(
      "Marks a stage that only creates data for later stages. The stage gets no headline figures, and throttling errors don't fail it. Default: false.",
    ),
  concurrency: lanes,
  ...jobKeys,
  threads,
  warmup_period: duration()
    .optional()
    .describe('Run this long before the measurement starts. Default: that of the plan.'),
  workload: workload.optional().describe('Operations of this stage. Default: those of the plan.'),
  io_rate: ioRate.optional().describe('Run at a fixed rate. Default: that of the plan.'),
  shift: count(0, 100_000)
    .optional()
    .describe(
      'Shift the work between agents, so that no host reads its own cache. With 1, each agent uses the objects or blocks of the next agent.',
    ),
  only_own_files: flag()
    .optional()
    .describe(
      "Fail the stage before it starts if it would write to a file that Paceline didn't create. Default: false.",
    ),
  cache: oneOf(['keep', 'drop', 'drop_each_pass'])
    .prefault('keep')
    .describe(
      "With drop, the stage's files are evicted from the page cache before it starts. Unlike drop_caches, this needs no root. With drop_each_pass, each job also evicts a file before each pass over it, like fio's invalidate.",
    ),
  ...stepped,
  ...answered,
  ...repeat,
  ...expectOf(workloadOps),
}

type WrittenLoad = Written<typeof workloadKeys>

export const workloadSettings = [
  'concurrency',
  'io_rate',
  'size',
  'block_size',
  'jobs',
  'depth',
  'agents',
  'threads',
  'endpoint',
]

/** The default of `max_error_share` with `io_rate: auto`, which goes on below a rate at which operations fail. */
const SEARCH_ERROR_SHARE_MAX = 0.99

/**
 * Returns the workload of a stage: its own entries, or else those of the plan. Checks them against the stage's other keys, and reports
 * problems to `at.source`.
 */
export function readOps(written: WrittenLoad, at: Reading): readonly OpTemplate[] {
  const { source, plan, name, keys } = at
  const path = placeOfStage(at, 'workload')
  const shards = plan.prepare?.prefixShards ?? 1
  const ops =
    written.workload === undefined
      ? plan.workload
      : readWorkload(source, written.workload, [...keys, 'workload'], shards)
  if (ops.length === 0 && (written.workload?.length ?? 0) > 0) {
    const why = 'object storage has no folders for mkdir and rmdir, and on files, rmdir needs a mkdir'
    source.problem(path, `: stage "${name}" has nothing to do: ${why}`)
  } else if (ops.length === 0) source.problem(path, `: stage "${name}" needs a workload`)
  else if (ops.every(({ op }) => op.weight === 0)) {
    source.problem(path, `: stage "${name}": all weights are 0, so no operation would run`)
  }
  noteMissingTarget(
    at,
    'relative paths',
    ops.map(({ path }) => path),
  )
  for (const op of ops) {
    const fault = placeFault(op, plan.target)
    if (fault !== null) source.problem(path, `: stage "${name}": ${fault}`)
  }
  const never = expectationsIn(written).find((one) => one.op !== null && !ops.some(({ op }) => op.op === one.op))
  if (never !== undefined)
    source.problem(
      placeOfStage(at, 'expect', ...pathOfLimit(never).slice(0, -1)),
      `: stage "${name}" expects ${never.op}s, but its workload has none`,
    )
  for (const entry of new Set(expectationsIn(written).flatMap((one) => one.entry ?? []))) {
    if (ops.some(({ op }) => op.name === entry)) continue
    source.problem(placeOfStage(at, 'expect', 'entries', entry), `: no workload entry of stage "${name}" has this name`)
  }
  for (const key of ['concurrency', 'jobs', 'depth', 'threads'] as const) {
    if (at.varied.includes(key) && written[key] !== undefined)
      source.noEffect([...keys, key], 'has no effect: steps sets it')
  }
  if (written.steps?.io_rate === 'auto' && ops.length > 0 && ops.every(({ op }) => op.rate !== undefined)) {
    source.problem([...keys, 'steps', 'io_rate'], ': auto needs a workload entry without an io_rate of its own')
  }
  for (const key of ['expect', 'steps', 'repeat'] as const) {
    if (written.setup && written[key] !== undefined) {
      source.problem([...keys, key], "can't be combined with setup, which measures nothing")
    }
  }
  checkNeighbour(written, ops, at)
  checkSizes(ops, at)
  checkJobs(written, ops, at)
  checkByteRates(written, ops, at)
  const hasJobs = (['jobs', 'depth'] as const).some((key) => written[key] !== undefined || at.varied.includes(key))
  if (written.cache === 'drop_each_pass' && !hasJobs) {
    source.problem(
      [...keys, 'cache'],
      ': drop_each_pass needs jobs, because it counts their passes. Set jobs, or use drop',
    )
  }
  return ops
}

/** Why an op can't work on its target; null if it can. */
function placeFault({ op: { op }, path }: OpTemplate, target: string | null): string | null {
  const uri = isRelative(path) ? asFolder(target ?? '') + path : path
  if (OPERATIONS[op].needs === 'files' && isRemote(uri)) {
    if (op === 'write') return 'write needs files, because an object can only be replaced as a whole. Use put'
    return `${op} needs files: ${listSchemes('files')}`
  }
  if (OPERATIONS[op].acceptsFolders && isPathOfFolders(path) && isRemote(uri)) {
    return `${path} names folders, but object storage has none. For objects, remove the slash at its end`
  }
  return null
}

/**
 * Returns `{ takesLastLook: true }` if a stage has commands in `during` or a barrier with `rejoin`; otherwise an empty object. Such a stage
 * retries failed operations after its load, because an injected fault only excuses errors that stop. `type`: the type of the stage.
 */
export function lastLookOf({ source, path }: Reading, type: string): Pick<ExecuteWork, 'takesLastLook'> {
  const sync = ['distributed', 'barrier_sync']
  const barriers = [[...path, 'barrier'], ['barrier'], sync, [...sync, type]]
  const faults = [[...path, 'during'], ...barriers.map((barrier) => [...barrier, 'rejoin'])]
  return faults.some((key) => source.has(key)) ? { takesLastLook: true } : {}
}

/**
 * Builds one agent's work in one iteration of an execute or hybrid stage, with its sizes, lanes, jobs, duration and rate. `ownLanes`: used
 * instead of the plan's `concurrency` if the stage has none.
 */
export function timedWorkloadOf(
  on: Scene,
  written: WrittenLoad,
  ops: readonly OpTemplate[],
  ownLanes?: number,
): ExecuteWork {
  const work = workloadOf(on, withSizes(ops, on.steps), lanesOf(on, written.concurrency ?? ownLanes), written.threads)
  return {
    ...work,
    ...jobsIn(on, written, work.ops),
    durationMs: on.durationMs,
    warmupMs: written.warmup_period ?? on.plan.warmupMs,
    rate: rateIn(on, written.io_rate),
    ...(on.mayOverload && on.searched !== undefined ? { errorShareMax: SEARCH_ERROR_SHARE_MAX } : {}),
    ...(on.mayOverload ? { mayOverload: true } : {}),
    ...(written.only_own_files === true && { onlyOwnFiles: true }),
    ...(on.isPeak && { connectsAhead: true }),
    ...(written.shift === undefined ? {} : { shift: written.shift }),
    ...(written.cache !== 'keep' ? { dropsCache: true } : {}),
    ...(written.cache === 'drop_each_pass' && { dropsEachPass: true }),
    ...(on.whole.ops.some(({ op }) => op.blocks === 'written') && { tracksWrites: true }),
  }
}

/** Describes a workload in one line for `paceline validate`: its entries with their shares and sizes, its lanes, jobs and rate. */
export function describeLoad(work: ExecuteWork, shares: Shares<ExecuteWork>): string {
  const roles = rolesIn(shares)
  const ops = work.ops.map((op, position) => opText(op, shareText(position, roles)))
  const paced = agentsAtStageRate(roles)
  const rate = paced > 0 ? `, ${rateText(work.rate, paced)}` : ''
  const { versionedOpsMax: most } = work
  const bound = most === undefined ? '' : `, at most ${plural(most, 'operation')} if the bucket may keep versions`
  return `${ops.join(', ')}, ${lanesText(work)}${jobsText(work)}${rate}${bound}`
}

/** "logs: write 30% of 4 KiB (sequential, on agent-1)". */
function opText(op: WorkloadOp, share: string): string {
  const { name, blockBytes, order, agents, rate } = op
  const size = blockBytes === undefined ? op.size : ({ kind: 'fixed', bytes: blockBytes } as const)
  const more = [
    ...(order === undefined ? [] : [order]),
    ...(op.callBytes === undefined ? [] : [`calls of ${withoutZeros(formatBytes(op.callBytes))}`]),
    ...requestTexts(op),
    ...(op.blocks === undefined ? [] : ['written blocks']),
    ...(op.skew === undefined ? [] : [skewText(op.skew)]),
    ...(op.credentials === undefined ? [] : [`as ${op.credentials.join(', ')}`]),
    ...(agents === undefined ? [] : [`on ${agents.join(', ')}`]),
    ...(rate !== undefined && isFixedRate(rate) ? [rateText(rate)] : []),
  ]
  const what = `${name === undefined ? '' : `${name}: `}${op.op}${share}${sizesText(size === null ? [] : [size])}`
  return more.length === 0 ? what : `${what} (${more.join(', ')})`
}

function requestTexts({ op, partBytes, options = {} }: WorkloadOp): string[] {
  const { partConcurrency = 1, pageSize, signsPayload } = options
  if (op === 'get' && partBytes !== null) {
    return [`ranges${sizesText([{ kind: 'fixed', bytes: partBytes }])}`, `${partConcurrency} at a time`]
  }
  if (op === 'put' && signsPayload === true) return ['signed payloads']
  return pageSize === undefined ? [] : [`pages of ${pageSize}`]
}

/** Formats the skew of an access pattern: "zipf 1.1", or "80% on the hot 20%". */
export function skewText(skew: SkewSpec): string {
  if (skew.kind === 'zipf') return `zipf ${skew.exponent}`

  const percent = (fraction: number): string => `${Number((100 * fraction).toPrecision(12))}%`
  return `${percent(skew.share)} on the hot ${percent(skew.hot)}`
}

/** " 30%", or " 30 to 100%" if it depends on the agent. Empty for an entry that always has its lanes and its rate to itself. */
function shareText(position: number, roles: readonly Role[]): string {
  const shares = roles.flatMap((role) => shareIn(role, position) ?? [])
  if (shares.length === 0) return ' 0%'
  if (shares.every((share) => share === 1)) return ''

  const percents = [Math.min(...shares), Math.max(...shares)].map((share) => Math.round(100 * share))
  return ` ${[...new Set(percents)].join(' to ')}%`
}

/** Null if these agents don't perform the entry. */
function shareIn({ work, mixes }: Role, position: number): number | null {
  const op = work.ops[position]
  const mix = op && mixes.find(({ ops }) => ops.includes(op))
  if (op === undefined || mix === undefined) return null
  if (op.rate !== undefined || !isFixedRate(work.rate)) return shareAmong(mix.ops, op)

  // Tenants have their own lanes, but they divide a fixed rate of the stage.
  const weighted = mixes.flatMap(({ ops }) => ops).filter(({ rate }) => rate === undefined)
  return shareAmong(weighted, op)
}

/**
 * Returns what a run announces about a workload: how much it creates and where, its fixed rates, and what it changes, deletes or
 * overwrites.
 */
export function loadEffects(stage: StageWorks<ExecuteWork>): Effects {
  const ops = stage.iterations.flat().flatMap(({ work }) => work.ops.filter(({ weight }) => weight > 0))
  const places = ops.filter(creates).flatMap((op) => patternsOf(op).map(({ folder }) => folder))
  const changing = Map.groupBy(
    ops.filter((op) => changesExisting(op) && !isOnRawDevice(op)),
    ({ op }) => op,
  )
  const sentences = [...changing].flatMap(([op, own]) => {
    const uris = own.flatMap(({ uris }) => uris).filter(isStored)
    const { destroys } = OPERATIONS[op]
    const things = own.every(namesFolders) ? 'folders' : 'objects'
    const does = destroys === undefined ? `uses ${op} on what this run has made` : `${destroys} ${things}`
    return uris.length === 0 ? [] : [`The workload ${does} in ${placesText(uris)}.`]
  })
  return {
    writes: places.length === 0 ? [] : [{ amount: createdText(stage), places }],
    sentences: [
      ...ratesText(stage),
      ...pacedWritesText(stage),
      ...sentences,
      ...ops.filter(({ op }) => op === 'write').flatMap(overwriteText),
    ],
  }
}

/** Nothing for a write to files. */
function overwriteText({ uris: [uri = ''], device }: WorkloadOp): string[] {
  if (device === undefined) return []
  const { offset, bytes, endMax } = device
  const rest = endMax === undefined ? 'all' : `up to ${formatBytes(endMax - offset)}`
  const amount = bytes !== null ? formatBytes(bytes) : rest
  const from = offset === 0 && bytes === null ? '' : `, from byte ${formatCount(offset)} on`
  return [`The workload overwrites ${amount} of the raw device ${localPath(uri)}${from}. The data there is lost.`]
}
