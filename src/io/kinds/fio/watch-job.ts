/** Watches whether the load of a fio job reaches the storage, and whether fio has the CPU time that it needs. */

import path from 'node:path'
import { z } from 'zod'
import { orElse } from '../../../shared/io-errors.ts'
import { isOn, type JobSection, optionOf, verifies, writes } from '../../../work/kinds/fio/job-file.ts'
import { numberOf, numbersOf } from '../../../work/kinds/fio/values.ts'
import { RATE_SHARE_MIN } from '../../../work/rates.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import type { WriteMode } from '../../../work/results/evidence.ts'
import type { CacheEvidence, OpStats, StageResult } from '../../../work/types.ts'
import {
  type CacheEvidenceWatch,
  type LoadPath,
  SAMPLES_MAX,
  watchCacheEvidence,
} from '../../engine/meters/cache-evidence.ts'
import { busyPercent, cpuLimits, withWait } from '../../engine/meters/warnings.ts'
import type { MissingMounts } from '../../engine/targets/missing-mounts.ts'
import { jobsOf, namesDevice, type PlacedJob } from './paths.ts'

/**
 * Returns the block devices that a fio job uses, and the folders of its files, each once. A section without any adds nothing: it uses no
 * storage, or reaches it without the kernel's file systems.
 */
export function placesOf({ sections }: PlacedJob): string[] {
  const placeOf = (file: string): string => (namesDevice(file) ? file : path.dirname(file))
  return [...new Set(sections.flatMap(({ files, folders }) => (files.length > 0 ? files.map(placeOf) : folders)))]
}

/**
 * Starts to watch whether a fio job's load reaches the storage, and whether fio has enough CPU time. The returned watch adds that evidence
 * to a result that has `traffic` and `room`. `isDropped`: the files were dropped from the cache before. Call it when the job waits at the
 * gate.
 */
export function watchJob(job: PlacedJob, isDropped: boolean, mounts: MissingMounts): CacheEvidenceWatch {
  const sections = job.sections.filter((one) => !/^(null|cpp_null|cpuio|exec)$/.test(optionOf(one, 'ioengine') ?? ''))
  const readers = sections.filter((one) => !/^(rand)?(write|trim|trimwrite)(:|$)/.test(optionOf(one, 'rw') ?? 'read'))
  const load: LoadPath = {
    on: sections.length === 0 ? 'nothing' : 'files',
    uris: placesOf(job).map((place) => `file://${place}`),
    reads: [...readers, ...sections.filter(verifies)].every(isDirect) ? 'direct' : isDropped ? 'dropped' : 'cached',
    syncs: syncsOf(sections.filter(writes)),
    writes: sections.filter(writes).map(writeModeOf),
    samples: [...new Set(readers.flatMap(({ files }) => files.slice(0, SAMPLES_MAX)))].slice(0, 4 * SAMPLES_MAX),
  }
  const evidence = watchCacheEvidence(load, mounts)
  const withLimits = (measured: StageResult): StageResult => {
    const result = withWait(measured, waitOfRate(job.sections, measured.stats))
    const busy = busyPercent(result, busiestThread(sections, result.fioJson))
    return withCauses(result, [...cpuLimits(result), busy && causeOf('FIO_THREAD_BUSY', busy)])
  }
  return {
    soFar: (result) => withLimits(evidence.soFar(result)),
    finish: async (result) => withLimits(await evidence.finish(result)),
  }
}

/** Tells whether a fio section uses direct I/O. */
export const isDirect = (section: JobSection): boolean =>
  isOn(section, 'direct') || optionOf(section, 'buffered') === '0'

function writeModeOf(section: JobSection): WriteMode {
  return { isDirect: isDirect(section), sync: syncOf(section) }
}

function syncOf(section: JobSection): WriteMode['sync'] {
  if (isOn(section, 'sync') && optionOf(section, 'sync') !== 'none') return 'each'
  if (['fsync', 'fdatasync'].some((name) => optionOf(section, name) === '1')) return 'each'
  return ['fsync', 'fdatasync', 'end_fsync', 'fsync_on_close'].some((name) => isOn(section, name)) ? 'later' : 'never'
}

/**
 * Says whether the writes of these fio sections get past the page cache: `each` if every write is direct or synced, `none` if no section is
 * direct or ever syncs, else `some`.
 */
export function syncsOf(writers: readonly JobSection[]): CacheEvidence['syncs'] {
  const modes = writers.map(writeModeOf)
  if (modes.every((mode) => !mode.isDirect && mode.sync === 'never')) return 'none'
  return modes.every((mode) => mode.isDirect || mode.sync === 'each') ? 'each' : 'some'
}

/**
 * Returns a bound for how late operations at a fixed rate began, in ms. That is the longest latency, because fio doesn't say how late they
 * began. Null unless every section has reached a fixed rate.
 */
export function waitOfRate(sections: readonly JobSection[], stats: readonly OpStats[]): number | null {
  const transfers = stats.filter(({ op }) => op !== 'sync')
  const isReached = ({ op, job, count, bytes, seconds = 0 }: OpStats): boolean => {
    const section = sections.find(({ name }) => name === job)
    if (section === undefined) return false
    const reaches = (name: string, done: number): boolean => {
      const rate = numbersOf(section, name).at(['read', 'write', 'trim'].indexOf(op)) ?? 0
      return rate > 0 && done >= RATE_SHARE_MIN * rate * jobsOf(section) * seconds
    }
    return reaches('rate_iops', count) || reaches('rate', bytes)
  }
  if (transfers.length === 0 || !transfers.every(isReached)) return null
  return Math.max(...transfers.map(({ maxNs = Number.MAX_SAFE_INTEGER }) => maxNs)) / 1e6
}

const cpuOfJobs = z.object({
  jobs: z.array(z.object({ jobname: z.string(), usr_cpu: z.number(), sys_cpu: z.number() })),
})

/**
 * Returns the highest CPU use, 0..1, of the fio threads that keep several operations in flight. Threads that poll are always busy, and
 * don't count. `json`: fio's report.
 */
export function busiestThread(sections: readonly JobSection[], json = ''): number {
  const sharing = sections.filter(
    (one) =>
      (numberOf(one, 'iodepth') ?? 1) > 1 &&
      /aio|uring/.test(optionOf(one, 'ioengine') ?? '') &&
      !['hipri', 'sqthread_poll', 'userspace_reap', 'thinktime', 'rate', 'rate_iops'].some((name) => isOn(one, name)),
  )
  const jobs = sharing.length === 0 ? [] : orElse(() => cpuOfJobs.parse(JSON.parse(json)).jobs, [])
  const own = jobs.filter(({ jobname }) => sharing.some(({ name }) => name === jobname))
  return Math.max(0, ...own.map(({ usr_cpu, sys_cpu }) => (usr_cpu + sys_cpu) / 100))
}
