/** Plays a plan with ideal outcomes, and finds the entries that can't work on healthy storage. Pure. */

import { sum } from '../../shared/numbers.ts'
import { UNKNOWN_VARIANT } from '../contents/variants.ts'
import { laneGroups } from '../lanes/lane-plan.ts'
import { collectionOf, type PreparedSet, setsIn } from '../objects/collections.ts'
import { isWholeEpoch } from '../objects/epochs.ts'
import { pathsOf, patternsOf } from '../objects/glob.ts'
import { matchesAny } from '../objects/matching.ts'
import { isOnRawDevice } from '../objects/raw-devices.ts'
import { transferOf } from '../operations.ts'
import type { ExecuteWork, PrepareWork, WorkloadOp } from '../types.ts'
import { holesNotice, writtenFault } from './blocks/read-faults.ts'
import { type Choice, canUse, choicesOf } from './choices.ts'
import type { Effects, Outcome, Receipt } from './effects.ts'
import { type Crew, distinct, type Inventory, isGone } from './inventory.ts'
import { needsNames, possibleSources } from './outlook.ts'
import { alsoIn, areNear, foldersOfOp, foldersOfSet, performersAmong, sharedNames, sharersIn } from './places.ts'
import { isFed, makersFor, mayFind } from './puts.ts'
import { countIn, findsAll, mayReach } from './tallies.ts'

/**
 * Returns the outcome that planning assumes for a stage: no agent is lost, and no operation fails. How far a timed or mixed delete gets
 * stays unsure.
 */
export function idealOutcome({ loads }: Effects, crew: Crew): Outcome {
  const receiptOf = (agent: string): Receipt => {
    if (loads === undefined) return { isFinished: true }

    const { ops, opsMax, durationMs } = loads
    const own = ops.filter((op) => performersAmong([agent], op).length > 0)
    const taken = ops.map(({ batch = 1 }) => batch * (opsMax ?? Number.POSITIVE_INFINITY))
    const isCounted = durationMs === null && own.length === 1
    // Too many puts and too few deletes never refuse a plan that works.
    const totals = taken.map((count, at) => (ops[at]?.op === 'put' || (isCounted && opsMax !== null) ? count : 0))
    return {
      isFinished: true,
      taken,
      forInventory: { hasDeletedAllTaken: isWholeEpoch(loads) || isCounted, totals },
    }
  }
  return {
    crew,
    receipts: new Map(crew.agents.map((agent) => [agent, receiptOf(agent)])),
    late: [],
    variant: UNKNOWN_VARIANT,
  }
}

/** Says why a prepare can't work, because the names of its sets clash. The text continues "this stage". Null if it can work. */
export function prepareFault({ ranges }: Inventory, work: PrepareWork): string | null {
  const sets = setsIn(work)
  const clash = clashAmong(sets)
  if (clash !== undefined) {
    return `prepares two different sets in ${clash.baseUris[0]}, whose objects would have the same names. Give each its own base_uri`
  }

  const large = sets.find((set) => ranges.some((range) => !isGone(range) && sharedNames(set, range.set) === null))
  if (large === undefined) return null

  return `prepares a large set in ${large.baseUris[0]} over one with other shards or folders. Add a cleanup before it, or use another base_uri`
}

/** Finds a set that shares object names with an earlier set of the list, but has another size or other contents. */
export function clashAmong(sets: readonly PreparedSet[]): PreparedSet | undefined {
  return sets.find((set, at) => {
    const rivals = sets.slice(0, at).filter((other) => sharedNames(set, other)?.count !== 0)
    return distinct([set, ...rivals].map(({ size, data, isSparse }) => [size, data, isSparse])).length > 1
  })
}

export interface EntryFault {
  readonly position: number
  /** Continues "its get of data/*". */
  readonly text: string
  /** False if the plan may run all the same, as with objects that were there before. */
  readonly isCertain: boolean
}

/** What is known about a plan beside its inventory. */
export interface Hindsight {
  /** The entries of all its stages. */
  readonly entries: readonly WorkloadOp[]
  /** A stage since the last cleanup may have created any object. */
  readonly mayHaveAnything: boolean
  /** Tells whether the host that checks the plan surely has nothing at a path. */
  readonly isMissingHere: (path: string) => boolean
}

