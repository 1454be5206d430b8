/** A folder in which peers on one host leave their addresses, so that they find each other without --join. */

import { createHash, createHmac } from 'node:crypto'
import { existsSync, type FSWatcher, lstatSync, readFileSync, rmSync, watch } from 'node:fs'
import { chmod, lstat, mkdir, readdir, rename, rm, rmdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { codeOf } from '../../shared/io-errors.ts'
import { limits } from '../limits.ts'
import { address, identity } from '../messages/wire.ts'

const entry = z.strictObject({
  pid: z.number().int().positive(),
  peer: z.string().min(1).max(128),
  addrs: z.array(address).max(limits.addressesMax),
  /** The same as in its hello. */
  who: identity,
  /** Proves that the writer has the secret of the run: `sealOf`. */
  seal: z.string().length(64),
})

export type Entry = z.infer<typeof entry>

const fileBytesMax = 16 * 1024
const ANNOUNCE_ATTEMPTS = 3

/** Parses the file that a peer has left in the rendezvous folder. Returns undefined if the text isn't an entry. */
export function parseEntry(text: string): Entry | undefined {
  try {
    return entry.parse(JSON.parse(text))
  } catch {
    return undefined
  }
}

/** Returns an HMAC of the peer ID, which proves that the writer of a rendezvous entry knows the secret of the run. */
export function sealOf(secret: Uint8Array, peer: string): string {
  return createHmac('sha256', secret).update(peer).digest('hex')
}

export interface RendezvousEvents {
  /** Called for each new entry, and regularly for all whose process is alive, except our own. `count`: number of entries. */
  onFound(entry: Entry, count: number): void
  /** The entry was removed, or its process is gone. */
  onGone(peer: string): void
}

/** Writes this peer's addresses into the run's folder on this host, and watches that folder for peers that come and go. */
export class Rendezvous {
  readonly #folder: string
  readonly #own: string
  readonly #events: RendezvousEvents
  /** By file name. An entry never changes. */
  readonly #entries = new Map<string, Entry>()
  #watcher: FSWatcher | undefined
  #timer: NodeJS.Timeout | undefined
  /** Our own entry; null if we don't write one. */
  #text: string | null = null
  #closed = false
  /** Resolves when no scan is making the folder any more. */
  #announced: Promise<unknown> = Promise.resolve()

  constructor(folder: string, runId: string, peer: string, events: RendezvousEvents) {
    this.#folder = path.join(folder, createHash('sha256').update(runId).digest('hex').slice(0, 32))
    this.#own = `${peer}.json`
    this.#events = events
  }

  /** Writes this peer's entry, and starts to watch the folder. With `own` null it only reads, and writes no entry. */
  async open(own: Omit<Entry, 'pid'> | null): Promise<void> {
    this.#text = own === null ? null : JSON.stringify({ pid: process.pid, ...own } satisfies Entry)
    await this.#announce()
    this.#watch()
    this.#timer = setInterval(() => void this.#scan(), limits.rendezvousRescanMs)
    this.#timer.unref()
    await this.#scan()
  }

  async #announce(): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        await makeOwnFolder(this.#folder)
        await this.#checkOwner()
        return await this.#writeOwn()
      } catch (error) {
        // The last peer has just left, and removed the folder.
        if (codeOf(error) !== 'ENOENT' || attempt === ANNOUNCE_ATTEMPTS) throw error
      }
    }
  }

  async #writeOwn(): Promise<void> {
    if (this.#text === null) return
    const file = path.join(this.#folder, this.#own)
    await writeFile(`${file}.tmp`, this.#text, { mode: 0o600 })
    await rename(`${file}.tmp`, file)
  }

  /** A watcher may fail, at once or later, if the host has too many. Then the regular scan finds new entries. */
  #watch(): void {
    this.#watcher?.close()
    try {
      this.#watcher = watch(this.#folder, (_, name) => {
        // If the folder itself is removed, the event has the folder's name.
        if (name === null || name === path.basename(this.#folder)) void this.#scan()
        else this.#look(name)
      })
      this.#watcher.on('error', () => this.#watcher?.close())
    } catch {
      this.#watcher = undefined
    }
  }

  /** Looks for the entry of a peer that others have met before we noticed it. */
  lookFor(peer: string): void {
    if (!this.#entries.has(`${peer}.json`)) this.#look(`${peer}.json`)
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#watcher?.close()
    clearInterval(this.#timer)
    await this.#announced
    if (this.#text !== null) await rm(path.join(this.#folder, this.#own), { force: true })
    // Only the last one finds it empty.
    await rmdir(this.#folder).catch(() => undefined)
  }

  /** Another user's folder with this name could lead our peers to strangers. */
  async #checkOwner(): Promise<void> {
    const stats = await lstat(this.#folder)
    const mine = process.getuid === undefined || stats.uid === process.getuid()
    if (!stats.isDirectory() || !mine) throw new Error(`${this.#folder} belongs to somebody else: remove it`)
    await chmod(this.#folder, 0o700)
  }

  async #scan(): Promise<void> {
    if (this.#closed) return
    const listed = await readdir(this.#folder).catch(() => null)
    const names = shuffled(listed ?? [])
    // Old files in temp directories get removed. If writing fails, the next scan tries again.
    const isForgotten = listed === null || (this.#text !== null && !names.includes(this.#own))
    if (this.#closed) return
    if (isForgotten) {
      this.#announced = Promise.all([this.#announced, this.#announce().catch(() => undefined)])
      await this.#announced
    }
    if (this.#closed) return
    if (listed === null) this.#watch()
    for (const name of new Set([...names, ...this.#entries.keys()])) {
      const known = this.#entries.get(name)
      if (known === undefined || !names.includes(name)) this.#look(name, names.length)
      else if (isAlive(known.pid)) this.#events.onFound(known, names.length)
      else await this.#remove(name, known)
    }
  }

  /** Handles one file that is new, or was removed. */
  #look(name: string, count = this.#entries.size): void {
    // The name may come from another peer: it must not lead out of the folder.
    const isPlain = name.endsWith('.json') && name === path.basename(name)
    if (!isPlain || name === this.#own || this.#closed) return
    const file = path.join(this.#folder, name)
    const known = this.#entries.get(name)
    if (known !== undefined) {
      if (existsSync(file)) return
      this.#entries.delete(name)
      this.#events.onGone(known.peer)
      return
    }
    const found = this.#entryOf(file)
    if (found === undefined) return
    this.#entries.set(name, found)
    this.#events.onFound(found, Math.max(count, this.#entries.size))
  }

  /** Reports that the process is gone, even if its file can't be removed. */
  async #remove(name: string, { peer }: Entry): Promise<void> {
    await rm(path.join(this.#folder, name), { force: true }).catch(() => undefined)
    if (this.#entries.delete(name)) this.#events.onGone(peer)
  }

  /** Returns undefined if the entry is unreadable, or its process is gone; then the file is removed. */
  #entryOf(file: string): Entry | undefined {
    try {
      // Synchronous: with many peers, asynchronous reads cost each of them tens of milliseconds at the start.
      const stats = lstatSync(file)
      if (!stats.isFile() || stats.size > fileBytesMax) return undefined
      if (process.getuid !== undefined && stats.uid !== process.getuid()) return undefined
      const parsed = parseEntry(readFileSync(file, 'utf8'))
      if (parsed === undefined || isAlive(parsed.pid)) return parsed
      rmSync(file, { force: true })
    } catch {
      // It vanished.
    }
    return undefined
  }
}

/** Doesn't use `recursive`: on Node that never returns if a file system such as /proc answers ENOENT. */
async function makeOwnFolder(folder: string): Promise<void> {
  // Another peer of this host may make it at the same time.
  const make = async () => {
    await mkdir(folder, { mode: 0o700 }).catch((error: unknown) => {
      if (codeOf(error) !== 'EEXIST') throw error
    })
  }
  try {
    await make()
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' || path.dirname(folder) === folder) throw error
    await makeOwnFolder(path.dirname(folder))
    await make()
  }
}

/** So that newcomers do not all connect to the same peers. */
function shuffled(names: readonly string[]): string[] {
  return names
    .map((name) => ({ name, place: Math.random() }))
    .sort((a, b) => a.place - b.place)
    .map(({ name }) => name)
}

/**
 * Tells whether a process with this ID runs on this host. Only ESRCH means that it has ended. A refusal says nothing, and counts as alive:
 * Deno needs --allow-run to ask.
 */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return codeOf(error) !== 'ESRCH'
  }
}
