/** The check `reached_storage`: reads came from the storage, and synced writes went there. On NFS and SMB, so did operations on names. Pure. */

import { type Cause, causeOf, resultOf, type StageSummary, weightOf } from '../../criteria/mod.ts'
import { fileProtocolOf, fileSystemKind } from '../../shared/file-systems.ts'
import { sum } from '../../shared/numbers.ts'
import { kindOf, supports } from '../../shared/schemes.ts'
import { traitsOf, transferOf } from '../../work/operations.ts'
import { CACHEABLE_OPS, type CacheEvidence, REACHED_MIN } from '../../work/results/evidence.ts'
import { mostToDevice, RESULT_BYTES_PER_SECOND } from '../figures/device-shares.ts'
import { type Agent, judgeAgents } from './by-agent.ts'
import type { Checked } from './iteration.ts'

/** Below this share, a few operations at the edge of the measured time can't explain what the devices lack. */
const CLEARLY_LESS = 0.5
/** With fewer reads, they can. */
const READS_MIN = 100

/**
 * Returns the causes of the check `reached_storage`: for each agent of a measured iteration, whether its operations reached the storage, or
 * a cache answered them.
 */
export function reachedStorage(iteration: Checked): Cause[] {
  const { result } = iteration
  return judgeAgents('reached_storage', iteration, (agent) =>
    agent.reach === undefined ? withoutEvidence(iteration) : withEvidence(result, agent, agent.reach),
  )
}

/**
 * Returns the warnings that a measured iteration's reads came from the page cache, or that its writes stayed there. The check
 * `reached_storage` names other causes.
 */
export function memoryCauses(stage: StageSummary): Cause[] {
  const { fromDevice, agents } = stage
  const isCache = agents.some(
    ({ reach: evidence, ops }) =>
      ops.length > 0 && (evidence === undefined || (evidence.reads !== 'direct' && evidence.hollowFile === null)),
  )
  const shares = [
    ['READ_FROM_MEMORY', isCache ? fromDevice : null],
    ['WRITTEN_TO_MEMORY', mostToDevice(stage)],
  ] as const
  return shares.flatMap(([code, share]) =>
    share === null || share >= REACHED_MIN ? [] : [causeOf(code, { percent: Math.round(100 * share) })],
  )
}

const bytesOf = ({ ops }: Pick<Agent, 'ops'>, group: 'get' | 'put'): number =>
  sum(ops, ({ op, bytes }) => (transferOf(op) === group ? bytes : 0))

const countOf = ({ ops }: Pick<Agent, 'ops'>, op: string): number => sum(ops, (one) => (one.op === op ? one.count : 0))

/** Tells whether any of an agent's targets is on NFS or SMB. */
export const isOnFileServer = ({ fileSystems }: CacheEvidence): boolean =>
  fileSystems.some((one) => fileProtocolOf(one) !== null)

function withEvidence(stage: StageSummary, agent: Agent, evidence: CacheEvidence): Cause[] {
  const { on, inMemory, missingMount } = evidence
  if (on === 'nothing') return []
  if (on === 'objects') return [answered(stage)]
  if (missingMount !== null && missingMount.sign !== 'empty') {
    const { sign, folder, mountPoint } = missingMount
    return [causeOf(sign === 'fstab' ? 'NOT_MOUNTED' : 'CREATED_ON_ROOT', { folder, mountPoint })]
  }
  if (inMemory !== null) return [causeOf('TARGET_IN_MEMORY', inMemory)]
  const parts = [
    bytesOf(agent, 'get') > 0 ? ofReads(stage, agent, evidence) : null,
    bytesOf(agent, 'put') > 0 && evidence.syncs !== 'none' ? ofWrites(stage, evidence) : null,
    ...CACHEABLE_OPS.map((op) => (countOf(agent, op) > 0 ? ofNames(stage, op, evidence) : null)),
    missingMount && causeOf('EMPTY_ON_ROOT', { folder: missingMount.folder }),
  ].filter((part) => part !== null)
  const faults = parts.filter((one) => resultOf(one) === 'broken')
  const worst =
    faults.find((one) => weightOf(one) !== 'passed') ?? faults[0] ?? parts.find((one) => resultOf(one) === 'unchecked')
  return worst === undefined ? parts : [worst]
}

