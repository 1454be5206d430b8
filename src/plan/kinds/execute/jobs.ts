/** The jobs of a workload. Two of `jobs`, `depth` and `concurrency` give the third. */

import { z } from 'zod'
import { plural } from '../../../shared/format.ts'
import { supports } from '../../../shared/schemes.ts'
import { jobsFault } from '../../../work/lanes/job-positions.ts'
import { isNeighbour } from '../../../work/lanes/neighbour.ts'
import { DEPTH_MAX } from '../../../work/limits.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import { lanesMax, objectsMax } from '../../language/schema-storage.ts'
import { count, oneOf, wrongValueMessage } from '../../language/schema-values.ts'
import { asFolder, isRelative, type OpTemplate } from '../../language/storage.ts'
import type { WrittenRepeats } from '../keys.ts'
import type { Reading, Scene, Written } from '../kind.ts'

export const jobKeys = {
  jobs: z
    .union([oneOf(['auto']), count(1, DEPTH_MAX)], {
      error: ({ input }) => wrongValueMessage(`auto, or a number from 1 to ${DEPTH_MAX}`, input),
    })
    .optional()
    .describe(
      "For block reads and writes: divide each agent's lanes among this many jobs, like fio's numjobs; see load.md#jobs-and-queue-depth.",
    ),
  depth: count(1, DEPTH_MAX)
    .optional()
    .describe("For block reads and writes: the queue depth of each job, like fio's iodepth."),
  files_per_job: count(1, objectsMax)
    .optional()
    .describe('Maximum number of files that each job uses. Default: no limit.'),
}

type WrittenJobs = Written<typeof jobKeys> & WrittenRepeats & { readonly concurrency?: number | undefined }
type Key = 'jobs' | 'depth' | 'concurrency'

/** The numbers that the stage gives a key, in all its steps. */
function numbersOf(written: WrittenJobs, key: Key): number[] {
  const stepped = written.steps?.[key]
  if (stepped === undefined) return typeof written[key] === 'number' ? [written[key]] : []

  return Array.isArray(stepped) ? stepped.map(Number) : [lanesMax]
}

/**
 * Checks a stage's `jobs`, `depth` and `files_per_job` against each other, its concurrency and its workload. Reports problems to
 * `at.source`.
 */
export function checkJobs(written: WrittenJobs, ops: readonly OpTemplate[], at: Reading): void {
  const { source, keys, plan } = at
  const jobs = numbersOf(written, 'jobs')
  const depths = numbersOf(written, 'depth')
  const lanes = numbersOf(written, 'concurrency')
  const refuse = (key: string, why: string): void =>
    source.problem(at.varied.includes(key) ? [...keys, 'steps', key] : [...keys, key], `: ${why}`)

  if (written.files_per_job !== undefined) {
    const fault = jobs.length === 0 ? 'it needs a number of jobs' : filesFault(ops, source.has([...keys, 'epochs']))
    if (fault !== null) refuse('files_per_job', fault)
  }
  if (jobs.length === 0 && depths.length === 0) return

  const [fault] = ops.flatMap(({ op, path }) => {
    const uri = isRelative(path) ? asFolder(plan.target ?? '') + path : path
    return jobsFault({ ...op, uris: [uri] }) ?? []
  })
  if (fault !== undefined) refuse(jobs.length > 0 ? 'jobs' : 'depth', `${fault}. Use only concurrency`)

  if (depths.length === 0) {
    const most = lanes.length > 0 ? Math.max(...lanes) : plan.concurrency
    const wanted = Math.max(...jobs)
    if (wanted > most)
      refuse('jobs', `${wanted} jobs can't share ${plural(most, 'lane')}. Raise concurrency, or use depth`)
  } else if (written.jobs === 'auto') {
    refuse('depth', 'with jobs: auto, use concurrency')
  } else if (jobs.length > 0 && lanes.length > 0) {
    refuse('depth', 'two of jobs, depth and concurrency give the third. Leave one out')
  } else if (Math.max(...jobs) * Math.max(...depths) > DEPTH_MAX) {
    refuse('depth', `jobs times depth can be at most ${DEPTH_MAX}`)
  }

  // The steps of `concurrency: auto` are only known during the run.
  if (typeof written.steps?.concurrency === 'string') return
  const cut = depths.length === 0 ? fewerJobs(jobs, lanes) : lowerDepth(depths, lanes)
  if (cut !== null) source.refuse([], `in stage "${at.name}", ${cut}`)
}

