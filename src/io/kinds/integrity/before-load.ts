/**
 * Decides when the load begins: when all agents have written their cold objects, or when the storage stands still before that. So only
 * the ledgers tell an agent that is late how much of the load it has missed.
 */

import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import { ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import { STOOD_STILL_MS } from '../../../work/results/pauses.ts'
import { PAUSE_MS_MIN } from '../../../work/results/spans.ts'
import type { RunOptions, StageContext } from '../../../work/types.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import type { CallMeter } from '../../engine/meters/call-meter.ts'
import type { PlanRuntime } from '../../engine/plan/runtime.ts'
import { now, sleep } from '../../system/clock.ts'
import type { Load } from './load.ts'

/** Agents begin their loads within about this time of each other. */
const POLL_MS = 10
/** A restart of the meter reads the host's counters, so it isn't done more often. */
const RESTART_MS = 100
/** An agent that reports no new write for this long isn't waited for: it is dead, or its storage stands still. */
const SILENT_MS = 2500

export interface BeforeLoad {
  readonly meter: Pick<CallMeter, 'isReporting' | 'startedAt' | 'waitingMs' | 'restart'>
  readonly load: Pick<Load, 'cold' | 'isWritingCold'>
  /** The last ledger of each other agent; undefined if there is none yet. */
  others(): readonly (Ledger | undefined)[]
  /** True while this agent may not write yet. That says nothing about the storage. */
  isHeldBack?(): boolean
  readonly signal: AbortSignal
}

/**
 * Waits until the measured load of an integrity stage begins: when all agents have written their cold objects, which are never overwritten,
 * or earlier if those writes stall. Meanwhile it keeps restarting the meter, so that the figures leave out the cold writes but include such
 * a stall. A command of `during` that would end the stall then gets to run. Never rejects.
 */
export async function untilLoad({ meter, load, others, isHeldBack, signal }: BeforeLoad): Promise<void> {
  meter.isReporting = false
  let cold = 0
  let heard = { writes: 0, at: now() }
  /** When this agent last woke from a stall of its own, which says nothing about the storage or the others. */
  let awakeAt = 0
  while (!signal.aborted) {
    const writing = others().filter((ledger) => ledger === undefined || isWritingCold(ledger))
    const writes = writing.reduce((sum, ledger) => sum + (ledger?.acknowledged ?? 0), 0)
    if (writes !== heard.writes) heard = { writes, at: now() }
    const isWaiting = isHeldBack?.() === true
    if (isWaiting) awakeAt = now()
    const ageMs = now() - meter.startedAt
    const awakeMs = now() - awakeAt
    if (Math.min(ageMs, awakeMs) > PAUSE_MS_MIN + RESTART_MS && load.isWritingCold) break
    const areOthersReady = writing.length === 0 || others().some(hasBegunLoad)
    const isReady = !load.isWritingCold && (areOthersReady || Math.min(now() - heard.at, awakeMs) > SILENT_MS)
    const isGoing = isWaiting || !load.isWritingCold || (load.cold > cold && meter.waitingMs < PAUSE_MS_MIN)
    if (isReady || (isGoing && ageMs > RESTART_MS)) meter.restart()
    if (isReady) break
    cold = load.cold
    const sleptAt = now()
    await sleep(POLL_MS, signal).catch(() => {})
    if (now() - sleptAt > STOOD_STILL_MS) awakeAt = now()
  }
  meter.isReporting = true
}

function isWritingCold(ledger: Ledger): boolean {
  const { lanes, coldFrom = 0, isFinal } = ledger
  const hasBegun = isFinal || lanes.slice(0, coldFrom).some(({ steps }) => steps > 0)
  return !hasBegun && lacksCold(ledger)
}

function lacksCold({ lanes, coldFrom = 0 }: Ledger): boolean {
  return lanes.slice(coldFrom).some(({ steps, slots }) => steps < slots)
}

/**
 * Tells whether another agent has written its cold objects and begun its load. This agent then follows, even if it hasn't heard from a
 * third one: after an outage, one path may work seconds before another.
 */
function hasBegunLoad(ledger: Ledger | undefined): boolean {
  return ledger?.loadAfterMs !== undefined && !lacksCold(ledger)
}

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
