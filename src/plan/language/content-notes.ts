/** Finds sizes and contents that objects can't have as the plan writes them. */

import { shortSizeText } from '../../shared/quantities.ts'
import { formOf } from '../../work/contents/form.ts'
import { dedupRatio } from '../../work/contents/repeats.ts'
import { PAGE_BYTES } from '../../work/limits.ts'
import { meanBytes } from '../../work/objects/amounts.ts'
import { choicesOf } from '../../work/objects/sizes.ts'
import type { DataSpec, SizeSpec } from '../../work/types.ts'
import type { Path } from './schema-walk.ts'
import type { PlanSource } from './source.ts'

/** A rounding by up to this share gets no notice. */
const ROUNDING_SHARE_MAX = 0.1

/** Tells whether the value that is used is far enough from the plan's for a notice. */
export function isFarFrom(wanted: number, used: number): boolean {
  return Math.abs(used - wanted) > ROUNDING_SHARE_MAX * wanted
}

/** Refuses a `compress_factor` or a mean size that the objects at `path` can't have, and adds a notice about such a `dedup_factor`. */
export function noteOtherContents(source: PlanSource, path: Path, size: SizeSpec, data: DataSpec): void {
  for (const why of [otherMean(size), otherCompression(data)]) {
    if (why !== null) source.refuse(path, `: ${why}`)
  }

  // Plans of sai3-bench have such factors, and must still run.
  const note = data.fill === 'zero' ? null : otherDedup(size, data)
  if (note !== null) source.notice(path, `: ${note}`)
}

/** An object repeats its own pages, so a small one can't reach a high dedup_factor. */
function otherDedup(size: SizeSpec, data: DataSpec): string | null {
  const { dedupFactor } = data
  const { copies } = formOf(data)
  const bytes = meanBytes({ size })
  const ratio = dedupRatio(bytes, copies)
  if (!isFarFrom(dedupFactor, ratio)) return null

  const objects = `objects of ${size.kind === 'fixed' ? '' : 'about '}${Math.round(bytes)} bytes`
  const why = isFarFrom(dedupFactor, copies)
    ? `a block has at most ${copies} copies`
    : `an object only repeats its own pages of 4 KiB, so use a multiple of ${4 * copies} KiB`
  return `with dedup_factor ${dedupFactor}, ${objects} reach only ${Number(ratio.toFixed(1))}; ${why}`
}

function otherCompression(data: DataSpec): string | null {
  if (data.fill === 'zero') {
    const why = `with fill: zero, objects compress to almost nothing, and not by compress_factor ${data.compressFactor}`
    return data.compressFactor === 1 ? null : `${why}. Remove one of these keys`
  }

  const ratio = PAGE_BYTES / formOf(data).filled
  if (!isFarFrom(data.compressFactor, ratio)) return null

  const why = 'the random part of each 4 KiB page is a multiple of 64 bytes'
  return `compress_factor ${data.compressFactor} would become ${Number(ratio.toFixed(1))}, because ${why}. Write that factor`
}

function otherMean(spec: SizeSpec): string | null {
  for (const { size } of choicesOf(spec)) {
    if (size.kind !== 'lognormal' || (size.mean >= size.min && size.mean <= size.max)) continue

    const [side, bound] = size.mean < size.min ? ['below min', size.min] : ['above max', size.max]
    return `the sizes can't have the mean ${shortSizeText(size.mean)}, because it is ${side} (${shortSizeText(bound)})`
  }
  return null
}
