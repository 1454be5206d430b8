/** Steps over the size of objects or blocks. plan/stages/step-sets.ts prepares the objects of each step. */

import { parseSize } from '../../../shared/quantities.ts'
import { isNeighbour } from '../../../work/lanes/neighbour.ts'
import type { OpTemplate } from '../../language/storage.ts'
import type { WrittenRepeats } from '../keys.ts'
import type { Reading, Scene, StageDraft } from '../kind.ts'
import { placeOfStage } from '../work.ts'

const isPut = ({ op }: OpTemplate): boolean => op.op === 'put'
const readsObjects = ({ op }: OpTemplate): boolean => op.weight > 0 && (op.op === 'get' || op.op === 'copy')

/** Reports a problem if `steps` varies `size` or `block_size` but no entry uses it, or if a put gets no size at all. */
export function checkSizes(ops: readonly OpTemplate[], at: Reading): void {
  const { source, keys, varied, name } = at
  if (varied.includes('block_size') && ops.every(({ op }) => (op.blockBytes ?? op.callBytes) === undefined)) {
    source.problem(
      [...keys, 'steps', 'block_size'],
      'needs a workload with op: read or write, or a put or get of files that has a block_size',
    )
  }
  if (varied.includes('size') && !ops.some((one) => readsObjects(one) || (isPut(one) && one.op.weight > 0))) {
    source.problem(
      [...keys, 'steps', 'size'],
      'needs a workload with op: put, get or copy. For read and write, use block_size',
    )
  }
  if (!varied.includes('size') && ops.some(({ needsSize }) => needsSize)) {
    source.problem(placeOfStage(at, 'workload'), `: stage "${name}" has a put that needs object_size or size_spec`)
  }
}

/**
 * Returns the operations with the `size` and `block_size` of one step in place of their own. `size` only changes puts, and `block_size`
 * only operations that have one already. A neighbour keeps its sizes.
 */
export function withSizes(ops: readonly OpTemplate[], steps: Scene['steps']): OpTemplate[] {
  const blockBytes = parseSize(steps.block_size ?? '')
  const bytes = parseSize(steps.size ?? '')

  return ops.map((one) => {
    let { op } = one
    if (isNeighbour(op)) return one

    if (blockBytes !== undefined && op.blockBytes !== undefined) op = { ...op, blockBytes }
    if (blockBytes !== undefined && op.callBytes !== undefined) op = { ...op, callBytes: blockBytes }
    if (bytes !== undefined && isPut(one)) op = { ...op, size: { kind: 'fixed', bytes } }

    return op === one.op ? one : { ...one, op }
  })
}

/**
 * Returns as `ops` a stage's operations, plus a copy of them for each `block_size` in its `steps`, so that a validation stage checks each
 * size. `sizedReads` has the gets and copies: a sweep over `size` must prepare objects of each size for them.
 */
export function opsOfAllSteps(
  { steps }: WrittenRepeats,
  ops: readonly OpTemplate[],
): Pick<StageDraft, 'ops' | 'sizedReads'> {
  const blocks = Array.isArray(steps?.block_size) ? steps.block_size : []
  return {
    ops: [...new Set([...ops, ...blocks.flatMap((size) => withSizes(ops, { block_size: size }))])],
    sizedReads: ops.filter(readsObjects),
  }
}
