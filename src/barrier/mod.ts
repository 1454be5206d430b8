/**
 * The barrier core: peers agree on when each stage's barrier is released, even if some of them die.
 *
 * It is deterministic: nothing in this folder uses the network, a clock, randomness, files or promises.
 *
 * @example Create the core of one peer and give it its first tick.
 * ```ts
 * const core = new BarrierCore({ self: { peer: 'p1', name: 'a', incarnation: '1' }, now: 0, dice: 0.5 })
 * const outputs = core.step({ type: 'tick' }, core.nextWakeAt() ?? 0, 0.5)
 * ```
 */

export { InvariantError } from './assert.ts'
export { BarrierCore } from './core.ts'
export { describeOpenBarrier, describeRelease, type Release, releaseOf } from './decision-words.ts'
export {
  describeBarrier,
  describeEnding,
  describeLoss,
  describeSplit,
  describeUnheard,
  STOPPED_ALONE,
} from './ending-words.ts'
export type * from './interface.ts'
export { rosterOf } from './invariants.ts'
export { limits as barrierLimits } from './limits.ts'
export { mayReturnAs } from './membership.ts'
export { abortWaitMs } from './pace.ts'
export { dated } from './plan/dating.ts'
export {
  judge,
  limitRules,
  majorityOf,
  policyOf,
  type Standing,
  type Verdict,
} from './plan/policy.ts'
export { showBallot } from './protocol/ballot.ts'
export type * from './protocol/decisions.ts'
export { isFinal, newestReports, rankOf } from './protocol/editions.ts'
export type * from './protocol/endings.ts'
export type * from './protocol/messages.ts'
export { firstOf, namePattern, someOf } from './protocol/names.ts'
export { encodedBytes } from './protocol/payloads.ts'
export type * from './protocol/plans.ts'
export { schemas } from './protocol/schemas.ts'
export type * from './protocol/status.ts'
