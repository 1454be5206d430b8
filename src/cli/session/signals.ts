/** The first signal asks for an orderly end, the second for an immediate one. */

import { isatty } from 'node:tty'

export type StopSignal = 'SIGINT' | 'SIGTERM' | 'SIGHUP'

export interface StopSignals {
  readonly first: Promise<StopSignal>
  readonly second: Promise<StopSignal>
  /** The next one from now on. */
  next(): Promise<StopSignal>
}

/**
 * One Ctrl-C can arrive twice: a terminal and `timeout` send it to the whole process group, and `deno task`, `timeout`
 * and our own launcher send it to this process again. The same signal within half a second is such a copy.
 * A busy process reads the copy late, so we count that time in ticks: a stall of any length uses up only one.
 */
const COPY_TICKS = 10
const TICK_MS = 50

/**
 * Catches SIGINT, SIGTERM and SIGHUP until the process ends, and returns promises for the first, the second and the next signal. `ignored`
 * signals are caught and have no effect, and so is SIGHUP if no standard stream is a terminal.
 */
export function watchSignals(ignored: readonly StopSignal[] = []): StopSignals {
  let coming = Promise.withResolvers<StopSignal>()
  const next = () => coming.promise
  // A closed terminal doesn't matter to a process that doesn't use one: that is what `nohup` asks for, but Node and Deno
  // replace its setting.
  const withoutEffect = [0, 1, 2].some((stream) => isatty(stream)) ? ignored : [...ignored, 'SIGHUP']
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    let ticksLeft = 0
    process.on(signal, () => {
      if (withoutEffect.includes(signal) || ticksLeft > 0) return
      ticksLeft = COPY_TICKS
      const ticks = setInterval(() => --ticksLeft === 0 && clearInterval(ticks), TICK_MS).unref()
      const { resolve } = coming
      coming = Promise.withResolvers()
      resolve(signal)
    })
  }
  const first = next()
  return { first, second: first.then(next), next }
}
