/** The load begins after the first objects are written, so only the ledgers say when it ends for an agent that is late. */

import { ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import type { RunOptions, StageContext } from '../../../work/types.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { now } from '../../system/clock.ts'

/** An agent that is less late does its whole load, ms. */
const MISSED_MS = 2000

/** How long after the start of the stage the first agent began its load, ms. Infinite if none has. */
export function heardLoadAfterMs(channel: Channel, sequence: number): number {
  const ledgers = channel.snapshot(ledgerTopic).filter((one) => one.sequence === sequence)
  return Math.min(...ledgers.flatMap((one) => one.loadAfterMs ?? []))
}

/**
 * Returns for how long the other agents' load has run without this agent, ms; 0 if that is less than 2 s. If it may be late, it first asks
 * the other agents for their ledgers. `unheardMs`: how long it has waited in `announce`.
 */
export async function missedMsOf(
  { channel, handover }: Pick<PlanRuntime, 'channel' | 'handover'>,
  context: StageContext,
  { startAt, hasMissedStart, signal }: RunOptions,
  unheardMs: number,
): Promise<number> {
  if (hasMissedStart !== true && unheardMs < MISSED_MS) return 0

  // One ledger of the running load is enough. A silent agent would hold up the asking for seconds, and the load would lose that time too.
  const heard = Promise.withResolvers<void>()
  const look = (): void => {
    if (Number.isFinite(heardLoadAfterMs(channel, context.sequence))) heard.resolve()
  }
  using _listening = channel.listen(ledgerTopic, look)
  look()
  await Promise.race([heard.promise, handover.askAgain(context, signal)])

  const missedMs = now() - startAt - heardLoadAfterMs(channel, context.sequence)
  return missedMs < MISSED_MS ? 0 : missedMs
}
