import { execFileSync } from 'node:child_process'
import { readdirSync, realpathSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { placeJob } from '../../../../src/io/kinds/fio/check-job.ts'
import { checkWritable, workingFolder } from '../../../../src/io/kinds/fio/folder.ts'
import { allowPlan, resolveContainment } from '../../../../src/io/mod.ts'
import { context, isRoot, mountSmall, tempFolder } from '../../helpers.ts'

function placedIn(currentFolder: string, options: string) {
  const work = { type: 'fio', phase: 'layout', job: `[a]\n${options.replaceAll(' ', '\n')}`, env: {} } as const
  return placeJob(work, context(), allowPlan({ ...resolveContainment([], false), currentFolder }, []))
}

it('stays in the current folder if --allow only names a file', () => {
  const currentFolder = realpathSync(tempFolder())
  writeFileSync(`${currentFolder}/file`, '')

  expect(workingFolder({ ...resolveContainment([`${currentFolder}/file`], true), currentFolder })).toBe(currentFolder)
})

it('creates no missing directory in the current folder, and its probe leaves nothing', () => {
  const folder = tempFolder()
  checkWritable(placedIn(folder, 'directory=forgotten-mount size=4k').sections, folder)

  expect(readdirSync(folder)).toEqual([])
})

describe.skipIf(!isRoot)('in a current folder that is mounted read-only (needs root)', () => {
  it('only a job that must write there is refused', () => {
    const folder = mountSmall(32 * 2 ** 20)
    writeFileSync(`${folder}/old`, Buffer.alloc(4096))
    execFileSync('mount', ['-o', 'remount,ro', folder])
    const check = (options: string) => () => checkWritable(placedIn(folder, options).sections, folder)

    const writing = [
      'size=4k',
      'filename=new/file',
      'filename=old size=8k',
      'filename=old rw=write',
      'ioengine=null write_bw_log=bw',
    ]
    for (const options of writing) expect(check(options), options).toThrow(`The fio job must write to ${folder}`)

    const others = ['filename=old size=4k', `directory=${tempFolder()} rw=write size=4k`, 'ioengine=null rw=write']
    for (const options of others) expect(check(options), options).not.toThrow()
  })
})
