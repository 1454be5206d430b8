import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Packer, Unpacker } from '../../../src/shared/system/differences.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const wire = (packed: unknown): unknown => JSON.parse(JSON.stringify(packed))

it('every value arrives as it was, whichever came before it', () => {
  const values = [{ a: [] }, { a: [1, [2]] }, { a: [1, [3, 4], 5], b: null }, { a: { 0: 1 }, b: {} }, { a: [0] }, {}]
  for (const first of values) {
    const [packer, unpacker] = [new Packer(), new Unpacker()]
    for (const value of [first, ...values]) expect(unpacker.unpack(wire(packer.pack('k', value)))).toEqual(value)
  }
})

it('a small change of a large value is small', () => {
  const packer = new Packer()
  const value = (steps: number) => ({ steps, list: Array.from({ length: 3000 }, (_, at) => [at, at]) })
  packer.pack('k', value(1))
  expect(packer.pack('k', value(2))).toEqual({ key: 'k', base: 1, changes: { steps: [2] } })
})

it('a reader that missed a whole value gets nothing wrong, and is right again with the next one', () => {
  const [packer, unpacker] = [new Packer(), new Unpacker()]
  const heard = [0, 1, 2, 3, 4].map((count) => {
    const packed = packer.pack('k', { count, half: count >> 1 })
    vi.advanceTimersByTime(300)
    return count === 2 ? 'lost' : unpacker.unpack(wire(packed))
  })
  expect(heard).toEqual([{ count: 0, half: 0 }, { count: 1, half: 0 }, 'lost', undefined, { count: 4, half: 2 }])
})

it.each([{ list: { 9999999: [1] } }, { list: { length: [1e9] } }, { other: { a: [1] } }, 7])(
  'refuses the changes %j',
  (changes) => {
    const unpacker = new Unpacker()
    unpacker.unpack({ key: 'k', base: 1, whole: { list: [] } })
    expect(unpacker.unpack({ key: 'k', base: 1, changes })).toBeUndefined()
  },
)
