import { expect, it } from 'vitest'
import { loadsOf } from '../../../../src/io/kinds/fio/loads.ts'
import type { FioDocument } from '../../../../src/io/kinds/fio/output.ts'
import { isReported, readJobFile } from '../../../../src/work/kinds/fio/job-file.ts'

/** Each load as "name lanes: sections". `text` has spaces for line breaks. */
function loadsIn(text: string): string[] {
  const sections = readJobFile(`[global] ioengine=io_uring ${text}`.replaceAll(' ', '\n'))
  const jobs = sections.filter(isReported).map(({ name }) => ({ jobname: name }))
  const loads = loadsOf(sections, { jobs } as unknown as FioDocument)
  return loads.map(({ name, lanes, jobs: own }) => `${name} ${lanes}: ${own.map(({ jobname }) => jobname)}`)
}

it.each([
  ['[a] filename=a [b] filename=b size=1g', []],
  ['[a] [b] bs=1m stats=0', []],
  ['[db] iodepth=8 numjobs=2 [scan] bs=1m', ['db 16: db', 'scan 1: scan']],
  ['[a] iodepth=4 [log] rw=write [b] iodepth=4', ['a+b 8: a,b', 'log 1: log']],
  ['[a] [a] rate_iops=5', ['a (load 1) 1: a', 'a (load 2) 1: a']],
])('the sections %s are the loads %j', (text, loads) => {
  expect(loadsIn(text)).toEqual(loads)
})

it('all loads from the ninth on share one row', () => {
  const text = Array.from({ length: 10 }, (_, at) => `[s${at}] bs=${at + 1}k`).join(' ')
  expect(loadsIn(text).slice(7)).toEqual(['s7 1: s7', 'other loads 2: s8,s9'])
})
