import { expect, it } from 'vitest'
import { latenciesOf } from '../../../src/io/engine/meters/gauge.ts'
import { newBoard, newCounts, openBoard } from '../../../src/io/lanes/counters/board.ts'
import { Recorder } from '../../../src/io/lanes/counters/recorder.ts'
import { OPS } from '../../../src/work/operations.ts'
import { BIN_BOUNDS_NS } from '../../../src/work/results/latency-bins.ts'

function lane(counts = newCounts(3)) {
  const board = openBoard({ board: newBoard(3), counts }, 3)
  return { board, recorder: new Recorder(board, 3) }
}

it('latencies on both sides of each bound are in neighbouring bins', () => {
  for (const [first, bound] of BIN_BOUNDS_NS.entries()) {
    const { board, recorder } = lane()
    for (const ns of [bound - 1, bound, bound]) recorder.success(OPS.indexOf('stat'), 0, ns)
    expect(latenciesOf([board])).toEqual([{ op: 'stat', totalNs: 3 * bound - 1, first, counts: [1, 2] }])
  }
})

it('bins add up lanes, threads and sizes, without failures and the warm-up', () => {
  const shared = newCounts(3)
  const [a, b, c] = [lane(shared), lane(shared), lane()]
  const [get, put] = [OPS.indexOf('get'), OPS.indexOf('put')]
  c.recorder.failure(put, 1)
  a.recorder.warm(get, 1, 5)
  a.recorder.success(get, 1, 10)
  b.recorder.success(get, 2 ** 24, 20)
  c.recorder.success(get, 1, 2000)
  expect(latenciesOf([a.board, b.board, c.board])).toEqual([{ op: 'get', totalNs: 2030, first: 0, counts: [2, 0, 1] }])
})
