/** Says if the jobs of a workload ended at clearly different times. The rate of the stage then counts a time in which only some worked. */

import { clip } from '../../../shared/width.ts'
import { jobsFault } from '../../../work/lanes/job-positions.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { JobEnds } from '../../../work/results/depth-causes.ts'
import { isUnderWay } from '../../../work/results/editions.ts'
import type { ExecuteWork, StageResult } from '../../../work/types.ts'
import { type Board, HEAD } from '../../lanes/counters/board.ts'
import type { LaneAssignment } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { filesOfJob } from '../../lanes/load/job-files.ts'
import { describeWorkload } from '../../lanes/load/workload-load.ts'
import { headSum, laneUsageOf, totalsOf } from './gauge.ts'

/** A time or a rate is clearly lower than another one below this share of it. */
const CLEARLY_LESS = 0.75
/** A shorter gap between two ends may come from the scheduler, ms. */
const GAP_MS_MIN = 500
/** A report has room for 1,000 characters in a value. */
const PATH_COLUMNS_MAX = 450

/** What one job has done. Its times are by the engine's clock, ms. */
interface EndedJob {
  /** Of its first lane. */
  readonly assignment: LaneAssignment
  readonly boards: readonly Board[]
  readonly ops: number
  readonly measuredAt: number
  readonly endedAt: number
}

type Lanes = Pick<Launched, 'job' | 'assignments' | 'boards'>

/** Returns a note for each load whose first job ran out of work long before its last one ended. Only a final result has them. */
export function jobEndNotes(work: ExecuteWork, lanes: Lanes, result: StageResult): AgentCause[] {
  // Without jobs, each lane has its own blocks in an epoch.
  const ownsFiles = work.jobs !== undefined || (work.isEpoch === true && work.ops.every((op) => jobsFault(op) === null))
  if (!ownsFiles || work.pace !== undefined || isUnderWay(result) || result.status !== 'ok') return []

  // Jobs with other operations or block sizes aren't expected to end together.
  const loadOf = ({ assignment }: EndedJob): string =>
    JSON.stringify(assignment.ops.map((at) => [work.ops[at]?.op, work.ops[at]?.blockBytes, work.ops[at]?.order]))

  return [...Map.groupBy(jobsIn(lanes), loadOf).values()].flatMap((jobs) => noteOn(jobs, work, lanes) ?? [])
}

/** The jobs that had work, in the order of their ends. */
function jobsIn({ assignments, boards: all }: Lanes): EndedJob[] {
  const jobs = assignments.flatMap((assignment, at) => {
    if (assignment.inJob.lane !== 0) return []

    const boards = all.slice(at, at + assignment.inJob.depth)
    const measuredAt = Math.min(...timesIn(boards, HEAD.MEASURED_AT))
    const endedAt = Math.max(...timesIn(boards, HEAD.ENDED_AT))
    return { assignment, boards, ops: totalsOf(boards).ops, measuredAt, endedAt }
  })
  return jobs.filter(({ ops }) => ops > 0).sort((a, b) => a.endedAt - b.endedAt)
}

function timesIn(boards: readonly Board[], position: number): number[] {
  return boards.map(({ head }) => head[position] ?? 0)
}

function noteOn(jobs: readonly EndedJob[], work: ExecuteWork, lanes: Lanes): AgentCause | null {
  const [first, last] = [jobs[0], jobs.at(-1)]
  if (first === undefined || last === undefined || headSum(first.boards, HEAD.RAN_OUT) === 0) return null

  const measuredAt = Math.min(...jobs.map((job) => job.measuredAt))
  const [firstMs, lastMs] = [first.endedAt - measuredAt, last.endedAt - measuredAt]
  if (firstMs >= CLEARLY_LESS * lastMs || lastMs - firstMs < GAP_MS_MIN) return null

  const rateOf = ({ ops, endedAt }: EndedJob): number => ops / (endedAt - measuredAt)
  // A job with more or larger files ends later too. It is only called slow if it did fewer operations per second.
  const isSlower = rateOf(last) < CLEARLY_LESS * rateOf(first)

  const values: JobEnds = {
    unit: work.jobs === undefined ? 'lane' : 'job',
    count: jobs.length,
    firstSeconds: Math.round(firstMs) / 1000,
    lastSeconds: Math.round(lastMs) / 1000,
    reason: isSlower ? 'slower' : 'more work',
    ...filesOf(last, work, lanes),
    ...rateOfAll(jobs, measuredAt, lanes),
  }
  return causeOf('JOBS_ENDED_APART', values)
}

/** The entries of a mix usually have the same files, so the first one stands for all. */
function filesOf({ assignment }: EndedJob, work: ExecuteWork, { job }: Lanes): Pick<JobEnds, 'file' | 'files'> {
  const entries = describeWorkload(job, work).filter((_, at) => assignment.ops.includes(at))
  const all = entries.flatMap((entry) => filesOfJob(entry, assignment.inJob) ?? [])
  const [own] = all
  if (own === undefined) return {}

  const [first, last] = [clip(own.first, PATH_COLUMNS_MAX), clip(own.last, PATH_COLUMNS_MAX)]
  const others = all.some((one) => one.first !== own.first || one.last !== own.last) ? ', among others' : ''
  if (own.first === own.last) return others === '' ? { file: first } : { files: first + others }
  return { files: `${first} ${own.hasMore ? 'to' : 'and'} ${last}${others}` }
}

/** Each lane has noted its counts when the stage's first lane ended. Empty if that was too early for a rate. */
function rateOfAll(
  jobs: readonly EndedJob[],
  measuredAt: number,
  lanes: Lanes,
): Pick<JobEnds, 'opsPerSecond' | 'bytesPerSecond'> {
  const boards = jobs.flatMap((job) => job.boards)
  const ms = Math.min(...timesIn(lanes.boards, HEAD.ENDED_AT)) - measuredAt
  const { ops, bytes } = laneUsageOf(boards, ms / 1000).firstDone
  // The writes of the other jobs were still in a cache then.
  const awaitsSync = Math.max(...timesIn(boards, HEAD.SYNC_MS)) > (1 - CLEARLY_LESS) * ms
  if (ms <= 0 || ops < boards.length || awaitsSync) return {}

  const perSecond = (count: number): number => Number(((1000 * count) / ms).toPrecision(4))
  return { opsPerSecond: perSecond(ops), bytesPerSecond: perSecond(bytes) }
}
