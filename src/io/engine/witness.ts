/** Each process tells the next agents what its load has seen. They put that into their reports, and hand it to agents that come back. */

import { z } from 'zod'
import { amount, count, type Data, text } from '../shared/results/result-values.ts'
import { type Watched, watchedSchema } from '../shared/results/watched.ts'
import type { ArmedStage, StageContext, StageResult } from '../shared/types.ts'
import type { Channel, Topic } from './channel.ts'
import { nextAgents, WITNESSES } from './handover.ts'

const stateSchema = watchedSchema.extend({
  agent: text(256),
  /** Tells the processes of one agent apart. 0: it began the stage. */
  lateByMs: amount,
  sequence: count,
  serial: count,
  /** The start of its load, after that of the stage. Unlike a time of day, it doesn't depend on the leader's clock. */
  fromMs: z.number(),
})

/** `openedAt`: the start of the stage by the reporter's clock. `lateByMs`: that of the reporter. */
export const witnessedSchema = z.object({ openedAt: z.number(), lateByMs: amount, heard: z.array(stateSchema) })
export type Witnessed = Data<typeof witnessedSchema>

export const watchedTopic: Topic<Witnessed['heard'][number]> = {
  name: 'watched',
  schema: stateSchema,
  authorOf: ({ agent }) => agent,
  state: {
    keyOf: ({ agent, lateByMs }) => `${agent} ${lateByMs}`,
    serialOf: ({ sequence, serial }) => sequence * 2 ** 32 + serial,
  },
}

/** A witness confirms that its report will have this many troubles of the receiver. */
export const confirmedTopic: Topic<{ sequence: number; lateByMs: number; troubles: number }> = {
  name: 'confirmed',
  schema: z.object({ sequence: count, lateByMs: amount, troubles: count }),
}

export class Witness {
  readonly #channel: Channel
  #last = { sequence: 0, openedAt: 0, lateByMs: 0 }
  /** The troubles of that stage that another agent has confirmed. */
  #confirmed = 0

  constructor(channel: Channel) {
    this.#channel = channel
    channel.listen(confirmedTopic, ({ sequence, lateByMs, troubles }) => {
      const isOwn = sequence === this.#last.sequence && lateByMs === this.#last.lateByMs
      if (isOwn) this.#confirmed = Math.max(this.#confirmed, troubles)
    })
  }

  /** `from`: with `first trouble`, a healthy load sends nothing. */
  telling(stage: ArmedStage, context: StageContext, from: 'start' | 'first trouble'): ArmedStage {
    const { agent, sequence, lateByMs = 0 } = context
    let serial = 0
    return {
      run: (options) => {
        const openedAt = options.startAt - lateByMs
        this.#last = { sequence, openedAt, lateByMs }
        this.#confirmed = 0
        let stopConfirming: (() => void) | undefined
        const onWatched = (watched: Watched, startedAt: number): void => {
          // Operations that are cancelled say nothing about the storage.
          if (options.signal.aborted) return
          stopConfirming ??= this.#confirm(sequence)
          if (from === 'first trouble' && serial === 0 && troublesIn(watched) === 0) return
          const state = { ...watched, agent, lateByMs, sequence, serial: serial++, fromMs: startedAt - openedAt }
          this.#channel.send(watchedTopic, state, nextAgents(context, WITNESSES))
        }
        return stage.run({ ...options, onWatched }).finally(() => stopConfirming?.())
      },
    }
  }

  /** Only for the time of its own load: what an agent hears later misses its report. */
  #confirm(sequence: number): () => void {
    return this.#channel.listen(watchedTopic, (heard) => {
      const troubles = heard.sequence === sequence ? troublesIn(heard) : 0
      if (troubles > 0)
        this.#channel.send(confirmedTopic, { sequence, lateByMs: heard.lateByMs, troubles }, [heard.agent])
    })
  }

  /** Undefined unless this is the last stage that ran through `telling`. */
  of(wanted: number): Witnessed | undefined {
    const { sequence, ...own } = this.#last
    if (sequence !== wanted) return undefined
    return { ...own, heard: this.#channel.snapshot(watchedTopic).filter((one) => one.sequence === sequence) }
  }

  /** Whether the reports of the others may lack errors or pauses of this result. False for a stage that didn't run through `telling`. */
  hasUntold(sequence: number, result: StageResult): boolean {
    return sequence === this.#last.sequence && troublesIn(result) > this.#confirmed
  }
}

/** It rises with each failed operation, pause and hang. During a load, `failures` only has the first error of each kind. */
function troublesIn({ stats, failures, pauses = [], partialOutages = [] }: Watched | StageResult): number {
  const hung = partialOutages.filter(({ hasHung }) => hasHung)
  return stats.reduce((sum, { errors }) => sum + errors, failures.length + pauses.length + hung.length)
}
