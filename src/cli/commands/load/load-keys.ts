/** The keys of a measured stage that say how its load runs: how long, with how many lanes, at which rate, and in which steps. Pure. */

import { durationText, parseByteRate } from '../../../shared/quantities.ts'
import { listsNames } from '../../../work/operations.ts'
import { type BlockShare, blockSizeText, sizesFor } from '../../arguments/block-sizes.ts'
import type { ListFlag } from '../../arguments/load-command.ts'
import type { LoadOp, Phase } from '../../arguments/load-values.ts'
import { timeText } from '../../arguments/timed-command.ts'
import type { Keys } from '../own-plan.ts'
import {
  concurrenciesOf,
  directionOf,
  hasOnlyBlocks,
  hasSkew,
  isOnBlocks,
  isRandom,
  type LoadLine,
  listsOf,
  makes,
  opsIn,
  readsData,
  runsOnce,
  runsRounds,
  type Site,
  USUAL_DEPTH,
  valueSet,
  writesData,
} from './line.ts'

const USUAL_BLOCK_BYTES = { random: 4096, sequential: 2 ** 20 }
export const USUAL_DURATION_MS = 10_000
/** Without `--duration`, a phase goes on this long after its last `--during` command, so that the storage can recover from it. */
const AFTER_COMMAND_MS = 60_000

const STEP_KEYS: Readonly<Record<ListFlag, string>> = {
  size: 'size',
  blockSize: 'block_size',
  agents: 'agents',
  jobs: 'jobs',
  depth: 'depth',
  concurrency: 'concurrency',
  ioRate: 'io_rate',
}

/** One run through all phases of a line. A sweep is one pass with steps if possible, and otherwise one pass for each combination. */
export interface Pass {
  /** It has a count and a size, unless it works on a device or on existing data. Its lists become steps. */
  readonly line: LoadLine
  /** Ends the names of its stages and folders: "-4KiB-x8". */
  readonly suffix: string
  /** Only this many of the agents work. Missing if all do, or if steps say it. */
  readonly working?: number
  /** The pass has a file for each job of its largest step. Smaller steps leave files unused, because each job must use only one. */
  readonly hasSpareFiles: boolean
}

/** Returns all keys of a phase's stage, except its name and its workload. */
export function loadKeysOf(phase: Phase, pass: Pass, site: Site): Keys {
  const { line } = pass
  const ops = opsIn(phase)

  const steps = stepsOf(ops, pass, site)
  const fixedLanes = Object.entries(lanesOf(phase, pass, site)).filter(([key]) => !(key in steps))
  const during = line.during.map(({ atMs, text }) => ({ at: timeText(atMs), command: 'sh', args: ['-c', text] }))

  // As fio's `invalidate`, which is on by default.
  const dropsCache = usesPageCache(site) && ops.some(readsData)
  const overwritesFiles = line.existing && site.kind === 'files' && ops.some(writesData)
  return {
    ...endOf(phase, pass, site),
    ...Object.fromEntries(fixedLanes),
    ...rateOf(line, site),
    ...(Object.keys(steps).length > 0 && { steps }),
    ...(dropsCache && { cache: 'drop' }),
    ...(line.beforeEach !== null && { before: [{ command: 'sh', args: ['-c', line.beforeEach] }] }),
    ...(during.length > 0 && { during }),
    ...(overwritesFiles && { only_own_files: true }),
  }
}

function usesPageCache({ uris }: Site): boolean {
  return uris.some((uri) => uri.startsWith('file:'))
}

function stepsOf(ops: readonly LoadOp[], { line, working }: Pass, site: Site): Keys {
  const hasBlocks = ops.some((op) => blocksOf(op, line, site).length > 0)
  const lists = listsOf(line).filter((flag) => flag !== 'blockSize' || hasBlocks)
  return {
    ...Object.fromEntries(lists.map((flag) => [STEP_KEYS[flag], valuesOf(flag, line, site)])),
    ...(working !== undefined && { agents: [working] }),
  }
}

