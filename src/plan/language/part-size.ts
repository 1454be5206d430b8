/** Finds a `part_size` that an upload can't keep. */

import { formatCount } from '../../shared/format.ts'
import { shortSizeText } from '../../shared/quantities.ts'
import { serviceOf } from '../../shared/schemes.ts'
import { PAGE_BYTES } from '../../work/limits.ts'
import { isFarFrom } from './content-notes.ts'

/**
 * Returns a sentence if an upload of `bytes` will have clearly larger parts than `wanted`, or else null. Stores round a part up to whole
 * pages, and raise it until the object has few enough parts.
 */
export function largerParts(uris: readonly string[], bytes: number, wanted: number | undefined): string | null {
  const service = serviceOf(uris[0] ?? '')
  if (service == null || wanted === undefined || bytes <= wanted) return null

  const { name, partsMax = Number.POSITIVE_INFINITY } = service
  const used = PAGE_BYTES * Math.ceil(Math.max(wanted, bytes / partsMax) / PAGE_BYTES)
  if (!isFarFrom(wanted, used)) return null

  const why =
    bytes / partsMax > wanted
      ? `${name} allows at most ${formatCount(partsMax)} parts for an object`
      : 'parts are multiples of 4KiB'
  return `part_size ${shortSizeText(wanted)} would grow to as much as ${shortSizeText(used)}, because ${why}. Raise it to that`
}
