/** What a prepare and a cleanup do to the inventory. Pure. */

import { UNKNOWN_VARIANT } from '../contents/variants.ts'
import { mayMatch } from '../objects/amounts.ts'
import { collectionOf, type PreparedSet, setsIn } from '../objects/collections.ts'
import { allBelow, intersection, NO_NUMBERS, type Selection, type SetShare, without } from '../objects/selection.ts'
import { isIn, modulo, type Share, shareOf, stretchOf } from '../objects/shares.ts'
import { largestOf, smallestOf } from '../objects/sizes.ts'
import { effectOf } from '../operations.ts'
import type { CleanupWork, ObjectSet, PrepareWork, WorkloadOp } from '../types.ts'
import { authorOfNew, keptOf } from './authors.ts'
import { takesAway } from './choices.ts'
import { haveWrittenAll, madeUpAmong, type Outcome, troubledAmong } from './effects.ts'
import {
  type Crew,
  changePiece,
  distinct,
  hasSizesOfSet,
  type Inventory,
  isGone,
  joinRanges,
  type Makers,
  NO_TALLY,
  type ObjectRange,
} from './inventory.ts'
import {
  alsoIn,
  ByFolder,
  foldersOfRange,
  foldersOfSet,
  leadsTo,
  namesOfSet,
  onOtherEndpoints,
  sharersIn,
} from './places.ts'
import { haveCompared, mayBeTwin, ONLY_FINISHED, withProvenUris } from './twins.ts'

type Preparation = Pick<PrepareWork, 'objects' | 'trees' | 'sharing' | 'forceOverwrite' | 'skipVerification'>

const UNKNOWN_MAKERS: Makers = { agents: [], rotation: 0, arePresumed: true }

function newRange({ sharers: _, isRepeat: __, ...set }: PreparedSet, makers: Makers): ObjectRange {
  return {
    set,
    otherFolders: [],
    numbers: allBelow(collectionOf(set).count),
    state: 'there',
    missingMax: null,
    mayRemain: false,
    unfinished: [],
    makers,
    formerMakers: [],
    forms: [set.data],
    otherSizes: [],
    filling: set.isSparse === true ? 'sparse' : 'whole',
    variant: UNKNOWN_VARIANT,
    author: 'another',
    wereMissing: false,
    trails: [],
  }
}

/**
 * Tells whether a set counts as prepared: the inventory knows all its names, and at least one of these objects isn't deleted and was
 * prepared with the set's size.
 */
export function hasObjectsOf({ ranges }: Inventory, set: PreparedSet): boolean {
  if (unknownIn(set, ranges).count > 0) return false
  return ranges.some(
    (range) => !isGone(range) && alsoIn(set, range).count > 0 && distinct([set.size, range.set.size]).length === 1,
  )
}

/** Keeps only the largest of the sets that differ only in their counts: two lanes of a prepare must not write one object at once. */
export function distinctSets(sets: readonly ObjectSet[]): ObjectSet[] {
  const alike = Map.groupBy(sets, (set) =>
    JSON.stringify({ ...set, count: 0, sharers: null, baseUris: foldersOfSet(set) }),
  )
  return [...alike.values()].map((same) => same.reduce((largest, set) => (set.count > largest.count ? set : largest)))
}

/** The objects of a set about which the inventory knows nothing. */
function unknownIn(set: PreparedSet, ranges: readonly ObjectRange[]): Selection {
  return ranges.reduce((left, range) => without(left, alsoIn(set, range)), allBelow(namesOfSet(set).count))
}

/** Adds to the inventory the objects of these sets that it doesn't know yet, in the given `state`, and returns the new inventory. */
export function withAssumedSets(
  inventory: Inventory,
  sets: readonly PreparedSet[],
  state: ObjectRange['state'] = 'there',
): Inventory {
  const ranges = [...inventory.ranges]
  const byFolder = new ByFolder(ranges, foldersOfRange)
  for (const set of sets) {
    const numbers = unknownIn(set, byFolder.in(foldersOfSet(set)))
    if (numbers.count === 0) continue

    const range = { ...newRange(set, UNKNOWN_MAKERS), numbers, state }
    ranges.push(range)
    byFolder.add(range)
  }
  return { ...inventory, ranges }
}

/**
 * Returns those of `numbers` that `agent` has prepared, given that `makers` prepared the set round-robin. Empty if it isn't one of them.
 */
