/** Rule 1: a fault excuses only its own time. Finds that time for each fault, and the disturbances within it. Pure. */

import { type Disturbance, endOf, type FaultWindow, isSlowAnswer } from '../../criteria/mod.ts'
import { PAUSE_MS_MIN } from '../../work/results/spans.ts'
import { SLACK_MS } from './seen.ts'

/** Operations succeed again if nothing goes wrong for this long, ms. */
const CALM_MS = 1000
/** `reboot` returns at once, and the server stops 20 s later. A disturbance that comes over five minutes later has another cause. */
const LATE_MS_MAX = 5 * 60_000

/** A command from its start to its end, or an agent from its loss to its return; ms after the start of the load. */
export interface Fault extends Pick<FaultWindow, 'cause' | 'name' | 'fromMs'> {
  readonly endMs: number
}

export interface Windows {
  readonly windows: FaultWindow[]
  /** Each has the name of the fault in whose window it lies, if there is one. */
  readonly disturbances: Disturbance[]
}

/**
 * Finds the window of each fault, which lasts until the storage works again, and marks each disturbance in a window with its fault.
 * `seen`: the earliest first. `usualMs`: how long an operation of a kind takes. `loadEndMs`: when the last operation began.
 */
export function windowsOf(
  faults: readonly Fault[],
  seen: readonly Disturbance[],
  usualMs: (op: string) => number,
  loadEndMs: number,
): Windows {
  const names = new Map<Disturbance, string>()
  // A wait counts from the start of its operation, which may have been under way when the fault came.
  const leadMs = ({ op }: Disturbance): number => (op === null ? SLACK_MS : Math.max(PAUSE_MS_MIN, 2 * usualMs(op)))
  const comesWith = (one: Disturbance, { fromMs, endMs }: Fault): boolean =>
    one.fromMs >= fromMs - leadMs(one) && endOf(one) >= fromMs - SLACK_MS && one.fromMs <= endMs + CALM_MS
  const commands = faults.filter(({ cause }) => cause === 'command')

  const windowOf = ({ endMs, ...fault }: Fault): FaultWindow => {
    const later = seen.filter((one) => endOf(one) >= fault.fromMs - SLACK_MS)
    const next = fault.cause === 'command' ? lateEffectOf(endMs, later) : undefined
    // With commands at seconds 2 and 10, a pause from second 10 belongs to the second one. A lost agent may be the late effect itself.
    const isPrompt = next !== undefined && commands.some((command) => comesWith(next, command))
    const late = isPrompt ? undefined : next
    const chain = chainFrom(late?.fromMs ?? endMs, later)

    for (const one of chain) {
      if (one.fromMs >= fault.fromMs - leadMs(one) && !names.has(one)) names.set(one, fault.name)
    }

    const isOpen = endMs > loadEndMs || chain.some((one) => one.isOpen)
    const window = { ...fault, untilMs: isOpen ? null : Math.max(endMs, ...chain.map(endOf)) }
    return late === undefined ? window : { ...window, lateMs: Math.round(late.fromMs - endMs) }
  }

  const windows = faults.toSorted((a, b) => a.fromMs - b.fromMs).map(windowOf)
  const disturbances = seen.map((one) => {
    const fault = names.get(one)
    return fault === undefined ? one : { ...one, fault }
  })
  return { windows, disturbances }
}

/** The first disturbance after a command, if nothing went wrong while it ran. `later`: those that weren't over when it began. */
function lateEffectOf(endMs: number, later: readonly Disturbance[]): Disturbance | undefined {
  const first = later.find((one) => !isSlowAnswer(one))
  const isLate = first !== undefined && first.fromMs > endMs && first.fromMs <= endMs + LATE_MS_MAX
  return isLate ? first : undefined
}

/** The disturbances that begin until `actsUntilMs`, and those that follow them without a calm time in between. */
function chainFrom(actsUntilMs: number, later: readonly Disturbance[]): Disturbance[] {
  let untilMs = actsUntilMs
  return later.filter((one) => {
    const isLinked = one.fromMs <= untilMs + CALM_MS
    // The estimated outages of older reports may span two faults.
    if (isLinked && one.hasHung !== false) untilMs = Math.max(untilMs, endOf(one))
    return isLinked
  })
}
