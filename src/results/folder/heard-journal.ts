/**
 * The states that a peer has heard since failover.json was written, one in each line. Two files take turns, so the journal stays small
 * in a run of days. A third one gets the states that failover.json no longer has room for.
 * Nothing here blocks or queues up: while the disk hangs, only the newest state of each key waits.
 */

import { appendFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { jsonIn } from '../../shared/json-in.ts'
import { Packer, Unpacker } from '../../shared/system/differences.ts'
import { ownFileMode } from '../../shared/system/user-umask.ts'
import type { Post } from '../../work/channel/topic.ts'
import { postSchema } from '../../work/kinds/topics.ts'
import { linesIn } from './files/reading.ts'
import { SyncedFile, syncFolder } from './files/synced-file.ts'

const FILES = ['failover-1.jsonl', 'failover-2.jsonl'] as const
export const ARCHIVE = 'failover-0.jsonl'
/** The other file gets its turn when this one is longer. */
const CHARS_MAX = 1024 * 1024

/**
 * Appends each state that a peer hears on the channel to failover-*.jsonl at once, so that it survives a crash before failover.json is
 * written again.
 */
export class HeardJournal {
  readonly #dir: string
  readonly #waiting = new Map<string, Post>()
  /** Counts the changes of the file. */
  #rotations = 0
  #wantsRotation = false
  #file: SyncedFile | null = null
  #packer = new Packer()
  #writing: Promise<void> | null = null
  #wasUsed = false

  constructor(dir: string) {
    this.#dir = dir
  }

  /**
   * Queues a state for writing, in the place of a waiting one with the same key. If it can't be written, failover.json still gets it, and
   * reports the failure.
   */
  add(key: string, post: Post): void {
    this.#wasUsed = true
    this.#waiting.set(key, post)
    this.#writing ??= this.#writeWaiting()
  }

  /**
   * Returns a function that lets a full file give way to the other one. Call this before failover.json is written, and the returned
   * function afterwards: all that the other file has is safe then.
   */
  beforeSave(): () => void {
    const rotations = this.#rotations
    return () => {
      if (rotations === this.#rotations && (this.#file?.chars ?? 0) > CHARS_MAX) this.#wantsRotation = true
    }
  }

  /**
   * Appends states to the archive, and resolves to whether they are safe without failover.json. Only the peer that writes the journal keeps
   * an archive.
   */
  async archive(posts: readonly Post[]): Promise<boolean> {
    if (!this.#wasUsed) return false
    const lines = posts.map((post) => JSON.stringify(new Packer().pack('', post)))
    // The file may end with a torn line.
    const written = appendFile(path.join(this.#dir, ARCHIVE), `\n${lines.join('\n')}\n`, {
      flush: true,
      mode: ownFileMode(),
    })
    return await written
      .then(() => syncFolder(this.#dir))
      .then(
        () => true,
        () => false,
      )
  }

  /** Removes the files, if this journal wrote them and `isSaved` says that failover.json has all. */
  async remove(isSaved: () => boolean): Promise<void> {
    await this.#writing
    if (!this.#wasUsed || this.#writing !== null || !isSaved()) return
    this.#closeFile()
    const removals = [...FILES, ARCHIVE].map((name) => rm(path.join(this.#dir, name), { force: true }))
    // Later states wait for it.
    this.#writing = Promise.allSettled(removals).then(() => this.#writeWaiting())
    await this.#writing
  }

  async #writeWaiting(): Promise<void> {
    // States that arrive together are written together.
    await new Promise((resolve) => setImmediate(resolve))
    while (this.#waiting.size > 0) await this.#write().catch(() => this.#closeFile())
    this.#writing = null
  }

  async #write(): Promise<void> {
    const posts = [...this.#waiting]
    this.#waiting.clear()
    const isRotation = this.#wantsRotation
    const file = path.join(this.#dir, FILES[(this.#rotations + Number(isRotation)) % 2] ?? '')
    if (isRotation) this.#closeFile()
    this.#file ??= await SyncedFile.open(file)
    if (isRotation) {
      await this.#file.empty()
      this.#rotations++
      this.#wantsRotation = false
    }
    await this.#file.append(posts.map(([key, post]) => this.#packer.pack(key, post)))
  }

  #closeFile(): void {
    this.#file?.close()
    this.#file = null
    this.#packer = new Packer()
  }
}

/**
 * Reads the states that agents have published during stages, as this peer heard them, from the journal files `names` of a result folder. It
 * leaves out lines that a crash has torn: each state says itself how old it is. Throws ResultsError.
 */
export async function readHeardJournal(dir: string, names: readonly string[] = FILES): Promise<Post[]> {
  const posts: Post[] = []
  for (const name of names) {
    const unpacker = new Unpacker()
    for await (const lines of linesIn(dir, name, undefined, Number.POSITIVE_INFINITY)) {
      for (const line of lines) {
        const post = postSchema.safeParse(unpacker.unpack(jsonIn(line))).data
        if (post !== undefined) posts.push(post)
      }
    }
  }
  return posts
}
