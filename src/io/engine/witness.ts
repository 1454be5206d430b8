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

/** The other agents report when their own load ends, so news from this close to the end may miss their reports, ms. */
const LAST_NEWS_MS = 200

export class Witness {
  readonly #channel: Channel
  #last = { sequence: 0, openedAt: 0, lateByMs: 0 }
  /** How many troubles it has told in that stage, and when it first told the last of them. */
  #told = { troubles: 0, at: 0 }

  constructor(channel: Channel) {
    this.#channel = channel
  }

  /** `from`: with `first trouble`, a healthy load sends nothing. */
  telling(stage: ArmedStage, context: StageContext, from: 'start' | 'first trouble'): ArmedStage {
    const { agent, sequence, lateByMs = 0 } = context
    let serial = 0
    return {
      run: (options) => {
        const openedAt = options.startAt - lateByMs
        this.#last = { sequence, openedAt, lateByMs }
        this.#told = { troubles: 0, at: 0 }
        return stage.run({
          ...options,
          onWatched: (watched, startedAt) => {
            // Operations that are cancelled say nothing about the storage.
            if (options.signal.aborted) return
            const troubles = troublesIn(watched)
            if (from === 'first trouble' && serial === 0 && troubles === 0) return
            if (troubles > this.#told.troubles) this.#told = { troubles, at: startedAt + watched.ms }
            const state = { ...watched, agent, lateByMs, sequence, serial: serial++, fromMs: startedAt - openedAt }
            this.#channel.send(watchedTopic, state, nextAgents(context, WITNESSES))
          },
        })
      },
    }
  }

  /** Undefined unless this is the last stage that ran through `telling`. */
  of(wanted: number): Witnessed | undefined {
    const { sequence, ...own } = this.#last
    if (sequence !== wanted) return undefined
    return { ...own, heard: this.#channel.snapshot(watchedTopic).filter((one) => one.sequence === sequence) }
  }

  /** Whether only this process knows of some errors or pauses in its result. False for a stage that didn't run through `telling`. */
  hasUntold(sequence: number, result: StageResult): boolean {
    if (sequence !== this.#last.sequence) return false
    return troublesIn(result) > this.#told.troubles || result.endedAt - this.#told.at < LAST_NEWS_MS
  }
}

/** It rises with each failed operation, pause and hang. During a load, `failures` only has the first error of each kind. */
function troublesIn({ stats, failures, pauses = [], partialOutages = [] }: Watched | StageResult): number {
  const hung = partialOutages.filter(({ hasHung }) => hasHung)
  return stats.reduce((sum, { errors }) => sum + errors, failures.length + pauses.length + hung.length)
}
