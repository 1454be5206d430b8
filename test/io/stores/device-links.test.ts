import { existsSync, readFileSync, symlinkSync } from 'node:fs'
import { expect, it } from 'vitest'
import { checkLoss } from '../../../src/io/shared/containment.ts'
import { Folders } from '../../../src/io/stores/folders.ts'
import {
  allowing,
  isRoot,
  objectSet,
  prepare,
  runStage,
  startDisk,
  startEngine,
  tempFolder,
  validation,
} from '../helpers.ts'

it.skipIf(!isRoot || !existsSync('/dev/loop-control'))('refuses a link to a device, and advises its path', async () => {
  const [device, link] = [startDisk(2 ** 20, 512), `${tempFolder()}/link`]
  symlinkSync(device, link)
  const uri = `direct://${link}/`
  const advice = new RegExp(`leads to the device ${device}\\. .*below /dev.* the target$`)
  for (const containment of [allowing(tempFolder()), allowing(device)]) {
    for (const work of [validation(uri, true), validation(uri, false), prepare([objectSet(`${uri}more/`)])]) {
      const ran = await runStage(startEngine(containment), work)
      expect(ran).toMatchObject({ code: 'NOT_ALLOWED', reason: expect.stringMatching(advice) })
    }
    expect(() => checkLoss({ uri, what: 'It overwrites' }, { ...containment, mayDestroyIn: [] })).toThrow(advice)
    expect(() => new Folders(containment, 1).hold(`${link}/more/`, true)).toThrow(advice)
  }
  expect(readFileSync(device).some((byte) => byte !== 0)).toBe(false)
})
