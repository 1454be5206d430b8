/** Gives each entry of a workload its objects on one agent, or says what must be listed first. Pure. With many objects it takes a while. */

import { kindOf, schemeOf } from '../../shared/schemes.ts'
import { isRemote, withEachScheme } from '../../shared/uri.ts'
import { UNKNOWN_VARIANT } from '../contents/variants.ts'
import { hasBlocksAsItems } from '../lanes/lane-plan.ts'
import { collectionOf, type PreparedSet } from '../objects/collections.ts'
import { intersection, numberAt, type Selection } from '../objects/selection.ts'
import { effectOf, listsNames, transferOf } from '../operations.ts'
import type { AgentCause } from '../results/causes.ts'
import type { ExecuteWork, SizeSpec, WorkloadOp } from '../types.ts'
import { filesOfChoice, type WrittenShare, writtenShare } from './blocks/written-share.ts'
import { type Choice, choicesOf, setsInUse, takesAway } from './choices.ts'
import { dealsOf, dealtTo, shiftedTo } from './deals.ts'
import { type Crew, distinct, hasSizesOfSet, type Inventory, isGone, type ObjectRange } from './inventory.ts'
import { needsNames } from './outlook.ts'
import { performersAmong, sharersIn } from './places.ts'
import { withAssumedSets } from './preparing.ts'
import { distinctForms, listedForms, makersFor, mayBeUsedUp, putForms } from './puts.ts'
import { type Rewritten, rewrittenBy } from './rewrites.ts'
import type { Expected, ListedPart, PreparedPart, Source } from './sources.ts'

/** The listing of an entry's path. */
export interface PathToList {
  readonly op: WorkloadOp
  /** The path is one of prepared objects, so it never means foreign ones. */
  readonly onlyPuts: boolean
  /** Each of the entry's agents should find objects there that it has made itself. */
  readonly hasEachMade: boolean
  /** Deletes have taken some of them. */
  readonly isThinned: boolean
}

/** The listing of prepared objects that may be missing, or whose sizes are needed and unknown. */
export interface RangeToList {
  readonly op: WorkloadOp
  readonly set: PreparedSet
  /** The whole range, so that entries and stages share the listing, and what this entry may use of it. */
  readonly all: Selection
  readonly numbers: Selection
  /** The plan has removed at most this many of `all`. Null: any number. */
  readonly missingMax: number | null
  /** A file is incomplete unless it has the size of its set, or one of these. Null: sizes needn't be checked. */
  readonly otherSizes: readonly SizeSpec[] | null
}

export type ToList = PathToList | RangeToList

type Supply = 'prepared' | 'used up' | 'none'

export interface Resolved {
  /** One for each entry. */
  readonly sources: readonly Source[]
  /** One for each `listing` of the sources. */
  readonly toList: readonly ToList[]
  /** The most shards in which the plan has put objects. */
  readonly putShards: number
  /**
   * For each entry, if its listings find nothing. `prepared`: it has other objects. `used up`: the plan has removed those at its path,
   * which may depend on the speed of the storage. `none`: its path or the plan is wrong.
   */
  readonly supplies: readonly Supply[]
  /** Agents that haven't finished their share of the objects. */
  readonly unfinished: readonly string[]
  /** Wrong data in its files may be the plan's own doing. */
  readonly readsMixedFiles: boolean
  /** What reads with `blocks: written` leave out. */
  readonly warnings: readonly AgentCause[]
}

/** Returns the objects that each entry of a workload uses on this agent, their expected contents, and what must be listed first. */
export function resolve(inventory: Inventory, work: ExecuteWork, crew: Crew): Resolved {
  return new Resolver(withAssumedSets(inventory, setsInUse(work)), work, crew).resolve()
}

class Resolver {
  readonly #inventory: Inventory
  readonly #work: ExecuteWork
  readonly #crew: Crew
  readonly #choices: readonly (readonly Choice[])[]
  readonly #rewritten: Rewritten
  readonly #putsVariant: number
  readonly #toList: ToList[] = []
  readonly #writtenShares: WrittenShare[] = []
  readonly #indexes = new Map<string, number>()

  constructor(inventory: Inventory, work: ExecuteWork, crew: Crew) {
    this.#inventory = inventory
    this.#work = work
    this.#crew = crew
    this.#choices = choicesOf(inventory, work, crew)
    this.#rewritten = rewrittenBy(work, this.#choices)
    this.#putsVariant = this.#rewritten.hasPuts ? UNKNOWN_VARIANT : inventory.putsVariant
  }

