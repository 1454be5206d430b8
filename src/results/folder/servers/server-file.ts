/** Writes servers.jsonl while a run goes on. */

import path from 'node:path'
import { GrowingFile } from '../files/growing-file.ts'
import { SERVERS_FILE, type ServerRecord, serverLine } from './records.ts'

/** The file may grow this fast until it has `FAST_BYTES`, and at `SLOW_BYTES_PER_SECOND` from then on: 1.3 GiB a day. */
const FAST_BYTES_PER_SECOND = 256 * 1024
const FAST_BYTES = 64 * 1024 * 1024
const SLOW_BYTES_PER_SECOND = 16 * 1024

/** While there is no folder, or its disk is full, this much waits in memory. Rows and gaps beyond that are dropped. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024

/** Collects the servers' records, and appends them to the result folder. It never syncs, because that could stall a load on the same disk. */
export class ServerFile {
  /** Of all lines so far. */
  bytes = 0
  /** Whether rows were dropped, because too many were waiting. */
  hasDropped = false
  #file: GrowingFile | null = null
  readonly #waiting: string[] = []
  #waitingBytes = 0
  #flushed: Promise<unknown> = Promise.resolve()

  /** The reader must slow down so that it adds no more than this. */
  get bytesPerSecondMax(): number {
    return this.bytes < FAST_BYTES ? FAST_BYTES_PER_SECOND : SLOW_BYTES_PER_SECOND
  }

  add(record: ServerRecord): void {
    if (this.#waitingBytes >= WAITING_BYTES_MAX && (record.type === 'row' || record.type === 'gap')) {
      this.hasDropped = true
      return
    }

    const line = serverLine(record)
    this.#waiting.push(line)
    this.#waitingBytes += line.length
    this.bytes += line.length
  }

  /** Appends the waiting lines to the file in `dir`, which must be the same each time. Throws ResultsError, and then keeps the lines. */
  async flush(dir: string): Promise<void> {
    const flushed = this.#flushed.then(() => this.#append(dir))
    this.#flushed = flushed.catch(() => {})
    await flushed
  }

  async #append(dir: string): Promise<void> {
    const lines = [...this.#waiting]
    if (lines.length === 0) return

    this.#file ??= Object.assign(new GrowingFile(path.join(dir, SERVERS_FILE), true), { syncs: false })
    await this.#file.append(lines)
    this.#waiting.splice(0, lines.length)
    for (const { length } of lines) this.#waitingBytes -= length
  }
}
