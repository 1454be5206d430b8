import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { crc32 } from 'node:zlib'
import { expect, it } from 'vitest'
import { contentsOf, fillContents, wholeVersion } from '../../../../src/io/kinds/integrity/sectors.ts'
import { SECTOR_BYTES } from '../../../../src/work/kinds/integrity/sector.ts'
import { Random } from '../../../../src/work/random.ts'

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

it('an object that a release has stored is whole, and has the bytes with which torn sectors are compared', () => {
  const stored = readFileSync(new URL('released-object.dat', import.meta.url))
  expect(wholeVersion(stored, own)).toBe(7)
  expect(contentsOf(own, 7, SIZE)).toEqual(stored)
  expect(contentsOf(own, 7, SECTOR_BYTES, 2 * SECTOR_BYTES)).toEqual(stored.subarray(2 * SECTOR_BYTES))
})

it.each([
  ['a.0.1.0.dat', '17ed9e59ca7986c1b92c14726aed0d76c6d3667c6d113f668d96c279772a230a'],
  ['büro-7~1.12.345.6.dat', '937eef358c30459d74ae60e9226963dd7fd577c5593c30b3f03208f37c413809'],
])('a large object %s has the released bytes, also in used memory at an odd address', (name, sha256) => {
  const identity = { ...own, name }
  const data = fillContents(Buffer.alloc(2 ** 20 + 1, 0xff).subarray(1), identity, 1_234_567)
  expect([hash('sha256', data), wholeVersion(data, identity)]).toEqual([sha256, 1_234_567])
})

it('an object is not whole if any byte of a line differs, even with a right checksum', () => {
  const lineBytes = contentsOf(own, 7, SIZE).indexOf('\n', 1024) + 1 - 1024
  const versions = Array.from({ length: lineBytes }, (_, at) => {
    const data = contentsOf(own, 7, SIZE)
    data.writeUInt8(data.readUInt8(1024 + at) ^ 1, 1024 + at)
    data.writeUInt32LE(crc32(data.subarray(1024, -4)), SIZE - 4)
    return wholeVersion(data, own)
  })
  expect(new Set(versions)).toEqual(new Set([null]))
})

it('a generator fills memory with its next numbers, and goes on after them', () => {
  const [filling, counting, view] = [new Random(5), new Random(5), new DataView(new ArrayBuffer(16))]
  filling.fill(view, 4, 12)
  const words = [0, 4, 8, 12].map((at) => view.getUint32(at, true))
  expect([...words, filling.next()]).toEqual([0, counting.next(), counting.next(), 0, counting.next()])
})
