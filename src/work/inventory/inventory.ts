/**
 * The inventory says which objects exist, with which sizes and contents. It is plain data that never changes: `afterStage` makes the next
 * one from a stage's effects and its outcome, and `resolve` reads it. Agents fold the same reports, so they divide the objects alike. Pure.
 */

import { oncePer } from '../../shared/once-per.ts'
import type { PreparedSet } from '../objects/collections.ts'
import { intersection, type Selection, union, without } from '../objects/selection.ts'
import type { Suspect } from '../results/put-check.ts'
import type { Reached } from '../results/result-schema.ts'
import type { DataSpec, SizeSpec, StageContext, WorkloadOp } from '../types.ts'

/** Prepared objects of one set, about which the same is known. Their numbers may have gaps. No object is in two ranges. */
export interface ObjectRange {
  /** Their places, names and sizes. */
  readonly set: PreparedSet
  /** Folders that `set` lacks, but that lead to them too. An earlier set on all endpoints has said so, or a marker has proved it. */
  readonly otherFolders: readonly string[]
  readonly numbers: Selection
  /** `deleted`: by a workload. After a cleanup, their paths are free for other objects. */
  readonly state: 'there' | 'unsure' | 'deleted' | 'cleaned'
  /** Of unsure ones, the plan has removed at most this many. Null: any number. */
  readonly missingMax: number | null
  /** They should be gone, but a cleanup didn't finish, or a command may have brought them back. */
  readonly mayRemain: boolean
  /** Agents that didn't finish writing them, so a file may be too short. */
  readonly unfinished: readonly string[]
  readonly makers: Makers
  /** A workload has rewritten them after a delete, so the agents have divided them by position, and not as their makers. */
  readonly hasOtherWriters?: true
  /** Those of earlier prepares that dealt them otherwise. If each host has its own storage, they still have their copies. */
  readonly formerMakers: readonly Makers[]
  /** The contents that they may have. Writes of blocks use the first. */
  readonly forms: readonly DataSpec[]
  /** Sizes that they may have instead of those of the set. */
  readonly otherSizes: readonly SizeSpec[]
  /** `sparse`: the files have their size, but nothing was written to them. `patchy`: some blocks may lack contents. */
  readonly filling: 'whole' | 'patchy' | 'sparse'
  /** See work/contents/variants.ts. It is only known for data that was written once, completely. */
  readonly variant: number
  /** Who has written their contents. Only wrong data in those of `this run` proves that the storage has changed it. */
  readonly author: 'this run' | 'another' | 'unknown'
  /** They were missing before their prepare, so they aren't those of another set, seen through another mount. */
  readonly wereMissing: boolean
  /** The oldest first. They may also be about other files of the set. */
  readonly trails: readonly Trail[]
}

/** The blocks that one agent has written with a sequential or interleaved entry. Only plans with `blocks: written` have trails. */
export interface Trail {
  readonly op: WorkloadOp
  readonly sequence: number
  readonly agent: string
  readonly incarnation: number
  /** Their blocks are numbered in a row. A raw device is file 0. */
  readonly files: Selection
  /** Each has the first block, the step to the next one, and their count. */
  readonly runs: Reached['runs']
  /** The agent may have written more. */
  readonly isPartial: boolean
  /** False if an error or a crash may have dropped some of the blocks from a cache. */
  readonly isSure: boolean
}

/** The agents that prepared a set. The first made the number `rotation`, and the others follow in turn. */
export interface Makers {
  /** None if they are unknown. */
  readonly agents: readonly string[]
  readonly rotation: number
  /** An earlier run has prepared the set, presumably with the agents of this one. */
  readonly arePresumed: boolean
}

/** An entry that has created objects or folders, or has written to them, since the last cleanup. Only a listing has the new names. */
export interface Written {
  readonly op: WorkloadOp
  readonly agents: readonly string[]
  /** Who has deleted there since: nobody, all of `agents` together, or others, who may have taken all that one agent had made. */
  readonly thinnedBy: 'nobody' | 'makers' | 'others'
  readonly sizes: PutSizes
  /** The stages in which it has put objects with numbered names. */
  readonly stages: readonly PutStage[]
  readonly tally: Tally
  /** It may have left files with a mix of contents, which no read can verify. */
  readonly mayMix: boolean
}

/** What any agent needs to name the puts of an entry in one stage, also those of another process. */
export interface PutStage {
  readonly sequence: number
  /** The entry's position, and the number of all entries. */
  readonly position: number
  readonly entries: number
  /** No agent had more lanes. */
  readonly lanes: number
  readonly agents: readonly string[]
}

/** An entry that has removed listed objects or folders. */
export interface Removal {
  readonly op: WorkloadOp
  /** Its path matches none any more. */
  readonly isEmptied: boolean
  /** The speed of the storage has decided how many it took. */
  readonly isTimed: boolean
  /** Its listing may have had the puts of the stages up to this sequence. */
  readonly putsUpTo: number
}

/** By the sequence of a stage, for each of its entries. Null if the sizes are unknown, or some objects may be incomplete. */
export type PutSizes = Readonly<Record<string, readonly (SizeSpec | null)[]>>

export type CountsByAgent = ReadonlyMap<string, number>

