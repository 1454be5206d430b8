import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { StageLog } from '../../../src/results/folder/files/stage-log.ts'
import { Yielder } from '../../../src/shared/system/yielding.ts'
import { tempFolder } from '../../io/helpers.ts'

it('replaces the lines of any stage, and keeps those of the others', async () => {
  const log = new StageLog(path.join(tempFolder(), 'log.tsv'), true, 'héad\n')
  const write = (sequence: number, ...lines: string[]) =>
    StageLog.write(sequence, [log], lines, [String], new Yielder())
  const long = `${'ü'.repeat(100_000)}\n`

  await write(1, 'one\n')
  await write(2, long)
  await write(3, 'three\n')
  await write(1, 'one\n', 'late\n')
  await write(3, 'three again\n')

  expect(await readFile(log.file, 'utf8')).toBe(`héad\n${long}one\nlate\nthree again\n`)
})
