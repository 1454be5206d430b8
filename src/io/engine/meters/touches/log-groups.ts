/** The groups of files of a log or a script. It names each file, so the repeats of this agent are counted exactly. Pure. */

import { OPS, transferOf } from '../../../../work/operations.ts'
import type { ExecuteWork, StageContext } from '../../../../work/types.ts'
import type { LogPart } from '../../../lanes/jobs.ts'
import { type FileGroup, listedFiles } from './groups.ts'

/** What the agent has used of a file. */
const USED = { nothing: 0, name: 1, data: 2 } as const

/**
 * Describes the files that this agent will use in a replay, to estimate cache hits: one group for each kind of operation in its part of the
 * log, except deletes. A file counts for the kind that uses it first, and again for the first read or write if only its name was used
 * before.
 */
export function groupsOfLog(
  { log, own, count: all }: LogPart,
  work: ExecuteWork,
  { sequence, agentIndex }: StageContext,
): FileGroup[] {
  const ops = new Uint8Array(log.ops)
  const nameOf = new Uint32Array(log.nameOf)
  const rows = new Uint32Array(own)
  const kinds = OPS.map((op) => ({
    op,
    uses: transferOf(op) === undefined ? USED.name : USED.data,
    count: 0,
    firsts: 0,
  }))

  const used = new Uint8Array(log.names.count)
  for (const row of rows) {
    const kind = kinds[ops[row] ?? 0] as (typeof kinds)[number]
    const name = nameOf[row] ?? 0
    kind.count++
    if ((used[name] ?? 0) >= kind.uses) continue

    kind.firsts++
    used[name] = kind.uses
  }

  const rowsOnOwnFiles = nameOf
    .subarray(0, log.count)
    .reduce((sum, name) => sum + (used[name] === USED.nothing ? 0 : 1), 0)
  const hasOwnFiles = rowsOnOwnFiles === rows.length
  const hasRowsOfOthers = rows.length < log.count
  const list = listedFiles(log.names)

  return kinds.flatMap(({ op, count, firsts }): FileGroup[] => {
    const position = work.ops.findIndex((entry) => entry.op === op)
    if (count === 0 || position < 0 || op === 'delete') return []

    // A script doesn't show whether another agent writes the files that this one reads.
    const division = hasRowsOfOthers ? `log ${sequence}` : `log ${sequence} ${op}`
    const pieces = {
      ...list.pieces,
      [`rows ${sequence} ${agentIndex}`]: op,
      ...(hasOwnFiles && { [division]: String(agentIndex) }),
    }
    // Each copy of the log has files of its own.
    const items = Math.round((firsts * all) / rows.length)
    return [{ ...list, pieces, position, order: 'sequential', share: 1, files: Math.max(1, items), items }]
  })
}
