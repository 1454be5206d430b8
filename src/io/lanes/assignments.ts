/** Gives each lane of a stage its entries, its schedule, and its share of a limit of operations. */

import { jobPositions } from '../../work/lanes/job-positions.ts'
import { byTenant, isWorkload, type LaneGroup, type LaneWork, laneGroups } from '../../work/lanes/lane-plan.ts'
import { jobsOfGroup } from '../../work/lanes/neighbour.ts'
import { bytesOfMix } from '../../work/objects/amounts.ts'
import { hashNumbers } from '../../work/random.ts'
import { bytesPerSecondOf } from '../../work/rates.ts'
import type { ExecuteWork, StageContext } from '../../work/types.ts'
import { newSchedule, type SharedSchedule } from '../system/schedule.ts'
import { type Allowance, newAllowances } from './counters/allowances.ts'
import type { LaneAssignment } from './jobs.ts'

/**
 * Returns one assignment for each of this agent's lanes, in all lane groups: its entries, schedule and limit of operations. If the groups
 * want more than `possible` lanes, each group gives up the same share. `jobs`: the number of jobs in each group.
 */
export function lanesOf(
  work: LaneWork,
  context: StageContext,
  possible: number,
  jobs?: number,
): Pick<LaneAssignment, 'ops' | 'schedule' | 'allowance' | 'peers' | 'inJob' | 'numberInTenant'>[] {
  const groups = laneGroups(work, context)
  const wanted = groups.reduce((sum, { lanes }) => sum + lanes, 0)
  const allowances = allowancesOf(work, groups)
  const assignments = groups.flatMap(({ ops, rate, lanes, credentials }, group) => {
    const allowance = allowances[group]
    const schedule = isWorkload(work) ? scheduleOf({ ops, rate }, group, context, work) : undefined
    const count = Math.max(1, Math.min(lanes, Math.floor((lanes * possible) / wanted)))
    const ownJobs = jobs !== undefined && isWorkload(work) ? jobsOfGroup(work, { ops, lanes }, jobs) : jobs
    return jobPositions(count, ownJobs).map((inJob, index) => ({
      ops,
      schedule,
      allowance,
      peers: { index, count },
      inJob,
      credentials,
    }))
  })

  // With the profiles a, b, c and two lanes each, the first agent uses a and b, and the second c and a.
  return byTenant(assignments).flatMap((own) =>
    own.map(({ credentials: _, ...assignment }, at) => ({
      ...assignment,
      numberInTenant: context.agentIndex * own.length + at,
    })),
  )
}

/** Divides a workload's limit of operations among the lane groups, and returns the allowance of each. Empty if there is no limit. */
function allowancesOf(work: LaneWork, groups: readonly LaneGroup[]): (Allowance | undefined)[] {
  if (!isWorkload(work) || work.opsMax === null) return []

  const entries = groups.map(({ ops }) => ops.flatMap((position) => work.ops[position] ?? []))
  const byName = newAllowances(entries.flat(), work.opsMax)
  return entries.map(([first]) => byName.get(first?.laneGroup))
}

/**
 * Creates the schedule of start times that the lanes of group number `group` share at a fixed rate. Each group, agent and stage gets
 * different times. Undefined without a fixed rate.
 */
function scheduleOf(
  { ops, rate }: Pick<LaneGroup, 'ops' | 'rate'>,
  group: number,
  context: StageContext,
  work: ExecuteWork,
): SharedSchedule | undefined {
  const { opsPerSecond, throughput, arrivals } = rate
  const { sequence, agentIndex, agents, working = agents.length } = context
  const seed = hashNumbers(context.seed, sequence, agentIndex, group)
  const common = { arrivals, seed, phase: (agentIndex % working) / working, durationMs: work.durationMs }
  if (opsPerSecond !== null) return newSchedule({ ...common, perSecond: opsPerSecond })

  if (throughput === undefined) return undefined
  const mix = ops.flatMap((position) => work.ops[position] ?? [])
  return newSchedule({ ...common, perSecond: bytesPerSecondOf(throughput), meanBytes: bytesOfMix(mix, work, 'least') })
}
