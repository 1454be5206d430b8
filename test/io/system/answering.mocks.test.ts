import { expect, it, vi } from 'vitest'
import { untilAnswering } from '../../../src/io/system/answering.ts'

vi.mock('node:fs/promises', async (original) => ({
  ...(await original<object>()),
  statfs: (place: string) => (place.startsWith('/mnt/dead') ? new Promise(() => {}) : Promise.resolve({})),
}))

const healthy = Array.from({ length: 100 }, (_, at) => `file:///mnt/${at}/`)

it('finds a mount that hangs, however many places come before it', async () => {
  await untilAnswering(healthy, 0)
  await expect(untilAnswering([...healthy, 'file:///mnt/dead/'], 0)).rejects.toThrow(
    'The storage of file:///mnt/dead/ does not answer',
  )
})
