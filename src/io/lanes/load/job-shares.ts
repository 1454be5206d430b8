/** Divides the files or blocks of an entry among the agents, and then among the jobs of this agent. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { allBelow } from '../../../work/objects/selection.ts'
import { type Rank, type Share, stretchOf } from '../../../work/objects/shares.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { itemsOf, type LoadPart } from './load.ts'

/** The items of one job. One job alone has all items of the agent. */
export type JobShares = (job: number, jobs: number) => Share

type Jobs = Pick<ExecuteWork, 'jobs' | 'filesPerJob'>

/**
 * Returns a function that divides this agent's files among its jobs, for timed jobs with random access. Each job gets at least one: with 2
 * files and 4 jobs, the first two jobs share the first file.
 */
export function sharedFiles(parts: readonly LoadPart[], rank: Rank, work: Jobs): JobShares {
  const own = filesOfAgent(parts, rank, work)
  return (job, jobs) => atLeastOne(own, job, jobs)
}

/**
 * Returns a function that gives each of this agent's jobs the blocks of its own whole files, for jobs that go through their blocks. Null if
 * the agents have more jobs than files, so that they must divide the blocks.
 */
export function wholeFiles(parts: readonly LoadPart[], rank: Rank, work: Jobs): JobShares | null {
  // All agents must decide alike, so the number in the plan counts, even if this agent has fewer lanes.
  if (filesIn(parts) < rank.agents * plannedJobs(work)) return null

  const own = filesOfAgent(parts, rank, work)
  return (job, jobs) => {
    const files = stretchOf(own, job, jobs, false)
    const first = firstItemOf(parts, files.first)
    return { first, step: 1, count: firstItemOf(parts, files.first + files.count) - first }
  }
}

/** `auto` never makes more jobs than the agent has files. */
function plannedJobs({ jobs }: Jobs): number {
  return typeof jobs === 'number' ? jobs : 1
}

function filesIn(parts: readonly LoadPart[]): number {
  return sum(parts, ({ count }) => count)
}

function filesOfAgent(parts: readonly LoadPart[], { agentIndex, agents }: Rank, work: Jobs): Share {
  const own = atLeastOne(allBelow(filesIn(parts)), agentIndex, agents)
  if (work.filesPerJob === undefined) return own

  return { ...own, count: Math.min(own.count, work.filesPerJob * plannedJobs(work)) }
}

function atLeastOne(files: Share, index: number, pieces: number): Share {
  if (files.count >= pieces || files.count === 0) return stretchOf(files, index, pieces, false)

  return { first: files.first + Math.floor((index * files.count) / pieces), step: 1, count: 1 }
}

/** The files of all parts are numbered in a row. The number after the last one gives the end of the items. */
function firstItemOf(parts: readonly LoadPart[], file: number): number {
  let within = file
  let before = 0

  for (const { count, items, starts, blocks } of parts) {
    if (within < count) return before + (starts?.[within] ?? within * blocks)
    within -= count
    before += items
  }
  return itemsOf({ parts })
}
