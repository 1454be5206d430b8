/** The check `reached_storage`: reads came from the storage, and synced writes went there. Pure. */

import { kindOf, type MissingMount, REACHED_MIN, type Reach, supports, transferOf } from '../../../io/mod.ts'
import { type Claim, diagnose, type StageDiagnostic, type StageSummary } from '../../model/mod.ts'
import { formatBytes, formatPercent, plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { type Agent, judgeAgents, type Ruling } from './by-agent.ts'
import type { Checked } from './iteration.ts'

/** Below this share, a few operations at the edge of the measured time can't explain what the devices lack. */
const CLEARLY_LESS = 0.5
/** With fewer reads, they can. */
const READS_MIN = 100

/** File systems that keep their traffic from the kernel's counters: why, and how to get an answer. */
const HIDDEN: readonly (readonly [RegExp, string, string])[] = [
  [
    /^(fuse|virtiofs|9p)/,
    'a FUSE or shared-folder mount hides that, and its program may have a cache of its own',
    "Turn that program's cache off, and compare with the counters of the storage",
  ],
  [/^overlay$/, "the container's own file system hides its disk", 'Measure a mounted volume'],
  [
    /^(zfs|gpfs)$/,
    'this file system has a cache of its own',
    'Use more data than the host has memory, and compare with the counters of the storage',
  ],
]

export function reachedStorage(iteration: Checked): Claim[] {
  const { result, targets } = iteration
  return judgeAgents('reached_storage', iteration, (agent) => {
    const ruling = agent.reach === undefined ? withoutReach(result, targets) : withReach(result, agent, agent.reach)
    return ruling === null ? [] : [ruling]
  })
}

/** The warnings about the page cache, for iterations that are measured. The check names other causes. */
export function memoryDiagnostics({ fromDevice, toDevice, agents }: StageSummary): StageDiagnostic[] {
  const isCache = agents.some(
    ({ reach, ops }) =>
      ops.length > 0 && (reach === undefined || (reach.reads !== 'direct' && reach.hollowFile === null)),
  )
  const shares = [
    ['READ_FROM_MEMORY', isCache ? fromDevice : null],
    ['WRITTEN_TO_MEMORY', toDevice],
  ] as const
  return shares.flatMap(([code, share]) =>
    share === null || share >= REACHED_MIN ? [] : [diagnose(code, { percent: Math.round(100 * share) })],
  )
}

const bytesOf = ({ ops }: Pick<Agent, 'ops'>, group: 'get' | 'put'): number =>
  sum(ops, ({ op, bytes }) => (transferOf(op) === group ? bytes : 0))

function withReach(stage: StageSummary, agent: Agent, reach: Reach): Ruling | null {
  const { on, inMemory, missingMount } = reach
  if (on === 'nothing') return null
  if (on === 'objects') return answered(stage)
  if (missingMount !== null && missingMount.sign !== 'empty') return broken(describeMissing(missingMount))
  if (inMemory !== null) {
    return broken(
      `${inMemory.folder} is in memory (${inMemory.fileSystem}), so no storage was measured. Choose a target on the storage`,
    )
  }
  const parts = [
    bytesOf(agent, 'get') > 0 ? ofReads(stage, agent, reach) : null,
    bytesOf(agent, 'put') > 0 && reach.syncs !== 'none' ? ofWrites(stage, reach) : null,
    missingMount &&
      unchecked(
        'the right storage was measured',
        `${missingMount.folder} was an empty folder on the root file system`,
        'Make sure that no mount is missing there',
      ),
  ].filter((part) => part !== null)
  const faults = parts.filter(({ result }) => result === 'broken')
  const worst =
    faults.find(({ verdict }) => verdict === undefined) ??
    faults[0] ??
    parts.find(({ result }) => result === 'unchecked')
  if (worst !== undefined || parts.length === 0) return worst ?? null
  return { result: 'held', text: parts.map(({ text }) => text).join('. ') }
}

/** Paceline keeps no objects, so each one comes from the server. */
function answered({ ops }: StageSummary): Ruling {
  const count = sum(ops, (one) => one.count)
  return {
    result: 'held',
    text: `The server itself answered all ${plural(count, 'operation')}. Its caches count as part of the storage`,
  }
}

function describeMissing({ sign, folder, mountPoint }: MissingMount): string {
  return sign === 'fstab'
    ? `/etc/fstab lists ${mountPoint}, but it isn't mounted, so the file system above it was measured. Mount it`
    : `${folder} had to be created on the root file system, so a mount may be missing at ${mountPoint}. Mount the storage, or create the folder yourself if you mean the root file system`
}

function ofReads(stage: StageSummary, agent: Agent, reach: Reach): Ruling {
  const { fromDevice: share, diagnostics, ops } = stage
  const isAsked = reach.reads === 'cached'
  const only = share === null ? '' : `Only ${formatPercent(share)} of the data read came from the storage. `
  if (share !== null && share >= REACHED_MIN) {
    return {
      result: 'held',
      text: `The storage delivered ${formatPercent(share)} of the ${formatBytes(bytesOf(stage, 'get'))} read`,
    }
  }
  if (reach.hollowFile !== null) {
    const why = `Files such as ${reach.hollowFile} have holes: blocks that were never written, which read as zeros`
    return broken(`${only}${why}. Write the files first; "fill: none" and fallocate don't`, isAsked)
  }
  const own = (code: string) => diagnostics.find((one) => one.code === code && one.agents.includes(agent.name))
  const compressed = own('DIRECT_FROM_CACHE')
  if (compressed !== undefined) {
    return broken(
      `Only ${compressed.values.percent} % of the data read came from the storage: btrfs serves compressed files from the page cache. ${compressed.advice}`,
    )
  }
  if (share === null) return hidden('reads came from the storage', reach)
  if (share >= CLEARLY_LESS && sum(ops, ({ op, count }) => (transferOf(op) === 'get' ? count : 0)) < READS_MIN) {
    return unchecked('reads came from the storage', 'there were too few of them', 'Make the stage longer')
  }
  if (reach.reads === 'direct') {
    return broken(
      `${only}Direct I/O bypasses the cache, so the other blocks were probably never written, or the file system ignores direct I/O. Write the files first, and check the mount options`,
    )
  }
  const advice = isAsked
    ? 'To measure the storage, use direct I/O or "cache: drop"'
    : '"cache: drop" only helps the first read of each block: use direct I/O, or more data'
  return broken(`${only}The rest came from the page cache. ${advice}`, isAsked)
}

function ofWrites(stage: StageSummary, reach: Reach): Ruling {
  const [share, claim] = [stage.toDevice, 'synced writes reached the storage']
  if (share === null) return hidden(claim, reach)
  const received = `${formatPercent(share)} of the ${formatBytes(bytesOf(stage, 'put'))} written`
  if (share >= REACHED_MIN) return { result: 'held', text: `The storage received ${received}` }
  // The page cache merges writes to the same block until a sync, so less may arrive although every sync worked.
  if (reach.syncs === 'some' || share >= CLEARLY_LESS) {
    return unchecked(
      claim,
      `the storage received ${received}, and the page cache may have merged or kept the rest`,
      'Use direct I/O',
    )
  }
  return broken(
    `The storage received only ${received}, although each write was direct or synced. Check whether the mount ignores syncs, or compresses the data`,
  )
}

function hidden(claim: string, { fileSystems }: Reach): Ruling {
  const known = HIDDEN.find(([name]) => fileSystems.some((one) => name.test(one)))
  if (known !== undefined) return unchecked(claim, known[1], known[2])
  const which = fileSystems.length === 0 ? 'this target' : fileSystems.join(' and ')
  return unchecked(
    claim,
    `an agent found no counters of the kernel for ${which}`,
    'Compare with the counters of the storage',
  )
}

/** Results of older releases and of commands. Their shares can break the claim, but don't show a missing mount. */
function withoutReach(stage: StageSummary, targets: readonly string[]): Ruling | null {
  const kinds = new Set(targets.map(kindOf))
  if (kinds.size === 1 && kinds.has('nothing')) return null
  if (kinds.size === 1 && kinds.has('objects') && stage.firstByte.length > 0) return answered(stage)
  if (stage.fromDevice !== null && stage.fromDevice < REACHED_MIN) {
    const isAsked = targets.length === 0 || targets.some((uri) => supports(uri, 'pageCache'))
    const cause = isAsked ? 'The rest came from the page cache' : 'The other blocks were probably never written'
    return broken(`Only ${formatPercent(stage.fromDevice)} of the data read came from the storage. ${cause}`, isAsked)
  }
  return unchecked(
    'the load reached the storage',
    "these results come from a command or an older release, and don't say where the load went",
    'Measure again with a workload',
  )
}

/** `isAsked`: the plan asks for the cache, so the run passes. */
function broken(text: string, isAsked = false): Ruling {
  return { result: 'broken', text, ...(isAsked && { verdict: 'passed' }) }
}

function unchecked(claim: string, why: string, advice: string): Ruling {
  return { result: 'unchecked', text: `It is unknown whether ${claim}, because ${why}. ${advice}` }
}
