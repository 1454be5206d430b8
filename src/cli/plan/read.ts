/** Reads a plan from a file, a pipe, or standard input. */

import { type FileHandle, open } from 'node:fs/promises'
import { decoderFor, isJobFile } from '../../io/mod.ts'
import type { StageType } from '../kinds/mod.ts'
import { PlanError } from '../language/errors.ts'
import { jobFilesBeside } from '../language/job-files.ts'
import { planBytesMax } from '../language/source.ts'
import { planOfJob } from './one-stage.ts'
import { parsePlan } from './parse.ts'
import type { Plan } from './types.ts'

/** Names of standard input. We read the stream, as opening /dev/stdin fails if it is a socket. */
const STDIN_NAMES: ReadonlySet<string> = new Set(['-', '/dev/stdin'])

/**
 * Reads a plan or a fio job file. `skipped` and `cleanupRun`: as for `parsePlan`. Throws PlanError if it can't be read, is too large, or
 * isn't valid.
 */
export async function readPlanFile(
  file: string,
  skipped: readonly StageType[] = [],
  cleanupRun: string | null = null,
): Promise<Plan> {
  const shown = file === '-' ? '<stdin>' : file
  const text = decode(await readBytes(file, shown), shown)
  const plan = isJobFile(text) ? planOfJob(text, shown, process.env) : text
  return parsePlan(plan, shown, jobFilesBeside(file), skipped, cleanupRun)
}

async function readBytes(file: string, shown: string): Promise<Buffer> {
  try {
    if (STDIN_NAMES.has(file)) return await readWithin(process.stdin, shown)
    const handle = await open(file, 'r')
    try {
      await checkKind(handle, shown)
      return await readWithin(chunksOf(handle), shown)
    } finally {
      await handle.close()
    }
  } catch (error) {
    if (error instanceof PlanError) throw error
    const missing = error instanceof Error && 'code' in error && error.code === 'ENOENT'
    const why = missing ? 'the file does not exist' : error instanceof Error ? error.message : String(error)
    throw new PlanError('PLAN_UNREADABLE', `Cannot read ${shown}: ${why}`, { cause: error })
  }
}

async function checkKind(handle: FileHandle, shown: string): Promise<void> {
  const stats = await handle.stat()
  if (!stats.isFile() && !stats.isFIFO() && !stats.isCharacterDevice()) {
    throw new PlanError('PLAN_UNREADABLE', `${shown} is not a file: name a plan in YAML`)
  }
  if (stats.size > planBytesMax) throw tooLarge(shown, `${stats.size} bytes`)
}

async function* chunksOf(handle: FileHandle): AsyncGenerator<Buffer> {
  while (true) {
    const { bytesRead, buffer } = await handle.read(Buffer.alloc(65_536), 0, 65_536, null)
    if (bytesRead === 0) return
    yield buffer.subarray(0, bytesRead)
  }
}

/** Stops at the limit: the size of a pipe isn't known before its end. */
async function readWithin(chunks: AsyncIterable<Buffer>, shown: string): Promise<Buffer> {
  const held: Buffer[] = []
  let bytes = 0
  for await (const chunk of chunks) {
    held.push(chunk)
    bytes += chunk.length
    if (bytes > planBytesMax) throw tooLarge(shown, 'more')
  }
  return Buffer.concat(held)
}

function tooLarge(shown: string, has: string): PlanError {
  return new PlanError(
    'PLAN_TOO_LARGE',
    `${shown} is too large: it has ${has}, and a plan can have at most ${planBytesMax}`,
  )
}

function decode(bytes: Buffer, shown: string): string {
  const decoder = decoderFor(bytes, true)
  try {
    return decoder.decode(bytes)
  } catch (error) {
    const encoding = decoder.encoding.toUpperCase()
    throw new PlanError('PLAN_NOT_TEXT', `${shown} is not ${encoding} text. Save the plan as UTF-8.`, { cause: error })
  }
}