export function madeBy(
  agent: string,
  { set, numbers, makers }: Pick<ObjectRange, 'set' | 'numbers' | 'makers'>,
): Selection {
  const share = shareOfMaker(agent, set, makers)
  return share.count === 0 ? NO_NUMBERS : intersection(numbers, { ...share, table: null })
}

/** Tells whether `agent` has prepared the object of a range with this number. */
export function isMadeBy(agent: string, { set, makers }: ObjectRange, number: number): boolean {
  return isIn(shareOfMaker(agent, set, makers), number)
}

function shareOfMaker(agent: string, set: PreparedSet, { agents, rotation }: Makers): Share {
  const agentIndex = agents.indexOf(agent)
  if (agentIndex < 0) return NO_NUMBERS
  return shareOf({ agentIndex, agents: agents.length }, rotation, 0, collectionOf(set).count)
}

/**
 * Tells whether a prepare must write objects even if they exist with the right size: if it is forced to, or if it would keep sparse files
 * where it needs contents. A sparse file has the right size, and a file system doesn't always show its holes. With `skipVerification`, only
 * force counts.
 */
export function mustOverwrite({ ranges }: Inventory, work: Preparation): boolean {
  if (work.forceOverwrite || work.skipVerification) return work.forceOverwrite

  const sparse = ranges.filter((range) => !isGone(range) && range.filling !== 'whole')
  return setsIn(work).some((set) => set.isSparse !== true && sparse.some((range) => alsoIn(set, range).count > 0))
}

/**
 * Returns the inventory after a prepare. The objects of an agent that didn't finish count as possibly missing (`unsure`), unless other
 * agents have finished its share. With `skipVerification` and without force, all new objects are assumed to exist.
 */
export function afterPrepare(inventory: Inventory, work: Preparation, outcome: Outcome): Inventory {
  const overwrites = mustOverwrite(inventory, work)
  if (work.skipVerification && !overwrites) return withAssumedSets(inventory, setsIn(work))

  // Another set may be the same files, seen through another mount.
  let ranges = inventory.ranges.map((range) =>
    overwrites || range.variant !== 0 ? { ...range, variant: UNKNOWN_VARIANT } : range,
  )
  const makers = makersIn(inventory, work, outcome.crew)
  const withUris = (all: readonly ObjectRange[]): ObjectRange[] => all.map((range) => withProvenUris(range, inventory))
  for (const [at, set] of setsIn(work).entries()) {
    const madeUp = madeUpAmong(sharersIn(outcome.crew, work.sharing, set.sharers), outcome)
    const made = newRange(set, makers[at] as Makers)
    const before = withUris(ranges)
    const known = before.reduce((sum, range) => sum + (isKeptForSure(range, set) ? alsoIn(set, range).count : 0), 0)
    const kept = keptOf(made, at, makers.length, outcome)
    const author = overwrites ? 'this run' : authorOfNew(kept, known, made.numbers.count)
    ranges = withMade(before, { ...made, author }, overwrites, outcome, madeUp)
  }
  const replaced = setsIn(work).reduce((known, set) => withMaybeReplaced(known, set, outcome), withUris(ranges))
  return { ...inventory, ranges: joinRanges(replaced) }
}

/**
 * Returns, for each set of a prepare, the agents that create its objects round-robin, and where the rotation starts. If the same agents
 * have prepared it before, each gets the same objects again, because each host may have its own storage.
 */
export function makersIn({ ranges }: Inventory, work: Preparation, crew: Crew): Makers[] {
  const { sharing } = work
  let before = 0

  return setsIn(work).map((set) => {
    const all = sharing === 'isolated' ? [crew.agent] : sharersIn(crew, sharing, set.sharers)
    // If all agents of a place were away, the objects count as this one's unfinished work.
    const agents = all.length === 0 ? [crew.agent] : all.slice(0, sharing === 'coordinator' ? 1 : undefined)
    const earlier = ranges.find((range) => alsoIn(set, range).count > 0 && range.makers.agents.join() === agents.join())

    // A new set continues where the one before has ended. Otherwise the first agent would get all objects of many small ones.
    const rotation = earlier?.makers.rotation ?? modulo(-before, agents.length)
    before += collectionOf(set).count
    return { agents, rotation, arePresumed: false }
  })
}

