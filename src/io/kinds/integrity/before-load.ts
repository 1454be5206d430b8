/** Decides when the load begins: when all agents have written their cold objects, or when the storage stands still before that. */

import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import { STOOD_STILL_MS } from '../../../work/results/pauses.ts'
import { PAUSE_MS_MIN } from '../../../work/results/spans.ts'
import type { CallMeter } from '../../engine/meters/call-meter.ts'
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
