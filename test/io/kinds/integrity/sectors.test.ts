import { expect, it } from 'vitest'
import { contentsOf, wholeVersion } from '../../../../src/io/kinds/integrity/sectors.ts'
import { SECTOR_BYTES } from '../../../../src/work/kinds/integrity/data.ts'

const own = { run: '0123456789ab', name: 'a.0.1.0.dat' }
const SIZE = 3 * SECTOR_BYTES

it.each([1, 3, 300])('an object of %d sectors is whole in each version', (sectors) => {
  for (const version of [1, 2, 9_999_999_999]) {
    expect(wholeVersion(contentsOf(own, version, sectors * SECTOR_BYTES), own)).toBe(version)
  }
})

it('an object with a flipped bit in any byte is not whole', () => {
  const versions = Array.from({ length: SIZE }, (_, at) => {
    const data = contentsOf(own, 7, SIZE)
    data.writeUInt8(data.readUInt8(at) ^ (1 << (at % 8)), at)
    return wholeVersion(data, own)
  })
  expect(new Set(versions)).toEqual(new Set([null]))
})

it.each([
  ['version', own, 6, 0],
  ['object', { ...own, name: 'a.0.1.0.dat2' }, 7, 0],
  ['run', { ...own, run: '0123456789ac' }, 7, 0],
  ['offset', own, 7, 9 * SECTOR_BYTES],
])('an object with a sound sector of another %s is not whole', (_, identity, version, shift) => {
  for (let at = 0; at < SIZE; at += SECTOR_BYTES) {
    const data = contentsOf(own, 7, SIZE)
    contentsOf(identity, version, SECTOR_BYTES, at + shift).copy(data, at)
    expect(wholeVersion(data, own)).toBeNull()
  }
})
