import { expect, it } from 'vitest'
import { keyOf, OutageTracker, WATCHED } from '../../../src/work/results/outages.ts'

it('leaves a shared list alone once it is unshared, because the C module frees that memory', () => {
  const list = { keys: new Int32Array(WATCHED), count: new Int32Array(1) }
  const tracker = new OutageTracker(() => 0)
  tracker.shareList(list)
  tracker.failed('get', keyOf(0, 7), 0, 10)
  tracker.unshareList()
  const before = structuredClone(list)
  tracker.finish(20)
  expect([before.count[0], list]).toEqual([1, before])
})
