/** A file of lines that must survive a power cut. It is synced beside its writes, so that these never wait for a sync. */

import * as fs from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { ownFileMode } from '../../../shared/system/user-umask.ts'

/** A sync is followed by a rest of this many times its duration, because the folder may be on the storage under test. */
const REST_PER_SYNC = 4
/** Only a power cut needs the sync: what was written survives the death of the process. */
const REST_MS_MIN = 50

// Plain descriptors: a folder may be given up without being closed.
const open = promisify(fs.open)
const write = promisify(fs.write)
const truncate = promisify(fs.ftruncate)
const sync = promisify(fs.fdatasync)
const close = promisify(fs.close)

let lastSync: Promise<void> = Promise.resolve()

/**
 * Syncs run one at a time. On a disk that hangs, each would keep one of the runtime's four threads for files, which stages need too.
 * Failures are ignored: a file system that can't sync still keeps the lines when the process dies.
 */
function enqueue(work: () => Promise<void>): Promise<void> {
  lastSync = lastSync.then(work).catch(() => {})
  return lastSync
}

/** Syncs a folder, so that the name of a new file survives a power cut too. It waits for earlier syncs, and ignores failures. */
export function syncFolder(dir: string): Promise<void> {
  return enqueue(async () => {
    const folder = await open(dir, 'r')
    await sync(folder).finally(() => close(folder))
  })
}

export interface SyncRules {
  /** Resolves when a file in this folder may be synced. It must not fail. */
  delay(dir: string): Promise<void>
  /** While this is true, syncs are left out. The first append after that makes up for them. */
  isHeld(): boolean
}

const AT_ONCE: SyncRules = { delay: async () => {}, isHeld: () => false }

/** Appends lines of JSON to a file, and syncs it in the background, so that they survive a power cut and no write waits for a sync. */
export class SyncedFile {
  /** Written since the file was opened or emptied. */
  chars = 0
  /** The first append since then is on the disk. */
  hasSynced = false
  readonly #descriptor: number
  readonly #dir: string
  readonly #rules: SyncRules
  #isNameSynced = false
  #timesEmptied = 0
  #isSynced = true
  #syncing: Promise<void> | null = null
  #restsUntil = 0

  /** Opens a file for appending, or creates it. It keeps what the file has. */
  static async open(file: string, rules: SyncRules = AT_ONCE): Promise<SyncedFile> {
    return new SyncedFile(await open(file, 'a', ownFileMode()), path.dirname(file), rules)
  }

  private constructor(descriptor: number, dir: string, rules: SyncRules) {
    this.#descriptor = descriptor
    this.#dir = dir
    this.#rules = rules
  }

  /** Writes one line for each document. Wait for each call. */
  async append(documents: readonly unknown[]): Promise<void> {
    // The file may end with a torn line.
    let text = this.chars === 0 ? '\n' : ''
    for (const document of documents) text += `${JSON.stringify(document)}\n`
    this.chars += text.length

    for (let rest = Buffer.from(text); rest.length > 0;) {
      rest = rest.subarray((await write(this.#descriptor, rest)).bytesWritten)
    }
    this.#isSynced = false
    if (!this.#rules.isHeld()) this.#syncing ??= this.#keepSyncing()
  }

  async empty(): Promise<void> {
    this.#timesEmptied += 1
    this.#isSynced = true
    this.hasSynced = false
    this.chars = 0
    await truncate(this.#descriptor, 0)
  }

  /** Closes the file after its last sync. */
  close(): void {
    void Promise.resolve(this.#syncing)
      .then(() => close(this.#descriptor))
      .catch(() => {})
  }

  async #keepSyncing(): Promise<void> {
    while (!this.#isSynced) {
      const restMs = this.#restsUntil - performance.now()
      if (restMs > 0) await new Promise((resolve) => setTimeout(resolve, restMs).unref())
      await this.#rules.delay(this.#dir)
      if (this.#rules.isHeld()) break

      if (!this.#isNameSynced) await syncFolder(this.#dir)
      this.#isNameSynced = true
      await enqueue(() => this.#sync())
    }
    this.#syncing = null
  }

  async #sync(): Promise<void> {
    // The file may have been emptied while it waited for its turn.
    if (this.#isSynced || this.#rules.isHeld()) return
    this.#isSynced = true
    const timesEmptied = this.#timesEmptied
    const began = performance.now()
    await sync(this.#descriptor).catch(() => {})

    if (timesEmptied === this.#timesEmptied) this.hasSynced = true
    const ended = performance.now()
    this.#restsUntil = ended + Math.max(REST_MS_MIN, REST_PER_SYNC * (ended - began))
  }
}
