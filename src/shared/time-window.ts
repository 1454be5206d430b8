/** Reads a part of a run's time, FROM..TO, as `paceline report --window` takes it. Pure. */

import { parseDate } from './dates.ts'
import { parseDuration } from './quantities.ts'

/** `since`: ms after the first measured stage began. `date`: Unix time in ms. */
export interface WindowEnd {
  readonly kind: 'since' | 'date'
  readonly ms: number
}

export interface TimeWindow {
  /** As it was typed. */
  readonly text: string
  /** Null if it is left out. */
  readonly from: WindowEnd | null
  readonly to: WindowEnd | null
}

/** Parses FROM..TO. For other text, it returns a sentence that says what is wrong. */
export function parseWindow(text: string): TimeWindow | string {
  const words = text.split(/\.{2,}/).map((word) => word.trim())
  if (words.length !== 2 || text.includes('...')) return 'must be FROM..TO, such as 1h..2h or 2027-01-09T02:00..'

  const wrong = words.find((word) => parseEnd(word) === undefined)
  if (wrong !== undefined) {
    return `"${wrong}" isn't a time. Write a duration such as 90m, or a date and time such as 2027-01-09T02:00`
  }

  const [from = null, to = null] = words.map(parseEnd)
  if (from !== null && from.kind === to?.kind && from.ms >= to.ms) return `${text} must end after it begins`
  return { text: text.trim(), from, to }
}

/** Null for an empty text, and undefined for one that isn't a time. */
function parseEnd(text: string): WindowEnd | null | undefined {
  if (text === '') return null

  const date = parseDate(text)
  if (date !== undefined) return { kind: 'date', ms: date }

  const ms = parseDuration(text)
  return ms === undefined || !Number.isFinite(ms) ? undefined : { kind: 'since', ms }
}
