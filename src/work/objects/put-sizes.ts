/** The size of a put follows from its name, so any agent can tell that the object was truncated. As `put_size` in native/choose.c. Pure. */

import { hashText, mix32 } from '../random.ts'
import type { SizeSpec, StageContext } from '../types.ts'
import { putNames } from './collections.ts'
import { distributionFor, sizeOf } from './sizes.ts'

/** Lognormal and log-uniform sizes come from a table of this length, because the C module has no logarithm that equals JavaScript's. */
export const DRAWN_SIZES = 65_536

const RUN_TAG_LENGTH = putNames({ run: '' }, '').runTag.length

/** Returns entry `index` of the table of DRAWN_SIZES sizes from which lognormal and log-uniform puts choose. */
export function drawnSize(spec: SizeSpec, index: number): number {
  return sizeOf(spec, 0, index)
}

/**
 * Returns the seed for the sizes of the puts whose names start with this `laneTag`. The run's ID has no part in it, so a repeated run puts
 * the same sizes.
 */
export function sizeSeedOf(context: Pick<StageContext, 'seed'>, laneTag: string): number {
  return hashText(laneTag.slice(RUN_TAG_LENGTH), context.seed)
}

/**
 * Returns the size of a put, so that any agent can compute it from the name. `sizeSeed` comes from `sizeSeedOf`, and `number` is the last
 * number in the name.
 */
export function putSizeOf(spec: SizeSpec, sizeSeed: number, number: number): number {
  if (spec.kind === 'fixed') return spec.bytes

  const bits = mix32(sizeSeed ^ mix32(number))
  const size = distributionFor(spec, bits)
  if (size.kind === 'fixed') return size.bytes
  if (size.kind === 'uniform') return size.min + Math.floor((bits / 2 ** 32) * (size.max - size.min + 1))
  return drawnSize(size, bits % DRAWN_SIZES)
}
