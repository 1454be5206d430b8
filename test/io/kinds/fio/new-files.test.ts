import { mkdirSync, mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { describeNewFiles, filesIn, reachedFiles, withStorageClock } from '../../../../src/io/kinds/fio/new-files.ts'
import { resolveContainment } from '../../../../src/io/system/containment.ts'
import { isOutsideOf } from '../../../../src/work/kinds/fio/ends.ts'
import { tempFolder } from '../../helpers.ts'

it('gives exactly the new files, and none without permission or in another folder with the same path', () => {
  const top = mkdtempSync(path.join(tmpdir(), 'paceline-new-files-'))
  onTestFinished(() => rmSync(top, { recursive: true }))
  const folder = path.join(top, 'data')
  mkdirSync(folder)

  const many = Array.from({ length: 5000 }, (_, at) => `job.0.${at}`)
  const files = [...many, 'f', 'f0', 'f1', 'f3', 'f007', 'f00', 'sub/g'].map((name) => path.join(folder, name))
  const groups = describeNewFiles(files)
  const reached = (allowed: string, mayExec = true): string[] =>
    groups.flatMap((group) => reachedFiles(group, resolveContainment([allowed], mayExec)))

  expect(reached(top)).toEqual(files)
  expect([reached(top, false), reached(path.join(top, 'other'))]).toEqual([[], []])

  renameSync(folder, path.join(top, 'former'))
  mkdirSync(folder)
  expect(reached(top)).toEqual([])
})

it.each([
  ['many jobs', (at: number) => `job.${at}.0`],
  ['an ending', (at: number) => `file-${at}.mp4`],
  ['a folder for each job', (at: number) => `dir${at}/file`],
])('records 20,000 names with %s', (_, nameOf) => {
  const folder = tempFolder()
  const files = Array.from({ length: 20_000 }, (_, at) => path.join(folder, nameOf(at)))
  expect(describeNewFiles(files).flatMap(filesIn)).toEqual(files)
})

it("refuses names that don't fit into a note, instead of leaving some out", () => {
  const folder = tempFolder()
  const files = Array.from({ length: 4000 }, (_, at) => path.join(folder, `job.${at >> 1}.${at & 1}`))
  expect(() => describeNewFiles(files)).toThrow(expect.objectContaining({ code: 'BAD_JOB' }))
})

it.each([-3600_000, 0, 3600_000])("with a storage clock that is %i ms ahead, only a later write isn't fio's", (ms) => {
  const file = path.join(tempFolder(), 'job.0.0')
  const [described] = describeNewFiles([file])
  const from = Date.now() - 1000
  writeFileSync(file, '')
  utimesSync(file, new Date(), new Date(from + 500 + ms))

  const { aheadMs } = withStorageClock(described as NonNullable<typeof described>, from)
  const isOfOther = (afterMs: number) =>
    isOutsideOf([{ from, until: from + 60_000 }], { size: 0, mtimeMs: from + ms + afterMs + 0.5 }, aheadMs)
  expect([-10_000, 500, 60_000, 70_000].map(isOfOther)).toEqual([true, false, false, true])
})
