/** Direct I/O where the system names no alignment. test/io/native/lanes.c has the same for the C module. */

import { writeFileSync } from 'node:fs'
import { describe, expect, it, vi } from 'vitest'
import { errorOf } from '../../../src/io/lanes/request-errors.ts'
import { directUnitIn } from '../../../src/io/stores/direct.ts'
import { Operation } from '../../../src/io/stores/operation.ts'
import { FLAG, KIND, REQUEST, REQUEST_WORD, RESULT, UPPER_HALF } from '../../../src/io/system/queue-layout.ts'
import { openWorkers } from '../../../src/io/system/queue-workers.ts'
import { messageOf } from '../../../src/shared/io-errors.ts'
import { allowing, isRoot, mountDisk, onCleanup } from '../helpers.ts'

vi.mock('../../../src/io/system/native.ts', async (original) => ({ ...(await original<object>()), native: () => null }))

/** The result and the detail of one block in a worker. */
function blockInWorker(folder: string, kind: number, offset: number): number[] {
  const threads = openWorkers({ lanes: 1, queueLength: 4, files: 1, transferBytes: 4096, rings: [], hasFillers: false })
  onCleanup(() => threads.close())
  const [queue] = threads.queues
  if (queue === undefined) throw new Error('The worker has no queue')
  const at = queue.at(0)
  queue.clear(0, 0, 0)
  queue.writeName(0, `${folder}/`, 'file')
  queue.words[2 * at + REQUEST_WORD.KIND] = kind | (FLAG.DIRECT << UPPER_HALF)
  queue.words[2 * at + REQUEST_WORD.FORM] = 1
  queue.times.set([offset, 512, 8192], at + REQUEST.OFFSET)
  queue.offer(1)
  queue.begin(0, { deadline: Number.POSITIVE_INFINITY, measuredFrom: 0 })
  while (queue.finished === 0) threads.poll(10)
  return [queue.time(at + REQUEST.RESULT), queue.time(at + REQUEST.DETAIL)]
}

describe.skipIf(!isRoot).each([512, 4096])('without the C module, sectors of %i bytes (needs root)', (sector) => {
  it('are found by the check of a folder and by workers', () => {
    const folder = mountDisk(sector)
    const unit = (): number =>
      directUnitIn({ uri: `direct://${folder}/`, writes: true, blocks: [512] }, allowing(folder))
    expect(unit()).toBe(sector)
    writeFileSync(`${folder}/file`, Buffer.alloc(8192, 1), { flush: true })
    expect(unit()).toBe(sector)
    const outcome = sector === 512 ? [512, 0] : [RESULT.MISALIGNED, 4096]
    expect(blockInWorker(folder, KIND.RANGE, 512)).toEqual(outcome)
    expect(blockInWorker(folder, KIND.WRITE, 0)).toEqual(outcome)
  })
})

it.each([
  [{ offset: 2000, range: 1000 }, 8192, 'the block has 1000 bytes. Use such a block_size, or file://'],
  [{ offset: 100, range: 4096 }, 8192, 'the offset is 100. Use file://'],
  [{ offset: 0, range: 4096 }, 1000, "the file's size is 1000, and it is smaller than a block"],
  [{ offset: -1, range: 4096 }, -1, "the file's size isn't one, and it is smaller than a block"],
])('an error about alignment names what does not fit: %o in %i bytes', (block, size, cause) => {
  const op = Object.assign(new Operation(), { step: 'write', ...block })
  op.ref.size = size
  expect(messageOf(errorOf(op, RESULT.MISALIGNED, 512))).toContain(`multiples of 512 bytes here, but ${cause}`)
})
