/** How the diagnostics of a result travel: once, as codes with values. Pure. */

import { shortenKeepingKinds } from '../shorten.ts'
import { type AgentCause, causeOf, type Diagnosed, diagnosedWith, isHarmless, isLimit } from './causes.ts'
import { LIMITS_MAX, NOTE_CHARS_MAX, WARNINGS_MAX } from './result-schema.ts'

/** Returns a result's causes (its warnings as codes with values), cut down to what a peer accepts. */
export function diagnosticsToSend({ diagnostics = [] }: Diagnosed): readonly AgentCause[] {
  return fitted(diagnostics)
}

/** Returns the causes of a result that has arrived, with their sentences. */
export function receivedDiagnostics(diagnostics: readonly AgentCause[]): Diagnosed {
  return diagnosedWith(fitted(diagnostics))
}

/**
 * Cuts diagnostics down to what a peer accepts. Each code stays at least once, so 100 skipped links can't hide a failed cleanup.
 * If there are too many warnings or limits, the last one says how many are missing.
 */
function fitted(all: readonly AgentCause[]): AgentCause[] {
  const warnings = surplusOf(
    all.filter((one) => !isLimit(one)),
    WARNINGS_MAX,
  )
  const limits = surplusOf(all.filter(isLimit), LIMITS_MAX)

  const dropped = new Set([...warnings, ...limits])
  const kept = all.filter((one) => !dropped.has(one)).map(shortened)

  if (warnings.length > 0) {
    // Nobody can tell whether a cause that is missing had an excuse.
    const code = warnings.every(isHarmless) ? 'MORE_WARNINGS' : 'OTHER_PROBLEM'
    kept.push(causeOf(code, { text: `and ${warnings.length} more` }))
  }
  if (limits.length > 0) kept.push(causeOf('OTHER_LIMIT', { text: `and ${limits.length} more` }))
  return kept
}

function surplusOf(all: readonly AgentCause[], max: number): AgentCause[] {
  if (all.length <= max) return []

  const kept = new Set(shortenKeepingKinds(all, max - 1, ({ code }) => code))
  return all.filter((one) => !kept.has(one))
}

function shortened({ code, values }: AgentCause): AgentCause {
  const entries = Object.entries(values).map(([name, value]) => {
    // JSON has no NaN or Infinity, so these travel as text.
    if (typeof value === 'number') return [name, Number.isFinite(value) ? value : String(value)] as const
    return [name, value.length <= NOTE_CHARS_MAX ? value : `${value.slice(0, NOTE_CHARS_MAX - 1)}…`] as const
  })
  return { code, values: Object.fromEntries(entries) }
}
