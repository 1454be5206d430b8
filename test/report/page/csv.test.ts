import { expect, it } from 'vitest'
import { csvRowsOf } from '../../../src/report/page/csv.ts'

it('a column whose rows have different units becomes a column for each', () => {
  const columns = [{ title: 'phase' }, { title: 'p99', unit: 'us' }, { title: 'neighbour reached' }]
  const rows = [
    { cells: [{ text: 'a' }, { text: '1 ms', value: 1000 }, { text: '-' }] },
    { cells: [{ text: 'b' }, { text: '-' }, { text: '20 ops/s', value: 20, unit: 'ops/s' }] },
    { cells: [{ text: 'c' }, { text: '2 ms', value: 2000 }, { text: '1 GiB/s', value: 1024, unit: 'MiB/s' }] },
  ]
  expect(csvRowsOf({ columns, rows })).toEqual([
    ['phase', 'p99 (us)', 'neighbour reached (ops/s)', 'neighbour reached (MiB/s)'],
    ['a', 1000, null, null],
    ['b', null, 20, null],
    ['c', 2000, null, 1024],
  ])
})
