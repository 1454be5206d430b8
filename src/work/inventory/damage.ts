/** Says what an interrupted workload may have done to the objects that it found, and which of them can be prepared again. Pure. */

import { kindOf } from '../../shared/schemes.ts'
import { isRemote } from '../../shared/uri.ts'
import type { PreparedSet } from '../objects/collections.ts'
import { isOnRawDevice } from '../objects/raw-devices.ts'
import { intersection, NO_NUMBERS, type Selection, union, without } from '../objects/selection.ts'
import { effectOf, transferOf } from '../operations.ts'
import type { ExecuteWork, Removals, WorkloadOp } from '../types.ts'
import { type Choice, choicesOf, setsInUse } from './choices.ts'
import { withCommonFolders } from './common-folders.ts'
import { dealsOf, firstOf, takeFrom } from './deals.ts'
import { type Interruption, type Need, needsOf, type StageEffects } from './interruption.ts'
import { type Crew, hasSizesOfSet, type Inventory, type ObjectRange } from './inventory.ts'
import { alsoIn, areNear, foldersOfOp, foldersOfSet, performersAmong } from './places.ts'
import { madeBy, withAssumedSets } from './preparing.ts'
import { isFed, makersFor } from './puts.ts'

/** Some objects of a range. */
interface Piece {
  readonly range: ObjectRange
  readonly numbers: Selection
}

export interface Damage {
  /** These may be missing or incomplete, and a prepare brings them back. */
  readonly pieces: readonly Piece[]
  /** The same for files that a power cut may have left short. None of them may be missing. */
  readonly maybeShort: readonly ObjectRange[]
  /** What nothing brings back. Each continues "the interrupted stage". */
  readonly losses: readonly string[]
}

type Ended = Pick<Interruption<StageEffects>, 'begun' | 'isClean'>

/** One entry of an interrupted workload. */
interface Entry extends Pick<Ended, 'isClean'> {
  readonly op: WorkloadOp
  readonly position: number
  readonly choices: readonly Choice[]
  readonly work: ExecuteWork
  readonly crew: Crew
  readonly inventory: Inventory
  readonly removals: Removals
}

/**
 * Works out which objects the interrupted stages may have removed or cut short, and which of them no prepare brings back. `before` is the
 * inventory with which the first interrupted stage began.
 */
export function damageOf(before: Inventory, { begun, isClean }: Ended, removals: Removals): Damage {
  const all = begun.flatMap(({ effects: { loads }, crew }): (Piece | string)[] => {
    // The repeated prepare creates whatever is missing.
    if (loads === undefined || begun[0]?.effects.prepares !== undefined) return []
    if (loads.loggedOps != null) return removals.seen === 'some' ? ['has deleted objects that its log names'] : []
    if (loads.ops.every((op) => effectOf(op) === 'read' || isOnRawDevice(op))) return []

    const work = withCommonFolders(loads, before)
    const inventory = withAssumedSets(before, setsInUse(work))
    return choicesOf(inventory, work, crew).flatMap((choices, position) => {
      const op = work.ops[position] as WorkloadOp
      return ofEntry({ op, position, choices, work, crew, inventory, isClean, removals })
    })
  })

  const isIntact = isClean || begun[0]?.effects.cleans !== undefined
  return {
    pieces: all.filter((one) => typeof one !== 'string'),
    maybeShort: isIntact ? [] : before.ranges.filter((range) => mayBeLeftShort(range, before)),
    losses: all.filter((one) => typeof one === 'string'),
  }
}

function ofEntry(entry: Entry): (Piece | string)[] {
  const { op, crew, isClean } = entry
  if (performersAmong(crew.agents, op).length === 0 || op.uris.every((uri) => kindOf(uri) === 'nothing')) return []

  switch (effectOf(op)) {
    case 'read':
    case 'annotate':
    case 'rewrite':
      return []
    case 'create':
      return transferOf(op.op) === 'put' && !op.uris.every(isRemote) ? ofReplacement(entry) : []
    case 'remove':
      return ofRemoval(entry)
    case 'rename':
      return isClean ? [] : [`may have left files of ${op.uris[0]} with other names`]
  }
}

