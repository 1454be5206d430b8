/** Tells the others what the storage has acknowledged to this writer and what it has seen as a reader, within milliseconds. */

import { isDeepStrictEqual } from 'node:util'
import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import { isPrompt, TELL_MS } from '../../../work/kinds/integrity/ledger.ts'
import { ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import type { StageContext } from '../../../work/types.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import { nextAgents, WITNESSES } from '../../engine/channel/handover.ts'
import { now } from '../../system/clock.ts'

/** Time between two equal ledgers, so that an idle writer isn't taken for dead. */
const ALIVE_MS = 200
/** Up to this many agents all tell each other. More tell only their next few at once, and the others now and then. */
const ALL_TELL_ALL_MAX = 8
/** Every agent reads what is spread, so each this many agents add ALIVE_MS to the time between two such ledgers. */
const AGENTS_PER_ALIVE_MS = 6
const SPREAD_MS_MAX = 1000

/** For a ledger that is sent just before `keepTelling`. */
export const PROMPT: NonNullable<Ledger['told']> = { everyMs: TELL_MS, writesMax: 0 }

/**
 * Tells whether a writer seems to have died: its last ledger isn't final, and arrived `ageMs` ago, which is at least 2.5 times the longest
 * interval between its ledgers.
 */
export function isSilent(ledger: Ledger, ageMs: number): boolean {
  return !ledger.isFinal && ageMs >= 2.5 * (isPrompt(ledger) ? ALIVE_MS : SPREAD_MS_MAX)
}

/**
 * Sends this writer's ledger to the other agents again and again, until the returned function is called, which sends the last ledger.
 * `ledger` gives a higher serial each time. All agents count their ticks from `startAt`, the agreed start, so their ledgers arrive together
 * and share one write to a journal.
 */
export function keepTelling(
  channel: Channel,
  { agents, agentIndex }: Pick<StageContext, 'agents' | 'agentIndex'>,
  startAt: number,
  ledger: () => Ledger,
): (last: Ledger) => void {
  const isSmall = agents.length <= ALL_TELL_ALL_MAX
  // The first of them audits this writer.
  const witnesses = nextAgents({ agent: agents[agentIndex] ?? '', agents }, isSmall ? agents.length : WITNESSES)
  const spreadMs = Math.min(SPREAD_MS_MAX, ALIVE_MS * Math.ceil(agents.length / AGENTS_PER_ALIVE_MS))
  let told: Ledger | null = null
  let writesMax = 0
  const tell = (): void => {
    const next = ledger()
    const isSame =
      told?.acknowledged === next.acknowledged && isDeepStrictEqual({ ...next, at: told.at, serial: told.serial }, told)
    if (isSame && next.at - (told?.at ?? 0) < ALIVE_MS) return
    writesMax = Math.max(writesMax, next.acknowledged - (told?.acknowledged ?? 0))
    told = next
    channel.send(ledgerTopic, { ...next, told: { everyMs: TELL_MS, writesMax } }, witnesses)
  }
  const spread = (): void => {
    channel.spread(ledgerTopic, { ...ledger(), told: { everyMs: spreadMs, writesMax } })
    // The witnesses must not be left with a ledger that says that it may be old.
    told &&= { ...told, at: 0 }
    tell()
  }
  const spreading = isSmall ? undefined : setInterval(spread, spreadMs)
  let telling: NodeJS.Timeout | undefined
  let tick = 0
  const tellLater = (): void => {
    const elapsedMs = now() - startAt
    // A timer may fire a little early.
    tick = Math.max(tick + 1, Math.ceil(elapsedMs / TELL_MS))
    telling = setTimeout(tellAndGoOn, Math.round(tick * TELL_MS - elapsedMs))
  }
  const tellAndGoOn = (): void => {
    tell()
    tellLater()
  }
  tellLater()
  return (last) => {
    clearInterval(spreading)
    clearTimeout(telling)
    if (!isSmall) channel.spread(ledgerTopic, last)
    channel.send(ledgerTopic, last, witnesses)
  }
}
