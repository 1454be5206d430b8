/**
 * A stage is one async function. It gets ready while other agents still work, waits at its gate, and then runs:
 *
 *     await using lanes = await launch(work)
 *     const options = await gate.start()
 *     return await lanes.run(options)
 *
 * If the members change or the plan ends before its start, the gate throws, so `using` releases what the stage holds.
 */

import { IoError } from '../../../shared/io-errors.ts'
import type { ArmedStage, ArmingOptions, RunOptions, StageResult, StageWork } from '../../../work/types.ts'
import { failedNow } from '../../system/begin.ts'

export interface Start<Work extends StageWork = StageWork> extends RunOptions {
  /** The work to do in place of the armed one, if this agent has missed the start: see `Runner.timeLeft`. */
  readonly shortened?: Work
}

/** Each call may be repeated, and then gives the same answer. */
export interface Gate<Work extends StageWork = StageWork> {
  /** Waits until the stage before has ended on all agents. Only a stage that needs that calls it, such as for a listing. */
  released(): Promise<ArmingOptions>
  /** Says that the stage is ready, and waits until its start time is known. That time may still be ahead. */
  start(): Promise<Start<Work>>
  /** Waits as `start` does, but says that the stage can't run, so that it doesn't wait for the arming of other agents. */
  giveUp(): Promise<Start<Work>>
}

/** The other side of a gate. */
export interface HeldStage<Work extends StageWork = StageWork> extends ArmedStage {
  readonly run: (options: Start<Work>) => Promise<StageResult>
  isDropped(): boolean
  /** Ends a stage that hasn't started. If it waits at its gate, this resolves when it has released all that it holds. */
  drop(): Promise<void>
}

/** Calls `stage`, and resolves when it first waits at its gate, which it must do before it returns. If it throws, its result says why. */
export async function hold<Work extends StageWork = StageWork>(
  stage: (gate: Gate<Work>) => Promise<StageResult>,
): Promise<HeldStage<Work>> {
  let state: 'arming' | 'before release' | 'before start' | 'running' | 'dropped' = 'arming'
  const release = Promise.withResolvers<ArmingOptions>()
  const start = Promise.withResolvers<Start<Work>>()
  const arrival = Promise.withResolvers<void>()
  const canRun = Promise.withResolvers<boolean>()
  // A stage needn't wait for both.
  void Promise.allSettled([release.promise, start.promise])

  const untilStart = (isReady: boolean): Promise<Start<Work>> => {
    if (state === 'arming') state = 'before start'
    arrival.resolve()
    canRun.resolve(isReady)
    return start.promise
  }
  const gate: Gate<Work> = {
    released() {
      if (state === 'arming') state = 'before release'
      arrival.resolve()
      return release.promise
    },
    start: () => untilStart(true),
    giveUp: () => untilStart(false),
  }
  const result = Promise.try(stage, gate)
    .catch((error) => failedAtGate(error, gate))
    .catch((dropped) => failedNow(dropped))

  const finishArming = async (options: ArmingOptions): Promise<boolean> => {
    if (state === 'before release') state = 'arming'
    release.resolve(options)
    return (await canRun.promise) && state !== 'dropped'
  }
  await arrival.promise

  return {
    finishArming,
    async run(options) {
      await finishArming({ signal: options.signal })
      if (state !== 'dropped') state = 'running'
      start.resolve(options)
      return await result
    },
    isDropped: () => state === 'dropped',
    async drop() {
      if (state === 'running' || state === 'dropped') return
      // A stage that is still listing learns of it when it comes back to the gate.
      const isAtGate = state !== 'arming'
      state = 'dropped'
      const reason = new IoError('BAD_WORK', 'Another stage has been armed since')
      release.reject(reason)
      start.reject(reason)
      if (isAtGate) await result
    },
  }
}

/** Returns the result of a stage that has thrown `error`. Before the stage's start, it waits for that: the stage may still be replaced. */
export async function failedAtGate(error: unknown, gate: Gate): Promise<StageResult> {
  const { signal, startAt } = await gate.giveUp()
  return failedNow(signal.aborted ? cancelledBeforeStart() : error, startAt)
}

export function cancelledBeforeStart(): IoError {
  return new IoError('CANCELLED', 'The stage was cancelled before it started')
}
