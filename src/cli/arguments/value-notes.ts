/** Says how a flag reads a value that people may mean in two ways. Pure. */

import { ambiguousReadings, mayBeList } from '../../shared/quantities.ts'
import type { FlagSpec } from './command-table.ts'

/** The placeholders of flags that take a quantity. With `,...`, they take a list of them. */
const QUANTITY = /^(?:SIZE|N|PORT|RATE|TIME|SECONDS|SHARE|FACTOR)(,\.\.\.)?$/

/**
 * Returns notes that say how a flag reads an ambiguous number, such as 1,500; empty if the value is clear. `text`: a value that the flag
 * has accepted.
 */
export function noteOnValue(flag: FlagSpec, text: string): string[] {
  const [isQuantity, isList] = QUANTITY.exec(flag.value ?? '') ?? []
  if (isQuantity === undefined) return []

  const notes = isList === undefined ? noteOnSingle(text.trim()) : noteOnList(flag, text.trim())
  return notes.map((note) => `--${flag.name} ${text}: ${note}`)
}

function noteOnSingle(text: string): string[] {
  const readings = ambiguousReadings(text)
  if (readings !== undefined) return [`this is ${readings.here}. If you mean ${readings.other}, write that`]

  const number = text.replaceAll(',', '')
  return mayBeList(text) ? [`this is one value, and not a list. Write ${number} to make that clear`] : []
}

function noteOnList({ takes }: FlagSpec, text: string): string[] {
  const parts = text.split(',').map((part) => part.trim())
  const meant = numbersMeantBy(text).filter(takes)
  if (meant.length === 0) return parts.flatMap(noteOnSingle)

  return [`this is a sweep over ${parts.join(' and ')}. If you mean ${meant.join(' or ')}, write that`]
}

/** The single numbers that a list may stand for: its commas may separate thousands, or begin a fraction. */
function numbersMeantBy(list: string): string[] {
  // 4,128 is a usual sweep, and 512,4k a usual list of sizes.
  const hasOnlyPowersOfTwo = list.split(',').every((part) => Number.isInteger(Math.log2(Number(part))))
  const whole = mayBeList(list) && !hasOnlyPowersOfTwo ? [list.replaceAll(',', '')] : []
  return /^\d{1,2},\d{1,3}\s*[a-z][^,]*$/i.test(list) ? [...whole, list.replace(',', '.')] : whole
}
