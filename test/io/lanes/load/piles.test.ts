/** Which names the lanes get from piles, and which folders those of a cleanup get. */

import { expect, it } from 'vitest'
import { LaneFolders } from '../../../../src/io/kinds/cleanup/lane-folders.ts'
import { Piles } from '../../../../src/io/lanes/load/piles.ts'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at)

function lanesOn(items: number, count: number, shuffle = -1): Piles[] {
  const counts = new Int32Array(count)
  return upTo(count).map((index) => new Piles(counts, { index, count }, items, shuffle))
}

it.for([
  { sizes: [30, 30, 30, 30], lanes: 4, busy: 4 },
  { sizes: [30, 30, 30, 30], lanes: 3, busy: 3 },
  { sizes: [30, 30, 30, 30], lanes: 8, busy: 4 },
  { sizes: [5, 40, 12, 33, 30], lanes: 3, busy: 3 },
])('$lanes equally fast lanes always work in $busy of the folders $sizes', ({ sizes, lanes, busy }) => {
  const folderOf = sizes.flatMap((size, folder) => upTo(size).map(() => folder))
  const all = lanesOn(folderOf.length, lanes)

  for (const _ of upTo(folderOf.length / lanes))
    expect(new Set(all.map((lane) => folderOf[lane.take()])).size).toBe(busy)
})

it.for([3, 101])('a lane that works alone takes each of %i names once, and their owners know it', (items) => {
  const all = lanesOn(items, 7, 42)
  const taken: number[] = []

  for (const _ of upTo(items)) {
    taken.push((all[5] as Piles).take())
    expect(all.flatMap((lane) => [...lane.takenFromOwn()]).sort()).toEqual(taken.toSorted())
  }
  expect(taken.toSorted((a, b) => a - b)).toEqual(upTo(items))
})

it('the lanes of a cleanup spread evenly, and then help in the folders that are left', () => {
  const folders = new LaneFolders()
  folders.add('a/')
  folders.add('b/')
  const lanes = upTo(4).map(() => Iterator.from(folders.forOneLane()))

  expect(lanes.map((lane) => lane.next().value)).toEqual(['b/', 'a/', 'b/', 'a/'])
  expect(lanes[0]?.toArray()).toEqual(['a/'])
  expect(lanes[1]?.toArray()).toEqual([])
})
