/** What a workload does to the inventory. Pure. */

import { asFolder, isRemote, placeOf } from '../../shared/uri.ts'
import { UNKNOWN_VARIANT } from '../contents/variants.ts'
import { mostLanes } from '../lanes/lane-plan.ts'
import { PAGE_BYTES } from '../limits.ts'
import { blockOf } from '../objects/amounts.ts'
import { agentFolder, collectionOf, setsIn } from '../objects/collections.ts'
import { isWholeEpoch } from '../objects/epochs.ts'
import { isOnRawDevice } from '../objects/raw-devices.ts'
import { allBelow, intersection, NO_NUMBERS, type Selection, slice, union } from '../objects/selection.ts'
import { effectOf, OPERATIONS } from '../operations.ts'
import type { LoggedChange } from '../results/result-schema.ts'
import type { ExecuteWork, SizeSpec, WorkloadOp } from '../types.ts'
import { trailsInFiles, trailsOnDevices } from './blocks/trails.ts'
import { type Choice, choicesOf, matchesOf, setsInUse, takesAway } from './choices.ts'
import { commonDeviceOf } from './common-devices.ts'
import { dealsOf, firstOf, takeFrom } from './deals.ts'
import { haveWrittenAll, type Outcome, troubledAmong } from './effects.ts'
import {
  changePiece,
  distinct,
  type Inventory,
  isGone,
  joinRanges,
  type ObjectRange,
  withSuspect,
} from './inventory.ts'
import {
  alsoIn,
  areNear,
  foldersOfOp,
  foldersOfSet,
  haveOnePlace,
  onAllEndpoints,
  performersAmong,
  sharersIn,
} from './places.ts'
import { withAssumedSets } from './preparing.ts'
import { distinctForms, mayTear, putForms, withRemoval, withWritten } from './puts.ts'
import { rewrittenBy, withoutVariants, writesOnce } from './rewrites.ts'
import { tallyAfter, withTallies } from './tallies.ts'

/** Something that has happened to some objects of a range. */
interface Change {
  readonly range: ObjectRange
  readonly numbers: Selection
  to(piece: ObjectRange): Partial<ObjectRange>
}

/** One entry of a stage that has ended. */
interface Ended {
  readonly op: WorkloadOp
  readonly position: number
  readonly choices: readonly Choice[]
  readonly work: ExecuteWork
  readonly outcome: Outcome
}

const toUnsure = (range: ObjectRange): Partial<ObjectRange> =>
  isGone(range) ? {} : { state: 'unsure', missingMax: null }
const toDeleted = (): Partial<ObjectRange> => ({
  state: 'deleted',
  mayRemain: false,
  unfinished: [],
  variant: UNKNOWN_VARIANT,
})

/** Returns the inventory after a workload or a replay, with the objects that it has put, rewritten, renamed or deleted. */
export function afterLoad(before: Inventory, work: ExecuteWork, outcome: Outcome): Inventory {
  const inventory = withAssumedSets(before, setsInUse(work))
  if (work.loggedOps != null) return afterReplay(withSuspect(inventory, 'replay'), work, outcome)
  if (work.ops.every(({ op }) => OPERATIONS[op].does === 'read')) return inventory
  if (work.ops.some(isOnRawDevice)) return afterDeviceWrites(inventory, work, outcome)

  const choices = choicesOf(inventory, work, outcome.crew)
  const entries = work.ops.map(
    (op, position): Ended => ({ op, position, choices: choices[position] ?? [], work, outcome }),
  )
  const changes = Map.groupBy(
    entries.flatMap((entry) => [...changesOf(entry, inventory)]),
    ({ range }) => range,
  )

  const rewritten = rewrittenBy(work, choices)
  const afterRewrite = (range: ObjectRange): ObjectRange => {
    const hasGaps = inventory.ranges.some(
      (other) => other.state !== 'there' && other.state !== 'cleaned' && haveOnePlace(other.set, range.set),
    )
    return { ...range, variant: UNKNOWN_VARIANT, ...(hasGaps && { hasOtherWriters: true }) }
  }
  const ranges = inventory.ranges.flatMap((range) =>
    (changes.get(range) ?? []).reduce(
      (pieces, { numbers, to }) => pieces.flatMap((piece) => changePiece(piece, numbers, to)),
      [rewritten.has(range) ? afterRewrite(range) : range],
    ),
  )

  const putsVariant = rewritten.hasPuts ? UNKNOWN_VARIANT : inventory.putsVariant
  const open = work.ops.filter((op) => effectOf(op) === 'rewrite' && op.weight > 0 && !isWholeEpoch(work))
  const openWrites = distinct([...inventory.openWrites, ...open])
  const next: Inventory = { ...inventory, ranges: joinRanges(ranges), putsVariant, openWrites }
  const noted = entries.reduce((known, entry) => withEntry(known, entry, entries), next)
  return withTallies(noted, (one) => tallyAfter(one, work, choices, outcome))
}

