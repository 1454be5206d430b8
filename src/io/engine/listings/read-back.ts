/** Asks the storage for objects that this agent has written, to prove that they are right, lost or damaged. It blocks the thread on files. */

import { describeReason, IoError } from '../../../shared/io-errors.ts'
import { supports } from '../../../shared/schemes.ts'
import { type Acknowledged, OwnPuts, type WrittenObject } from '../../../work/inventory/acknowledged.ts'
import { CHUNK_BYTES } from '../../../work/limits.ts'
import type { ReadBack } from '../../../work/results/put-check.ts'
import { ContentPools } from '../../contents/content.ts'
import { Comparison, WrongByte } from '../../lanes/compare-contents.ts'
import { isMissing } from '../../lanes/lane.ts'
import { FileStore } from '../../stores/file.ts'
import { MayBeMissing } from '../../stores/http/faults.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { Operation } from '../../stores/operation.ts'
import { callIfExists } from '../../stores/types.ts'
import { sleep } from '../../system/clock.ts'
import { type ListAccess, openReader, pagesIn, type Reader, withProfile } from './listing.ts'

/** A gateway or a mount may show a new object late. So a fault is only confirmed if it is still there after each of these waits, ms. */
export const WAITS_MS = [1000, 4000]
/** Of a larger object, a sample only reads the size and both ends. */
const WHOLE_BYTES_MAX = 16 * CHUNK_BYTES
/** No further object is asked for once this many bytes were read, or this many objects couldn't be. */
const READ_BYTES_MAX = 64 * CHUNK_BYTES
export const UNREADABLE_MAX = 2
/** The pages of a listing in which a sample is looked for. */
const PAGES_MAX = 8

/** The number of objects that a sample reads. */
export const SAMPLED = 16
/** If many objects seem lost or damaged, only this many are asked for again. */
export const ASKED_MAX = 8

export interface Question {
  readonly object: WrittenObject
  /** `size` reads no data. `sample` reads all of a small object, and both ends of a large one. */
  readonly reads: 'size' | 'sample' | 'whole'
}

export function questionsAbout(objects: readonly WrittenObject[], reads: Question['reads']): Question[] {
  return objects.map((object) => ({ object, reads }))
}

/**
 * Asks for the objects one after another, and for the missing and wrong ones again after some waits. Returns an outcome for each one
 * that it has asked for. An error of the storage only makes an object `unreadable`.
 */
export async function readBack(
  questions: readonly Question[],
  access: ListAccess,
  signal?: AbortSignal,
): Promise<ReadBack[]> {
  using reader = await openReader(access, signal)
  return await confirm(questions, reader, signal)
}

/** Reads back a few of the puts that deletes have left. Only a listing can name those, so it takes them from its first pages. */
export async function readBackListed(all: Acknowledged, access: ListAccess): Promise<ReadBack[]> {
  const puts = new OwnPuts(all)
  const lane = all.lanes.at(-1)
  if (lane === undefined) return []

  const { folders, path, profile } = puts.objectOf({ lane, number: lane.end - 1 })
  const start = path.slice(0, path.indexOf(puts.agentTag) + puts.agentTag.length)
  using reader = await openReader(access)
  const objects: WrittenObject[] = []
  let pages = 0
  for await (const { names } of pagesIn(folders[0] ?? '', withProfile(reader, profile), { start })) {
    const own = names.flatMap((name) => puts.find(name) ?? []).slice(0, SAMPLED - objects.length)
    objects.push(...own.map((put) => puts.objectOf(put)))
    if (objects.length === SAMPLED || ++pages === PAGES_MAX) break
  }
  return await confirm(questionsAbout(objects, 'sample'), reader)
}

async function confirm(questions: readonly Question[], reader: Reader, signal?: AbortSignal): Promise<ReadBack[]> {
  const pools = new ContentPools()
  const answers = new Map<Question, ReadBack>()
  let bytes = 0
  let unreadable = 0

  for (const question of questions) {
    if (unreadable >= UNREADABLE_MAX) break
    if (bytes >= READ_BYTES_MAX && question.reads !== 'size') continue

    const answer = await ask(question, reader, pools)
    answers.set(question, answer)
    if (answer.outcome === 'unreadable') unreadable++
    if (question.reads !== 'size') bytes += readsEnds(question) ? 2 * CHUNK_BYTES : question.object.size
  }

  for (const ms of WAITS_MS) {
    const suspects = [...answers].filter(([, { outcome }]) => outcome === 'lost' || outcome === 'damaged')
    if (suspects.length === 0) break

    await sleep(ms, signal)
    for (const [question] of suspects.slice(0, ASKED_MAX)) answers.set(question, await ask(question, reader, pools))
    for (const [question] of suspects.slice(ASKED_MAX)) answers.delete(question)
  }
  return [...answers.values()]
}

