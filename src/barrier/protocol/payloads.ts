/** The little that the core knows about payloads: how large they are in a message, and where a group's label is. */

import { limits } from '../limits.ts'
import type { StageReport } from './decisions.ts'

/** `\u0000` is the longest form of one UTF-16 unit. */
const BYTES_PER_CHAR_MAX = 6

/** Bytes of the text inside a message: a JSON string in UTF-8, without its two quotes. */
export function encodedBytes(text: string): number {
  return new TextEncoder().encode(JSON.stringify(text)).length - 2
}

/**
 * Returns the reports that fit into one decision, in their order: of the first `limits.reportsMax`, each whose payload still fits into
 * `limits.reportsCharsMax` bytes.
 */
export function reportsThatFit(reports: readonly StageReport[]): readonly StageReport[] {
  if (reports.length > limits.reportsMax) return reportsThatFit(reports.slice(0, limits.reportsMax))
  let left = limits.reportsCharsMax
  if (reports.reduce((sum, { payload }) => sum + payload.length, 0) * BYTES_PER_CHAR_MAX <= left) return reports
  return reports.filter(({ payload }) => {
    const bytes = encodedBytes(payload)
    if (bytes <= left) left -= bytes
    else return false
    return true
  })
}

/**
 * Returns the label of a group member's payload, which is its first line; empty without a line break. Members with different labels aren't
 * in step.
 */
export function labelOf(payload: string): string {
  const end = payload.indexOf('\n')
  return end < 0 ? '' : payload.slice(0, end)
}
