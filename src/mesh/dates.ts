/**
 * Turns the core's times into dates. The core needs a clock that never jumps, but an agent reads the date anew for each plan. So own
 * times go from `steadyNow()` to `now()` here, and those of decisions to the plan's clock.
 */

import { type CoreStatus, dated, type Output } from '../barrier/mod.ts'
import { dateAheadMs, readDate, wallAheadMs } from '../shared/system/clock.ts'

/** Stands between one core and its agent, and reads the date before each plan. */
export class Dates {
  /** The last plan that was proposed or started here. A process that comes back to it keeps its date. */
  #planId: string | null = null
  #isInPlan = false

  /** For `BarrierCore.step`. During a plan, the wall clock of its start counts. */
  get wallAheadMs(): number {
    return this.#isInPlan ? dateAheadMs() : wallAheadMs()
  }

  /** Returns an output of the core with dates. Call it for each output, in their order. */
  of(output: Output): Output {
    switch (output.type) {
      case 'plan_proposed':
      case 'plan_started':
        // A group may begin while its process takes part in a plan.
        if (output.plan.uid !== this.#planId && output.decision.spec.group === undefined) readDate()
        this.#planId = output.plan.uid
        this.#isInPlan = output.type === 'plan_started'
        return { ...output, decision: dated(output.decision) }
      case 'plan_finished':
        this.#isInPlan = false
        return output
      case 'decided':
        return { ...output, decision: dated(output.decision) }
      case 'members_changed':
        return { ...output, change: dated(output.change) }
      case 'run_stage': {
        // Without a measurement, the clocks count as equal.
        const isGuess = output.offsetMs === 0 && output.offsetErrorMs === undefined
        const offsetMs = isGuess ? 0 : output.offsetMs - dateAheadMs()
        return { ...output, startAt: output.startAt + dateAheadMs(), offsetMs }
      }
      case 'start_load': {
        const offsetMs = output.offsetMs === null ? null : output.offsetMs - dateAheadMs()
        return { ...output, startAt: output.startAt + dateAheadMs(), offsetMs }
      }
      case 'lease':
        return { ...output, until: output.until + dateAheadMs() }
      default:
        return output
    }
  }

  /** Returns the core's status. During a plan, its offset is the plan's clock minus `now()`. Otherwise it compares the two wall clocks. */
  ofStatus(status: CoreStatus): CoreStatus {
    const { clock, plan, role } = status
    if (clock === null || (plan === null && role === 'leader')) return status
    const ownAheadMs = plan === null ? wallAheadMs() : dateAheadMs()
    return { ...status, clock: { ...clock, offsetMs: clock.offsetMs - ownAheadMs } }
  }
}
