/** Which variant of its contents each put and write of a lane gets: see work/contents/variants.ts. */

import { planTagOf } from '../../../work/attempts.ts'
import { formOf } from '../../../work/contents/form.ts'
import { hashNumbers, hashText, mix32 } from '../../../work/random.ts'
import { anyVariant } from '../../contents/content.ts'
import type { Job, LaneAssignment } from '../jobs.ts'
import type { LoadEntry, LoadPart } from './load.ts'

/** `period` writes in a row get the same variant. 0: all get `seed` as their variant. */
export interface Rewrites {
  readonly seed: number
  readonly period: number
}

/** Files whose sizes stand for those of their part. */
const SAMPLES = 64

/**
 * Returns the number that varies the contents of a lane's next write, after `written` earlier writes. It changes every `period` writes, and
 * is always `seed` if `period` is 0. As `next_variant` in native/choose.c.
 */
export function variantAt({ seed, period }: Rewrites, written: number): number {
  return period === 0 ? seed : mix32(seed + Math.floor(written / period))
}

/** Decides how a lane varies the contents when an entry overwrites data: with each write, with each pass over the files, or never. */
export function rewritesOf(
  entry: LoadEntry,
  { context, work, variant }: Job,
  { peers, inJob }: LaneAssignment,
): Rewrites {
  const { step, order, parts, keepsExisting, spec } = entry
  const replaces = step === 'put' && !keepsExisting && (order !== 'fresh' || spec?.versions !== undefined)
  if (step !== 'write' && !replaces) return { seed: 0, period: 0 }
  if (variant !== undefined) return { seed: variant, period: 0 }
  const hasCopies = parts.some(({ forms }) => forms.some((form) => formOf(form).copies > 1))
  if (step !== 'write' || !hasCopies) return { seed: anyVariant(), period: 1 }
  // The copies of a block stay equal only in the same variant. So all lanes of all agents keep one for a pass over the files.
  const lanes = peers.count * (work.sharing === 'isolated' ? 1 : (context.working ?? context.agents.length))
  const pass =
    order === 'stretch'
      ? entry.stretchOf(inJob.index, inJob.count).count
      : parts.reduce((sum, part) => sum + bytesIn(part), 0) / entry.block / lanes
  const seed = hashNumbers(hashText(context.run), planTagOf(context), context.sequence)
  return { seed, period: Math.max(1, Math.round(pass)) }
}

/** An estimate; 0 for listed files, whose sizes aren't known. */
function bytesIn({ naming, low, end }: LoadPart): number {
  if (naming.kind !== 'numbered') return 0
  const { collection } = naming
  let bytes = 0
  for (let at = 0; at < SAMPLES; at++) bytes += collection.sizeOf(Math.floor((at * collection.count) / SAMPLES))
  return (bytes / SAMPLES) * (end - low)
}