/** Finds the entries of a workload that can't or may not work even on healthy storage, such as a get of deleted objects. */
export function entryFaults(inventory: Inventory, work: ExecuteWork, crew: Crew, hindsight: Hindsight): EntryFault[] {
  // Matching a large tree takes seconds, and most plans need none of it.
  let choices: Choice[][] | undefined
  const choicesAt = (position: number): Choice[] => {
    choices ??= choicesOf(inventory, work, crew)
    return choices[position] ?? []
  }

  return work.ops.flatMap((op, position): EntryFault[] => {
    const performers = performersAmong(sharersIn(crew, work.sharing, op.sharers), op)
    if (performers.length === 0) return []

    const unwritten =
      op.blocks === 'written' &&
      performers.includes(crew.agent) &&
      writtenFault(op, work, inventory, choicesAt(position), hindsight.isMissingHere)
    if (unwritten) return [{ position, text: unwritten, isCertain: true }]
    if (!needsNames(op, work) || isOnRawDevice(op)) return []
    if (readsMix(op, inventory, work, () => choicesAt(position))) return [{ position, text: MIXED, isCertain: true }]

    const holes = op.blocks === undefined && holesNotice(op, inventory, () => choicesAt(position))
    if (holes) return [{ position, text: holes, isCertain: false }]

    const shortage = performers.includes(crew.agent) && shortageOf(position, work, crew, () => choicesAt(position))
    if (shortage) return [{ position, text: shortage, isCertain: false }]
    if (isFed(op, work) || (!inventory.ranges.some(isGone) && possibleSources(op, work).sets.length > 0)) return []

    const fault = lackOf(op, choicesAt(position), inventory, work, crew, hindsight)
    return fault === null ? [] : [{ position, ...fault }]
  })
}

/** For a timed delete at a fixed rate. Without one, the speed of the storage decides whether its objects last. */
function shortageOf(position: number, work: ExecuteWork, crew: Crew, choices: () => Choice[]): string | null {
  const { ops, durationMs, warmupMs, opsMax, isEpoch } = work
  const op = ops[position]
  if (op?.op !== 'delete' || durationMs === null || isEpoch === true || isFed(op, work)) return null

  const group = laneGroups(work, crew).find((one) => one.ops.includes(position))
  if (group?.rate.opsPerSecond == null) return null

  // Once the prepared objects may all be gone, the path also means what the run has put there.
  const all = choices()
  if (!all.some(({ range }) => range.state === 'there')) return null

  const share = op.weight / sum(group.ops, (at) => ops[at]?.weight ?? 0)
  const tasks = Math.min((group.rate.opsPerSecond * (warmupMs + durationMs)) / 1000, opsMax ?? Number.POSITIVE_INFINITY)
  const needed = Math.floor(share * tasks) * (op.batch ?? 1)
  const own = Math.ceil(sum(all, ({ numbers, performers }) => numbers.count / Math.max(1, performers.length)))
  if (needed <= own) return null

  const lack = `at its rate, each agent deletes ${needed} objects, but has at most ${own}`
  return `will run out of objects: ${lack}. Prepare more, or lower the rate or the duration`
}

const MIXED =
  "can't be verified, because earlier puts or writes may leave a mix of sizes or contents in one file. " +
  'Give them one size and the contents of the files, or remove verify'

function readsMix(op: WorkloadOp, { written }: Inventory, { verify }: ExecuteWork, choices: () => Choice[]): boolean {
  if (!verify || transferOf(op.op) !== 'get') return false
  if (!written.some((one) => one.mayMix && areNear(foldersOfOp(op), foldersOfOp(one.op)))) return false

  return (
    choices().length === 0 ||
    choices().some(({ range, numbers }) => numbers.count > 0 && range.forms.length + range.otherSizes.length > 1)
  )
}

