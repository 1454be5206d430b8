/** What the early end of an attempt does to the inventory, and which objects the rest of the plan needs. Pure. */

import { kindOf } from '../../shared/schemes.ts'
import { isRemote } from '../../shared/uri.ts'
import { UNKNOWN_VARIANT } from '../contents/variants.ts'
import { type PreparedSet, setsIn } from '../objects/collections.ts'
import { isOnRawDevice } from '../objects/raw-devices.ts'
import { intersection, NO_NUMBERS, union, without } from '../objects/selection.ts'
import type { ExecuteWork, WorkloadOp } from '../types.ts'
import { afterStage } from './after.ts'
import { withUnknownFileAuthors } from './authors.ts'
import { afterCrash } from './blocks/trails.ts'
import { type Choice, choicesOf, takesAway } from './choices.ts'
import type { Effects } from './effects.ts'
import { type Crew, distinct, type Inventory, NO_TALLY, type ObjectRange } from './inventory.ts'
import { needsNames } from './outlook.ts'
import { alsoIn } from './places.ts'
import { madeBy } from './preparing.ts'
import type { RangeToList, ToList } from './resolve.ts'
import { countIn, tallyFor, withTallies } from './tallies.ts'

export interface StageEffects {
  readonly effects: Effects
  readonly crew: Crew
}

export interface Interruption<Stage> {
  /** Of the first stage without a release. */
  readonly sequence: number
  /** The stages that had begun and have no release, in order. */
  readonly begun: readonly Stage[]
  /** The stage after them, if it may have begun without a trace. */
  readonly next: Stage | null
  /** All agents were stopped, and none has crashed. */
  readonly isClean: boolean
  /** See `Attempt`. */
  readonly unsynced: readonly number[]
}

/**
 * Returns the inventory with which an interrupted plan resumes, assuming that the repairs of `restorationOf` are done. It adds what the
 * begun stages may have changed, and after a crash it distrusts the contents of files.
 */
export function afterInterruption(before: Inventory, interruption: Interruption<StageEffects>): Inventory {
  const { begun, next, isClean, unsynced } = interruption
  // The repeated stage must not see the objects of a later prepare, nor miss those of a later cleanup.
  const changing = begun.filter(({ effects }, at) => at === 0 || (effects.prepares ?? effects.cleans) === undefined)

  let inventory = changing.reduce<Inventory>(afterRestored, { ...before, late: [] })
  if (next !== null) inventory = afterPossibleWrites(inventory, next)
  return isClean ? inventory : afterPowerCut(withUnknownFileAuthors(inventory), unsynced)
}

/** A prepare or a cleanup goes on as if all agents had been lost. Of a workload, only what it has changed in place stays. */
function afterRestored(inventory: Inventory, { effects, crew }: StageEffects): Inventory {
  const { loads, scripts } = effects
  const outcome = { crew, receipts: new Map(), late: [], variant: UNKNOWN_VARIANT }
  if (scripts !== undefined) return inventory
  if (loads === undefined || loads.loggedOps != null) return afterStage(inventory, effects, outcome)

  // Reads of written blocks follow the repetition, as its figures do.
  const partly = { ...effects, loads: { ...loads, isEpoch: false, tracksWrites: false } }
  const none = loads.ops.map(() => 0)
  const receipt = { isFinished: true, taken: none, forInventory: { totals: none } }
  const next = afterStage(inventory, partly, {
    ...outcome,
    receipts: new Map(crew.agents.map((one) => [one, receipt])),
  })

  const written = next.written.flatMap((one, at) => {
    const known = inventory.written[at]
    if (known === undefined) return one.agents.length === 0 ? one : []
    return { ...known, mayMix: one.mayMix, tally: one.tally }
  })
  return { ...next, written, removals: inventory.removals }
}

/** A stage that has probably not begun excuses other contents, but no missing object. */
function afterPossibleWrites(inventory: Inventory, { effects: { loads }, crew }: StageEffects): Inventory {
  if (loads === undefined || loads.loggedOps != null) return inventory

  const effects = { loads: { ...loads, ops: loads.ops.filter((op) => !takesAway(op)) } }
  const { ranges, putsVariant } = afterRestored(inventory, { effects, crew })
  return { ...inventory, ranges, putsVariant }
}

