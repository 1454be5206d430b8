import { expect, it } from 'vitest'
import { CallMeter } from '../../../../src/io/engine/meters/call-meter.ts'
import { now } from '../../../../src/io/mod.ts'

it('a read that finds no object counts no bytes, because the device delivers none', async () => {
  const meter = new CallMeter({ startedAt: now(), size: 4096, lanes: 2, agents: 1, done: () => 0 })
  await meter.measure('write', 'a', async () => null, 'folder/')
  await meter.measure('read', 'a', async () => Buffer.alloc(4096), 'folder/')
  await meter.measure('read', 'b', async () => null, 'folder/')
  const { stats } = meter.finish()
  expect(stats.map(({ op, count, bytes }) => `${count} ${op} of ${bytes}`).sort()).toEqual([
    '1 read of 0',
    '1 read of 4096',
    '1 write of 4096',
  ])
})

it("a latency has the wait for a lane, and leaves out the agent's own work", async () => {
  const meter = new CallMeter({ startedAt: now(), size: 4096, lanes: 2, agents: 1, done: () => 0 })
  // The whole call is own work, however long it takes here.
  await meter.measure('write', 'a', async (leaveOut) => leaveOut(3_600_000), 'folder/', 5)
  expect(meter.finish().stats).toMatchObject([{ count: 1, totalNs: 5e6 }])
})
