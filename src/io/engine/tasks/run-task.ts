/** Runs tasks on files in other threads. If a mount hangs meanwhile, the agent still answers its peers, and can cancel its stage. */

import type { Inventory } from '../../../work/inventory/inventory.ts'
import type { LaneWork } from '../../../work/lanes/lane-plan.ts'
import { collectionOf, setsIn } from '../../../work/objects/collections.ts'
import { LanePool, type LaneThread } from '../../lanes/pool.ts'
import { freeingMsOf } from '../../stores/late-space.ts'
import { type Watched, whileAnswering } from '../../system/answering.ts'
import { within } from '../../system/clock.ts'
import type { TASKS } from './task-table.ts'

/** In a package it is JavaScript, see scripts/dist.js. */
const ENTRY = new URL(import.meta.url.endsWith('.ts') ? '../../thread.ts' : '../../thread.js', import.meta.url)

/** After a cancellation, a task gets this long to remove what it has created, ms. */
const FINISH_MS = 500

type Tasks = typeof TASKS
type Answer<Name extends keyof Tasks> = Promise<Awaited<ReturnType<Tasks[Name]>>>

/** Returns a new pool of worker threads for lanes and tasks. */
export const newPool = (): LanePool => new LanePool(ENTRY)

/**
 * Runs the task `name` in a thread of the pool, which must not have a job, and returns its result. Throws the task's error, or IoError
 * LANE_LOST if a mount hangs.
 */
export async function inThread<Name extends keyof Tasks>(
  pool: LanePool,
  watched: Watched,
  name: Name,
  ...args: Parameters<Tasks[Name]>
): Answer<Name> {
  const [thread] = (await pool.take(1)) as [LaneThread]
  const answer = thread.runTask(name, args) as Answer<Name>
  const ended = Promise.allSettled([answer])
  await whileAnswering(watched, () => ended).catch(async (error) => {
    await within(FINISH_MS, ended).catch(() => thread.abandon())
    throw error
  })
  return await answer
}

/**
 * Runs a task as `inThread` does, but in a new thread that ends with it. For a listing, that frees the memory of its names before the
 * measurement.
 */
export async function inOwnThread<Name extends keyof Tasks>(
  watched: Watched,
  name: Name,
  ...args: Parameters<Tasks[Name]>
): Answer<Name> {
  await using pool = newPool()
  return await inThread(pool, watched, name, ...args)
}

export interface Threads {
  /** It must have no job. */
  readonly pool: LanePool
  readonly closing: AbortSignal
}

/** Up to this many objects are divided on the calling thread, which takes less time than asking another one. The answer is the same. */
const FEW_OBJECTS = 20_000

/** Tells whether the inventory and the work together have at most FEW_OBJECTS prepared objects. */
export function areFew(inventory: Inventory, work: LaneWork | undefined): boolean {
  const known = inventory.ranges.map(({ set }) => set)
  const named = work === undefined ? [] : setsIn(work)
  const count = [...known, ...named].reduce((sum, set) => sum + collectionOf(set).count, 0)
  return count <= FEW_OBJECTS
}

/**
 * Runs the task `name` in a thread of the pool, without a time limit, and returns its result. It is for tasks that touch no storage, but
 * whose time grows with the number of objects.
 */
export function compute<Name extends keyof Tasks>(
  { pool, closing }: Threads,
  name: Name,
  ...args: Parameters<Tasks[Name]>
): Answer<Name> {
  return inThread(pool, { what: name, uris: [], ms: 0, signal: closing }, name, ...args)
}

/**
 * Makes a folder's file system report the space of deleted files. Resolves to whether its free space is worth another reading, and never
 * rejects. It starts a thread of its own, because those of a stage may have lanes. See stores/late-space.ts.
 */
export async function reclaimSpaceIn(
  folder: string,
  signal: AbortSignal = new AbortController().signal,
): Promise<boolean> {
  if (freeingMsOf(folder) === undefined) return false

  const watched = { what: 'The sync', uris: [`file://${folder}`], ms: undefined, signal }
  try {
    await inOwnThread(watched, 'reclaimSpace', folder)
    return true
  } catch {
    return false
  }
}
