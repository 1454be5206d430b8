/** The ways to write the sizes of objects. */

import { z } from 'zod'
import { sum } from '../../shared/numbers.ts'
import { largestOf, smallestOf } from '../../work/objects/sizes.ts'
import type { SizeDistribution, SizeSpec } from '../../work/types.ts'
import { size, typeIn, weight, wrongValueMessage } from './schema-values.ts'

/** On files, each choice of a put may need a table of 512 KiB. */
const choicesMax = 64

const uniformRange = {
  min: size().prefault('1 KiB').describe('Smallest size.'),
  max: size().prefault('1 MiB').describe('Largest size.'),
}
const logUniformRange = {
  min: size(1).describe('Smallest size.'),
  max: size(1).describe('Largest size.'),
}
const lognormalRange = {
  mean: size(1).describe('Mean size.'),
  std_dev: size().prefault(0).describe('Standard deviation of sizes.'),
  min: size().prefault(1).describe('Smallest size.'),
  max: size().prefault('1 PiB').describe('Largest size.'),
}

interface Range {
  readonly min: number
  readonly max: number
}

const isOrdered = ({ min, max }: Range): boolean => min <= max
const disorder = 'min is larger than max'
const fixedSize = ({ size }: { readonly size: number }): SizeDistribution => ({ kind: 'fixed', bytes: size })
const uniformSize = ({ min, max }: Range): SizeDistribution => ({ kind: 'uniform', min, max })
const logUniformSize = ({ min, max }: Range): SizeDistribution => ({ kind: 'log_uniform', min, max })
const lognormalSize = ({
  mean,
  std_dev: stdDev,
  min,
  max,
}: Range & { mean: number; std_dev: number }): SizeDistribution => ({
  kind: 'lognormal',
  mean,
  stdDev,
  min,
  max,
})

const uniform = z.strictObject(uniformRange).refine(isOrdered, disorder)
const logUniform = z.strictObject(logUniformRange).refine(isOrdered, disorder)
const lognormal = z.strictObject(lognormalRange).refine(isOrdered, disorder)

const wrongType = ({ input }: { readonly input?: unknown }): string =>
  typeIn(input) === undefined
    ? 'is missing: write uniform, lognormal, log_uniform or fixed'
    : wrongValueMessage('uniform, lognormal, log_uniform or fixed', typeIn(input))

const wrongSize = ({ input }: { readonly input?: unknown }): string =>
  wrongValueMessage('a size such as 4KiB, or a mapping with type uniform, lognormal, log_uniform or fixed', input)

/** An unknown key rules this form out. Otherwise zod would call `type` unknown, in place of the real fault of a range with a type. */
const plainRange = z.strictObject({ min: size(), max: size() }).check(({ issues }) => {
  // With `false`, a union would still take this form for the one that was meant.
  for (const issue of issues) Object.assign(issue, { continue: undefined })
})

const sizeDistribution = z.union(
  [
    size().transform((bytes) => fixedSize({ size: bytes })),
    plainRange.refine(isOrdered, disorder).transform(uniformSize),
    z.discriminatedUnion(
      'type',
      [
        uniform.safeExtend({ type: z.literal('uniform') }).transform(uniformSize),
        lognormal.safeExtend({ type: z.literal('lognormal') }).transform(lognormalSize),
        logUniform.safeExtend({ type: z.literal('log_uniform') }).transform(logUniformSize),
        z.strictObject({ type: z.literal(['fixed', 'constant']), size: size() }).transform(fixedSize),
      ],
      { error: wrongType },
    ),
    z.strictObject({ fixed: size() }).transform(({ fixed }) => fixedSize({ size: fixed })),
    z.strictObject({ uniform }).transform((spec) => uniformSize(spec.uniform)),
    z.strictObject({ lognormal }).transform((spec) => lognormalSize(spec.lognormal)),
  ],
  { error: wrongSize },
)

const choice = z.strictObject(
  {
    size: sizeDistribution.describe('A size, a range, or a mapping with a type.'),
    weight: weight().prefault(1).describe('How many objects have this size, relative to the other weights.'),
  },
  { error: 'must be a mapping such as { size: 4KiB, weight: 70 }. For one size after another, use steps' },
)

function weightedSize(written: readonly z.output<typeof choice>[]): SizeSpec {
  const total = sum(written, (one) => one.weight)
  const choices = written.filter((one) => one.weight > 0).map((one) => ({ size: one.size, share: one.weight / total }))
  const sizes = choices.map((one) => one.size)

  const [first] = sizes
  if (first !== undefined && sizes.length === 1) return first
  return { kind: 'weighted', choices, min: Math.min(...sizes.map(smallestOf)), max: Math.max(...sizes.map(largestOf)) }
}

const weighted = z
  .array(choice)
  .max(choicesMax)
  .refine((all) => all.some((one) => one.weight !== 0), 'needs a size with a weight above 0')
  .transform(weightedSize)

export const objectSize = z.union([...sizeDistribution.options, weighted], { error: wrongSize })

export const fileSize = z.union([objectSize, uniform.safeExtend({ dist: z.literal('uniform') }).transform(uniformSize)])