  resolve(): Resolved {
    const { written, late } = this.#inventory
    const entries = this.#work.ops.map((op, at) => ({ op, choices: this.#choices[at] ?? [] }))
    const unsure = this.#choices.flat().filter(({ range }) => range.state === 'unsure')

    const sources = entries.map(({ op, choices }) => this.#sourceOf(op, choices))
    const mayHaveHoles = this.#writtenShares.some(({ isSure }) => !isSure)

    return {
      sources,
      warnings: this.#writtenShares.flatMap(({ causes }) => causes),
      toList: this.#toList,
      putShards: Math.max(1, ...written.map(({ op }) => op.prefixShards ?? 1)),
      supplies: entries.map(({ op, choices }) => this.#supplyOf(op, choices)),
      unfinished: [...new Set(unsure.flatMap(({ range }) => [...range.unfinished, ...late]))],
      readsMixedFiles: mayHaveHoles || entries.some(({ op, choices }) => this.#readsMixedFiles(op, choices)),
    }
  }

  #sourceOf(op: WorkloadOp, choices: readonly Choice[]): Source {
    if (listsNames(op.op)) return { kind: 'folders' }
    if (op.blocks === 'written') return this.#writtenBlocks(op, choices)
    if (choices.length === 0) {
      if (!needsNames(op, this.#work)) return this.#newNames(op)
      return { kind: 'objects', prepared: [], listed: [this.#listedPath(op, false)], isSparse: false }
    }

    const own = this.#sharesOf(op, choices).filter(({ numbers }) => numbers.count > 0)
    const prepared = own
      .filter(({ range }) => !this.#needsListing(op, range))
      .map((choice) => this.#preparedPart(op, choice))
    const listed = own
      .filter(({ range }) => this.#needsListing(op, range))
      .map((choice) => this.#listedRange(op, choice))

    // Once the prepared objects may all be gone, the path also means what the run has put there.
    const mayBeEmpty = op.op !== 'put' && choices.every(({ range }) => range.state !== 'there')
    const hasPuts = (): boolean => makersFor(op, this.#inventory, this.#crew).some(({ agents }) => agents.length > 0)
    if (mayBeEmpty && hasPuts()) listed.push(this.#listedPath(op, true))

    return { kind: 'objects', prepared, listed, isSparse: own.some(({ range }) => range.filling !== 'whole') }
  }

  #writtenBlocks(op: WorkloadOp, choices: readonly Choice[]): Source {
    const none = { kind: 'objects', prepared: [], listed: [], isSparse: false } as const
    if (performersAmong([this.#crew.agent], op).length === 0) return none

    const known = choices.filter(({ range, numbers }) => numbers.count > 0 && !this.#needsListing(op, range))
    const unsure = choices.filter((choice) => !known.includes(choice) && !isGone(choice.range))
    const unusable = unsure.flatMap((choice) => filesOfChoice(choice).trails)
    const share = writtenShare(known.map(filesOfChoice), op, this.#work, this.#crew, unusable)
    this.#writtenShares.push(share)

    const prepared = known.map((choice, at) => ({ ...this.#preparedPart(op, choice), written: share.blocks[at] }))
    return { ...none, prepared }
  }

  /** A lane may read its own puts. A put that has failed may have left a part of a file. */
  #newNames({ size, uris }: WorkloadOp): Source {
    const knowsSizes = (this.#work.verify || this.#work.checksPuts !== false) && size !== null && uris.every(isRemote)
    return { kind: 'fresh', variant: this.#putsVariant, ...(knowsSizes && { possibleSizes: [size] }) }
  }

  /** Lanes divide the objects of other entries by their positions. */
  #sharesOf(op: WorkloadOp, choices: readonly Choice[]): readonly Choice[] {
    const { agent } = this.#crew
    const work = this.#work
    if (effectOf(op) === 'remove')
      return dealsOf(op, choices, work).map((deal) => ({ ...deal, numbers: dealtTo(agent, deal) }))

    // All agents share the hot objects of a skew, and the files of an interleaved pattern.
    const hasOwnShare = transferOf(op.op) !== 'put' && op.skew === undefined && op.order !== 'interleaved'
    if (work.shift === undefined || work.sharing === 'isolated' || !hasOwnShare) return choices

    return shiftedTo(agent, choices, work, takesAway(op) || hasBlocksAsItems(op, work)) ?? choices
  }

  #needsListing(op: WorkloadOp, range: ObjectRange): boolean {
    if (op.op === 'put' || op.uris.every((uri) => kindOf(uri) === 'nothing')) return false
    return range.state !== 'there' || (hasBlocksAsItems(op, this.#work) && !hasSizesOfSet(range))
  }

  /** The puts of this stage that may replace some of these objects. */
  #putsInto({ range, numbers }: Choice): WorkloadOp[] {
    const overlaps = (other: Choice): boolean => other.range === range && intersection(other.numbers, numbers).count > 0
    return this.#work.ops.filter(({ op }, at) => op === 'put' && this.#choices[at]?.some(overlaps))
  }

  #isReplaced(choice: Choice): boolean {
    return choice.range.otherSizes.length > 0 || this.#putsInto(choice).length > 0
  }

  #expectedOf({ op, data }: WorkloadOp, choice: Choice): Expected {
    const { range } = choice
    const variant = this.#rewritten.has(range) ? UNKNOWN_VARIANT : range.variant
    if (op === 'put') return { forms: [data], variant }
    // Blocks get the contents that their file was prepared with, so that any read can be verified.
    if (op === 'write') return { forms: range.forms.slice(0, 1), variant }

    const puts = this.#putsInto(choice)
    const sizes = distinct([range.set.size, ...range.otherSizes, ...puts.flatMap(({ size }) => size ?? [])])
    // An earlier run may have done the puts of later stages.
    const knowsSizes = this.#work.verify && !range.makers.arePresumed && range.unfinished.length === 0
    return {
      forms: distinctForms([...range.forms, ...puts.map((put) => put.data)]),
      variant,
      ...(knowsSizes && { possibleSizes: sizes }),
      ...(range.author === 'this run' && { isOwn: true }),
    }
  }

  #preparedPart(op: WorkloadOp, choice: Choice): PreparedPart {
    const { range, numbers } = choice
    const set = withSchemeOf(op, choice.set)
    const first = numberAt(numbers, 0)
    const hasWholeFolders =
      first === 0 && numbers.step === 1 && numbers.table === null && choice.matches.count === collectionOf(set).count

    return {
      ...this.#expectedOf(op, choice),
      set,
      index: this.#indexOf(range, set),
      numbers,
      rotation: range.makers.rotation - first,
      run: hasWholeFolders ? collectionOf(set).run : 1,
      isSized: hasBlocksAsItems(op, this.#work) || (hasSizesOfSet(range) && this.#putsInto(choice).length === 0),
    }
  }

  #indexOf(range: ObjectRange, { baseUris }: PreparedSet): number {
    const key = `${this.#inventory.ranges.indexOf(range)} ${baseUris}`
    return this.#indexes.getOrInsert(key, this.#indexes.size)
  }

  #listedRange(op: WorkloadOp, choice: Choice): ListedPart {
    const { range, set, numbers } = choice
    const mayBeShort =
      range.state === 'unsure' &&
      range.missingMax === null &&
      (range.unfinished.length > 0 || range.otherSizes.length > 0)
    const otherSizes = mayBeShort && op.op !== 'delete' && !op.uris.every(isRemote) ? range.otherSizes : null
    const missingMax = range.state === 'there' ? 0 : isGone(range) ? null : range.missingMax

    const listing =
      this.#toList.push({ op, set: withSchemeOf(op, set), all: range.numbers, numbers, missingMax, otherSizes }) - 1
    return { ...this.#expectedOf(op, choice), listing, sharers: set.sharers }
  }

  #listedPath(op: WorkloadOp, onlyPuts: boolean): ListedPart {
    const inventory = this.#inventory
    const work = this.#work
    const crew = this.#crew

    const earlier = makersFor(op, inventory, crew)
    const isThinned = earlier.some(({ thinnedBy }) => thinnedBy !== 'nobody')
    const makers = new Set(earlier.flatMap(({ agents, thinnedBy }) => (thinnedBy === 'others' ? [] : agents)))
    const hasEachMade = performersAmong(sharersIn(crew, work.sharing, op.sharers), op).every((agent) =>
      makers.has(agent),
    )
    const listing = this.#toList.push({ op, onlyPuts, hasEachMade, isThinned }) - 1

    const [ofBlocks = op.data] = work.verify ? putForms(op, inventory, crew) : []
    const forms = effectOf(op) === 'rewrite' ? [ofBlocks] : listedForms(op, inventory, work, crew)
    return { forms, variant: this.#putsVariant, listing, sharers: op.sharers }
  }

  #supplyOf(op: WorkloadOp, choices: readonly Choice[]): Supply {
    const isKnown = ({ range, numbers }: Choice): boolean =>
      (numbers.count > 0 || range.state === 'there') && !this.#needsListing(op, range)
    if (choices.some(isKnown)) return 'prepared'

    const wasTaken = ({ range }: Choice): boolean => range.state !== 'there' && range.unfinished.length === 0
    const isUsedUp = choices.length > 0 ? choices.some(wasTaken) : mayBeUsedUp(op, this.#inventory, this.#crew)
    return isUsedUp ? 'used up' : 'none'
  }

  /** Two puts that replace one file at once may leave holes in it, and block writes change only a part of a listed file. */
  #readsMixedFiles({ op, uris }: WorkloadOp, choices: readonly Choice[]): boolean {
    if (transferOf(op) !== 'get' || uris.every(isRemote)) return false
    if (choices.length > 0) return choices.some((choice) => choice.numbers.count > 0 && this.#isReplaced(choice))
    return [...this.#inventory.written.map((one) => one.op), ...this.#work.ops].some(
      (one) => effectOf(one) === 'rewrite',
    )
  }
}

/** An entry with `direct:` uses it also for files that were prepared with `file:`. */
function withSchemeOf({ uris }: WorkloadOp, set: PreparedSet): PreparedSet {
  const hasScheme = (base: string): boolean => uris.some((uri) => schemeOf(uri) === schemeOf(base))
  if (set.baseUris.some(hasScheme)) return set
  return { ...set, baseUris: set.baseUris.map((base) => withEachScheme(base).find(hasScheme) ?? base) }
}