function ofRemoval(entry: Entry): (Piece | string)[] {
  const { op, choices, work, crew, inventory, removals } = entry
  const lost = (why: string): string[] =>
    removals.seen === 'none'
      ? []
      : [`${removals.seen === 'some' ? 'has' : 'may have'} removed some of ${op.uris[0]}, ${why}`]

  // A delete only turns to objects that may be missing when it has used up the others.
  const deals = dealsOf(op, choices, work).filter(({ range }) => range.state === 'there')
  if (deals.length > 0) {
    const left = new Map(crew.agents.map((agent) => [agent, takenMax(agent, entry)]))
    // Preparing all of them again would hide the objects that the storage has lost.
    if (!entry.isClean && removals.taken !== null && [...left.values()].includes(undefined))
      return lost('and nobody knows how many, so objects that the storage has lost would go unnoticed')

    return deals.flatMap((deal): (Piece | string)[] => {
      const numbers = firstOf(deal, takeFrom(deal, left))
      if (numbers.count === 0) return []

      const why = whyNotPreparable(deal.range)
      return why === null ? [{ range: deal.range, numbers }] : lost(why)
    })
  }

  if (makersFor(op, inventory, crew).some(({ agents }) => agents.length > 0)) {
    return lost('which earlier workloads had created')
  }
  if (choices.some(({ numbers }) => numbers.count > 0)) return lost('and nobody knows which were there before it')
  return choices.length > 0 || isFed(op, work) ? [] : lost("which this run hasn't prepared")
}

/** Undefined: any number. An object beyond it that is missing counts against the storage. */
function takenMax(agent: string, { op, position, work, removals: { taken } }: Entry): number | undefined {
  if (taken === null) return undefined

  // Each lane may have taken its next objects already.
  const { opsMax, warmupMs, concurrency } = work
  const planned = opsMax === null || warmupMs > 0 ? undefined : (opsMax + concurrency) * (op.batch ?? 1)
  return taken.find((one) => one.agent === agent)?.counts[position] ?? planned
}

/** A put empties the file that it replaces. */
function ofReplacement({ op, choices, isClean }: Entry): (Piece | string)[] {
  return choices
    .filter(({ range, numbers }) => range.state === 'there' && numbers.count > 0)
    .flatMap(({ range, numbers }): (Piece | string)[] => {
      const why = whyNotPreparable(range)
      if (why === null) return [{ range, numbers }]
      return isClean ? [] : [`may have cut short some files in ${op.uris[0]}, ${why}`]
    })
}

/** Null if a prepare gives these objects the sizes and contents that the inventory expects. */
function whyNotPreparable(range: ObjectRange): string | null {
  if (range.makers.arePresumed) return "which this run hasn't prepared"
  return hasSizesOfSet(range) && range.filling !== 'patchy' ? null : 'which earlier workloads had changed'
}

/** Whether a power cut may have left its files short, and a prepare mends that. What was synced, the storage must still have. */
function mayBeLeftShort(range: ObjectRange, { written }: Inventory): boolean {
  if (range.state !== 'there' || range.author === 'another' || whyNotPreparable(range) !== null) return false

  const isSynced = written.some(
    ({ op, agents }) => op.syncs && agents.length === 0 && areNear(foldersOfOp(op), foldersOfSet(range.set)),
  )
  return !isSynced && range.set.baseUris.every((uri) => kindOf(uri) === 'files')
}

/** Objects that are written again unless they have their sizes. */
export interface Repair {
  readonly set: PreparedSet
  /** Those of all agents, as far as this one knows them, and its own. */
  readonly all: Selection
  readonly own: Selection
  readonly variant: number
}

/** What one agent has to do before a plan goes on. */
export interface Restoration extends Pick<Damage, 'losses'> {
  /** These objects must exist before the repairs, which would hide their loss. */
  readonly needs: readonly Need[]
  readonly repairs: readonly Repair[]
}

/** The last interruption of a plan, between the inventories before and after it. */
export interface Break {
  readonly before: Inventory
  readonly interruption: Interruption<StageEffects>
  readonly inventory: Inventory
}

/**
 * Returns what one agent must check and write again before an interrupted plan goes on with the `later` stages. Each agent repairs what it
 * has made, because each host may have its own storage.
 */
export function restorationOf(
  { before, interruption, inventory }: Break,
  removals: Removals,
  later: readonly StageEffects[],
  agent: string,
): Restoration {
  const { pieces, maybeShort, losses } = damageOf(before, interruption, removals)

  const repairs = before.ranges.flatMap((range) => {
    const all = maybeShort.includes(range) ? range.numbers : numbersIn(range, pieces)
    const own = madeBy(agent, { ...range, numbers: all })
    const set = { ...range.set, data: range.forms[0] ?? range.set.data, isSparse: range.filling === 'sparse' }
    return own.count === 0 ? [] : { set, all, own, variant: Math.max(0, range.variant) }
  })

  const undamaged = needsOf(inventory, later).flatMap((need) => {
    const { range, wanted } = need
    if (range === undefined || !('all' in wanted)) return need

    const all = without(wanted.all, numbersIn(range, pieces))
    return all.count === 0 ? [] : { ...need, wanted: { ...wanted, all } }
  })
  return { losses, needs: undamaged, repairs }
}

/** The pieces may be of another inventory, whose ranges are cut in another way. */
function numbersIn(range: ObjectRange, pieces: readonly Piece[]): Selection {
  return pieces.map((piece) => intersection(piece.numbers, alsoIn(piece.range.set, range))).reduce(union, NO_NUMBERS)
}
