/**
 * Audits only know a writer by its ledger, so other agents must have that before its first write. Then a writer that was lost without a
 * ledger has written nothing, and its loss doesn't spoil the test.
 *
 * One witness isn't enough for that, because it may be lost together with the writer. So half of the witnesses must have the ledger, and an
 * audit only draws the conclusion if too many of them are left to be all in the other half.
 */

import { IoError } from '../../../shared/io-errors.ts'
import { Scope } from '../../../shared/system/scope.ts'
import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import { ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import type { StageContext } from '../../../work/types.ts'
import { ASKED_MAX, nextAgents } from '../../engine/channel/handover.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { PROMPT } from './tell.ts'

/** A writer waits this long for its witnesses, as an agent at a barrier does for a majority, ms. */
const WAIT_MS = 120_000
/** A successor has just been admitted, and the load of the others goes on. */
const SUCCESSOR_WAIT_MS = 5000

function witnessesOf(agent: string, agents: readonly string[]): { readonly names: string[]; readonly needed: number } {
  const names = nextAgents({ agent, agents }, ASKED_MAX)
  return { names, needed: Math.ceil(names.length / 2) }
}

/**
 * Registers a writer before its first write: sends its ledger (the record of its writes) to the next seven agents, and waits until half of
 * them have it, or one for a restarted agent. Throws IoError NOT_REACHABLE, or the reason of the signal.
 */
export async function announce(
  ledger: Ledger,
  { agent, agents, lateByMs }: Pick<StageContext, 'agent' | 'agents' | 'lateByMs'>,
  { channel, handover }: Pick<PlanRuntime, 'channel' | 'handover'>,
  signal: AbortSignal,
): Promise<void> {
  const isSuccessor = lateByMs !== undefined
  const { names, needed } = witnessesOf(agent, agents)
  const send = (to: string): void => channel.send(ledgerTopic, { ...ledger, told: PROMPT }, [to])
  using waiting = new Scope(signal)
  const timer = setTimeout(() => waiting.end(), isSuccessor ? SUCCESSOR_WAIT_MS : WAIT_MS)

  // During a rolling restart, a successor's next agents may be away for minutes.
  const isKnown = await handover.deliver(send, names, isSuccessor ? 1 : needed, waiting.signal)
  clearTimeout(timer)
  signal.throwIfAborted()
  if (isKnown) return

  const what = 'Too few other agents answer, so nobody could audit the writes of this one'
  throw new IoError('NOT_REACHABLE', `${what}. Check its network`)
}

/**
 * Tells whether a writer can't have written anything. Call it only if no agent has the writer's ledger. It is true if fewer of the agents
 * with which it had to register (see `announce`) are lost than had to confirm, so one that is left would have the ledger. `began`: the
 * agents of its load. `left`: those of the audit, each of which reports the ledgers that it has.
 */
export function hasNeverWritten(writer: string, began: readonly string[], left: readonly string[]): boolean {
  const { names, needed } = witnessesOf(writer, began)
  return names.filter((name) => !left.includes(name)).length < needed
}
