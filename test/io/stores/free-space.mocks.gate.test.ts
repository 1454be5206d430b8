import type fs from 'node:fs'
import { expect, it, vi } from 'vitest'
import { checkFreeSpace } from '../../../src/io/stores/free-space.ts'
import { tempFolder } from '../helpers.ts'

vi.mock('node:fs', async (original) => ({ ...(await original<typeof fs>()), statfsSync: vi.fn() }))

it.each([4096, undefined])(
  'counts free blocks in their own unit, not in that of transfers (frsize: %s)',
  async (frsize) => {
    const { statfsSync } = await import('node:fs')
    vi.mocked(statfsSync).mockReturnValue({ blocks: 200, bavail: 100, bsize: 2 ** 20, frsize } as never)
    const check = (bytes: number) => checkFreeSpace([{ folder: tempFolder(), bytes }], 'free some space')
    expect(check(50_000)).toEqual([])
    expect(() => check(50 * 2 ** 20)).toThrow('free some space')
  },
)