function readsEnds({ object, reads }: Question): boolean {
  return reads === 'sample' && object.size > WHOLE_BYTES_MAX
}

/** Asks for one object at each endpoint that its put may have used. The best answer counts: right, unreadable, damaged, or else missing. */
export async function ask(question: Question, reader: Reader, pools: ContentPools): Promise<ReadBack> {
  const answers: ReadBack[] = []
  for (const folder of question.object.folders) {
    const answer = await askThrough(folder, question, reader, pools)
    if (answer.outcome === 'right') return answer
    answers.push(answer)
  }

  const withOutcome = (wanted: ReadBack['outcome']): ReadBack | undefined =>
    answers.find(({ outcome }) => outcome === wanted)
  return withOutcome('unreadable') ?? withOutcome('damaged') ?? (answers[0] as ReadBack)
}

async function askThrough(folder: string, question: Question, reader: Reader, pools: ContentPools): Promise<ReadBack> {
  const { path, profile, size, contents, mayBeDeleted } = question.object
  const uri = folder + path
  const op = new Operation()
  op.ref.path(path)
  op.ref.size = size

  try {
    reader.blockUntilLeased()
    reader.beat()
    op.store = reader.open(folder, profile)
    op.forms = contents === null ? [] : [contents.data]
    op.variant = contents?.variant ?? 0

    const found = await inspect(op, question, contents === null ? null : new Comparison(op, pools))
    if (found === size)
      return { uri, outcome: 'right', reason: '', hasContents: question.reads !== 'size' && contents !== null }
    return { uri, outcome: 'damaged', reason: `has ${found} bytes, but ${size} were written` }
  } catch (error) {
    if (isMissing(error) && !(error instanceof MayBeMissing))
      return { uri, outcome: mayBeDeleted ? 'deleted' : 'lost', reason: '' }
    if (error instanceof WrongByte) return { uri, outcome: 'damaged', reason: error.message }
    return { uri, outcome: 'unreadable', reason: describeReason(error) }
  }
}

/** Returns the size that the object has. Throws WrongByte, or the storage's error. */
async function inspect(op: Operation, question: Question, comparison: Comparison | null): Promise<number> {
  const { size } = question.object
  // With the size, a store would throw for a short object, and not tell how long it is.
  op.ref.size = -1
  if (question.reads !== 'size' && !readsEnds(question)) return await read(op, 0, Number.POSITIVE_INFINITY, comparison)

  const store = op.at
  const call = question.object.mayBeDeleted ? callIfExists() : undefined
  const found = store instanceof FileStore ? store.sizeOf(op.ref) : await (store as HttpStore).stat(op.ref, call)
  if (found < 0) throw new IoError('STORE_REFUSED', 'the answer has no size')
  if (found !== size || question.reads === 'size') return found

  const lastChunk = Math.floor((size - 1) / CHUNK_BYTES) * CHUNK_BYTES
  await read(op, 0, CHUNK_BYTES, comparison)
  await read(op, lastChunk, size - lastChunk, comparison)
  return found
}

/** Reads `length` bytes at `offset`, compares them, and returns how many there were. An infinite length is the whole object. */
async function read(
  { at: store, ref }: Operation,
  offset: number,
  length: number,
  comparison: Comparison | null,
): Promise<number> {
  const verify = comparison?.verify ?? null
  if (!(store instanceof FileStore)) {
    const bucket = store as HttpStore
    return await (Number.isFinite(length) ? bucket.getRange(ref, offset, length, verify) : bucket.get(ref, verify))
  }

  let bytes = 0
  for (const part of store.read(ref, offset, length, supports(store.base, 'direct'))) {
    verify?.(offset + bytes, part)
    bytes += part.length
  }
  return bytes
}
