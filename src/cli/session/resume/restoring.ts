/** Says ahead what the agents of a resumed plan will restore, and what they can't. They know more, and have the last word. Pure. */

import type { EndedAttempt, RunSummary } from '../../../criteria/mod.ts'
import { isStored, placesText } from '../../../plan/kinds/mod.ts'
import type { Plan } from '../../../plan/mod.ts'
import { firstUnreleased, hasEndedCleanly, removalsSeen } from '../../../results/mod.ts'
import { type Damage, damageOf } from '../../../work/inventory/damage.ts'
import type { ObjectRange } from '../../../work/inventory/inventory.ts'
import { effectsIn, inventoryAfter, type Viewer } from '../objects-so-far.ts'

/** Agents with other places have inventories of their own. This many of them are simulated, because 1,000 can take half a minute. */
const VIEWERS_MAX = 16

function viewersOf(plan: Plan, { agents }: RunSummary): Viewer[] {
  return plan.alike(agents).map(([agent = '']) => ({ agent, agents }))
}

/**
 * Returns the sequence numbers of a run's interrupted iterations: the one after the last finished iteration, even if it hasn't begun, and
 * all later ones that have begun. Never empty.
 */
export function interruptedIn(run: RunSummary): number[] {
  const first = firstUnreleased(run)
  return [first, ...run.stages.map(({ sequence }) => sequence).filter((sequence) => sequence > first)]
}

/**
 * Returns which objects the interrupted iterations have deleted or damaged: one `Damage` for each set of agents that use the same storage
 * paths, for at most 16 such sets. The plan must have an iteration left.
 */
export function damagesOf(plan: Plan, run: RunSummary): Damage[] {
  const interrupted = interruptedIn(run)
  const released = run.stages.filter(({ sequence }) => !interrupted.includes(sequence))
  const removals = { seen: removalsSeen(run), taken: [] }

  const viewers = viewersOf(plan, run).slice(0, VIEWERS_MAX)
  return viewers.map((viewer) => {
    // Only the agents know how far a timed delete has come.
    const known = inventoryAfter(plan, released, viewer)
    const ranges = known.ranges.map(
      (range): ObjectRange => (range.state === 'unsure' ? { ...range, state: 'there' } : range),
    )
    const begun = interrupted.map((sequence) => effectsIn(plan, sequence, viewer))
    return damageOf({ ...known, ranges }, { begun, isClean: hasEndedCleanly(run) }, removals)
  })
}

/** Returns the sentences that announce which objects a resume will first delete or prepare again; none if it knows that nothing has to be restored. */
export function describeRestoring(plan: Plan, run: RunSummary, { mayHaveGoneOn }: EndedAttempt): string[] {
  const interrupted = interruptedIn(run)
  const next = Math.max(...interrupted) + 1
  const sequences = mayHaveGoneOn && next <= plan.stages.length ? [...interrupted, next] : interrupted

  const viewers = viewersOf(plan, run)
  const puts = viewers
    .flatMap((viewer) => sequences.map((sequence) => effectsIn(plan, sequence, viewer).effects))
    .flatMap(({ loads, scripts, owns }) => ((loads ?? scripts) === undefined ? [] : (owns?.putUris ?? [])))
    .filter(isStored)

  const damages = damagesOf(plan, run)
  const removed = damages.flatMap(({ pieces }) => pieces.flatMap(({ range }) => range.set.baseUris))
  const short = damages.flatMap(({ maybeShort }) => maybeShort.flatMap(({ set }) => set.baseUris))

  const deeds = [
    puts.length > 0 && `deletes what the interrupted work has put into ${placesText(puts)}`,
    removed.length > 0 && `prepares again what the interrupted stage has deleted or damaged in ${placesText(removed)}`,
    short.length > 0 && `prepares again any files that the unclean end has left short in ${placesText(short)}`,
  ].filter((deed) => deed !== false)
  const known = deeds.length === 0 ? [] : [`First it restores the objects, unmeasured: it ${deeds.join(', and ')}.`]
  if (viewers.length <= VIEWERS_MAX) return known

  const checked = `This command has checked the prepared objects of only ${VIEWERS_MAX} of the ${viewers.length} groups of agents with their own paths`
  return [...known, `${checked}. The other agents check theirs, and restore them or refuse the resume.`]
}
