/** Gives codes to the warnings and limits of results up to format 3, which were stored as sentences. Pure. */

import {
  type AgentCause,
  causeOf,
  type Diagnosed,
  describeAgentCause,
  IO_CAUSES,
} from '../../../work/results/causes.ts'
import { receivedDiagnostics } from '../../../work/results/diagnostics-codec.ts'
import { uncheckedResult } from '../../../work/results/result-codec.ts'
import { resultSchema } from '../../../work/results/result-schema.ts'

const storedSentences = resultSchema.pick({ diagnostics: true }).extend({
  warnings: resultSchema.shape.warnings.default([]),
  limits: resultSchema.shape.limits.default([]),
})

/**
 * Returns the causes of an encoded result, with their sentences. Formats 1 and 2 have only sentences. Format 3 has codes too, except for
 * sentences that were shortened. Throws if the result is damaged.
 */
export function diagnosticsIn(encoded: string): Diagnosed {
  const result = storedSentences.parse(uncheckedResult(encoded))
  const causes = result.diagnostics ?? []
  const sentences = result.warnings.length + result.limits.length
  const known = causes.filter(({ code }) => Object.hasOwn(IO_CAUSES, code))
  // Counting is enough to see that no code is missing, and still works after a sentence was reworded.
  const isCoded = sentences === 0 || sentences === known.length
  return receivedDiagnostics(isCoded ? causes : ofSentences(result, known))
}

function ofSentences({ warnings, limits }: Diagnosed, known: readonly AgentCause[]): AgentCause[] {
  const coded = new Map(known.map((one) => [describeAgentCause(one), one]))
  return [
    ...warnings.map((text) => coded.get(text) ?? causeOf('OTHER_PROBLEM', { text })),
    ...limits.map((text) => coded.get(text) ?? causeOf('OTHER_LIMIT', { text })),
  ]
}
