/** Says how an agent's lanes are divided among the loads of its stage. */

import { hasJobs } from '../../../work/lanes/lane-plan.ts'
import type { StageResult } from '../../../work/types.ts'
import type { Launched } from '../../lanes/launched.ts'

/** Returns the field `loads` of an agent's measuring: the lanes and jobs that each load got. It is missing in a stage with one load. */
export function lanesOfLoads({
  job,
  assignments,
}: Pick<Launched, 'job' | 'assignments'>): Pick<StageResult['measuring'], 'loads'> {
  const loads = (assignments[0]?.loads ?? []).map((name, position) => {
    const own = assignments.filter(({ load }) => load === position)
    return {
      name,
      lanes: own.length,
      ...(hasJobs(job.work) && { jobs: own.filter(({ inJob }) => inJob.lane === 0).length }),
      latencyFrom: own.some(({ schedule }) => schedule !== undefined)
        ? ('intended_start' as const)
        : ('start' as const),
    }
  })
  return loads.length === 0 ? {} : { loads }
}
