/** What the settings for compression and deduplication mean for the pages of an object. */

import { PAGE_BYTES } from '../limits.ts'
import type { DataSpec } from '../types.ts'
import { LINE_BYTES } from './variants.ts'

/** More copies of a block than this make no difference. */
const COPIES_MAX = 65_535

/** What a DataSpec means for the pages of an object. */
export interface Form {
  /** How often each block occurs. */
  readonly copies: number
  /** Bytes of each page that aren't empty, in whole lines; 0 if the whole object is. */
  readonly filled: number
}

let lastSpec: DataSpec | null = null
let lastForm: Form = { copies: 1, filled: PAGE_BYTES }

/**
 * Turns the factors for deduplication and compression into the copies of each block and the filled bytes of each page. Keeps the last
 * result, because most stages have only one DataSpec.
 */
export function formOf(spec: DataSpec): Form {
  if (spec === lastSpec) return lastForm
  const filled = Math.max(1, Math.round(PAGE_BYTES / Math.max(1, spec.compressFactor) / LINE_BYTES)) * LINE_BYTES
  lastSpec = spec
  lastForm = {
    copies: Math.min(COPIES_MAX, Math.max(1, Math.round(spec.dedupFactor))),
    filled: spec.fill === 'zero' ? 0 : filled,
  }
  return lastForm
}
