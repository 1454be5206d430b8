/** The rules for a stage whose only entry reads with `blocks: written`. They come from the writes in the storage's log. */

import { type Entry, hasStorageOnEachHost, isIsolated } from '../case.ts'
import { keyOf, type LoggedRequest, type StoredObject } from '../storage.ts'
import { type Finding, findingFor } from './evidence.ts'
import { type Scene, sum } from './scene.ts'

export function judgeWrittenBlocks(scene: Scene, entry: Entry): Finding[] {
  // The log of a resumed run lacks the first attempt.
  if (!scene.hasWholeLog) return []

  const files = new Set(scene.performersOf(entry).flatMap((agent) => scene.objectsOf(entry, agent)))
  return [...files].flatMap((file) => {
    const isOnFile = (request: LoggedRequest): boolean => keyOf(request) === keyOf(file)
    const writes = scene.earlierLog.filter((request) => request.op === 'write' && isOnFile(request))
    const reads = scene.logged('get').filter(isOnFile)
    const hasOffsets = [...writes, ...reads].every(({ offset }) => offset !== undefined)
    return (hasOffsets ? byOffsets : byAmounts)({ scene, entry, file, writes, reads })
  })
}

/** Whether one reported write alone has filled a block that the agent can read. */
export function hasWrittenBlock(scene: Scene, entry: Entry, agent: string): boolean {
  const files = scene.objectsOf(entry, agent).map(keyOf)
  return scene.earlierLog.some((one) => fillsBlock(one, entry) && !scene.wasLost(one) && files.includes(keyOf(one)))
}

function fillsBlock({ op, size = 0 }: LoggedRequest, { block_size: block = 4096 }: Entry): boolean {
  return op === 'write' && size % block === 0
}

interface FileLog {
  readonly scene: Scene
  readonly entry: Entry
  readonly file: StoredObject
  readonly writes: readonly LoggedRequest[]
  readonly reads: readonly LoggedRequest[]
}

function byOffsets({ scene, entry, file, writes, reads }: FileLog): Finding[] {
  const block = Math.min(file.size, entry.block_size ?? 4096)
  const offsets = reads.map(({ offset = 0 }) => offset)
  const finding = (kind: string, wrong: readonly number[]): Finding[] =>
    findingFor(
      kind,
      wrong.map((offset) => `${keyOf(file)} at ${offset}`),
    )

  const written = writersOfBlocks(writes, file.size, block)
  const holes = finding(
    'a read hit a hole',
    offsets.filter((offset) => !written.has(offset)),
  )
  if (scene.stage.epochs === undefined) return holes

  const reported = writersOfBlocks(
    writes.filter((write) => !scene.wasLost(write)),
    file.size,
    block,
  )
  const misplaced = reads.filter(
    ({ agent, offset = 0 }) => agent !== (readerOf(reported.get(offset), scene, entry) ?? agent),
  )
  return [
    ...holes,
    ...finding(
      'an epoch missed a written block',
      [...reported.keys()].filter((offset) => !offsets.includes(offset)),
    ),
    ...finding(
      'an epoch read a block twice',
      offsets.filter((offset, at) => offsets.indexOf(offset) < at),
    ),
    ...finding(
      'a shift gave a block to the wrong agent',
      misplaced.map(({ offset = 0 }) => offset),
    ),
  ]
}

/** By the offset of each block whose bytes are all written: the agent that wrote its first byte last. */
function writersOfBlocks(
  writes: readonly LoggedRequest[],
  size: number,
  block: number,
): Map<number, string | undefined> {
  const lastWrites = new Int32Array(size).fill(-1)
  for (const [at, { offset = 0, size: bytes = 0 }] of writes.entries()) lastWrites.fill(at, offset, offset + bytes)

  const offsets = Array.from({ length: Math.floor(size / block) }, (_, at) => at * block)
  const whole = offsets.filter((offset) => !lastWrites.subarray(offset, offset + block).includes(-1))
  return new Map(whole.map((offset) => [offset, writes[lastWrites[offset] as number]?.agent]))
}

/** Undefined if any agent may read the block. */
function readerOf(writer: string | undefined, scene: Scene, entry: Entry): string | undefined {
  const { given, stage } = scene
  if (isIsolated(given.plan) || hasStorageOnEachHost(given.site)) return writer
  if (stage.shift === undefined) return undefined

  const readers = scene.performersOf(entry)
  return readers.find((_, rank) => readers[(rank + Number(stage.shift)) % readers.length] === writer)
}

/** The operation logs of real nodes have no offsets, and that of a lost one may lack its end. */
function byAmounts({ scene, entry, file, writes, reads }: FileLog): Finding[] {
  if (scene.isAfterLoss) return []

  const written = sum(writes.map(({ size = 0 }) => size))
  const read = sum(reads.map(({ size = 0 }) => size))
  const isEpoch = scene.stage.epochs !== undefined
  const detail = `${keyOf(file)}: ${written} bytes written, ${read} read`

  if (read > written && (isEpoch || written === 0)) return [{ kind: 'a read hit a hole', detail }]
  const hasWholeBlock = writes.some((write) => fillsBlock(write, entry))
  return isEpoch && hasWholeBlock && read === 0 ? [{ kind: 'an epoch missed a written block', detail }] : []
}
