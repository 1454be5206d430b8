/** Without statx, Node gives the time of the last change as the creation time. */

import { statSync, utimesSync } from 'node:fs'
import path from 'node:path'
import { expect, it, vi } from 'vitest'
import { describeNewFiles, reachedFiles } from '../../../../src/io/kinds/fio/new-files.ts'
import { allowing, tempFolder } from '../../helpers.ts'

vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>()
  const statSync = (...args: Parameters<typeof fs.statSync>) => {
    const stats = fs.statSync(...args)
    return stats && Object.assign(stats, { birthtimeMs: stats.ctimeMs })
  }
  return { ...fs, statSync }
})

it("finds fio's files after their folder has changed", async () => {
  const folder = tempFolder()
  const files = [path.join(folder, 'job.0.0')]
  const groups = describeNewFiles(files)

  const { birthtimeMs } = statSync(folder)
  await vi.waitUntil(() => {
    utimesSync(folder, 0, 0)
    return statSync(folder).birthtimeMs > birthtimeMs + 1
  })

  expect(groups.flatMap((group) => reachedFiles(group, { ...allowing(folder), allowExec: true }))).toEqual(files)
})
