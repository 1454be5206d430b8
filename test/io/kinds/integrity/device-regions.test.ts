import { expect, it } from 'vitest'
import { byteOffsetOf, regionOf, regionOfWriter } from '../../../../src/io/kinds/integrity/device-regions.ts'
import { LaneRecord } from '../../../../src/work/kinds/integrity/ledger.ts'

const whole = { offset: 1536, bytes: 3_000_000 }

it.each([
  [1, 8192],
  [7, 8192],
  [1000, 8192],
  [1000, 4608],
])('no two objects overlap or leave the part of the device, with %i of %i bytes wanted', (wanted, size) => {
  // An agent is lost after the first load.
  const places = [3, 2].flatMap((count, load) =>
    Array.from({ length: count }, (_, index) => {
      const work = { size, objects: wanted, concurrency: 6 }
      const { region, objects } = regionOf(work, whole, { index: load, count: 2 }, { index, count })
      expect(objects).toBe(wanted < 1000 ? wanted : count === 3 ? 30 : 45)
      return Array.from({ length: region.lanes }, (_, lane) => {
        const record = LaneRecord.empty('host.example.1', lane, Math.ceil((2 * objects) / region.lanes))
        while (record.steps < record.slots) record.acknowledge(0)
        return record.objects().map(({ name }) => byteOffsetOf(region, name))
      })
    }).flat(2),
  )
  const sorted = places.toSorted((a, b) => a - b)
  const ends = [whole.offset, ...sorted.map((place) => place + size)]
  expect([...sorted, whole.offset + whole.bytes].filter((place, at) => place < (ends[at] ?? 0))).toEqual([])
  expect(places.filter((place) => place % 4096 !== 0)).toEqual([])
})

it('later writers of an agent get the gaps between its objects, as far as they fit', () => {
  const region = { offset: 4096, stride: 3 * 8192, lanes: 4 }
  const offsets = [0, 1, 2, 3].map((number) => regionOfWriter(region, 4608, number)?.offset)
  expect(offsets).toEqual([4096, 4096 + 8192, 4096 + 2 * 8192, undefined])
})

it('says how much room the objects need', () => {
  const portion = { index: 0, count: 2 }
  const cut = () => regionOf({ size: 8192, objects: 9, concurrency: 4 }, { offset: 0, bytes: 65_536 }, portion, portion)
  expect(cut).toThrow('each agent needs 32768 bytes in each run, which makes 131072')
})