function changesOf(entry: Ended, inventory: Inventory): Iterable<Change> {
  const { op, choices, outcome } = entry
  if (choices.length === 0) return ofListed(entry, inventory)

  switch (effectOf(op)) {
    case 'read':
    case 'annotate':
      return []
    case 'create':
      return OPERATIONS[op.op].makesNames ? choices.map((choice) => ofPut(entry, choice)) : []
    case 'remove':
      return ofDelete(entry)
    case 'rewrite':
      return choices.flatMap((choice) => [ofWrite(entry, choice), ofTrails(entry, choice)])
    case 'rename':
      return choices
        .filter(({ performers }) => troubledAmong(performers, outcome).length > 0)
        .map(({ range, numbers }) => ({ range, numbers, to: toUnsure }))
  }
}

/** Only the agent that has listed unsure objects knows which ones it has taken. They stay unsure, unless an ideal epoch takes all. */
function* ofDelete({ op, position, choices, work, outcome }: Ended): Iterable<Change> {
  const { receipts } = outcome
  const left = new Map([...receipts].map(([agent, { taken }]) => [agent, taken?.[position]]))
  const isSure = (agent: string): boolean => receipts.get(agent)?.forInventory?.hasDeletedAllTaken === true

  for (const deal of dealsOf(op, choices, work)) {
    const { range, performers } = deal
    if (performers.every((agent) => isSure(agent) && left.get(agent) === Number.POSITIVE_INFINITY)) {
      yield { range, numbers: deal.numbers, to: toDeleted }
      continue
    }
    if (range.state !== 'there') {
      yield { range, numbers: deal.numbers, to: toUnsure }
      continue
    }

    const taken = takeFrom(deal, left).map((count, rank) => ({ count, isSure: isSure(performers[rank] as string) }))
    const deleted = taken.map(({ count, isSure }) => (isSure ? count : 0))
    const tried = taken.map(({ count, isSure }) => (isSure ? 0 : count))
    yield { range, numbers: firstOf(deal, deleted), to: toDeleted }
    yield { range, numbers: firstOf(deal, tried), to: toUnsure }
  }
}

/** Puts choose at random, so each object may be the old or the new one. */
function ofPut({ op, outcome }: Ended, { range, numbers, performers }: Choice): Change {
  // A put that fails may remove the file that it has begun.
  const troubled = troubledAmong(performers, outcome)
  const to = (piece: ObjectRange): Partial<ObjectRange> => ({
    forms: distinctForms([...piece.forms, op.data]),
    otherSizes: distinct([...piece.otherSizes, op.size ?? piece.set.size]),
    filling: piece.filling === 'whole' ? 'whole' : 'patchy',
    ...(troubled.length > 0 && !op.uris.every(isRemote) && toUnsure(piece)),
  })
  return { range, numbers, to }
}

