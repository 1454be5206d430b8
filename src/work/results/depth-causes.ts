/** Notes below a row whose storage didn't get the depth that the plan names. Pure. */

import { formatRate, formatSeconds, formatThroughput } from '../../shared/format.ts'

const ofDepth = { severity: 'note', shown: 'as_answer' } as const

/** The values of JOBS_ENDED_APART. */
export type JobEnds = {
  /** Buffered I/O has no jobs, but each lane has its own files. */
  readonly unit: 'job' | 'lane'
  readonly count: number
  readonly firstSeconds: number
  readonly lastSeconds: number
  /** Why the last one took longer. */
  readonly reason: 'slower' | 'more work'
  /** Its only file, or else the names of its files. Both are missing if all jobs use all files. */
  readonly file?: string
  readonly files?: string
  /** While all were working. Missing if that time was too short. */
  readonly opsPerSecond?: number
  readonly bytesPerSecond?: number
}

/** The values may come from a damaged report, so each is made a number first. */
function describeJobEnds(ends: JobEnds): { ends: string; rate: string; last: string } {
  const { firstSeconds, lastSeconds, opsPerSecond, bytesPerSecond = 0 } = ends
  const throughput = formatThroughput(Number(bytesPerSecond) / 2 ** 20)
  return {
    ends: `from ${formatSeconds(Number(firstSeconds))} to ${formatSeconds(Number(lastSeconds))}`,
    rate:
      opsPerSecond === undefined
        ? 'the rate while all were working is unknown'
        : `while all were working, they reached ${formatRate(Number(opsPerSecond))} ops/s (${throughput})`,
    last: describeLastJob(ends),
  }
}

function describeLastJob({ unit, reason, file, files = file }: JobEnds): string {
  if (files === undefined) return ''
  if (reason === 'more work') return `; the last ${unit} had more work: ${files}`
  return file === undefined ? `; the slowest ${unit} had ${files}` : `; the slowest file was ${file}`
}

export const DEPTH_CAUSES = {
  // It has the value `limit: 'jobs'` if there is evidence that the threads of the jobs were the limit.
  DEPTH_NOT_REACHED: {
    ...ofDepth,
    when: 'On average, only {reached} of {lanes} operations were in flight',
    text: 'the depth was not reached: only {reached} of {lanes} operations were in flight on average',
  },
  JOBS_ENDED_APART: {
    ...ofDepth,
    when: 'The jobs of an agent [ended at clearly different times](../guide/load.md#jobs-that-end-at-different-times), so the rate counts a time in which only some worked',
    text: '{count:} {unit}s ended at different times, {ends}; {rate}{last}',
    phrases: describeJobEnds,
    merge: { same: [], worstBy: 'lastSeconds' },
  },
  LANES_ENDED_EARLY: {
    ...ofDepth,
    explainedBy: ['JOBS_ENDED_APART'],
    when: 'Some lanes ran out of work early, so only {reached} of {lanes} operations were in flight on average',
    text: 'some lanes ran out of work early: only {reached} of {lanes} operations were in flight on average; a longer stage may be faster',
  },
  DEPTH_BY_THREADS: {
    ...ofDepth,
    when: 'The storage may have seen a lower queue depth, because neither Linux AIO nor io_uring was available',
    text: 'the depth may not have reached the storage: this agent could use neither Linux AIO nor io_uring',
  },
  DEPTH_INTO_CACHE: {
    ...ofDepth,
    when: 'Operations went through the page cache, so the storage may have seen a different queue depth',
    text: 'the depth went to the page cache, so the storage may have seen another; it gets this depth with direct I/O',
  },
} as const
