/** Says whose variant of contents (work/contents/variants.ts) a workload makes unknown, from the moment it starts. Pure. */

import { UNKNOWN_VARIANT } from '../contents/variants.ts'
import { isOnRawDevice } from '../objects/raw-devices.ts'
import { effectOf, transferOf } from '../operations.ts'
import type { ExecuteWork } from '../types.ts'
import type { Choice } from './choices.ts'
import type { Effects } from './effects.ts'
import type { Inventory, ObjectRange } from './inventory.ts'
import { possibleSources } from './outlook.ts'

export interface Rewritten {
  has(range: ObjectRange): boolean
  readonly hasPuts: boolean
}

/**
 * Says which prepared objects a workload may overwrite (`has`), and whether it may overwrite the objects of puts (`hasPuts`). Both are
 * false if it writes to a raw device. `choices` has the prepared objects of each op.
 * `has` is true for the ranges that its writes choose. Two paths may lead to one file, so it is true for all ranges if a chosen one may
 * have existed before its prepare, or if a block write has no prepared files that surely exist. Only such a block write, or a put with
 * `versions`, sets `hasPuts`.
 */
export function rewrittenBy({ ops }: ExecuteWork, choices: readonly (readonly Choice[])[]): Rewritten {
  const writes = ops.flatMap((op, at) => (transferOf(op.op) === 'put' ? { op, own: choices[at] ?? [] } : []))
  const ranges = writes.flatMap(({ own }) => own.map(({ range }) => range))
  const writesListed = writes.some(
    ({ op, own }) => effectOf(op) === 'rewrite' && !own.some(({ range }) => range.state === 'there'),
  )
  const mayBeAny = writesListed || ranges.some(({ wereMissing }) => !wereMissing)
  const hasDevices = writes.some(({ op }) => isOnRawDevice(op))

  return {
    has: (range) => !hasDevices && (mayBeAny || ranges.includes(range)),
    hasPuts: !hasDevices && (writesListed || writes.some(({ op }) => op.versions !== undefined)),
  }
}

/**
 * Tells whether a stage may overwrite existing data: it is a forced prepare or a replay, or it has block writes, puts with `versions`, or
 * puts onto prepared files. False for commands and fio. It needs no inventory, so it can be asked about later stages.
 */
export function mayRewrite({ prepares, loads }: Effects): boolean {
  if (loads === undefined) return prepares?.forceOverwrite === true
  if (loads.loggedOps != null) return true

  return loads.ops.some((op) => {
    if (effectOf(op) === 'rewrite') return true
    if (transferOf(op.op) !== 'put') return false
    return op.versions !== undefined || possibleSources(op, loads).sets.length > 0
  })
}

/**
 * Returns the inventory that no longer knows which rewrite (variant) of its contents any object or device holds, so `verify` accepts each
 * of them.
 */
export function withoutVariants(inventory: Inventory): Inventory {
  return {
    ...inventory,
    ranges: inventory.ranges.map((range) => ({ ...range, variant: UNKNOWN_VARIANT })),
    putsVariant: UNKNOWN_VARIANT,
    devices: { ...inventory.devices, variant: UNKNOWN_VARIANT },
  }
}

/**
 * Tells whether a stage is an epoch with `verify` that writes blocks, and in which no two writes have the same paths, device region and
 * agents. It then writes no block twice, so one variant of the contents gives each block new bytes.
 */
export function writesOnce({ isEpoch, ops, verify }: ExecuteWork): boolean {
  const writes = ops
    .filter((op) => effectOf(op) === 'rewrite')
    .map(({ uris, device, agents }) => JSON.stringify([uris, device, agents]))
  return verify && isEpoch === true && writes.length > 0 && new Set(writes).size === writes.length
}
