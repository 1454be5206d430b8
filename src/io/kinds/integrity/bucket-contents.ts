/** Makes and checks the contents for lanes on buckets, whose requests all run on the engine's thread. */

import type { FileThread } from '../../stores/file-thread.ts'
import type { FileCalls } from './file-worker.ts'
import { isRight } from './judge.ts'
import { fillContents, type Version } from './sectors.ts'

/**
 * Works in the threads that it gets, or without any in this one. A buffer must have memory of its own, which moves to such a thread
 * and back. So go on with the buffer that a call returns.
 */
export class BucketContents {
  readonly #threads: readonly FileThread<FileCalls>[]

  constructor(threads: readonly FileThread<FileCalls>[]) {
    this.#threads = threads
  }

  async started(): Promise<void> {
    await Promise.all(this.#threads.map((thread) => thread.started()))
  }

  async fill(memory: Buffer<ArrayBuffer>, object: Version): Promise<Buffer<ArrayBuffer>> {
    const thread = this.#leastBusy()
    if (thread === undefined) return fillContents(memory, object, object.version)

    const [filled] = await thread.call('fillMemory', memory.buffer, object)
    return Buffer.from(filled)
  }

  async check(data: Buffer<ArrayBuffer>, expected: Version): Promise<[data: Buffer<ArrayBuffer>, isRight: boolean]> {
    const thread = this.#leastBusy()
    // Short or long data is only a part of its memory.
    if (thread === undefined || data.length !== data.buffer.byteLength) return [data, isRight(data, expected)]

    const [checked, isExpected] = await thread.call('checkMemory', data.buffer, expected)
    return [Buffer.from(checked), isExpected]
  }

  #leastBusy(): FileThread<FileCalls> | undefined {
    return this.#threads.toSorted((a, b) => a.pending - b.pending)[0]
  }

  close(): void {
    for (const thread of this.#threads) thread.close()
  }
}
