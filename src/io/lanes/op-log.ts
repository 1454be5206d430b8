/** The operation log: a table of all operations of a plan, in one zstd frame. */

import { createWriteStream } from 'node:fs'
import { finished, pipeline } from 'node:stream/promises'
import { constants, createZstdCompress } from 'node:zlib'
import { messageOf } from '../../shared/io-errors.ts'
import { ownFileMode } from '../../shared/system/user-umask.ts'
import { type AgentCause, causeOf } from '../../work/results/causes.ts'
import { OP_COLUMNS } from './counters/op-rows.ts'
import type { OpLogLink } from './jobs.ts'

/** A fast level: compressing takes less time than formatting the text. */
const ZSTD = { params: { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_checksumFlag]: 1 } }

/** Writes the operation log of a plan: it takes rows from all lane threads, and compresses them into one zstd file. */
export class OpLog {
  readonly #counter = new SharedArrayBuffer(8)
  #file = 'no file'
  readonly #compress = createZstdCompress(ZSTD)
  readonly #ended: Promise<void>
  #failure: unknown = null

  /** `file` must not exist, but its folder must. Null: rows are discarded. */
  constructor(file: string | Promise<string | null>) {
    this.#ended = this.#writeTo(file).catch((error) => {
      this.#failure = error
    })
    this.#compress.write(`${OP_COLUMNS.join('\t')}\n`)
  }

  async #writeTo(given: string | Promise<string | null>): Promise<void> {
    const file = await given
    if (file !== null) {
      this.#file = file
      await pipeline(this.#compress, createWriteStream(file, { flags: 'wx', mode: ownFileMode() }))
    } else await finished(this.#compress.resume())
  }

  /** Creates the link for one thread. */
  link(): OpLogLink {
    return { counter: this.#counter, pending: new SharedArrayBuffer(4) }
  }

  /** Writes rows from the thread with this link. The thread is told when they are written, so that it can send more. */
  take(lines: string, { pending }: OpLogLink): void {
    const count = new Int32Array(pending)
    const done = (): void => {
      Atomics.sub(count, 0, 1)
      Atomics.notify(count, 0)
    }
    if (this.#failure === null) this.#compress.write(lines, done)
    else done()
  }

  /** Writes everything so far to the file. Returns the cause for a warning if that isn't possible, or null. */
  async flush(): Promise<AgentCause | null> {
    if (this.#failure === null) {
      const flushed = new Promise<void>((resolve) => this.#compress.flush(resolve))
      await Promise.race([flushed, this.#ended])
    }
    return this.#trouble()
  }

  /** Ends the file. Returns the cause for a warning if the file is incomplete, or null. */
  async close(): Promise<AgentCause | null> {
    this.#compress.end()
    await this.#ended
    return this.#trouble()
  }

  #trouble(): AgentCause | null {
    if (this.#failure === null) return null
    return causeOf('OP_LOG_INCOMPLETE', { file: this.#file, reason: messageOf(this.#failure) })
  }
}
