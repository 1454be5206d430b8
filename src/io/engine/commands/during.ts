/** Runs the commands of `during`, each at its time. */

import type { Action, TimedCommand } from '../../shared/timed-command.ts'
import type { ArmedStage, Containment, StageContext } from '../../shared/types.ts'
import { now, sleep } from '../../system/clock.ts'
import { runCommand } from './run-command.ts'

/** The end of a failed command's output that its reason quotes. */
const OUTPUT_CHARS = 300
/** How often a waiting command asks again when the stage began, ms. */
const RECHECK_MS = 200

export interface ActionOptions {
  readonly context: StageContext
  readonly containment: Containment
  /** When the stage began, by the engine's clock, ms. The answer may get more exact over time. */
  readonly startedAt: () => number
  /** The stage has ended: commands that haven't begun never run. */
  readonly ended: AbortSignal
  /** Ends commands that are running. */
  readonly signal: AbortSignal
}

/** Resolves when the command has ended, or can no longer begin. */
export async function runAction(timed: TimedCommand, options: ActionOptions): Promise<Action> {
  const { name, atMs, ...command } = timed
  const { context, containment, startedAt, ended, signal } = options
  try {
    const over = AbortSignal.any([ended, signal])
    const leftMs = (): number => startedAt() + atMs - now()
    do await sleep(Math.min(leftMs(), RECHECK_MS), over)
    while (leftMs() > 0)
  } catch {
    return { name, atMs, ms: 0, exitCode: null, reason: 'it never ran, because the stage ended first' }
  }
  const result = await runCommand(command, context, containment, { startAt: now(), signal })
  const output = result.output.trim().replace(/\s+/g, ' ').slice(-OUTPUT_CHARS)
  const reason = result.status === 'ok' ? '' : `${result.reason}${output === '' ? '' : `: ${output}`}`
  return {
    name,
    atMs: Math.round(Math.max(0, result.startedAt - startedAt())),
    ms: Math.round(result.endedAt - result.startedAt),
    exitCode: result.exitCode,
    reason: reason.slice(0, 1000),
  }
}

/** The stage ends when its work and its commands have ended. */
export function withCommands(
  stage: ArmedStage,
  commands: readonly TimedCommand[],
  place: Pick<ActionOptions, 'context' | 'containment'>,
): ArmedStage {
  if (commands.length === 0) return stage
  return {
    run: async (options) => {
      const ended = new AbortController()
      const startedAt = Math.max(options.startAt, now())
      const timing = { startedAt: () => startedAt, ended: ended.signal, signal: options.signal }
      const actions = Promise.all(commands.map((command) => runAction(command, { ...place, ...timing })))
      const result = await stage.run(options).finally(() => ended.abort())
      return { ...result, actions: await actions }
    },
  }
}