/** Paceline keeps no objects, so each one comes from the server. */
function answered({ ops }: StageSummary): Cause {
  return causeOf('SERVER_ANSWERED', { count: sum(ops, (one) => one.count) })
}

function ofReads(stage: StageSummary, agent: Agent, evidence: CacheEvidence): Cause {
  const { fromDevice: share, causes } = stage
  const isAsked = evidence.reads === 'cached'
  const percent = Math.round(100 * (share ?? 0))
  const isDelivered = share !== null && share >= REACHED_MIN
  // A file server sends the zeros of a hole like other data, but its disks do nothing.
  const countsHoles = evidence.fileSystems.some((type) => fileSystemKind(type).counters !== undefined)
  if (evidence.hollowFile !== null && (!isDelivered || countsHoles)) {
    const values = { percent: share === null || isDelivered ? undefined : percent, file: evidence.hollowFile }
    return causeOf(isAsked ? 'HOLES_CACHED' : 'HOLES_READ', values)
  }
  // Only a process that reaches the end of the stage searches its files.
  const isUnsearched = agent.partial && agent.processes?.some(({ mayHaveReadHoles }) => mayHaveReadHoles)
  if (isDelivered && isUnsearched && countsHoles) return causeOf('HOLES_UNKNOWN', {})
  const fileSystem = evidence.fileSystems.find((type) => mayCountBufferHits(type, agent, evidence))
  if (isDelivered && fileSystem !== undefined) return causeOf('BUFFER_HITS_COUNTED', { fileSystem })
  if (isDelivered) return causeOf('READS_DELIVERED', { percent, bytes: bytesOf(stage, 'get') })
  const compressed = causes.find(({ code, agents }) => code === 'DIRECT_FROM_CACHE' && agents.includes(agent.name))
  if (compressed !== undefined) return causeOf('COMPRESSED_CACHED', { percent: Number(compressed.values.percent) })
  if (share === null) return hidden('get', evidence)

  if (share >= CLEARLY_LESS && areReadsTooFew(stage, share, isAsked)) return causeOf('TOO_FEW_READS', {})

  if (evidence.reads === 'direct') return causeOf('DIRECT_READS_SHORT', { percent })
  return causeOf(isAsked ? 'CACHE_ASKED_FOR' : 'CACHE_REFILLED', { percent })
}

/** Only blocks are read from a file that stays open. Direct reads, and those that are at least as large as the buffer, go past it. */
function mayCountBufferHits(type: string, { ops }: Agent, { reads }: CacheEvidence): boolean {
  const { countedBufferBytes = 0 } = fileSystemKind(type)
  const blocks = ops.filter(({ op }) => transferOf(op) === 'get' && traitsOf(op)?.isOnBlocks)
  return reads !== 'direct' && blocks.some(({ bytes, count }) => bytes < count * countedBufferBytes)
}

/** Null on other file systems than NFS and SMB: the kernel doesn't count their requests. */
function ofNames(stage: StageSummary, op: string, evidence: CacheEvidence): Cause | null {
  const share = stage.fromServer?.[op]
  if (share === undefined) return isOnFileServer(evidence) ? hidden('get', evidence) : null
  const values = { op, percent: Math.round(100 * share) }
  if (share >= REACHED_MIN) {
    return sharesRequests(stage, op) ? causeOf('NAME_REQUESTS_UNCLEAR', { op }) : causeOf('NAMES_ANSWERED', values)
  }
  if (share >= CLEARLY_LESS && countOf(stage, op) < READS_MIN) return causeOf('NAME_REQUESTS_UNCLEAR', { op })
  return causeOf(evidence.reads === 'cached' ? 'NAME_CACHE_ASKED_FOR' : 'NAMES_FROM_CACHE', values)
}

/** Tells whether the counters of NFS or SMB show that the operations `op` have reached the server. */
export function wereSent(op: string, stage: StageSummary): boolean {
  return (stage.fromServer?.[op] ?? 0) >= REACHED_MIN && !sharesRequests(stage, op)
}

/** Tells whether those counters show that the clients have answered most operations of an iteration themselves. */
export function wereNamesCached(stage: StageSummary): boolean {
  const cached = sum(CACHEABLE_OPS, (op) => (1 - (stage.fromServer?.[op] ?? 1)) * countOf(stage, op))
  return 2 * cached > sum(stage.ops, ({ count }) => count)
}