/** Returns at most two of `jobs`, `depth` and `concurrency`, which is their product. Each has the first value of its list. */
function lanesOf(phase: Phase, { line, hasSpareFiles }: Pass, site: Site): Keys {
  const { jobs, depth, concurrency, once, beside } = line
  const usual = once && opsIn(phase).every(listsNames) ? 1 : USUAL_DEPTH
  const concurrencyKey = { concurrency: concurrenciesOf(line)?.[0] ?? usual }

  // Only reads and writes of blocks in files have jobs. The neighbour counts too, because a phase must be the same load without it.
  const canHaveJobs = site.kind !== 'objects' && [phase, beside?.phase ?? []].every(hasOnlyBlocks)
  if (!canHaveJobs) return concurrencyKey

  const filesKey = hasSpareFiles && { files_per_job: 1 }
  if (jobs !== null) {
    // If steps change one factor, the other one must stay fixed, and not their product.
    const sweepsFactor = concurrency === null && (jobs.length > 1 || (depth?.length ?? 0) > 1)
    return { jobs: jobs[0], ...(sweepsFactor ? { depth: depth?.[0] ?? 1 } : concurrencyKey), ...filesKey }
  }
  if (depth !== null) return { depth: depth[0], ...(concurrency === null ? { jobs: 1, ...filesKey } : concurrencyKey) }

  if (usesPageCache(site) || hasSkew(line)) return concurrencyKey
  return { ...concurrencyKey, jobs: hasSpareFiles ? 1 : 'auto', ...filesKey }
}

/** Returns the type of a phase's stage, and what ends it: a time, a number of operations (`expected_tasks`), or of passes (`epochs`). */
function endOf(phase: Phase, pass: Pass, site: Site): Keys {
  const { line } = pass
  const { duration, warmup, repeat } = line
  const repeated = repeat !== null && repeat > 1 && { repeat }

  if (!runsOnce(phase, line)) {
    // The rounds of `until_steady` have a length of their own, so only repeats after them need the usual duration.
    const ms = duration ?? (runsRounds(line) && !repeated ? null : usualDurationOf(line))
    const time = ms !== null && { duration: durationText(ms) }
    return { type: 'execute', ...time, ...(warmup && { warmup_period: durationText(warmup) }), ...repeated }
  }

  const ops = opsIn(phase)
  const limit = duration !== null && { max_duration: durationText(duration) }
  // The targets divide the tasks of a stage.
  const targets = site.places.length
  if (ops.every(makes)) {
    // --count is a number of objects, and each of their versions is an operation. The plan's check refuses a wrong value.
    const versions = Math.max(1, Math.floor(Number(valueSet(line, 'versions'))) || 1)
    return { type: 'hybrid', expected_tasks: countOfAgent(pass, site) * versions * targets, ...limit, ...repeated }
  }

  // One listing goes through all objects.
  if (ops.every(listsNames)) return { type: 'hybrid', expected_tasks: targets, ...limit, ...repeated }
  return { type: 'execute', epochs: repeat ?? 1, ...limit }
}

/** Returns how long a timed phase runs without `--duration`. */
export function usualDurationOf({ during }: LoadLine): number {
  return during.length === 0 ? USUAL_DURATION_MS : Math.max(...during.map(({ atMs }) => atMs)) + AFTER_COMMAND_MS
}

/** Returns each working agent's share of `--count`. */
export function countOfAgent({ line, working }: Pass, { agents }: Site): number {
  return Math.ceil((line.count ?? 0) / (working ?? agents))
}

/** No key without a rate, or if steps set it. */
function rateOf(line: LoadLine, site: Site): Keys {
  const [rate, ...others] = valuesOf('ioRate', line, site)
  if (rate === undefined || others.length > 0) return {}
  return { io_rate: typeof rate === 'string' ? { throughput: rate } : { iops: rate, distribution: 'fixed' } }
}

/** Returns the values of a flag as a plan takes them. A plan's rate is for all targets together. */
export function valuesOf(flag: ListFlag, line: LoadLine, { places }: Site): readonly (string | number)[] {
  if (flag === 'ioRate') return line.ioRate?.map((rate) => multiplied(rate, places.length)) ?? []
  if (flag === 'size' || flag === 'blockSize') return line[flag]?.map(blockSizeText) ?? []
  return line[flag] ?? []
}

function multiplied(rate: number | string, factor: number): number | string {
  if (typeof rate === 'number') return rate * factor

  const { amount = 0, unit = '' } = parseByteRate(rate) ?? {}
  return `${Number((amount * factor).toPrecision(15))}${unit}`
}

/** Returns the sizes of the operation's blocks, or of the system calls of a put or a get. Empty if it has neither. */
export function blocksOf(op: LoadOp, { blockSize, size }: LoadLine, { kind }: Site): readonly BlockShare[] {
  const given = blockSize?.[0] === undefined ? [] : sizesFor(blockSize[0], directionOf(op))
  if (!isOnBlocks(op)) return (op === 'put' || op === 'get') && kind === 'files' ? given : []

  const usual = Math.min(USUAL_BLOCK_BYTES[patternOf(op)], ...(size ?? []))
  return given.length > 0 ? given : [{ bytes: usual, weight: 1 }]
}

export function patternOf(op: LoadOp): 'random' | 'sequential' {
  return isRandom(op) ? 'random' : 'sequential'
}
