/** `null:` stores nothing and finds every object, to measure the engine itself. Contents are made, and thrown away. */

import type { RequestQueue } from '../system/queue.ts'
import { KIND, REQUEST, REQUEST_WORD } from '../system/queue-layout.ts'
import { writeContents } from './contents.ts'
import type { Operation, QueueStore } from './operation.ts'
import type { ObjectRef } from './types.ts'

/** The store for `null:`. It keeps nothing and finds every object, to measure the engine itself. */
export class NullStore implements QueueStore {
  readonly base: string

  constructor(base: string) {
    this.base = base
  }

  write(op: Operation, queue: RequestQueue, slot: number): void {
    const { words, times } = queue
    const at = queue.at(slot)
    const { step, range, ref } = op
    const size = step === 'put' ? op.size : ref.size
    const hasAnswer = step === 'get' || step === 'stat' || step === 'put' || step === 'write'
    const length = !hasAnswer ? 0 : range > 0 && (size < 0 || size > range) ? range : Math.max(0, size)
    const isWritten = (step === 'put' && op.sparseBytes < 0) || step === 'write'
    times[at + REQUEST.SIZE] = isWritten ? length : 0
    times[at + REQUEST.LENGTH] = length
    if (isWritten) writeContents(op, this.base, words, 2 * at)
    words[2 * at + REQUEST_WORD.KIND] = step === 'close' ? KIND.CLOSE : KIND.NOTHING
  }

  *walk(): Iterable<readonly string[]> {}

  describe(ref: ObjectRef): string {
    return this.base + ref.dir + ref.file
  }
}
