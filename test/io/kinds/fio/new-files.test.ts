import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { describeNewFiles, reachedFiles } from '../../../../src/io/kinds/fio/new-files.ts'
import { resolveContainment } from '../../../../src/io/system/containment.ts'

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