/** Object storage has all that it has acknowledged. Files and devices may have lost what wasn't synced. */
function afterPowerCut(inventory: Inventory, unsynced: readonly number[]): Inventory {
  const ranges = inventory.ranges.map((range) =>
    range.set.baseUris.every(isRemote)
      ? range
      : { ...range, variant: UNKNOWN_VARIANT, trails: afterCrash(range.trails) },
  )
  const devices = {
    fills: inventory.devices.fills.filter(({ op }) => op.syncs),
    trails: afterCrash(inventory.devices.trails),
    variant: UNKNOWN_VARIANT,
  }

  return withTallies({ ...inventory, ranges, devices }, ({ sizes, tally }) =>
    unsynced.some((sequence) => sequence in sizes) ? NO_TALLY : tally,
  )
}

/** A listing that shows whether objects are still there. */
export interface Need<Wanted extends ToList = ToList> {
  readonly work: ExecuteWork
  readonly wanted: Wanted
  /** How many it must find. Default: what the inventory says. */
  readonly count?: number
  /** Only for prepared objects. */
  readonly range?: ObjectRange
}

/**
 * Returns the listings with which a resumed plan checks that the objects still exist which its `later` stages use and don't make
 * themselves. Stages after a cleanup don't count. Each agent looks for the prepared objects that it has made.
 */
export function needsOf(inventory: Inventory, later: readonly StageEffects[]): Need[] {
  const ofRanges = new Map<ObjectRange, Need<RangeToList>>()
  const ofPuts = new Map<string, Need>()
  const remade: PreparedSet[] = []

  const addRange = (work: ExecuteWork, op: WorkloadOp, { range, set, numbers }: Choice, { agent }: Crew): void => {
    const own = range.makers.agents.length === 0 ? numbers : intersection(numbers, madeBy(agent, range))
    const needed = remade.reduce((left, one) => without(left, alsoIn(one, range)), own)
    const all = union(ofRanges.get(range)?.wanted.all ?? NO_NUMBERS, needed)
    const wanted = { op, set, all, numbers: NO_NUMBERS, missingMax: 0, otherSizes: null }
    if (range.state === 'there' && all.count > 0) ofRanges.set(range, { work, wanted, range })
  }

  for (const { effects, crew } of distinct(later.map((one) => ({ ...one, crew: crewOnly(one.crew) })))) {
    const { prepares, loads, cleans } = effects
    if (cleans !== undefined) break
    if (prepares !== undefined && (prepares.forceOverwrite || !prepares.skipVerification))
      remade.push(...setsIn(prepares))
    if (loads === undefined || loads.loggedOps != null || loads.ops.some(isOnRawDevice)) continue

    for (const [at, choices] of choicesOf(inventory, loads, crew).entries()) {
      const entry = loads.ops[at] as WorkloadOp
      if (entry.op === 'put' || entry.uris.every((uri) => kindOf(uri) === 'nothing')) continue

      const op = lookLike(entry)
      const work = { ...loads, ops: [op], isEpoch: false }
      for (const choice of choices) addRange(work, op, choice, crew)

      const usesPuts = choices.length === 0 && needsNames(entry, loads)
      if (usesPuts && countIn(tallyFor(entry, inventory.written)) > 0) {
        ofPuts.set(op.uris.join(), { work, wanted: { op, onlyPuts: true, hasEachMade: false, isThinned: false } })
      }
    }
  }
  return [...ofRanges.values(), ...ofPuts.values()]
}

/** Without the sequence, so that the runs and rounds of a stage are equal. */
function crewOnly({ agent, agents }: Crew): Crew {
  return { agent, agents }
}

/** An entry of all agents that only needs the names at the same path. */
function lookLike({ agents: _, blocks: __, ...entry }: WorkloadOp): WorkloadOp {
  return { ...entry, op: 'stat', rangeBytes: null }
}
