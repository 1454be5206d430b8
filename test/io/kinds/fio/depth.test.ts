import { expect, it } from 'vitest'
import { depthOf } from '../../../../src/io/kinds/fio/loads.ts'
import type { FioDocument } from '../../../../src/io/kinds/fio/output.ts'
import { readJobFile } from '../../../../src/work/kinds/fio/job-file.ts'

const document = { jobs: [{ latency_depth: 5 }] } as FioDocument

it.each([
  ['ioengine=libaio direct=1', 64],
  ['ioengine=io_uring', 64],
  ['direct=1', 2],
  ['ioengine=libaio', 2],
  ['ioengine=posixaio direct=1', 2],
  ['ioengine=posixaio direct=1 nrfiles=3', 6],
  ['io_submit_mode=offload', 64],
  ['ioengine=libaio direct=1 latency_target=500', 10],
])('two threads with iodepth=32 and %s have %d operations in flight', (options, depth) => {
  const sections = readJobFile(`[job]\nnumjobs=2\niodepth=32\n${options.replaceAll(' ', '\n')}`)
  expect(depthOf(sections, document)).toBe(depth)
})
