/** The sentences of an iteration, for tests. */

import { type StageSummary, withAdvice } from '../../src/criteria/mod.ts'

/** Returns the message of each item of `diagnostics`, with its advice. */
export function messagesOf(stage: Pick<StageSummary, 'diagnostics'> | undefined): string[] {
  if (stage === undefined) throw new Error('The run has no such iteration')
  return stage.diagnostics.map(withAdvice)
}