/** Tells whether most operations of an iteration were on names that the kernel may have cached: neither the plan nor counters rule it out. */
export function mayBeCachedNames(stage: StageSummary): boolean {
  const unproven = CACHEABLE_OPS.filter((op) => !wereSent(op, stage))
  const cacheable = sum(stage.agents, (agent) => {
    const skipsCache = (op: string): boolean => agent.touches?.some((one) => one.op === op && one.skipsCache) === true
    return agent.reach?.on === 'files' ? sum(unproven, (op) => (skipsCache(op) ? 0 : countOf(agent, op))) : 0
  })
  return 2 * cacheable > sum(stage.ops, ({ count }) => count)
}

/**
 * Tells whether the file server's count of requests for `op` may include those of the iteration's other operations. Each operation that
 * opens or looks up a name may send the same requests as a stat.
 */
function sharesRequests({ ops }: StageSummary, op: string): boolean {
  return op === 'stat' && ops.some((one) => one.op !== op && one.count > 0 && !traitsOf(one.op)?.isOnBlocks)
}

/** Whether the reads at the edge of the measured time may be all that the devices lack. */
function areReadsTooFew({ ops, agents }: StageSummary, share: number, isCacheAskedFor: boolean): boolean {
  const reads = sum(ops, ({ op, count }) => (transferOf(op) === 'get' ? count : 0))
  if (reads >= READS_MIN) return false
  if (!isCacheAskedFor) return true

  // Each lane has one read at each edge. If 2 lanes made 40 large reads, and the devices lack 16, the cache has answered some.
  const lanes = sum(agents, (agent) => agent.lanes || READS_MIN)
  return (1 - share) * reads <= 2 * lanes
}

function ofWrites(stage: StageSummary, evidence: CacheEvidence): Cause {
  const share = mostToDevice(stage)
  if (share === null) return hidden('put', evidence)

  const values = { percent: Math.round(100 * share), bytes: bytesOf(stage, 'put') }
  if (share >= REACHED_MIN) {
    return mayBeOtherWrites(stage, evidence) ? causeOf('TOO_FEW_WRITES', {}) : causeOf('WRITES_RECEIVED', values)
  }

  // The page cache merges writes to the same block until a sync, so less may arrive although every sync worked.
  if (evidence.syncs === 'some' || share >= CLEARLY_LESS) return causeOf('WRITES_MAY_BE_MERGED', values)

  return causeOf('WRITES_NOT_RECEIVED', values)
}

/**
 * The counters of a disk include result folders on it. So it seems to receive all of ten writes of 4 KiB a second, even if it ignores
 * their syncs. Before format 6, which added `writes`, result folders were quiet during a stage.
 */
function mayBeOtherWrites(stage: StageSummary, evidence: CacheEvidence): boolean {
  if (evidence.writes === undefined) return false
  return bytesOf(stage, 'put') < RESULT_BYTES_PER_SECOND * stage.agents.length * stage.seconds
}

function hidden(transfer: 'get' | 'put', { fileSystems }: CacheEvidence): Cause {
  const [code = 'NO_COUNTERS'] = fileSystems.flatMap((type) => fileSystemKind(type).hiddenBy ?? [])
  return causeOf(code, { transfer, fileSystems: fileSystems.join(', ') })
}

/** Results of older releases and of commands. Their shares can break the claim, but don't show a missing mount. */
function withoutEvidence(iteration: Checked): Cause[] {
  const { result: stage, targets } = iteration
  // With `--prepare-only`, a stage that only sets up is the measurement.
  const values = iteration.stage.metrics.length === 0 ? { isSetUp: 1 } : {}

  const kinds = new Set(targets.map(kindOf))
  if (kinds.size === 1 && kinds.has('nothing')) return []
  if (kinds.size === 1 && kinds.has('objects') && stage.firstByte.length > 0) return [answered(stage)]
  if (stage.fromDevice === null || stage.fromDevice >= REACHED_MIN) return [causeOf('REACH_NOT_REPORTED', values)]
  const isAsked = targets.length === 0 || targets.some((uri) => supports(uri, 'pageCache'))
  return [causeOf(isAsked ? 'CACHE_ASKED_FOR' : 'DIRECT_READS_SHORT', { percent: Math.round(100 * stage.fromDevice) })]
}
