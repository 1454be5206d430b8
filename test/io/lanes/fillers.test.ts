/** Which lanes get a second thread for their contents, and what that means for the bound on memory. */

import { expect, it } from 'vitest'
import { getsFillers } from '../../../src/work/lanes/fillers.ts'
import { memoryOf } from '../../../src/work/lanes/memory.ts'
import { execute, op } from '../helpers.ts'

const MIB = 2 ** 20
const blocks = (name: 'read' | 'write', blockBytes: number, concurrency: number) =>
  execute([op(name, 'direct:///mnt/bench/*', { blockBytes })], { concurrency })

it.each([
  { lanes: 1, agentsOnHost: 1, cpus: 2, gets: true },
  { lanes: 1, agentsOnHost: 1, cpus: 1.5, gets: false },
  { lanes: 1, agentsOnHost: 2, cpus: 2, gets: false },
  { lanes: 8, agentsOnHost: 1, cpus: 16, gets: true },
  { lanes: 9, agentsOnHost: 1, cpus: 64, gets: false },
])('$agentsOnHost agents with $lanes lanes on $cpus CPUs get fillers: $gets', ({ lanes, agentsOnHost, cpus, gets }) => {
  expect(getsFillers(blocks('write', MIB, lanes), { agentsOnHost }, cpus)).toBe(gets)
})

it('reads and small writes get none', () => {
  expect(getsFillers(blocks('read', MIB, 1), {}, 64)).toBe(false)
  expect(getsFillers(blocks('write', 4096, 1), {}, 64)).toBe(false)
})

it('the bound on memory has a second block for each lane that may get one', () => {
  const bytesOf = (name: 'read' | 'write') => memoryOf(blocks(name, 64 * MIB, 8), true).otherBytes

  expect(bytesOf('write') - bytesOf('read')).toBeGreaterThanOrEqual(8 * 64 * MIB)
})