function lackOf(
  op: WorkloadOp,
  choices: readonly Choice[],
  inventory: Inventory,
  work: ExecuteWork,
  crew: Crew,
  { entries, mayHaveAnything }: Hindsight,
): Omit<EntryFault, 'position'> | null {
  const certain = (why: string) => ({ text: `has nothing to work on: ${why}`, isCertain: true })
  const deleted = certain(
    'earlier stages or iterations remove all that the path matches. Remove fewer, or create more before it',
  )
  if (choices.some(({ range }) => !isGone(range) || range.mayRemain)) return null

  const mayUseFolders = op.op !== 'rmdir' && makersFor(op, inventory, crew).some((one) => one.op.op === 'mkdir')
  if (!mayUseFolders && inventory.removals.some((one) => one.isEmptied && covers(one.op, op))) return deleted

  if (choices.length === 0 && !mayHaveAnything && hasDeletedAllPuts(op, inventory, crew)) {
    const why = 'earlier deletes remove as many as the plan has put there. Remove fewer, or create more before it'
    return { text: `needs objects from before the run: ${why}`, isCertain: false }
  }

  const makers = makersFor(op, inventory, crew).flatMap(({ agents }) => agents)
  if (work.sharing === 'isolated' ? makers.includes(crew.agent) : makers.length > 0) return null
  if (choices.length > 0) return deleted
  if (mayHaveAnything) return null

  const paths = pathsOf(op)
  const named = setsIn(work).filter((set) => canUse(op, set) && matchesAny(collectionOf(set), paths) === true)
  // A path with `**` also lists the sets of steps.
  const exists = inventory.ranges.some(
    (range) => !isGone(range) && range.set.subfolder !== undefined && areNear(foldersOfOp(op), foldersOfSet(range.set)),
  )
  if (named.length > 0 && !exists) {
    const wasCleaned = named.some((set) => inventory.ranges.some((range) => alsoIn(set, range).count > 0))
    return certain(
      wasCleaned
        ? 'an earlier cleanup deletes those objects. Prepare them again before it'
        : 'only a later stage prepares those objects. Move that stage before it',
    )
  }

  const isMadeElsewhere = entries.some((one) => mayFind(op, one)) && !work.ops.some((one) => mayFind(op, one))
  if (!isMadeElsewhere) return null

  const why =
    makers.length > 0
      ? `${crew.agent} creates nothing there, and isolated agents use only their own`
      : 'the plan has created nothing there at that time'
  if (op.op === 'rmdir') return certain(`${why}. Add a mkdir before it`)
  return { text: `needs objects from before the run: ${why}`, isCertain: false }
}

/** Whether counted deletes have taken as many objects as the only put for this op has made, and can't have taken others. */
function hasDeletedAllPuts(op: WorkloadOp, inventory: Inventory, crew: Crew): boolean {
  const [maker, ...others] = makersFor(op, inventory, crew)
  if (maker === undefined || others.length > 0 || maker.thinnedBy !== 'makers') return false
  if (maker.tally.deletedMax === 0 || maker.tally.deletedMax < countIn(maker.tally)) return false

  const takesOnlyThose = (remover: WorkloadOp): boolean =>
    remover.sharers === undefined &&
    findsAll(remover, maker.op) &&
    makersFor(remover, inventory, crew).length === 1 &&
    !inventory.ranges.some(({ set }) => areNear(foldersOfOp(remover), foldersOfSet(set)))
  return inventory.removals.every((one) => !mayReach(one.op, maker.op, crew) || takesOnlyThose(one.op))
}

/** Whether a delete or rmdir surely matches all that another op does. */
function covers(remover: WorkloadOp, op: WorkloadOp): boolean {
  const isSameKind = (remover.op === 'rmdir') === (op.op === 'rmdir')
  const tailOf = (one: WorkloadOp): string => one.uris[0]?.slice(patternsOf(one)[0]?.folder.length) || '*'
  if (!isSameKind || !foldersOfOp(op).every((folder) => foldersOfOp(remover).includes(folder))) return false

  return tailOf(remover) === tailOf(op) || (/^\*+$/.test(tailOf(remover)) && !/\/|\*\*/.test(tailOf(op)))
}
