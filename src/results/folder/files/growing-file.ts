/**
 * A file to which lines are only added, which takes the same time however long it is. A failed append leaves the file
 * unchanged. After a crash, the last lines may be missing or incomplete.
 */

import { randomBytes } from 'node:crypto'
import { constants } from 'node:fs'
import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { Yielder } from '../../../shared/system/yielding.ts'
import { unwritableError } from './atomic-files.ts'

const CHUNK_CHARS = 64 * 1024

/** Appends lines to a new file, or to a new version that later replaces the old file. A failed append leaves the file unchanged. */
export class GrowingFile {
  /** Whether an append waits until the disk has the file. */
  syncs = true
  readonly #file: string
  readonly #head: string
  /** A new version is written here until `replace` is called; null if the file is written directly. */
  #temporary: string | null
  /** Number of bytes that are certainly written; null before the first append. */
  #length: number | null = null

  /** Writes nothing yet. `isNew`: the file doesn't exist. Otherwise the old one stays until `replace`. `head` precedes the first line. */
  constructor(file: string, isNew: boolean, head = '') {
    this.#file = file
    this.#head = head
    this.#temporary = isNew ? null : `${file}.${randomBytes(4).toString('hex')}.tmp`
  }

  /** Appends lines, which must have their line breaks, and syncs the file if `syncs` is set. Throws ResultsError. */
  async append(lines: Iterable<string>, yielder: Yielder = new Yielder()): Promise<void> {
    try {
      const handle = await open(this.#temporary ?? this.#file, constants.O_WRONLY | constants.O_CREAT)
      try {
        const length = await this.#write(handle, lines, yielder)
        // `paceline report` may have added the rows of the running stage meanwhile.
        if (this.#head !== '') await handle.truncate(length)
        if (this.syncs) await handle.datasync()
        this.#length = length
      } catch (error) {
        await handle.truncate(this.#length ?? 0).catch(() => {})
        throw error
      } finally {
        await handle.close()
      }
    } catch (error) {
      throw unwritableError(this.#file, error)
    }
  }

  async #write(handle: FileHandle, lines: Iterable<string>, yielder: Yielder): Promise<number> {
    let length = this.#length ?? 0
    let text = this.#length === null ? this.#head : ''
    for (const line of lines) {
      text += line
      // One line may take milliseconds to make: it may be the total of 1,000 agents.
      if (text.length < CHUNK_CHARS && !yielder.isDue) continue
      length = await writeAt(handle, text, length)
      text = ''
      await yielder.yieldIfDue()
    }
    return await writeAt(handle, text, length)
  }

  /** Removes a new version that hasn't replaced the old file. */
  async discard(): Promise<void> {
    if (this.#temporary !== null) await rm(this.#temporary, { force: true }).catch(() => {})
  }

  /** Replaces the old file with the new version. */
  async replace(): Promise<void> {
    if (this.#temporary === null || this.#length === null) return
    try {
      await rename(this.#temporary, this.#file)
      this.#temporary = null
    } catch (error) {
      throw unwritableError(this.#file, error)
    }
  }
}

/** Returns the position after the text. */
async function writeAt(handle: FileHandle, text: string, position: number): Promise<number> {
  const bytes = Buffer.from(text)
  let written = 0
  while (written < bytes.length) {
    const { bytesWritten } = await handle.write(bytes, written, bytes.length - written, position + written)
    written += bytesWritten
  }
  return position + written
}

/**
 * Appends the documents in `waiting` to a file, as one line of JSON each. Documents that couldn't be written, because a disk was full, are
 * written with the next ones.
 */
export class JsonLog<Document> extends GrowingFile {
  readonly waiting: Document[] = []
  #isCreated = false

  /** Appends the waiting documents. `evenIfEmpty`: creates the file although it has no lines. Throws ResultsError. */
  async flush(evenIfEmpty = false): Promise<void> {
    const count = this.waiting.length
    if (count === 0 && (this.#isCreated || !evenIfEmpty)) return
    await this.append(
      this.waiting
        .slice(0, count)
        .values()
        .map((document) => `${JSON.stringify(document)}\n`),
    )
    this.waiting.splice(0, count)
    this.#isCreated = true
  }
}