/** Null if each step has a lane for each job, or if no step has, which is refused. */
function fewerJobs(jobs: readonly number[], lanes: readonly number[]): string | null {
  const [wanted, fewest] = [Math.max(...jobs), Math.min(...lanes)]
  if (fewest >= wanted || Math.max(...lanes) < wanted) return null
  return `each job needs a lane, so the step with concurrency ${fewest} would have ${plural(fewest, 'job')}, not ${wanted}. Leave it out, or vary depth`
}

function lowerDepth(depths: readonly number[], lanes: readonly number[]): string | null {
  for (const depth of depths) {
    const odd = lanes.find((count) => count % depth !== 0)
    if (odd !== undefined)
      return `concurrency ${odd} isn't a multiple of depth ${depth}, so some jobs would get a lower depth. Use a multiple`
  }
  return null
}

function filesFault(ops: readonly OpTemplate[], hasEpochs: boolean): string | null {
  // Later stages count on such an epoch having filled all its files.
  if (hasEpochs && ops.some(({ op }) => op.op === 'write')) return 'an epoch of writes goes through all files'

  const isShared = ops.some(({ op }) => op.skew !== undefined || op.order === 'interleaved' || op.blocks !== undefined)
  return isShared ? 'with skew, interleaved or written blocks, jobs have no files of their own' : null
}

/**
 * Returns the fields of a work that divide an agent's lanes into jobs, like fio's numjobs. Two of `jobs`, `depth` and `concurrency` give
 * the third. Empty if the stage sets neither `jobs` nor `depth`, or has `jobs: auto` with a skew or an operation that can't run in jobs.
 * `ops`: as this agent performs them.
 */
export function jobsIn(
  { steps, place, plan }: Scene,
  written: WrittenJobs,
  ops: readonly WorkloadOp[],
): Partial<Pick<ExecuteWork, 'jobs' | 'filesPerJob' | 'sharesAsJobs' | 'concurrency'>> {
  const jobs = steps.jobs === undefined ? written.jobs : Number(steps.jobs)
  const depth = steps.depth === undefined ? written.depth : Number(steps.depth)
  const lanes = steps.concurrency === undefined ? written.concurrency : Number(steps.concurrency)
  const files = written.files_per_job !== undefined && { filesPerJob: written.files_per_job }

  if (jobs === 'auto') {
    if (ops.some((op) => jobsFault(op) !== null || op.skew !== undefined)) return {}
    // A plain path may have direct I/O on only some hosts. A neighbour has no jobs, and must not change those of the main load.
    return ops.every((op) => isNeighbour(op) || isDirect(op)) ? { jobs } : { sharesAsJobs: true }
  }
  if (depth === undefined) {
    return jobs === undefined ? {} : { jobs: Math.min(jobs, lanes ?? plan.concurrency), ...files }
  }
  if (lanes !== undefined) return { jobs: Math.ceil(lanes / depth) }

  const isStepped = steps.jobs !== undefined || steps.depth !== undefined
  const concurrency = (isStepped ? null : place.concurrency) ?? (jobs ?? 1) * depth
  return { jobs: jobs ?? 1, concurrency, ...files }
}

function isDirect({ uris }: WorkloadOp): boolean {
  return uris.every((uri) => supports(uri, 'direct'))
}

/** Returns the part of a workload's description that gives its jobs, such as ", in 4 jobs"; empty without jobs. */
export function jobsText({ jobs, ops }: ExecuteWork): string {
  if (jobs === undefined) return ''
  if (jobs === 'auto') return ', in a job for each file'
  return `, in ${plural(jobs, 'job')}${ops.some(({ laneGroup }) => laneGroup !== undefined) ? ' for each lane group' : ''}`
}
