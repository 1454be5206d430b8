/** How many lanes an agent can have, and how they divide the descriptors that its process may have open. */

import os from 'node:os'
import { formatCount } from '../../shared/format.ts'
import { IoError } from '../../shared/io-errors.ts'
import { sum } from '../../shared/numbers.ts'
import { fileLanesLimit, hasOnlyDirectBlocks, type LaneLimit, lanesFault } from '../../work/lanes/file-lanes-limit.ts'
import type { LaneWork } from '../../work/lanes/lane-plan.ts'
import {
  hasJobs,
  isWorkload,
  laneGroups,
  mayRequest,
  needsQueues,
  partsOf,
  transferBytes,
} from '../../work/lanes/lane-plan.ts'
import { LANES_MAX } from '../../work/limits.ts'
import type { ExecuteWork, StageContext } from '../../work/types.ts'
import { HELD_FOLDERS_MAX } from '../stores/mod.ts'
import { native } from '../system/native.ts'
import { openFilesMax } from '../system/open-files.ts'
import type { KeptFiles } from './jobs.ts'

/** The jobs of one agent. */
export interface AgentJobs {
  readonly perGroup: number
  /** Of the lane group that has the most. A neighbour may have more than `perGroup`. */
  readonly most: number
  readonly all: number
  /** The descriptors that they need to keep all their files open. */
  readonly handles: number
}

/** Open files of the rest of the process (libraries, logs, connections to a few agents), with a reserve. */
const OTHER_FILES = 64
/** That reserve is enough for the connections of a run with this many agents. */
const AGENTS_IN_RESERVE = 16
/** Of each lane: a connection, or its folder, the file it works on and one that stays open. */
const LANE_FILES = 3
/** A lane that only reads and writes blocks has its folder and one file. */
const BLOCK_LANE_FILES = 2
/** A doorbell and an io_uring. */
const RING_FILES = 2
/** Kept open for ranged reads, by all lanes together. */
const KEPT_MAX = 8192
/** The same for jobs that jump between their files, if the system has no lower limit. */
const RANDOM_KEPT_MAX = 2 ** 20
const LANE_FOLDERS_MAX = 1024
/** Operations that one lane can have written ahead. With more, they leave the CPU's caches before they are performed. */
const QUEUE_LENGTH_MAX = 256
const QUEUE_LENGTH_MIN = 64
/** Only direct blocks have more than LANES_MAX lanes. Those write no requests ahead, and their few requests then fit into one page. */
const DEEP_QUEUE_LENGTH = 16
/** Of all lanes together: what one thread can choose in 10 ms. More memory would cause full garbage collections at the start. */
const REQUESTS_OF_ALL = 32_768

/** Any agent may become the leader, which has a connection to each other one. */
function descriptorsForLanes(openMax: number, agents: number): number {
  return openMax - OTHER_FILES - Math.max(0, agents - AGENTS_IN_RESERVE)
}

/** Returns the most lanes that this process can have, and why: the limit of open files (`openMax`), or that of the engine. */
export function laneLimit(work: LaneWork, jobs?: AgentJobs, openMax = openFilesMax(), agents = 1): LaneLimit {
  const links = agents > AGENTS_IN_RESERVE ? `, and it needs one for each of ${formatCount(agents)} agents` : ''
  const ofDescriptors = {
    most: lanesWithin(descriptorsForLanes(openMax, agents), work, jobs),
    reason: `ulimit -n lets the agent have only ${formatCount(openMax)} files open${links}`,
  }
  if (!needsQueues(work)) return ofDescriptors

  // Without the C module, each lane is a thread of JavaScript.
  const ofEngine =
    native() === null
      ? {
          most: LANES_MAX,
          reason: `an agent without the C module has at most ${formatCount(LANES_MAX)} lanes on files`,
        }
      : fileLanesLimit(hasOnlyDirectBlocks(work))
  return ofDescriptors.most < ofEngine.most ? ofDescriptors : ofEngine
}

/** The jobs that need the fewest descriptors. The real number may depend on files that don't exist yet. */
const FEWEST_JOBS: AgentJobs = { perGroup: 1, most: 1, all: 1, handles: 1 }

