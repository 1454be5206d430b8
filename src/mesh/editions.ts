/** Connects the core with the agent's store of editions: the reports so far of running stages. */

import { barrierLimits, type Input, type Output, type PlanRef } from '../barrier/mod.ts'
import { atMost } from '../shared/system/at-most.ts'
import { limits } from './limits.ts'
import { checkOwn } from './messages/wire.ts'
import type { Deposit, EditionSource, Editions } from './types.ts'

/**
 * Answers the core's requests for editions (partial results) from the agent's store, and deposits the last report of a process that is
 * about to end.
 */
export class EditionDesk implements Editions {
  readonly #feed: (input: Input) => void
  #source: EditionSource = () => undefined
  /** The deposits that wait for an acknowledgement. */
  readonly #waiting = new Set<(output: Output) => void>()

  constructor(feed: (input: Input) => void) {
    this.#feed = feed
  }

  keep(source: EditionSource): void {
    this.#source = source
    this.#feed({ type: 'keeps_editions' })
  }

  async deposit(plan: PlanRef, { sequence, status, payload, serial }: Deposit): Promise<boolean> {
    const deposit = {
      type: 'deposit',
      plan,
      sequence,
      status,
      payload,
      ...(serial !== undefined && { serial }),
    } as const
    checkOwn(deposit)
    const over = Promise.withResolvers<void>()
    let isHeld = false
    const hear = (output: Output): void => {
      if (output.type === 'deposited' && output.plan.uid === plan.uid && output.sequence === sequence) isHeld = true
      if (isHeld || output.type === 'plan_finished') over.resolve()
    }

    this.#waiting.add(hear)
    this.#feed(deposit)
    await atMost(limits.depositMs, over.promise)
    this.#waiting.delete(hear)
    return isHeld
  }

  hear(output: Output): void {
    for (const hear of this.#waiting) hear(output)
    if (output.type !== 'editions_wanted') return

    const reports = output.wanted.flatMap((wanted) => {
      const edition = this.#source(output.plan, wanted)
      // The members would refuse a decision that contains a longer one.
      if (edition === undefined || edition.payload.length > barrierLimits.payloadCharsMax) return []
      const { peer, name, incarnation, sequence } = wanted
      const { status, payload, serial } = edition
      return [{ peer, name, incarnation, sequence, status, payload, ...(serial !== undefined && { serial }) }]
    })
    this.#feed({ ...output, type: 'editions', reports })
  }
}
