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
    const isHeld = Promise.withResolvers<boolean>()
    const hear = (output: Output): void => {
      const isAnswer = output.type === 'deposited' && output.plan.uid === plan.uid && output.sequence === sequence
      if (isAnswer || output.type === 'plan_finished') isHeld.resolve(isAnswer)
    }

    this.#waiting.add(hear)
    this.#feed(deposit)
    const answer = await atMost(limits.depositMs, isHeld.promise)
    this.#waiting.delete(hear)
    return answer === true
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
