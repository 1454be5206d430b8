/** What the entries of a workload do, and who performs them. */

import type { Entry, Stage } from './case.ts'

type WithOp = Pick<Entry, 'op'>

export const removes = ({ op }: WithOp): boolean => ['delete', 'multi_delete', 'rmdir'].includes(op)

export const creates = ({ op }: WithOp): boolean => ['put', 'copy', 'mkdir'].includes(op)

/** No other entry of the stage can use an object that this one has got. */
export const takesAway = (entry: WithOp): boolean => removes(entry) || entry.op === 'rename'

export const changesObjects = (entry: WithOp): boolean =>
  takesAway(entry) || ['write', 'tag', 'setattr'].includes(entry.op)

export const needsObjects = ({ op }: WithOp): boolean => !['put', 'mkdir', 'list', 'versions'].includes(op)

export function performs(agent: string, { agents }: Entry): boolean {
  return agents?.some((one) => agent === one || agent === `agent-${one}`) ?? true
}

/** With steps over sizes, the gets and copies of each step have prepared objects of their own. */
export function entriesWithSizeSteps({ steps, workload = [] }: Stage): Entry[] {
  return steps?.size === undefined ? [] : workload.filter(({ op }) => op === 'get' || op === 'copy')
}