function ofWrite({ op, work, outcome }: Ended, { range, numbers, performers }: Choice): Change {
  const block = blockOf(op)
  const isInBlocks = (size: SizeSpec): boolean => size.kind === 'fixed' && size.bytes % block === 0
  const isComplete = isWholeEpoch(work) && troubledAmong(performers, outcome).length === 0
  if (!isComplete || ![range.set.size, ...range.otherSizes].every(isInBlocks)) {
    return { range, numbers, to: ({ filling }) => (filling === 'sparse' ? { filling: 'patchy' } : {}) }
  }

  // Agents may see a file under different paths, which give it different contents. A page must then have one writer.
  const sharesPages = performers.length > 1 && block % PAGE_BYTES !== 0
  const isExact = range.filling === 'sparse' && writesOnce(work) && !sharesPages && haveWrittenAll(performers, outcome)
  const variant = isExact ? outcome.variant : UNKNOWN_VARIANT
  return { range, numbers, to: () => ({ filling: 'whole', variant, author: 'this run' }) }
}

/** The whole range gets them, because its pieces would be dealt to the agents in another way. */
function ofTrails(entry: Ended, choice: Choice): Change {
  const { range } = choice
  const added = trailsInFiles(entry, choice)
  const numbers = added.length === 0 ? NO_NUMBERS : range.numbers
  return { range, numbers, to: ({ trails }) => ({ trails: [...trails, ...added] }) }
}

/** A listing may find prepared objects by another way, such as `data/size-4KiB/*`, or another endpoint. */
function* ofListed({ op, work, outcome }: Ended, { ranges }: Inventory): Iterable<Change> {
  const { crew } = outcome
  const performers = performersAmong(crew.agents, op)
  const mayRemove = effectOf(op) === 'rename' ? troubledAmong(performers, outcome) : performers
  if (!takesAway(op) || mayRemove.length === 0) return

  for (const range of ranges.filter((one) => !isGone(one))) {
    const { bases } = collectionOf(range.set, agentFolder(work.sharing, crew.agent))
    yield { range, numbers: matchesOf(onAllEndpoints(op, crew), { ...range.set, baseUris: bases }), to: toUnsure }
  }
}

/** Notes what an entry has done to objects that only a listing can name. */
function withEntry(inventory: Inventory, entry: Ended, all: readonly Ended[]): Inventory {
  const { op, position, choices, work, outcome } = entry
  const { crew } = outcome
  const performers = performersAmong(crew.agents, op)
  if (performers.length === 0) return inventory

  const neighbours = all.filter((other) => other.op.weight > 0 && areNear(foldersOfOp(op), foldersOfOp(other.op)))
  if (effectOf(op) === 'rewrite') {
    const forms = choices.length > 0 ? choices.map(({ range }) => range.forms) : [putForms(op, inventory, crew)]
    const hasSeveralForms = forms.some(({ length }) => length > 1)
    return withWritten(inventory, op, [], hasSeveralForms)
  }
  if (OPERATIONS[op.op].makesNames && choices.length > 0) {
    const replacing = neighbours.filter((other) => OPERATIONS[other.op.op].makesNames && other.choices.length > 0)
    return withWritten(inventory, op, [], mayTear(replacing.map((other) => other.op)))
  }
  if (effectOf(op) === 'create') {
    const { sequence = 0 } = crew
    const stage = { sequence, position, entries: all.length, lanes: mostLanes(work), agents: performers }
    const sizes = { [sequence]: all.map(sizeOfNew) }
    return withWritten(inventory, op, performers, false, { sizes, stage: op.op === 'put' ? stage : undefined })
  }

  // A rename that has failed may have left its file under another name.
  const mayLoseNames = effectOf(op) === 'rename' && troubledAmong(performers, outcome).length > 0
  if (effectOf(op) !== 'remove' && !mayLoseNames) return inventory
  if (choices.some(({ range }) => range.state === 'there')) return inventory

  const sharers = performersAmong(sharersIn(crew, work.sharing, op.sharers), op)
  const isComplete = isWholeEpoch(work) && sharers.length > 0 && troubledAmong(sharers, outcome).length === 0
  const isEmptied = isComplete && neighbours.every((other) => other.op.op === op.op)
  // An agent that begins late may list what the others have put in this stage.
  const putsUpTo = (crew.sequence ?? 0) - (crew.agents.length > 1 ? 0 : 1)
  return withRemoval(inventory, { op, isEmptied, isTimed: work.durationMs !== null, putsUpTo }, performers)
}

