/** Says in a result how an agent's lanes were set up. */

import { hasJobs, isPaced } from '../../../work/lanes/lane-plan.ts'
import type { Measuring } from '../../../work/results/result-schema.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import type { LaneAssignment } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { native } from '../../system/native.ts'
import { headSum } from './gauge.ts'

type Setup = Pick<Measuring, 'latencyFrom' | 'threads' | 'requestThreads' | 'jobs' | 'loads' | 'clockReadNs'>

/** Returns the threads, jobs and latencies of an agent's lanes. In a stage with several loads, `loads` has the same for each. */
export function setupOf({ job, assignments, boards }: Launched): Setup {
  const jobsAmong = (lanes: readonly LaneAssignment[]) =>
    hasJobs(job.work) && { jobs: lanes.filter(({ inJob }) => inJob.lane === 0).length }
  const latencyFrom = (hasRate: boolean): Setup['latencyFrom'] => (hasRate ? 'intended_start' : 'start')

  const loads = (assignments[0]?.loads ?? []).map((name, position) => {
    const own = assignments.filter(({ load }) => load === position)
    const hasRate = own.some(({ schedule }) => schedule !== undefined)
    return { name, lanes: own.length, ...jobsAmong(own), latencyFrom: latencyFrom(hasRate) }
  })
  return {
    latencyFrom: latencyFrom(isPaced(job.work)),
    threads: job.remote !== null || headSum(boards, HEAD.IN_RING) > 0 ? 'shared' : 'own',
    ...(job.remote !== null && { requestThreads: job.threads }),
    ...jobsAmong(assignments),
    ...(loads.length > 0 && { loads }),
    clockReadNs: clockReadNs(),
  }
}

const BATCHES = 5
const READS = 4000

let knownNs: number | null = null

/**
 * Returns how long one reading of the clock takes, in ns. It is measured once per process. The fastest batch counts: others were
 * interrupted or not compiled yet.
 */
export function clockReadNs(): number {
  knownNs ??= Math.round(native()?.clockCost() ?? measureClockNs())
  return knownNs
}

function measureClockNs(): number {
  let best = Number.POSITIVE_INFINITY
  for (let batch = 0; batch < BATCHES; batch++) {
    const from = performance.now()
    let last = from
    for (let i = 0; i < READS; i++) last = performance.now()
    best = Math.min(best, last - from)
  }
  return Math.round((best * 1e6) / READS)
}
