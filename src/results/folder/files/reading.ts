/** Reads the files of a result folder as text, and makes the errors for those that are missing or damaged. */

import { createReadStream } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { describeFailure } from '../../../shared/system/failure.ts'
import { ResultsError } from '../errors.ts'

/** Of files that are kept in memory. */
export const FILE_BYTES_MAX = 256 * 1024 * 1024
/** The rows of a larger chunk would outlive a collection of young objects, which then has to copy them. */
const CHUNK_BYTES = 128 * 1024
const LINE_CHARS_MAX = 16 * 1024 * 1024

/** Gets the share of a file that has been read, 0..1. */
export type OnShare = (share: number) => void

/**
 * Yields the lines of a file, a chunk at a time, without an incomplete last line. A missing file has none.
 * Throws ResultsError.
 */
export async function* linesIn(
  dir: string,
  name: string,
  onShare?: OnShare,
  lineCharsMax: number = LINE_CHARS_MAX,
): AsyncGenerator<string[]> {
  const file = path.join(dir, name)
  const size = await sizeOf(file)
  let rest = ''
  try {
    const stream = createReadStream(file, { highWaterMark: CHUNK_BYTES, encoding: 'utf8' })
    for await (const chunk of stream) {
      onShare?.(stream.bytesRead / size)
      const lines: string[] = chunk.split('\n')
      lines[0] = rest + lines[0]
      rest = lines.pop() ?? ''
      if (rest.length > lineCharsMax) throwDamaged(dir, name, 'a line is too long')
      if (lines.length > 0) yield lines
      // Chunks of a cached file come without a pause.
      await setImmediate()
    }
  } catch (error) {
    if (describeFailure(error).code !== 'ENOENT') throw unreadableError(file, error)
  }
}

/**
 * Reads a result file as text. `absent`: returned if the file is missing; null if that is an error. Throws ResultsError, also for a file
 * that is too large.
 */
export async function readText(file: string, absent: string | null): Promise<string> {
  await checkSize(file)
  try {
    return await readFile(file, 'utf8')
  } catch (error) {
    if (absent !== null && describeFailure(error).code === 'ENOENT') return absent
    throw unreadableError(file, error)
  }
}

/** Returns the size in bytes of the file with these path segments; 0 if the system doesn't tell. Reading the file then says why. */
export async function sizeOf(...file: string[]): Promise<number> {
  return (await stat(path.join(...file)).catch(() => null))?.size ?? 0
}

async function checkSize(file: string): Promise<void> {
  if ((await sizeOf(file)) <= FILE_BYTES_MAX) return
  throw new ResultsError('RESULTS_DAMAGED', `${file} is too large to be a Paceline result file`)
}

/**
 * Returns the error for a file that can't be read, which says that its folder isn't a result folder. A ResultsError is returned as it is.
 */
export function unreadableError(file: string, error: unknown): ResultsError {
  if (error instanceof ResultsError) return error
  return new ResultsError(
    'RESULTS_MISSING',
    `${path.dirname(file)} is not a Paceline result folder (${describeFailure(error).message}): name the folder of one run, <out>/<run-id>-<plan>-<time>`,
  )
}

/** Throws a ResultsError which says that the file `name` in `dir` is damaged, and why. */
export function throwDamaged(dir: string, name: string, why: string): never {
  throw new ResultsError('RESULTS_DAMAGED', `${path.join(dir, name)} is damaged: ${why}`)
}