/** Object storage shows an object only when its put is complete. */
function sizeOfNew({ op, outcome }: Ended): SizeSpec | null {
  const isWhole = op.uris.every(isRemote) || haveWrittenAll(performersAmong(outcome.crew.agents, op), outcome)
  return op.op === 'put' && isWhole ? op.size : null
}

const ANY_SIZE = { min: 0, max: Number.MAX_SAFE_INTEGER } as const
const LOGGED_DATA = { fill: 'random', dedupFactor: 1, compressFactor: 1 } as const

/** Only the agents have read the log, so their reports say what it changes. */
function afterReplay(inventory: Inventory, work: ExecuteWork, outcome: Outcome): Inventory {
  const { receipts, crew } = outcome
  const told = [...receipts.values()].flatMap(({ forInventory }) => forInventory?.log ?? [])
  const puts = told.length === 0 || told.some((log) => log.puts)
  const known = puts ? { ...withoutVariants(inventory), devices: inventory.devices } : inventory
  const changes = told.length === 0 ? anyChanges(work) : distinct(told.flatMap((log) => log.changes))

  const isTroubled = troubledAmong(crew.agents, outcome).length > 0

  let { ranges } = known
  for (const [at, set] of setsIn(work).entries()) {
    for (const change of changes.filter((one) => one.set === at)) {
      const named = change.ranges.map(({ first, end }) => slice(allBelow(end), first)).reduce(union, NO_NUMBERS)
      const to = (piece: ObjectRange): Partial<ObjectRange> =>
        afterLogged(piece, isTroubled ? { ...change, ...ANY_SIZE } : change)
      ranges = joinRanges(ranges.flatMap((range) => changePiece(range, intersection(alsoIn(set, range), named), to)))
    }
  }
  return { ...known, ranges }
}

function afterLogged(range: ObjectRange, { op, objects, min, max }: LoggedChange): Partial<ObjectRange> {
  if (op === 'put') {
    return {
      forms: distinctForms([...range.forms, LOGGED_DATA]),
      otherSizes: distinct([...range.otherSizes, { kind: 'uniform', min, max }]),
      mayRemain: isGone(range),
    }
  }

  const before = range.state === 'there' ? 0 : range.missingMax
  return isGone(range) ? {} : { state: 'unsure', missingMax: before === null ? null : before + objects }
}

/** An unknown log may name any object below its target. */
function anyChanges(work: ExecuteWork): LoggedChange[] {
  const target = work.loggedOps?.target
  return setsIn(work).flatMap((one, set) => {
    if (target != null && !areNear([placeOf(asFolder(target))], foldersOfSet(one))) return []

    const { count } = collectionOf(one)
    const all = { set, ranges: [{ first: 0, end: count }], objects: count, ...ANY_SIZE }
    return (['put', 'delete'] as const).map((op) => ({ op, ...all }))
  })
}

function afterDeviceWrites(inventory: Inventory, work: ExecuteWork, outcome: Outcome): Inventory {
  const { agent, agents, agentsOnHost = 1, incarnation = 0 } = outcome.crew
  const fills = work.ops.filter((op) => {
    const writers = performersAmong(sharersIn(outcome.crew, work.sharing, op.device?.sharers), op)
    if (effectOf(op) !== 'rewrite' || !isWholeEpoch(work) || !writers.includes(agent)) return false

    // On another host, the same name may be another device.
    const isKnown = op.device?.isShared === true || commonDeviceOf(op, inventory) !== null
    const isOneDevice = writers.length === 1 || isKnown || agentsOnHost >= agents.length
    return isOneDevice && troubledAmong(writers, outcome).length === 0
  })

  const isExact = inventory.devices.variant === null && writesOnce(work) && haveWrittenAll(agents, outcome)
  const devices = {
    fills: distinct([...inventory.devices.fills, ...fills.map((op) => ({ op, incarnation }))]),
    trails: [...inventory.devices.trails, ...trailsOnDevices(work, outcome)],
    variant: isExact ? outcome.variant : UNKNOWN_VARIANT,
  }
  const writes = work.ops.filter((op) => effectOf(op) === 'rewrite')
  return writes.reduce<Inventory>((known, op) => withWritten(known, op, [], false), { ...inventory, devices })
}
