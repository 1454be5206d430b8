/** Released names and forms of `paceline/io` that Paceline itself no longer uses. */

import type { Ledger } from '../work/kinds/integrity/data.ts'
import { ledgerTopic } from '../work/kinds/integrity/topic.ts'
import type { Containment, Engine, ExecuteWork, StageResult } from '../work/types.ts'
import { createEngine as create } from './create-engine.ts'
import { Channel } from './engine/channel/channel.ts'
import type { EngineOptions as Options } from './engine/plan/runtime.ts'

/** @deprecated Use `ExecuteWork`, which has these fields. */
export interface AiWork extends Pick<ExecuteWork, 'checkpoint' | 'pace' | 'isEpoch' | 'kvCache'> {}

/** @deprecated Use `StageResult`, which has these fields. */
export interface AiResults extends Pick<StageResult, 'checkpoint' | 'accelerators' | 'kvCache'> {}

export interface EngineOptions extends Options {
  /** @deprecated Use `channel`. */
  readonly ledgers?: {
    readonly id: string
    tell(ledger: Ledger): void
    listen(hear: (ledger: Ledger) => void): () => void
  }
}

/**
 * Creates the engine that runs and measures the stages of one plan. `containment` says what every stage may access. Close the engine, or
 * its threads keep the process alive.
 */
export function createEngine(containment: Containment, { ledgers, ...options }: EngineOptions = {}): Engine {
  if (ledgers === undefined) return create(containment, options)
  const channel = new Channel({
    id: ledgers.id,
    publish: ({ topic, message }) => {
      if (topic === ledgerTopic.name) ledgers.tell(message as Ledger)
    },
  })
  const stopListening = ledgers.listen((ledger) => channel.receive(ledgerTopic, ledger, ledger.writer))
  const engine = create(containment, { ...options, channel })
  return { arm: (work, context) => engine.arm(work, context), close: () => engine.close().finally(stopListening) }
}
