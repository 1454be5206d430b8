/** Makes the trails of the inventory from the receipts of a stage that has written blocks. Pure. */

import { collectionOf, type PreparedSet, setsIn } from '../../objects/collections.ts'
import { allBelow, atPositions, numberAt, type Selection } from '../../objects/selection.ts'
import { hashHex } from '../../random.ts'
import type { ExecuteWork, WorkloadOp } from '../../types.ts'
import type { Choice } from '../choices.ts'
import type { Outcome } from '../effects.ts'
import type { Trail } from '../inventory.ts'
import { haveOnePlace, performersAmong, sharersIn } from '../places.ts'

/** In a receipt, it stands for the entry's raw device. */
export const DEVICE_KEY = 'device'

/**
 * Returns the hash by which an agent's report refers to these prepared files. It is the same through all mounts. `numbers` must not be
 * empty.
 */
export function keyOfFiles(set: PreparedSet, numbers: Selection, work: ExecuteWork): string {
  const place = setsIn(work).findIndex((one) => haveOnePlace(one, set))
  return hashHex(JSON.stringify([place, collectionOf(set).pathOf(numberAt(numbers, 0)), numbers.count]))
}

interface EndedEntry {
  readonly op: WorkloadOp
  readonly position: number
  readonly work: ExecuteWork
  readonly outcome: Outcome
}

/** Returns a trail (the record of written blocks) for each agent that ran an entry on these files. Empty unless `leavesTrail`. */
export function trailsInFiles(entry: EndedEntry, { set, numbers, performers }: Choice): Trail[] {
  if (!leavesTrail(entry.op, entry.work) || numbers.count === 0) return []

  const key = keyOfFiles(set, numbers, entry.work)
  return performers.map((agent) => trailOf(agent, entry, key, numbers))
}

/** Returns a trail (the record of written blocks) for each agent and each entry of a stage on raw devices that `leavesTrail`. */
export function trailsOnDevices(work: ExecuteWork, outcome: Outcome): Trail[] {
  return work.ops.flatMap((op, position) => {
    if (!leavesTrail(op, work)) return []

    const writers = performersAmong(sharersIn(outcome.crew, work.sharing, op.device?.sharers), op)
    return writers.map((agent) => trailOf(agent, { op, position, work, outcome }, DEVICE_KEY, allBelow(1)))
  })
}

function trailOf(agent: string, { op, position, outcome }: EndedEntry, key: string, numbers: Selection): Trail {
  const receipt = outcome.receipts.get(agent)
  const told = receipt?.forInventory?.reached?.find((one) => one.entry === position && one.key === key)
  const common = { op, agent, sequence: outcome.crew.sequence ?? 0 }
  if (told === undefined) return { ...common, files: numbers, runs: [], isPartial: true, isSure: true, incarnation: 0 }

  const { files, runs, isPartial, isSure, incarnation } = told
  return { ...common, files: atPositions(numbers, files), runs, isPartial, isSure, incarnation }
}

/**
 * Returns the trails (records of written blocks) with those of unsynced writes marked as unsure. Use it after a crash of the hosts, whose
 * caches may have held those blocks.
 */
export function afterCrash(trails: readonly Trail[]): Trail[] {
  return trails.map((trail) => (trail.op.syncs ? trail : { ...trail, isSure: false }))
}

/**
 * Tells whether the blocks that an op writes are recorded for reads with `blocks: written`. That is only so for a sequential or interleaved
 * `write` in a stage with `tracksWrites`.
 */
export function leavesTrail(op: WorkloadOp | null, { tracksWrites }: ExecuteWork): boolean {
  return tracksWrites === true && op?.op === 'write' && (op.order ?? 'random') !== 'random'
}
