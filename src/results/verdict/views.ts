/** The field `diagnostics`: a view of an iteration's causes. It is made last, and nothing judges by it. Pure. */

import {
  type Cause,
  causeOf,
  rowOf,
  type StageDiagnostic,
  type StageSummary,
  sentenceOf,
  withPhrases,
} from '../../criteria/mod.ts'

/** The pauses of an iteration that get a sentence, and the same number of outages. */
const SENTENCES_MAX = 5

/** By the code of a cause that an iteration may have hundreds of: the cause that counts those without a sentence. */
const COUNTED_BY = { PAUSED: 'MORE_PAUSES', OUTAGE: 'MORE_OUTAGES' } as const

/** Returns an iteration as summary.json has it: with its causes in words, and without its limits, which the answer of its stage has. */
export function withViews({ expectations: _, ...stage }: StageSummary): StageSummary {
  return { ...stage, diagnostics: shortenCauses(stage.causes).map((cause) => diagnosticOf(cause, stage)) }
}

/** Turns a cause into an entry of `diagnostics`, with its severity and its sentence. */
export function diagnosticOf(cause: Cause, stage: StageSummary): StageDiagnostic {
  const { code, agents, values } = cause
  const row = rowOf(code)
  const { severity = 'warning' } = row ?? {}

  return {
    code,
    severity: severity === 'limit' ? 'warning' : severity,
    agents: [...agents],
    values: withPhrases(row, values),
    ...sentenceOf(cause, namesOf(cause, stage)),
  }
}

function namesOf({ code, agents }: Cause, { counted, partial }: StageSummary): string {
  const isEverywhere = (): boolean =>
    agents.length > 1 && [...counted, ...partial].every((name) => agents.includes(name))

  if (code === 'PAUSED' && isEverywhere()) return 'any agent'
  if (code === 'OUTAGE' && isEverywhere()) return 'every agent'
  return agents.join(', ')
}

/**
 * Returns the causes of one iteration with at most 5 pauses and 5 outages, and one more cause for each kind that counts those left out. The
 * longest stays, and then those without an excuse.
 */
export function shortenCauses<Own extends Cause>(causes: readonly Own[]): (Own | Cause)[] {
  let kept: (Own | Cause)[] = [...causes]

  for (const [code, counter] of Object.entries(COUNTED_BY)) {
    const surplus = new Set(mostTellingFirst(kept.filter((one) => one.code === code)).slice(SENTENCES_MAX))
    if (surplus.size === 0) continue

    kept = kept.filter((one) => !surplus.has(one))
    const last = kept.findLastIndex((one) => one.code === code)
    kept.splice(last + 1, 0, causeOf(counter, { count: surplus.size }))
  }
  return kept
}

/** The longest one, and then those without an excuse, because they explain the verdict. */
function mostTellingFirst(causes: readonly Cause[]): Cause[] {
  const byLength = causes.toSorted((a, b) => Number(b.values.seconds) - Number(a.values.seconds))
  const others = byLength.slice(1)

  return [
    ...byLength.slice(0, 1),
    ...others.filter(({ excuse }) => excuse === undefined),
    ...others.filter(({ excuse }) => excuse !== undefined),
  ]
}
