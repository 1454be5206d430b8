/** Agents clean up side by side. On a network file system, a folder that another host has just removed gives ESTALE. */

import { mkdirSync, realpathSync } from 'node:fs'
import os from 'node:os'
import { expect, it, vi } from 'vitest'
import type * as entries from '../../../src/io/stores/entries.ts'
import { FileStore } from '../../../src/io/stores/file.ts'
import { Stores } from '../../../src/io/stores/mod.ts'
import { systemError } from '../../../src/io/system/system-error.ts'
import { allowing, tempFolder } from '../helpers.ts'

vi.mock('../../../src/io/stores/entries.ts', async (original) => {
  const real = await original<typeof entries>()
  const entriesOf: typeof real.entriesOf = (folder) => {
    if (realpathSync(folder.prefix).endsWith('run_0_d')) throw systemError(os.constants.errno.ESTALE, 'open', '')
    return real.entriesOf(folder)
  }
  return { entriesOf }
})

it('a stale subfolder does not hide the other folders from a cleanup, but a stale target is an error', () => {
  const folder = tempFolder()
  for (const dir of ['run_0_d', 'run_1_d/sub']) mkdirSync(`${folder}/${dir}`, { recursive: true })
  const stores = new Stores(allowing(folder), null)
  const found = (base: string): string[] => {
    const store = stores.open(`file://${base}/`)
    return store instanceof FileStore ? [...store.foldersCalled('run_')].sort() : []
  }
  expect(found(folder)).toEqual(['run_0_d/', 'run_1_d/', 'run_1_d/sub/'])
  expect(() => found(`${folder}/run_0_d`)).toThrow(expect.objectContaining({ code: 'ESTALE' }))
  stores[Symbol.dispose]()
})
