/** Mixed block sizes in `paceline load`. test/fio-judge compares their requests with fio's. */

import { expect, it } from 'vitest'
import { describedOutline } from '../../src/plan/mod.ts'
import { planOf, workingLine } from './translate.ts'

async function measuredIn(line: string) {
  const { stages } = await planOf(line)
  return stages.map((stage) => stage.workFor('agent-1')).flatMap((work) => ('ops' in work ? [work.ops] : []))
}

async function loadOf(line: string) {
  const { stages } = describedOutline(await planOf(line), [{ name: 'agent-1' }])
  return stages.flatMap(({ iterations }) => iterations).find(({ load }) => load)?.load
}

it('the weights of sizes and of operations multiply, and all entries share their lanes', async () => {
  const [ops, ...others] = await measuredIn('/mnt/x randread:80,randwrite:20 --block-size 4k:3,64k:1')

  expect(others).toEqual([])
  expect(ops?.map(({ op, blockBytes, weight, laneGroup }) => [op, blockBytes, weight, laneGroup])).toEqual([
    ['read', 4096, 60, undefined],
    ['read', 65_536, 20, undefined],
    ['write', 4096, 15, undefined],
    ['write', 65_536, 5, undefined],
  ])
})

it('a direction that the flag leaves out has its default size', async () => {
  const stages = await measuredIn('/mnt/x write randread --block-size read=8k:1,read=16k:1')
  expect(stages.map((ops) => ops.map(({ blockBytes }) => blockBytes))).toEqual([[2 ** 20], [8192, 16_384]])
})

it('a list without weights stays a sweep', async () => {
  const stages = await measuredIn('/mnt/x randread --block-size 4k,64k')
  expect(stages.map((ops) => ops.map(({ blockBytes }) => blockBytes))).toEqual([[4096], [65_536]])
})

it('mixes of the same sizes with other weights are different loads', async () => {
  const small = await loadOf('/mnt/x randread --block-size 4k:70,64k:30')

  expect(small?.block_shares).toBe('4KiB:70,64KiB:30')
  expect(await loadOf('/mnt/x randread --block-size 64k:3,4k:7')).toEqual(small)
  expect(await loadOf('/mnt/x randread --block-size 4k:30,64k:70')).not.toEqual(small)
  expect(await loadOf('/mnt/x randread --block-size 4k:70,64k:0')).toEqual(await loadOf('/mnt/x randread'))
})

it.each([
  ['read --block-size 4k:70,64k:30', 'read --block-size 4KiB'],
  ['put --block-size 4k:30,64k:70', 'put --block-size 64KiB'],
  ['write randread --block-size 4k:70,64k:30', 'write randread --block-size read=4KiB:70,read=64KiB:30'],
  ['randread --block-size 4k:70,64k:30 --once', 'randread --block-size 4KiB:70,64KiB:30'],
  ['randread --block-size read=8k,write=64k', 'randread --block-size 8KiB'],
  ['randread --block-size 4k:1,1m:1 --size 64k', 'randread --size 1MiB --block-size 4KiB:1,1MiB:1'],
])('%s is refused, and %s is offered', async (line, offered) => {
  expect(await workingLine(`/mnt/x ${line}`)).toBe(`/mnt/x ${offered}`)
})

it('for direct I/O, the offered line joins the sizes that are rounded to the same', async () => {
  expect(await workingLine('direct:///mnt/x randread --block-size 4KB:1,4k:1,8k:1')).toContain('4KiB:2,8KiB:1')
})

it.each([
  ['4k:70,64k', '64KiB has no weight'],
  ['4k/70:64k/30', 'must be a mix such as 4k:70,64k:30'],
  ['4k:1,4KiB:2', 'twice'],
  ['4k:0,8k:0', 'needs a weight above 0'],
  ['read=4k,64k', 'before each size, or before none'],
  [Array.from({ length: 33 }, (_, at) => `${at + 1}k:1`).join(), 'more than 32 sizes'],
])('--block-size %s is refused', async (sizes, words) => {
  await expect(planOf(`/mnt/x randread --block-size ${sizes}`)).rejects.toThrow(words)
})
