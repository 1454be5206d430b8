import { existsSync, readFileSync, symlinkSync } from 'node:fs'
import { expect, it } from 'vitest'
import { Folders } from '../../../../src/io/stores/folders.ts'
import { checkLoss } from '../../../../src/io/system/containment.ts'
import { parsePlan } from '../../../../src/plan/mod.ts'
import { isOnRawDevice } from '../../../../src/work/objects/raw-devices.ts'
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
} from '../../helpers.ts'

it.skipIf(!isRoot || !existsSync('/dev/loop-control'))(
  'takes a link to a device for that device, and never for a folder',
  async () => {
    const [device, link] = [startDisk(2 ** 20, 512), `${tempFolder()}/link`]
    symlinkSync(device, link)
    const uri = `direct://${link}/`
    const advice = new RegExp(`leads to the block device ${device}\\. .* the target`)
    for (const containment of [allowing(tempFolder()), allowing(device)]) {
      const works = [
        validation(`${uri}more/`, true),
        validation(uri, false),
        prepare([objectSet(uri)]),
        prepare([objectSet(`${uri}more/`)]),
      ]
      for (const work of works) {
        const ran = await runStage(startEngine(containment), work)
        expect(ran).toMatchObject({ code: 'NOT_ALLOWED', reason: expect.stringMatching(advice) })
      }
      expect(() => checkLoss({ uri, what: 'It overwrites' }, { ...containment, isDefault: true })).toThrow(advice)
      expect(() => new Folders(containment, 1).hold(`${link}/more/`, true)).toThrow(advice)
    }
    expect(await runStage(startEngine(allowing(device)), validation(`direct://${link}`, true))).toMatchObject({
      status: 'ok',
    })
    expect(readFileSync(device).some((byte) => byte !== 0)).toBe(false)
  },
)

it.skipIf(!isRoot || !existsSync('/dev/loop-control'))(
  'a plan gives a link to a device the region that it names',
  () => {
    const link = `${tempFolder()}/link`
    symlinkSync(startDisk(2 ** 22, 512), link)
    const plan = parsePlan(`{ target: "direct://${link}", size: 1MiB, duration: 1s, workload: [{ op: write }] }`)

    const ops = plan.stages.map((stage) => stage.workFor('a')).flatMap((work) => ('ops' in work ? work.ops : []))
    expect(ops.map(isOnRawDevice)).toEqual([true])
    expect(ops[0]?.device).toMatchObject({ offset: 0, bytes: 2 ** 20 })
  },
)
