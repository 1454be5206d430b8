/** Reads the lines of an operation log, which may be packed with zstd or gzip. */

import { createReadStream } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import type { Transform } from 'node:stream'
import { constants, createGunzip, createZstdDecompress } from 'node:zlib'
import { codeOf, IoError } from '../../../shared/io-errors.ts'
import { decoderFor } from '../../../shared/system/text-files.ts'
import { isRow } from './delimited.ts'

/** The code of the error for packed data that is cut off, as zlib has it. */
const CUT_OFF = 'Z_BUF_ERROR'

/** A request with a million tokens has about 1.3 million characters. */
const LINE_CHARS_MAX = 2 ** 24

/** For files that are a JSON array. */
export const ARRAY_ADVICE = "A trace needs one request per line: jq -c '.[]' makes that from a JSON array"

/**
 * Reads a text file that may be packed with zstd or gzip. Yields the complete lines of one chunk at a time, and at last what comes after
 * the last line end. Throws CUT_OFF if the packed data ends early, and IoError BAD_LOG for a line that is too long.
 */
export async function* linesOf(file: string): AsyncIterable<readonly string[]> {
  let decoder: TextDecoder | null = null
  let lineEnd: string | null = null
  let [rest, count] = ['', 0]
  for await (const chunk of unpacked(file)) {
    decoder ??= decoderFor(chunk)
    const text = decoder.decode(chunk, { stream: true })
    // Excel for Mac can end lines with CR alone.
    lineEnd ??= text.includes('\n') ? '\n' : /\r./.test(text) ? '\r' : null
    // Only the new text is searched, so that a long line takes linear time.
    const lines = text.split(lineEnd ?? '\n')
    lines[0] = rest + lines[0]
    if (lines[0].length > LINE_CHARS_MAX) {
      const what = `${file}:${count + 1}: this line is too long: it has more than ${LINE_CHARS_MAX} characters`
      throw new IoError('BAD_LOG', lines[0].trimStart().startsWith('[') ? `${what}. ${ARRAY_ADVICE}` : what)
    }
    rest = lines.pop() ?? ''
    count += lines.length
    yield lines
  }
  yield [rest]
}

/**
 * Calls `read` for each line, with its number. Returns false if the file is cut off: the program that wrote it was killed, or a copy
 * was interrupted. The lines before that are good.
 */
export async function eachLine(file: string, read: (line: string, number: number) => void): Promise<boolean> {
  let number = 0
  try {
    for await (const lines of linesOf(file)) for (const line of lines) read(line, ++number)
    return true
  } catch (error) {
    if (codeOf(error) !== CUT_OFF) throw error
    return false
  }
}

/** Adds up `weightOf` over a file's lines, and stops soon after the sum exceeds `most`. It keeps nothing, so it is quick. */
export async function sumOfLines(file: string, most: number, weightOf: (line: string) => number): Promise<number> {
  let sum = 0
  try {
    for await (const lines of linesOf(file)) {
      for (const line of lines) sum += weightOf(line)
      if (sum > most) break
    }
  } catch (error) {
    if (codeOf(error) !== CUT_OFF) throw error
  }
  return sum
}

/** Returns the first lines of a file that aren't empty or comments. */
export async function firstRows(file: string, count: number): Promise<string[]> {
  const rows: string[] = []
  try {
    for await (const lines of linesOf(file)) if (rows.push(...lines.filter(isRow).slice(0, count)) >= count) break
  } catch (error) {
    // Whoever reads the whole file finds that error again.
    if (rows.length === 0) throw error
  }
  return rows.slice(0, count)
}

async function* unpacked(file: string): AsyncIterable<Buffer> {
  const handle = await open(file, 'r')
  try {
    const magic = await numberAt(handle, 0)
    if (isZstd(magic)) yield* unpackedFrames(file, handle)
    else if (magic % 2 ** 16 === GZIP) yield* through(createGunzip(), file, 0)
    else yield* createReadStream(file)
  } finally {
    await handle.close()
  }
}

async function* through(unpack: Transform, file: string, start: number, end?: number): AsyncIterable<Buffer> {
  const packed = createReadStream(file, { start, end })
  packed.on('error', (error) => unpack.destroy(error))
  try {
    yield* packed.pipe(unpack)
  } finally {
    packed.destroy()
  }
}

/** The magic numbers with which packed data begins. That of gzip has two bytes. */
const GZIP = 0x8b1f
const ZSTD = 0xfd2fb528
/** The first of 16 magic numbers of skippable frames, in which 4 bytes with the length follow. pzstd puts one before each frame. */
const ZSTD_EMPTY = 0x184d2a50

function isZstd(magic: number): boolean {
  return magic === ZSTD || isEmpty(magic)
}

function isEmpty(magic: number): boolean {
  return magic - (magic % 16) === ZSTD_EMPTY
}

/**
 * Tools that use several threads write several frames. Some runtimes stop after the first one, and don't notice if it is cut off.
 * So each frame is unpacked on its own.
 */
async function* unpackedFrames(file: string, handle: FileHandle): AsyncIterable<Buffer> {
  const { size } = await handle.stat()
  let start = 0
  for (let magic = await numberAt(handle, 0); isZstd(magic); magic = await numberAt(handle, start)) {
    const end = isEmpty(magic) ? start + 8 + (await numberAt(handle, start + 4)) : await endOfFrame(handle, start, size)
    // An error at the end would discard what nobody has read yet.
    const unpack = createZstdDecompress({ finishFlush: constants.ZSTD_e_flush })
    if (!isEmpty(magic)) yield* through(unpack, file, start, end - 1)
    if (end > size) throw Object.assign(new Error('unexpected end of file'), { code: CUT_OFF })
    start = end
  }
}

/**
 * Returns where a zstd frame ends; beyond `size` if it is cut off. RFC 8878 gives its parts, here with their bytes:
 *
 *     magic (4), flags (1), window (0 or 1), dictionary (0 to 4), size (0 to 8), blocks, checksum (0 or 4)
 *
 * Each block has a header of 3 bytes: bit 0 marks the last block, bits 1 and 2 are its type, and the rest is its length.
 */
async function endOfFrame(handle: FileHandle, start: number, size: number): Promise<number> {
  const flags = (await numberAt(handle, start + 4)) % 256
  const isSingleSegment = (flags & 32) !== 0
  const dictionaryBytes = [0, 1, 2, 4][flags & 3] ?? 0
  const sizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][flags >> 6] ?? 0
  let at = start + 5 + (isSingleSegment ? 0 : 1) + dictionaryBytes + sizeBytes
  for (let isLast = false; !isLast && at <= size;) {
    const header = (await numberAt(handle, at)) % 2 ** 24
    isLast = header % 2 === 1
    const isRepeatedByte = ((header >> 1) & 3) === 1
    at += 3 + (isRepeatedByte ? 1 : header >> 3)
  }
  const hasChecksum = (flags & 4) !== 0
  return at + (hasChecksum ? 4 : 0)
}

/** Four bytes, the lowest first. Those after the end of the file are 0. */
async function numberAt(handle: FileHandle, position: number): Promise<number> {
  return (await handle.read(Buffer.alloc(4), 0, 4, position)).buffer.readUInt32LE()
}
