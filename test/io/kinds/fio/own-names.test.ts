import { symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { withFiles } from '../../../../src/io/kinds/fio/own-names.ts'
import { jobLeaves } from '../../../../src/plan/kinds/fio/job-places.ts'
import { readJobFile } from '../../../../src/work/kinds/fio/job-file.ts'
import type { StageContext } from '../../../../src/work/types.ts'
import { context, tempFolder } from '../../helpers.ts'

const FORMAT = 'directory=. filename_format=p$jobnum'

/** The files of the last section on agent a. `existing`: the oldest first. */
function namesOf(options: string, existing: string, changes: Partial<StageContext> = {}): string {
  const folder = tempFolder()
  symlinkSync('/dev/zero', path.join(folder, 'device0'))
  for (const [at, name] of existing.split(' ').filter(Boolean).entries()) {
    writeFileSync(path.join(folder, name), Buffer.alloc(4000))
    utimesSync(path.join(folder, name), at + 1, at + 1)
  }

  const sections = readJobFile(`[job] ${options}`.replaceAll(' ', '\n'))
  const placed = withFiles(sections, folder, { ...context(), agent: 'a', agents: ['a', 'b'], ...changes })
  return (placed.at(-1)?.files ?? []).map((file) => path.relative(folder, file)).join(' ')
}

it.each([
  ['rw=write', '', 'a.job.0.0'],
  ['rw=write unique_filename=0', '', 'job.0.0'],
  ['rw=write filename_format=p$jobnum', '', 'p0'],
  ['rw=write filename_format=$clientuid-$jobnum', '', 'a-0'],
  ['rw=write directory=. filename_format=device$jobnum', '', 'device0'],
  [`${FORMAT} rw=write`, 'p0', 'a.p0'],
  [`${FORMAT} rw=write unique_filename=0`, '', 'p0'],
  [`${FORMAT} rw=write filename=one`, '', 'one'],
  [`${FORMAT} rw=write verify_only`, 'p0', 'p0'],
  [`${FORMAT} unlink=1`, 'p0', 'a.p0'],
  [`${FORMAT} ioengine=filecreate`, 'p0', 'a.p0'],
  [FORMAT, '', 'a.p0'],
  [FORMAT, 'p0', 'p0'],
  [FORMAT, 'p0 a.p0', 'a.p0'],
  [FORMAT, 'a.p0 p0', 'p0'],
  [`${FORMAT} size=4KiB`, 'p0', 'p0'],
  [`${FORMAT} size=8k`, 'p0', 'a.p0'],
  [`${FORMAT} numjobs=2`, 'p0', 'a.p0 a.p1'],
  [`${FORMAT} rw=write [read] ${FORMAT}`, 'p0', 'a.p0'],
  [`${FORMAT} rw=write unique_filename=0 [read] ${FORMAT}`, '', 'p0'],
])('"%s" beside the files "%s" uses "%s"', (options, existing, names) => {
  expect(namesOf(options, existing)).toBe(names)
})

it('a single agent only has a prefix if it has lost the others, or reads what it wrote among them', () => {
  expect(namesOf(`${FORMAT} rw=write`, '', { agents: ['a'] })).toBe('p0')
  expect(namesOf(`${FORMAT} rw=write`, '', { agents: ['a'], gone: ['b'] })).toBe('a.p0')
  expect(namesOf(FORMAT, 'a.p0', { agents: ['a'] })).toBe('a.p0')
})

it('a run does not name the file without a prefix as its leftover', () => {
  expect(jobLeaves('[a]\nrw=write\ndirectory=/mnt\nfilename_format=sub/data', {})).toEqual(['files in /mnt'])
})
