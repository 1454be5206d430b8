/** Reads the date at which the storage will remove an object by itself, as with a lifecycle rule. */

import { now } from '../../system/clock.ts'

const EXPIRY = /^x-(?:amz-expiration:.*?expiry-date="|goog-expiration: *|ms-expiry-time: *)([^"\r\n]+)/im
const DATE = /^date: *([^\r\n]+)/im

/** Most answers announce the same date as the one before, and parsing it takes longer than the search. */
let last = { text: '', at: Number.NaN }

/**
 * Lowers `earliest[0]` to the date that the head of an answer announces, by the engine's clock, ms. The server's own clock decides when
 * that is, so its `Date` header corrects a difference.
 */
export function noteExpiry(head: string, earliest: Float64Array): void {
  // Each put asks, and the plain search is much quicker than the pattern.
  const text = head.includes('xpir') ? EXPIRY.exec(head)?.[1] : undefined
  if (text === undefined) return

  if (text !== last.text) {
    const serverNow = Date.parse(DATE.exec(head)?.[1] ?? '')
    // That header is rounded down to a second.
    const aheadMs = Number.isNaN(serverNow) ? 0 : serverNow + 1000 - now()
    last = { text, at: Date.parse(text) - aheadMs }
  }
  if (last.at < (earliest[0] as number)) earliest[0] = last.at
}
