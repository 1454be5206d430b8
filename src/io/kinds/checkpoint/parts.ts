/** Decides which parts of a checkpoint an agent writes or reads. Ranks go to the members in turn, and each rank has a lane. */

import { kindOf, supports } from '../../../shared/schemes.ts'
import { parseUri } from '../../../shared/uri.ts'
import type { Need } from '../../../work/inventory/interruption.ts'
import type { CheckpointSpec } from '../../../work/kinds/checkpoint/data.ts'
import { laneTag } from '../../../work/objects/collections.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import { OPS } from '../../../work/operations.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import { isUnderWay, withSoFar } from '../../../work/results/editions.ts'
import type { ExecuteWork, StageContext } from '../../../work/types.ts'
import type { Attendance } from '../../engine/plan/attendance.ts'
import { ReplayRows } from '../../engine/scripts/replay-rows.ts'
import { ownLog } from '../../engine/scripts/schedule.ts'
import type { Scripted } from '../../engine/scripts/scripts.ts'

interface CheckpointPart {
  readonly rank: number
  readonly writer: string
  readonly uri: string
  readonly bytes: number
}

/**
 * Returns the script of this agent's operations in a checkpoint stage: a put for each part that it saves, or a get for each part that it
 * restores. Each part has a lane, and the slowest part gives the result its time.
 */
export async function scriptOfCheckpoint(
  work: ExecuteWork,
  spec: CheckpointSpec,
  context: StageContext,
  attendance: Attendance,
): Promise<Scripted> {
  const { agent } = context
  const op = spec.stagesAgo === null ? 'put' : 'get'
  const sequence = context.sequence - (spec.stagesAgo ?? 0)
  const { began, finished } = attendance.membersOf(sequence)
  const folders = work.ops.flatMap(patternsOf).map(({ folder }) => folder)
  const all = partsOf(spec, folders, { ...context, sequence, agents: began })
  const sharers = work.sharing === 'isolated' ? [agent] : (spec.sharers ?? context.agents)
  const isSeen = (writer: string): boolean =>
    sharers.includes(writer) || (work.sharing !== 'isolated' && spec.sharers === undefined)
  const written = all.filter(({ writer }) => writer === agent)
  const saved = all.filter(({ writer }) => finished.includes(writer) && isSeen(writer))
  const own = op === 'put' ? written : saved.filter((part) => readerOf(part, sharers) === agent)
  const rows = new ReplayRows()
  for (const { uri, bytes } of own) rows.add(OPS.indexOf(op), uri, bytes, 0)
  const isAlone = op === 'get' && sharers.length === 1
  return {
    work: { ...work, concurrency: own.length, syncsScripted: true },
    everyMs: spec.everyMs,
    isBurst: true,
    log: await ownLog(rows, folders),
    cached: op === 'get' ? written.flatMap(({ uri }) => (supports(uri, 'pageCache') ? parseUri(uri).path : [])) : [],
    measure: (result, times) => {
      const ends = own.flatMap(({ rank }, at) => {
        const part = times(at)
        return part?.isAnswered ? { rank, seconds: part.endedAt / 1000 } : []
      })
      // The slowest rank is one that hasn't ended.
      if (isUnderWay(result) && ends.length < own.length) {
        return withSoFar({ ...result, checkpoint: { op, ranks: all.length, slowest: null } }, { unknown: ['findings'] })
      }

      const [slowest = null] = ends.sort((a, b) => b.seconds - a.seconds)
      return {
        ...withCauses(result, isAlone ? [causeOf('READ_OWN_PARTS', {})] : []),
        seconds: slowest?.seconds ?? result.seconds,
        checkpoint: { op, ranks: all.length, slowest },
      }
    },
  }
}

/**
 * Returns the listings by which a resumed plan checks that the checkpoint parts of this agent still exist, each with the expected count.
 * `work` reads the parts, and `context` is of the stage that wrote them.
 */
export function needsOfCheckpoint(work: ExecuteWork, spec: CheckpointSpec, context: StageContext): Need[] {
  return work.ops.flatMap((entry) => {
    const folders = patternsOf(entry).map(({ folder }) => folder)
    const own = partsOf(spec, folders, context).filter(
      ({ writer, uri }) => writer === context.agent && kindOf(uri) !== 'nothing',
    )
    if (own.length === 0) return []

    const pattern = `${laneTag(context, 0)}rank-*`
    const op = { ...entry, op: 'stat' as const, pattern, uris: folders.map((folder) => folder + pattern) }
    const wanted = { op, onlyPuts: true, hasEachMade: false, isThinned: false }
    return { work: { ...work, ops: [op] }, wanted, count: own.length }
  })
}

/** `context`: of the stage that writes them. Their names are like those of puts, so a cleanup deletes them. */
function partsOf(
  { bytes, ranks }: CheckpointSpec,
  folders: readonly string[],
  context: StageContext,
): CheckpointPart[] {
  const { agents } = context
  const length = ranks ?? agents.length
  return Array.from({ length }, (_, rank) => {
    const writer = agents[rank % agents.length] ?? ''
    const uri = `${folders[rank % folders.length]}${laneTag({ ...context, agent: writer }, 0)}rank-${rank}`
    return { rank, writer, uri, bytes: Math.floor(bytes / length) + (rank < bytes % length ? 1 : 0) }
  })
}

/** Neighbours in the list may be on one host, so the reader is half the list away. All agents share the parts of a lost writer. */
function readerOf({ rank, writer }: CheckpointPart, agents: readonly string[]): string | undefined {
  const at = agents.indexOf(writer)
  return agents[(at < 0 ? rank : at + Math.floor(agents.length / 2)) % agents.length]
}