/** Throws IoError BAD_WORK if this process can't have the lanes of a workload, whatever files it will find. */
export function checkLanes(
  work: ExecuteWork,
  context: Pick<StageContext, 'agent' | 'agents'>,
  openMax = openFilesMax(),
): void {
  const wanted = sum(laneGroups(work, context), ({ lanes }) => lanes)
  const limit = laneLimit(work, hasJobs(work) ? FEWEST_JOBS : undefined, openMax, context.agents.length)
  const fault = lanesFault(work, wanted, limit)
  if (fault !== null) throw new IoError('BAD_WORK', `The plan doesn't fit this agent: ${fault}`)
}

/** The most lanes that get by with this many descriptors; at least 1. */
function lanesWithin(descriptors: number, work: LaneWork, jobs: AgentJobs | undefined): number {
  if (keepsAllOpen(descriptors, work, jobs)) return Number.POSITIVE_INFINITY

  const { ofLane, rings } = descriptorsOf(work, jobs)
  // Either all rings are there, or each lane has its own: there are no more rings than lanes.
  const lanes = Math.max((descriptors - RING_FILES * rings) / ofLane, descriptors / (ofLane + RING_FILES))
  return Math.max(1, Math.floor(lanes))
}

/** Returns the descriptors that each lane needs, and the most rings that the agent may have. A ring is a thread that serves several lanes. */
function descriptorsOf(work: LaneWork, jobs: AgentJobs | undefined): { ofLane: number; rings: number } {
  if (jobs !== undefined) return { ofLane: BLOCK_LANE_FILES, rings: jobs.all }
  if (hasOnlyDirectBlocks(work)) return { ofLane: BLOCK_LANE_FILES, rings: os.availableParallelism() }
  return { ofLane: LANE_FILES + (mayRequest(work) ? partsOf(work) - 1 : 0), rings: 0 }
}

/**
 * Tells whether jobs in rings can keep all their files open. Then more lanes cost no descriptors, because they borrow these files. Each
 * file needs three: one for its folder, and two because `keptFiles` gives only half of the rest to open files.
 */
function keepsAllOpen(descriptors: number, work: LaneWork, jobs: AgentJobs | undefined): boolean {
  if (jobs === undefined || !hasOnlyDirectBlocks(work) || native() === null) return false
  return jobs.handles <= KEPT_MAX && RING_FILES * jobs.all + 3 * jobs.handles <= descriptors
}

const powerOfTwoUpTo = (value: number): number => 2 ** Math.floor(Math.log2(Math.max(1, value)))

/**
 * Decides how many files and folders the lanes may keep open within the process's limit, and how large their queues and transfers are.
 * `threads`: JavaScript threads. `openMax`: how many files the process may have open.
 */
export function keptFiles(
  work: LaneWork,
  { lanes, threads, jobs }: { readonly lanes: number; readonly threads: number; readonly jobs: AgentJobs | undefined },
  openMax = openFilesMax(),
  agents = 1,
): Omit<KeptFiles, 'hasFillers' | 'rings'> {
  const descriptors = descriptorsForLanes(openMax, agents)
  const { ofLane, rings } = descriptorsOf(work, jobs)
  const ofLanes = jobs !== undefined && keepsAllOpen(descriptors, work, jobs) ? jobs.handles : ofLane * lanes
  const left = Math.max(2, descriptors - ofLanes - RING_FILES * Math.min(rings, lanes))

  // Of what is left, open files get a half, the folders of JavaScript a quarter, and those of lanes an eighth.
  const isRandom = isWorkload(work) && work.ops.some(({ order = 'random' }) => order === 'random')
  const folders = Math.max(1, Math.min(HELD_FOLDERS_MAX, Math.floor(left / 4 / threads)))
  return {
    queueLength:
      lanes > LANES_MAX
        ? DEEP_QUEUE_LENGTH
        : Math.max(QUEUE_LENGTH_MIN, Math.min(QUEUE_LENGTH_MAX, powerOfTwoUpTo(REQUESTS_OF_ALL / lanes))),
    files: powerOfTwoUpTo(Math.min(KEPT_MAX, left / 2) / lanes),
    laneFolders: powerOfTwoUpTo(Math.min(LANE_FOLDERS_MAX, left / 8 / lanes)),
    transferBytes: transferBytes(work),
    folders,
    filesOfJobs: Math.floor(Math.min(isRandom ? RANDOM_KEPT_MAX : KEPT_MAX, left / 2)),
  }
}
