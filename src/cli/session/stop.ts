/**
 * The one stop of this process. The first signal asks for an orderly end, and is the reason that everything reports. The second asks for
 * an end at once.
 *
 * A command that is still reading and checking its input has nothing to undo, so the first signal ends it where it is (`unlessStopped`).
 * Code that has something to undo holds that end off: for a moment with `holdStop`, or for good with `takeStop`.
 */

import { isatty } from 'node:tty'

export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
type StopSignal = (typeof STOP_SIGNALS)[number]

/** `program`: the caller of `runPlan`. */
export type StopReason = StopSignal | 'program'

/** The reason of both signals is the same `Stopped`. */
export interface Stop {
  /** Asks to end what runs, and to keep its results. */
  readonly orderly: AbortSignal
  /** Asks not to wait for that any more. It only fires after `orderly`. */
  readonly atOnce: AbortSignal
}

/** Why a `Stop` has fired. A step that gives up for it throws this. */
export class Stopped extends Error {
  readonly by: StopReason

  constructor(by: StopReason) {
    super(`Stopped by ${by}`)
    this.by = by
  }
}

/** Returns who has asked for this stop; null if nobody has. */
export function stoppedBy({ orderly }: Stop): StopReason | null {
  return orderly.aborted ? (orderly.reason as Stopped).by : null
}

/**
 * One Ctrl-C can arrive twice: a terminal and `timeout` send it to the whole process group, and `deno task`, `timeout`
 * and our own launcher send it to this process again. The same signal within half a second is such a copy.
 * A busy process reads the copy late, so we count that time in ticks: a stall of any length uses up only one.
 */
const COPY_TICKS = 10
const TICK_MS = 50

/** The next signal aborts the first of these, and the one after it the second. */
let coming: readonly [AbortController, AbortController] = [new AbortController(), new AbortController()]
const ofProcess = stopFromNow()
/** Null until the first signal. */
let stopped: Stopped | null = null
let holds = 0
/** Gets the error for `unlessStopped`. Null unless a command runs under it. */
let endCommand: ((error: Stopped) => void) | null = null

/**
 * Catches SIGINT, SIGTERM and SIGHUP until the process ends. `ignored` signals are caught and have no effect, and so is SIGHUP if no
 * standard stream is a terminal. Without this call, as in a program that imports Paceline, no signal of this module fires.
 */
export function catchSignals(ignored: readonly StopSignal[] = []): void {
  // A closed terminal doesn't matter to a process that doesn't use one: that is what `nohup` asks for, but Node and Deno
  // replace its setting.
  const withoutEffect = [0, 1, 2].some((stream) => isatty(stream)) ? ignored : [...ignored, 'SIGHUP']

  for (const signal of STOP_SIGNALS) {
    let ticksLeft = 0
    process.on(signal, () => {
      if (withoutEffect.includes(signal) || ticksLeft > 0) return
      ticksLeft = COPY_TICKS
      const ticks = setInterval(() => --ticksLeft === 0 && clearInterval(ticks), TICK_MS).unref()
      receive(signal)
    })
  }
}

function receive(signal: StopSignal): void {
  stopped ??= new Stopped(signal)
  endIfUnheld()

  const [next, afterNext] = coming
  coming = [afterNext, new AbortController()]
  next.abort(stopped)
}

function endIfUnheld(): void {
  if (stopped !== null && holds === 0) endCommand?.(stopped)
}

/** Returns the result of a command. Rejects with `Stopped` as soon as a signal has come and nothing holds the stop off. */
export function unlessStopped<T>(command: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    endCommand = reject
    command().then(resolve, reject)
    endIfUnheld()
  })
}

/**
 * Keeps a signal from ending the command until the result is disposed, for example while a probe file exists. Throws `Stopped` if a
 * signal has ended the command already: its code runs on until the process exits, and must not start anything.
 */
export function holdStop(): Disposable {
  if (stopped !== null && holds === 0 && endCommand !== null) throw stopped

  holds += 1
  return {
    [Symbol.dispose]() {
      holds -= 1
      endIfUnheld()
    },
  }
}

/** Returns the stop of this process, which may have fired already. From now on, the caller ends the command. */
export function takeStop(): Stop {
  holdStop()
  return ofProcess
}

/** Returns a stop of the next two signals, for a run that follows a stop, such as the removal of the test data. */
export function stopFromNow(): Stop {
  return { orderly: coming[0].signal, atOnce: coming[1].signal }
}

/** Returns what ends a wait that says "press Ctrl-C to quit now": the next signal, however many have come. */
export function quitFromNow(): AbortSignal {
  return coming[0].signal
}
