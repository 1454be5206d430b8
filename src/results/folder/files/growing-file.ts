/**
 * A file to which lines are only added, which takes the same time however long it is. A failed append leaves the file
 * unchanged. After a crash, the last lines may be missing or incomplete.
 */

import { randomBytes } from 'node:crypto'
import { constants } from 'node:fs'
import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { ownFileMode } from '../../../shared/system/user-umask.ts'
import { Yielder } from '../../../shared/system/yielding.ts'
import { unwritableError } from './atomic-files.ts'

const CHUNK_CHARS = 64 * 1024

/** Appends lines to a new file, or to a new version that later replaces the old file. A failed append leaves the file unchanged. */
export class GrowingFile {
  /** Whether an append waits until the disk has the file. */
  syncs = true
  readonly file: string
  readonly #head: string
  /** A new version is written here until `replace` is called; null if the file is written directly. */
  #temporary: string | null
  /** Number of bytes that are certainly written; null before the first append. */
  #length: number | null = null

  /** Writes nothing yet. `isNew`: the file doesn't exist. Otherwise the old one stays until `replace`. `head` precedes the first line. */
  constructor(file: string, isNew: boolean, head = '') {
    this.file = file
    this.#head = head
    this.#temporary = isNew ? null : `${file}.${randomBytes(4).toString('hex')}.tmp`
  }

  /** Appends lines, which must have their line breaks, and syncs the file if `syncs` is set. Throws ResultsError. */
  async append(lines: Iterable<string>, yielder: Yielder = new Yielder()): Promise<void> {
    await GrowingFile.appendToAll([this], lines, [(line) => line], yielder)
  }

  /**
   * Appends a line for each of `rows` to each of `files`, so that the rows needn't be made twice. `lineOf` has a function for each file. If
   * one file fails, all stay unchanged. Throws ResultsError.
   */
  static async appendToAll<Row>(
    files: readonly GrowingFile[],
    rows: Iterable<Row>,
    lineOf: readonly ((row: Row) => string)[],
    yielder: Yielder,
  ): Promise<void> {
    const appends: Append[] = []
    try {
      for (const file of files) appends.push(await file.#begin())
      for (const row of rows) {
        for (const [at, append] of appends.entries()) append.text += lineOf[at]?.(row) ?? ''
        // One row may take milliseconds to make: it may be the total of 1,000 agents.
        if (appends.every(({ text }) => text.length < CHUNK_CHARS) && !yielder.isDue) continue
        for (const append of appends) await writeText(append)
        await yielder.yieldIfDue()
      }
      for (const append of appends) await append.file.#complete(append)
      // NFS may only report a failed write now.
      for (const { handle } of appends) await handle.close()
      for (const { file, length } of appends) file.#length = length
    } catch (error) {
      for (const { file, handle } of appends) {
        await handle.truncate(file.#length ?? 0).catch(() => {})
        await handle.close().catch(() => {})
      }
      throw unwritableError((files[0] as GrowingFile).file, error)
    }
  }

  async #begin(): Promise<Append> {
    const handle = await open(this.#temporary ?? this.file, constants.O_WRONLY | constants.O_CREAT, ownFileMode())
    return { file: this, handle, length: this.#length ?? 0, text: this.#length === null ? this.#head : '' }
  }

  async #complete(append: Append): Promise<void> {
    await writeText(append)
    // `paceline report` may have added the rows of the running stage meanwhile.
    if (this.#head !== '') await append.handle.truncate(append.length)
    if (this.syncs) await append.handle.datasync()
  }

  /** The position at which the next line will begin. */
  get end(): number {
    return this.#length ?? Buffer.byteLength(this.#head)
  }

  /** Removes the bytes between two positions, and moves the rest up. Throws ResultsError. */
  async remove(from: number, until: number): Promise<void> {
    try {
      await using handle = await open(this.#temporary ?? this.file, 'r+')
      const buffer = Buffer.alloc(CHUNK_CHARS)
      for (let at = until; at < this.end; at += buffer.length) {
        const { bytesRead } = await handle.read(buffer, 0, Math.min(buffer.length, this.end - at), at)
        await handle.write(buffer, 0, bytesRead, at - until + from)
      }
      await handle.truncate(this.end - until + from)
    } catch (error) {
      throw unwritableError(this.file, error)
    }
    this.#length = this.end - until + from
  }

  /** Removes a new version that hasn't replaced the old file. */
  async discard(): Promise<void> {
    if (this.#temporary !== null) await rm(this.#temporary, { force: true }).catch(() => {})
  }

  /** Replaces the old file with the new version. */
  async replace(): Promise<void> {
    if (this.#temporary === null || this.#length === null) return
    try {
      await rename(this.#temporary, this.file)
      this.#temporary = null
    } catch (error) {
      throw unwritableError(this.file, error)
    }
  }
}

/** An append that is under way. `text` waits to be written at the position `length`. */
interface Append {
  readonly file: GrowingFile
  readonly handle: FileHandle
  length: number
  text: string
}

async function writeText(append: Append): Promise<void> {
  const bytes = Buffer.from(append.text)
  let written = 0
  while (written < bytes.length) {
    const { bytesWritten } = await append.handle.write(bytes, written, bytes.length - written, append.length + written)
    written += bytesWritten
  }
  append.length += written
  append.text = ''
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