/** The objects that a listing of an entry's puts must find. */
export interface Tally {
  /** What each agent has reported since the last stage that may have removed any number. */
  readonly made: CountsByAgent
  /** The same for copies, whose names nobody can compute. Only a cleanup counts them. */
  readonly copied: CountsByAgent
  /** Deletes have taken at most this many of them. */
  readonly deletedMax: number
  /** By the path of a delete that may have taken some: all that it has deleted. */
  readonly deleted: ReadonlyMap<string, CountsByAgent>
}

export const NO_TALLY: Tally = { made: new Map(), copied: new Map(), deletedMax: 0, deleted: new Map() }

/** An epoch that has written each block of its region on a raw device. */
export interface DeviceFill {
  readonly op: WorkloadOp
  /** After a restart, the same name may be another device. */
  readonly incarnation: number
}

/** Markers have proved that these agents reach this folder. */
export interface CommonFolder {
  readonly place: string
  readonly agents: readonly string[]
}

/** A raw device of this agent: see common-devices.ts. */
export interface CommonDevice {
  readonly name: string
  /** The agents that are proven to reach it, including this one. */
  readonly agents: readonly string[]
  /** Another agent has a device of this name that may be a different one. */
  readonly hasNamesakes: boolean
}

export interface Inventory {
  /** All prepared objects. */
  readonly ranges: readonly ObjectRange[]
  readonly written: readonly Written[]
  readonly removals: readonly Removal[]
  /** Writes of blocks outside of epochs, which may have stopped anywhere. */
  readonly openWrites: readonly WorkloadOp[]
  /** The variant of the objects that puts have named. */
  readonly putsVariant: number
  /** The first thing that may have removed or changed any object of the run. Missing if nothing has. */
  readonly suspect?: Suspect
  /** The sequence of the last cleanup. Missing before the first one. */
  readonly cleanedAt?: number
  /** `variant` null: the plan hasn't written to a device yet. */
  readonly devices: {
    readonly fills: readonly DeviceFill[]
    readonly trails: readonly Trail[]
    readonly variant: number | null
  }
  /** Agents that have seen the run's lock files, which proves that they have one storage. */
  readonly seeingLocks: readonly string[]
  readonly commonFolders: readonly CommonFolder[]
  /** Missing until a validation has compared the raw devices of several agents. `agent`: this one. */
  readonly commonDevices?: { readonly agent: string; readonly known: readonly CommonDevice[] }
  /** Markers have proved that the URIs of each group are one folder: see twins.ts. */
  readonly sameFolders: readonly (readonly string[])[]
  /** The folders of twins about which a prepare's marker has given an answer. */
  readonly comparedFolders: readonly string[]
  /** Members that were still working when the last barrier was released. */
  readonly late: readonly string[]
}

export const EMPTY_INVENTORY: Inventory = {
  ranges: [],
  written: [],
  removals: [],
  openWrites: [],
  putsVariant: 0,
  devices: { fills: [], trails: [], variant: null },
  seeingLocks: [],
  commonFolders: [],
  sameFolders: [],
  comparedFolders: [],
  late: [],
}

/** The agent whose inventory it is, and the agents that work in a stage. It needn't be one of them. */
export type Crew = Pick<StageContext, 'agent' | 'agents' | 'targets' | 'agentsOnHost' | 'incarnation'> &
  Partial<Pick<StageContext, 'sequence' | 'makeUp' | 'gone' | 'incarnations'>>

/** Returns the inventory in which the storage is no longer the only one to blame for a missing or changed object. */
export function withSuspect(inventory: Inventory, suspect: Suspect): Inventory {
  return { ...inventory, suspect: inventory.suspect ?? suspect }
}

/** Tells whether a workload or a cleanup has deleted the objects of a range. */
export function isGone({ state }: ObjectRange): boolean {
  return state === 'deleted' || state === 'cleaned'
}

/**
 * Tells whether each object of a range surely has the size that its set gives it. A put with the distribution of the set draws other sizes
 * than the prepare.
 */
export function hasSizesOfSet({ set: { size }, otherSizes }: ObjectRange): boolean {
  return otherSizes.every((other) => other.kind === 'fixed' && size.kind === 'fixed' && other.bytes === size.bytes)
}

/** Applies `change` to the objects of a range that have these numbers. Returns one range, or two if only some objects change. */
export function changePiece(
  range: ObjectRange,
  numbers: Selection,
  change: (piece: ObjectRange) => Partial<ObjectRange>,
): ObjectRange[] {
  const piece = { ...range, numbers: intersection(range.numbers, numbers) }
  if (piece.numbers.count === 0) return [range]
  if (piece.numbers.count === range.numbers.count) return [{ ...range, ...change(range) }]

  return [
    { ...piece, ...change(piece) },
    { ...range, numbers: without(range.numbers, numbers) },
  ]
}

/** A stage leaves most ranges as they are. */
const allButNumbers = oncePer((range: ObjectRange) => JSON.stringify({ ...range, numbers: null }))

/** Joins ranges that differ only in their numbers, so that their count doesn't grow with the stages. */
export function joinRanges(ranges: readonly ObjectRange[]): ObjectRange[] {
  const alike = Map.groupBy(
    ranges.filter(({ numbers }) => numbers.count > 0),
    allButNumbers,
  )
  return [...alike.values()].map((same) => {
    const first = same[0] as ObjectRange
    return same.length === 1 ? first : { ...first, numbers: same.map(({ numbers }) => numbers).reduce(union) }
  })
}

/** Returns the items without those that have the same JSON, in the order of their first appearance. */
export function distinct<Item>(items: readonly Item[]): Item[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()]
}
