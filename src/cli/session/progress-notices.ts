/** The sentences that a command prints between the progress lines of its plan. */

import { someOf } from '../../barrier/mod.ts'
import { printable } from '../../shared/width.ts'
import { canRedraw } from '../terminal/say.ts'
import type { SessionOptions } from './session-options.ts'
import type { StopReason } from './stop.ts'

/** Says that the plan with this number has started. Null for a line on this machine whose live block shows that, and which needs no ID. */
export function describeAccepted(
  { runId, noted }: SessionOptions,
  plan: number,
  names?: readonly string[],
): string | null {
  const { line, agentsOn } = noted?.note.origin ?? {}
  if (line !== undefined && agentsOn === 'this machine' && canRedraw(process.stderr)) return null

  const where = names === undefined || agentsOn === 'this machine' ? '' : ` on ${someOf(names)}`
  return `Started${where} (run ${runId}${plan === 1 ? '' : `, plan ${plan}`}).`
}

export function describeAborting(reason: StopReason): string {
  return `aborting the plan; ${reason === 'SIGINT' ? 'press Ctrl-C again to quit at once' : 'a second signal quits at once'}`
}

export function describeSilence({ children }: SessionOptions, names: readonly string[]): string {
  const why = children?.areAll ? 'stalled, or this machine is overloaded' : 'overloaded, or the network is down'
  return `no answer from ${someOf(names)} (${why}); still trying`
}

export function describeOtherRelease({ name, version }: { readonly name: string; readonly version: string }): string {
  return `${name} runs Paceline ${printable(version)}, so it can't come back: install the version of the other agents there`
}