/** Returns the shares that these agents were to create when a prepare began, of the sets that `crew.agent` sees. No share is empty. */
export function sharesOfMakers(
  agents: readonly string[],
  inventory: Inventory,
  work: Preparation,
  crew: Crew,
): SetShare[] {
  const makers = makersIn(inventory, work, { ...crew, agents: crew.makeUp?.began ?? crew.agents })
  return setsIn(work)
    .flatMap((set, index) => agents.map((agent) => ({ ...shareOfMaker(agent, set, makers[index] as Makers), index })))
    .filter(({ count }) => count > 0)
}

/**
 * Returns the object numbers that this agent of a prepare creates, set by set: its own share, or with `crew.makeUp` only its part of the
 * shares of lost agents.
 */
export function sharesToCreate(inventory: Inventory, work: Preparation, crew: Crew): SetShare[] {
  if (crew.makeUp === undefined) return sharesOfMakers([crew.agent], inventory, work, crew)

  const sets = setsIn(work)
  return sharesOfMakers(crew.makeUp.lost, inventory, work, crew).flatMap(({ index, ...share }) => {
    const helpers = sharersIn(crew, work.sharing, sets[index]?.sharers)
    const piece = stretchOf(share, helpers.indexOf(crew.agent), helpers.length, true)
    return piece.count === 0 ? [] : { ...piece, index }
  })
}

/** `madeUp`: the makers whose shares the others have finished. */
function withMade(
  ranges: readonly ObjectRange[],
  made: ObjectRange,
  overwrites: boolean,
  outcome: Outcome,
  madeUp: readonly string[],
): ObjectRange[] {
  const { set, makers } = made
  const isWritten = haveWrittenAll(makers.agents, outcome)
  const variant = overwrites ? outcome.variant : 0
  const troubled = troubledAmong(makers.agents, outcome).filter((agent) => !madeUp.includes(agent))

  const replace = (old: ObjectRange | null, numbers: Selection): ObjectRange[] => {
    const former = old === null || (isGone(old) && !old.mayRemain) ? null : old
    // After a rewrite, a cache or a write that timed out may still bring the earlier bytes.
    const isExact = isWritten && !(overwrites && old !== null)
    const fresh = {
      ...made,
      otherFolders: old === null || old.state === 'cleaned' ? [] : foldersBeside(set, old),
      numbers,
      formerMakers: former === null ? [] : otherMakers(former, makers),
      variant: isExact ? variant : UNKNOWN_VARIANT,
      wereMissing: isWritten && !overwrites,
    }
    const done = former === null || overwrites ? fresh : afterKeeping(former, fresh)
    if (former !== null && !overwrites && isKeptForSure(former, set)) return [done]

    return troubled.reduce<ObjectRange[]>(
      (pieces, agent) =>
        pieces.flatMap((one) => changePiece(one, madeBy(agent, one), () => halfMade(done, former, agent))),
      [done],
    )
  }

  const uncleaned = ranges.filter(({ state }) => state !== 'cleaned')
  const known = ranges.flatMap((range) => {
    const numbers = alsoIn(set, range)
    if (numbers.count === 0) return [range]

    // A set on all endpoints may find a name twice: cleaned up through one endpoint, and prepared again through another. That is one object.
    const replaced = range.state === 'cleaned' ? intersection(numbers, unknownIn(set, uncleaned)) : numbers
    return [...replace(range, replaced), { ...range, numbers: without(range.numbers, numbers) }]
  })
  return [...known, ...replace(null, unknownIn(set, ranges))]
}

function foldersBeside(set: PreparedSet, old: ObjectRange): string[] {
  const own = foldersOfSet(set)
  return [...foldersOfSet(old.set), ...old.otherFolders].filter((folder) => !own.includes(folder))
}

/** For twins about which no marker has told. If they are on one storage, the later has replaced objects of the earlier. */
function withMaybeReplaced(ranges: ObjectRange[], set: PreparedSet, outcome: Outcome): ObjectRange[] {
  const twin = onOtherEndpoints(set, outcome.crew)
  if (twin === null) return ranges

  const maybeReplaced = (range: ObjectRange): Partial<ObjectRange> => ({
    forms: distinct([...range.forms, set.data]),
    otherSizes: distinct([...range.otherSizes, ...distinct([range.set.size, set.size]).slice(1)]),
  })
  const isCompared = haveCompared(outcome)
  return ranges.flatMap((range) => {
    if (isGone(range)) return range
    if (mayBeTwin(twin, range)) return { ...range, ...maybeReplaced(range) }
    return isCompared || leadsTo(set, range) ? range : changePiece(range, alsoIn(twin, range), maybeReplaced)
  })
}

