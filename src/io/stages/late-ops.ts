/** Names operations that held up the end of their stage. Pure. */

import { type Board, HEAD, OPS } from '../lanes/board.ts'
import { busyNs, totalsOf } from './gauge.ts'

/** They took at least this many times as long as the other operations. */
const FACTOR_MIN = 10

/** Such as "5 gets took 20 s"; null if there are none. */
export function describeLate(boards: readonly Board[]): string | null {
  const late = boards.map(({ head }) => ({ ms: head[HEAD.LATE_MS] ?? 0, op: OPS[head[HEAD.LATE_OP] ?? 0] }))
  const lateMs = late.reduce((sum, { ms }) => sum + ms, 0)
  const others = totalsOf(boards).ops - late.filter(({ ms }) => ms > 0).length
  const othersMs = Math.max(0, busyNs(boards) / 1e6 - lateMs) / Math.max(1, others)
  const slow = late.filter(({ ms }) => ms > 0 && ms >= FACTOR_MIN * othersMs)
  const groups = [...Map.groupBy(slow, ({ op }) => op)].map(([op, group]) => {
    const seconds = group.map(({ ms }) => Math.round(ms / 1000))
    const [least, most] = [Math.min(...seconds), Math.max(...seconds)]
    return `${group.length} ${op === 'copy' || op === 'versions' ? `${op} operation` : op}${group.length > 1 ? 's' : ''} took ${least < most ? `${least} to ` : ''}${most} s`
  })
  return groups.length === 0 ? null : groups.join(', ')
}
