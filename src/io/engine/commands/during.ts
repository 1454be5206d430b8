/** Runs the commands of `during`, each at its time, and those of `before`. */

import { Scope } from '../../../shared/system/scope.ts'
import { withSoFar } from '../../../work/results/editions.ts'
import { type Action, quoteOf, type TimedCommand } from '../../../work/timed-command.ts'
import type { Containment, Run, RunOptions, StageContext } from '../../../work/types.ts'
import { now, sleep } from '../../system/clock.ts'
import { withAmendedEditions, withEditions } from '../running/editor.ts'
import { runCommand, type UsersHost } from './run-command.ts'

/**
 * Tracks when the load of a stage began. Commands count from there, as pauses and samples do. Agents may start later than planned, so their
 * progress says when that was.
 */
export class LoadStart {
  /** By the engine's clock, ms; infinite while the load hasn't begun. */
  at: number
  #hasReport = false
  #moved = new AbortController()

  constructor(plannedAt: number) {
    this.at = plannedAt
  }

  /** Notes that this agent's stage has started. So has its load, unless a report has said otherwise. */
  started(at: number): void {
    if (!this.#hasReport) this.#move(at)
  }

  /** Notes a report that the load has run for `seconds`. The report that arrived fastest gives the earliest time, which is kept. */
  progressed(seconds: number): void {
    const at = seconds > 0 ? now() - seconds * 1000 : Number.POSITIVE_INFINITY
    if (!this.#hasReport || at < this.at) this.#move(at)
  }

  #move(at: number): void {
    this.at = at
    this.#hasReport = true
    this.#moved.abort()
    this.#moved = new AbortController()
  }

  /** Aborted at the next change of `at`. */
  get moved(): AbortSignal {
    return this.#moved.signal
  }
}

/** Tells the submitter that the load hasn't begun. */
export const NOT_BEGUN = {
  seconds: 0,
  ops: 0,
  bytes: 0,
  errors: 0,
  opsPerSecond: 0,
  bytesPerSecond: 0,
  p99Ns: 0,
  done: null,
}

export interface ActionOptions {
  readonly context: StageContext
  readonly containment: Containment
  readonly start: LoadStart
  /** The stage has ended: commands that haven't begun never run. */
  readonly ended: AbortSignal
  /** Ends commands that are running. */
  readonly signal: AbortSignal
  /** Missing on an agent. */
  readonly host?: UsersHost
  /** The command begins now. */
  readonly onBegun?: () => void
}

/** Waits until a command of `during` is due, runs it, and returns its outcome. If the stage ends first, the outcome is "never ran". */
export async function runAction(timed: TimedCommand, options: ActionOptions): Promise<Action> {
  const { name, atMs, ...command } = timed
  const { context, containment, start, ended, signal, host } = options
  try {
    const over = AbortSignal.any([ended, signal])
    const leftMs = (): number => start.at + atMs - now()
    do await sleep(leftMs(), AbortSignal.any([over, start.moved])).catch(() => over.throwIfAborted())
    while (leftMs() > 0)
  } catch {
    return { name, atMs, ms: 0, exitCode: null, reason: 'it never ran, because the stage ended first' }
  }
  options.onBegun?.()
  const onHiddenOutput = (output: string): void => host?.onHiddenOutput(`${name} printed: ${quoteOf(output)}`)
  const timing = { startAt: now(), signal }
  const result = await runCommand(command, context, containment, timing, host && { ...host, onHiddenOutput })
  const output = result.status === 'ok' ? '' : quoteOf(result.output)
  return {
    name,
    atMs: Math.round(Math.max(0, result.startedAt - start.at)),
    ms: Math.round(result.endedAt - result.startedAt),
    exitCode: result.exitCode,
    reason: result.reason.slice(0, 1000),
    ...(output !== '' && { output }),
  }
}

/** Runs a command of `before`, which has no time to wait for, and returns its outcome. */
export function runAtOnce(command: TimedCommand, options: Omit<ActionOptions, 'start' | 'ended'>): Promise<Action> {
  return runAction(command, { ...options, start: new LoadStart(now()), ended: options.signal })
}

/**
 * Wraps a stage so that this agent's commands of `during` run beside its work, each at its time. The stage ends when its work and the
 * commands that have begun have ended. A process that replaces a lost one skips the commands whose time has passed.
 */
export function withCommands(
  work: Run,
  commands: readonly TimedCommand[],
  place: Pick<ActionOptions, 'context' | 'containment'>,
): Run {
  const { lateByMs = 0 } = place.context
  // The former process may have run the others, and a fault must not happen twice.
  const due = commands.filter(({ atMs }) => place.context.lateByMs === undefined || atMs > lateByMs)
  const run: Run = async (options) => {
    using working = new Scope()
    const start = new LoadStart(Number.POSITIVE_INFINITY)
    const onStarted = (at: number): void => {
      start.started(at)
      options.onStarted?.(at)
    }
    const onProgress: RunOptions['onProgress'] = (progress) => {
      start.progressed(progress.seconds)
      options.onProgress?.(progress)
    }
    const onDelayed = (): void => onProgress(NOT_BEGUN)
    const timing = { start, ended: working.signal, signal: options.signal }

    const running = new Map<TimedCommand, Pick<Action, 'name' | 'atMs'>>()
    const finished: Action[] = []
    const runOne = async (command: TimedCommand): Promise<Action> => {
      // The command may end this process, or its host.
      const onBegun = (): void => {
        running.set(command, { name: command.name, atMs: Math.round(Math.max(0, now() - start.at)) })
        options.draft?.urge()
      }
      const action = await runAction(command, { ...place, ...timing, onBegun })
      running.delete(command)
      finished.push(action)
      return action
    }
    const actions = Promise.all(due.map(runOne))

    const inner = withAmendedEditions(options, (soFar) =>
      withSoFar({ ...soFar, actions: [...finished] }, { commands: [...running.values()] }),
    )
    const result = await work({ ...inner, onStarted, onProgress, onDelayed, hasFaults: () => true })
    working.end()
    inner.draft?.show(() => withSoFar(result, { isOver: true }))
    return { ...result, actions: await actions }
  }
  return (options) => withEditions(options, run)
}