function otherMakers(former: ObjectRange, { agents, rotation }: Makers): Makers[] {
  return distinct([former.makers, ...former.formerMakers]).filter(
    (one) => one.agents.length > 0 && (one.rotation !== rotation || one.agents.join() !== agents.join()),
  )
}

function isKeptForSure(range: ObjectRange, { size }: PreparedSet): boolean {
  return range.state === 'there' && hasSizesOfSet(range) && distinct([size, range.set.size]).length === 1
}

/** A prepare keeps an object that has the right size, whatever its contents are. */
function afterKeeping(former: ObjectRange, fresh: ObjectRange): ObjectRange {
  const { set, otherFolders, numbers, makers, formerMakers } = fresh
  if (isKeptForSure(former, set)) return { ...former, set, otherFolders, numbers, makers, formerMakers }

  const sizes = [former.set.size, ...former.otherSizes]
  const mayKeep = sizes.some(
    (size) => smallestOf(size) <= largestOf(set.size) && smallestOf(set.size) <= largestOf(size),
  )
  if (!mayKeep || fresh.wereMissing) return fresh

  // Each object is the former one, or a new one.
  const author = fresh.author === 'this run' || former.author === 'this run' ? 'this run' : 'unknown'
  return { ...fresh, author, forms: distinct([...fresh.forms, ...former.forms]) }
}

function halfMade(done: ObjectRange, former: ObjectRange | null, agent: string): Partial<ObjectRange> {
  const unsure = { state: 'unsure', unfinished: [agent], author: 'unknown' } as const
  if (former === null) return unsure

  return {
    ...unsure,
    forms: distinct([...done.forms, ...former.forms]),
    otherSizes: distinct([...distinct([done.set.size, former.set.size]).slice(1), ...former.otherSizes]),
    filling: former.filling === 'whole' ? done.filling : 'patchy',
  }
}

/**
 * Returns the inventory after a prepare that this run skips. It counts as done by an earlier run, which may also have rewritten the
 * objects.
 */
export function afterEarlierPrepare(inventory: Inventory, work: Preparation, crew: Crew): Inventory {
  const receipts = new Map([crew.agent, ...crew.agents].map((agent) => [agent, ONLY_FINISHED]))
  const { ranges } = afterPrepare(inventory, work, { crew, receipts, late: [], variant: UNKNOWN_VARIANT })
  const presumed = (range: ObjectRange): ObjectRange => ({
    ...range,
    author: 'another',
    makers: { ...range.makers, arePresumed: true },
  })
  return { ...inventory, ranges: ranges.map(presumed) }
}

/**
 * Returns the inventory in which prepared objects count as possibly missing (`unsure`) if one of these ops of an earlier run may have
 * deleted or renamed any object of their set. A run that only cleans up doesn't know how far the ops have come.
 */
export function afterEarlierLoads(inventory: Inventory, ops: readonly WorkloadOp[]): Inventory {
  const mayBeTaken = ({ set }: ObjectRange): boolean => ops.some((op) => takesAway(op) && mayMatch(op, set))
  return {
    ...inventory,
    ranges: inventory.ranges.map((range) => (mayBeTaken(range) ? { ...range, state: 'unsure' } : range)),
  }
}

/** Returns the inventory after a cleanup: its sets count as cleaned, but may remain if an agent had errors or didn't finish. */
export function afterCleanup(inventory: Inventory, work: CleanupWork, outcome: Outcome): Inventory {
  const { agent, agents } = outcome.crew
  const isDone = troubledAmong(work.sharing === 'isolated' ? [agent] : agents, outcome).length === 0
  const cleaned = (range: ObjectRange): Partial<ObjectRange> => {
    if (!isDone && (range.mayRemain || !isGone(range))) return { state: 'cleaned', mayRemain: true }
    return { ...newRange(range.set, UNKNOWN_MAKERS), numbers: range.numbers, state: 'cleaned' }
  }

  let { ranges } = inventory
  for (const set of setsIn(work)) ranges = ranges.flatMap((range) => changePiece(range, alsoIn(set, range), cleaned))

  // Writes of blocks may have changed files that the plan doesn't own.
  const written = inventory.written.filter(({ op }) => !isDone || effectOf(op) === 'rewrite')
  return {
    ...inventory,
    ranges: joinRanges(ranges),
    written: written.map((one) => ({ ...one, mayMix: one.mayMix && !isDone, tally: NO_TALLY })),
  }
}
