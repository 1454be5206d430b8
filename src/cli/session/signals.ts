/**
 * The one stop of this process. The first signal asks for an orderly end, and is the reason that everything reports. The second asks for
 * an immediate end.
 *
 * A command that is still reading and checking its input has nothing to undo, so the first signal ends it where it is (`unlessStopped`).
 * Code that has something to undo holds that end off: for a moment with `holdStop`, or for good with `watchSignals`.
 */

import { isatty } from 'node:tty'

export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
export type StopSignal = (typeof STOP_SIGNALS)[number]

/** `program`: the caller of `runPlan`. */
export type StopReason = StopSignal | 'program'

export interface StopSignals {
  readonly first: Promise<StopReason>
  /** Resolves at the second signal, to the reason of the first. */
  readonly second: Promise<StopReason>
}

/** Ends a command that was stopped before it had started anything. */
export class StoppedEarly extends Error {
  readonly reason: StopReason

  constructor(reason: StopReason) {
    super(`Stopped by ${reason}`)
    this.reason = reason
  }
}

/**
 * One Ctrl-C can arrive twice: a terminal and `timeout` send it to the whole process group, and `deno task`, `timeout`
 * and our own launcher send it to this process again. The same signal within half a second is such a copy.
 * A busy process reads the copy late, so we count that time in ticks: a stall of any length uses up only one.
 */
const COPY_TICKS = 10
const TICK_MS = 50

let coming = Promise.withResolvers<StopSignal>()
const ofProcess = signalsFromNow()
let firstSignal: StopSignal | null = null
let holds = 0
/** Gets the error for `unlessStopped`. Null unless a command runs under it. */
let endCommand: ((error: StoppedEarly) => void) | null = null

/**
 * Catches SIGINT, SIGTERM and SIGHUP until the process ends. `ignored` signals are caught and have no effect, and so is SIGHUP if no
 * standard stream is a terminal. Without this call, as in a program that imports Paceline, no promise of this module resolves.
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
  firstSignal ??= signal
  endIfUnheld()

  const { resolve } = coming
  coming = Promise.withResolvers()
  resolve(signal)
}

function endIfUnheld(): void {
  if (firstSignal !== null && holds === 0) endCommand?.(new StoppedEarly(firstSignal))
}

/** Returns the result of a command. Rejects with StoppedEarly as soon as a signal has come and nothing holds the stop off. */
export function unlessStopped<T>(command: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    endCommand = reject
    command().then(resolve, reject)
    endIfUnheld()
  })
}

/**
 * Keeps a signal from ending the command until the result is disposed, for example while a probe file exists. Throws StoppedEarly if a
 * signal has ended the command already: its code runs on until the process exits, and must not start anything.
 */
export function holdStop(): Disposable {
  if (firstSignal !== null && holds === 0 && endCommand !== null) throw new StoppedEarly(firstSignal)

  holds += 1
  return {
    [Symbol.dispose]() {
      holds -= 1
      endIfUnheld()
    },
  }
}

/** Returns the first and the second signal of this process, which may have come already. From now on, the caller ends the command. */
export function watchSignals(): StopSignals {
  holdStop()
  return ofProcess
}

/** Returns the next two signals, for work that follows a stop, such as the removal of the test data. */
export function signalsFromNow(): StopSignals {
  const first = nextSignal()
  return { first, second: first.then((reason) => nextSignal().then(() => reason)) }
}

/** Resolves at the next signal. It ends a wait that says "press Ctrl-C to quit now". */
export function nextSignal(): Promise<StopSignal> {
  return coming.promise
}

/** Returns the first signal of this process; null if none has come. */
export function stopSignal(): StopSignal | null {
  return firstSignal
}
