/** Says where a skew has no meaning. Plans and the engine refuse it there, because a load that ignores it would measure something else. Pure. */

import { takesAway } from '../../inventory/choices.ts'
import { possibleSources } from '../../inventory/outlook.ts'
import { patternsOf } from '../../objects/glob.ts'
import { OPERATIONS } from '../../operations.ts'
import type { ExecuteWork, WorkloadOp } from '../../types.ts'

/** Says why an op can't follow its skew, in a text that continues "skew". Null if the op has no skew, or can follow it. */
export function skewFault(op: WorkloadOp, work: ExecuteWork): string | null {
  if (op.skew === undefined) return null
  return faultOfEntry(op, work) ?? faultOfStage(op, work)
}

function faultOfEntry(spec: WorkloadOp, work: ExecuteWork): string | null {
  const { op, order = 'random' } = spec
  const { isOnFolders, isOnBlocks } = OPERATIONS[op]
  if (isOnFolders) return `has no meaning for ${op}, which chooses no objects. Remove it`
  if (takesAway(spec)) return `has no meaning for ${op}, which takes one object after another. Remove it`
  if (order !== 'random') return `needs pattern: random, because ${order} uses all blocks equally often`

  const { sets, mayList } = possibleSources(spec, work)
  if (sets.length === 0 && op === 'put') {
    return 'has no meaning for a put of new objects. To replace objects, put into the folder of a directory_structure'
  }
  if (sets.length === 0 && !mayList) return 'needs objects to choose from: add a prepare that creates them'

  if (!isOnBlocks && patternsOf(spec).every(({ single }) => single)) {
    return 'needs several objects, but the path names one. Use a wildcard, or op: read for hot blocks'
  }
  return null
}

function faultOfStage({ op }: WorkloadOp, work: ExecuteWork): string | null {
  if (work.isEpoch === true) return "can't be combined with epochs, which use each object or block once. Use a duration"

  const divides = 'which gives each agent other objects: the hot ones are the same for all. Remove one of the two'
  if (work.shift !== undefined) return `can't be combined with shift, ${divides}`
  if (work.pathSelection !== 'random') return `can't be combined with path_selection: ${work.pathSelection}, ${divides}`

  const usesNewObjects = work.dynamicPutPool === true && OPERATIONS[op].group !== 'put'
  if (usesNewObjects && work.ops.some((other) => other.op === 'put')) {
    return "can't be combined with dynamic_put_pool and a put, which give each lane other objects. Remove dynamic_put_pool"
  }
  return null
}
