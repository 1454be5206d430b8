/** In a cleanup, one agent may remove a folder that another has just opened. */

import { closeSync, mkdirSync, openSync, rmdirSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { resolveContainment } from '../../../src/io/mod.ts'
import { Folders } from '../../../src/io/stores/folders.ts'
import { tempFolder } from '../helpers.ts'

it.skipIf(process.platform !== 'linux')('a folder that is removed before its check is missing, not forbidden', () => {
  const folder = `${tempFolder()}/data (deleted)/`
  mkdirSync(folder)
  const fd = openSync(folder, 'r')
  const folders = new Folders(resolveContainment([`file://${folder}`], false), 4)
  onTestFinished(() => closeSync(fd))

  folders.hold(folder, false)
  folders.close()
  rmdirSync(folder)

  expect(() => folders.hold(`/proc/self/fd/${fd}/`, false)).toThrow(expect.objectContaining({ code: 'ENOENT' }))
})
