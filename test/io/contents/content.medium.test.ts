import { createHash } from 'node:crypto'
import { constants, crc32, deflateSync, zstdCompressSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { ContentPool, contentKey, fillPages } from '../../../src/io/contents/content.ts'
import { nativeFill } from '../../../src/io/system/native.ts'
import { dedupRatio } from '../../../src/work/contents/repeats.ts'
import type { DataSpec } from '../../../src/work/types.ts'
import { RANDOM } from '../helpers.ts'

/** Bytes of an object, as a store would write them. */
function bytesOf(spec: DataSpec, size: number, name = 'a.dat', dir = 'file:///d/'): Buffer {
  const content = new ContentPool(spec).open(contentKey(dir, name))
  const chunks: Buffer[] = []
  for (let at = 0; at < size; at += 1 << 20) {
    chunks.push(Buffer.from(content.slice(at, Math.min(1 << 20, size - at))))
  }
  return Buffer.concat(chunks)
}

function hashOf(data: Buffer): string {
  return createHash('sha1').update(data).digest('hex')
}

function pagesOf(data: Buffer): Set<string> {
  const pages = new Set<string>()
  for (let at = 0; at < data.length; at += 4096) pages.add(data.toString('latin1', at, at + 4096))
  return pages
}

/** An object of a known size, as a put writes it. */
function written(spec: DataSpec, size: number, variant = 0, fill = nativeFill()): Buffer {
  const into = Buffer.alloc(Math.ceil(size / 4096) * 4096)
  return new ContentPool(spec, fill).open(contentKey('file:///d/', 'a.dat'), size, variant).slice(0, size, into)
}

describe.each([1, 4, 5, 7])('an object of %i bytes', (size) => {
  const pool = new ContentPool(RANDOM)
  const own = contentKey('s3://one:9000/bucket/', 'a.dat')
  const other = contentKey('s3://two:9000/bucket/', 'a.dat')

  it('is right through another gateway, also if its size is unknown, unless a bit is wrong', () => {
    const data = Buffer.from(pool.open(own, size, 5).slice(0, size))
    for (const known of [size, -1]) expect(pool.findWrong(other, 0, data, { size: known })).toBe(-1)

    data[size - 1] = (data[size - 1] ?? 0) ^ 1
    expect(pool.findWrong(other, 0, data, { size })).toBe(size - 1)
  })

  it('is right with the contents of older releases, which depend on its folder', () => {
    const page = Buffer.alloc(4096)
    fillPages(page, { ...own, halvings: 0, variant: 0 }, { copies: 1, filled: 4096 }, 0)
    for (const isFile of [true, false])
      expect(pool.findWrong(own, 0, page.subarray(0, size), { size, isFile })).toBe(-1)
  })
})

describe('rewrites', () => {
  const key = contentKey('file:///d/', 'a.dat')
  const specs = [RANDOM, { ...RANDOM, compressFactor: 64 }, { ...RANDOM, dedupFactor: 3, compressFactor: 3 }]
  const size = 50_003

  it('have other bytes in every sector, for each bit of the variant', () => {
    const variants = [0, ...Array.from({ length: 32 }, (_, bit) => 2 ** bit)]
    const sectors = variants.flatMap((variant) =>
      written(RANDOM, 8192, variant)
        .toString('hex')
        .match(/.{1024}/g),
    )
    expect(new Set(sectors).size).toBe(33 * 16)
  })

  it.each(specs)('are the same from C and JavaScript, and have a known CRC32: %j', (spec) => {
    const data = written(spec, 20 * 4096, 0xdeadbeef)
    expect(written(spec, data.length, 0xdeadbeef, fillPages).equals(data)).toBe(true)
    expect(new ContentPool(spec).open(key, data.length, 0xdeadbeef).crcOfPages(0, data.length, 0)).toBe(crc32(data))
  })

  it.each(specs)('pass in a file in any mix, and in an object only as a whole: %j', (spec) => {
    const pool = new ContentPool(spec)
    const all = [0, 0xdeadbeef, 0xffffffff].map((variant) => written(spec, size, variant))
    const mixed = Buffer.alloc(size).map((_, at) => all[(at + (at >> 2)) % 3]?.[at] ?? 0) as Buffer
    for (const [from, to] of [
      [0, size],
      [4095, 4097],
      [7, 9000],
      [20_001, 20_100],
      [size - 5, size],
    ] as const) {
      for (const known of [-1, size]) {
        expect(pool.findWrong(key, from, mixed.subarray(from, to), { isFile: true, size: known })).toBe(-1)
        for (const data of all) expect(pool.findWrong(key, from, data.subarray(from, to), { size: known })).toBe(-1)
      }
    }
    expect(pool.findWrong(key, 0, mixed)).toBeGreaterThanOrEqual(0)
  })

  it.each([true, false])('hide no flipped bit and no misplaced page (isFile: %s)', (isFile) => {
    const pool = new ContentPool(RANDOM, nativeFill())
    const data = written(RANDOM, size, 0xdeadbeef)
    for (const at of [...Array(64).keys()].flatMap((byte) => [4096 + byte, size - 1 - byte])) {
      for (const bits of [1, 2, 4, 8, 16, 32, 64, 128, 255]) {
        const flipped = Buffer.from(data).fill((data[at] ?? 0) ^ bits, at, at + 1)
        expect(pool.findWrong(key, 0, flipped, { isFile, acceptsOld: false })).toBe(at)
      }
    }
    expect(pool.findWrong(key, 0, Buffer.from(data).copyWithin(4096, 0, 4096), { isFile })).toBe(4096)
    expect(pool.findWrong(contentKey('file:///d/', 'b.dat'), 0, data, { isFile })).toBe(0)
  })
})

describe('dedup_factor', () => {
  it.each([
    [4, 512 << 10, 32],
    [4, 16 << 10, 1],
    [2, 5 << 20, 640],
    [3, 1_000_000, 85],
    [16, 100 * 4096, 7],
  ])('%i gives an object of %i bytes %i different pages', (dedupFactor, size, unique) => {
    const data = written({ ...RANDOM, dedupFactor }, Math.ceil(size / 4096) * 4096)
    expect(pagesOf(data).size).toBe(unique)
    expect(dedupRatio(size, dedupFactor)).toBe(data.length / 4096 / unique)
  })

  it('accepts the blocks of 1 MiB of older releases, and finds a misplaced page', () => {
    const spec = { ...RANDOM, dedupFactor: 4 }
    const [pool, key, size] = [new ContentPool(spec), contentKey('file:///d/', 'a.dat'), 512 << 10]
    const [old, data] = [bytesOf(spec, size), written(spec, size)]
    expect(written(spec, 4 << 20).equals(bytesOf(spec, 4 << 20))).toBe(true)
    for (const isFile of [true, false]) {
      expect([old, data].map((one) => pool.findWrong(key, 0, one, { isFile, size }))).toEqual([-1, -1])
      expect(pool.findWrong(key, 0, Buffer.from(data).copyWithin(4096, 0, 4096), { isFile, size })).toBe(4096)
    }
    written(spec, size, 77).copy(old, 200_001, 200_001, 300_003)
    expect(pool.findWrong(key, 0, old, { isFile: true, size })).toBe(-1)
  })
})

describe('content', () => {
  it('is the same on every agent, and a shorter object is the start of a longer one', () => {
    const long = bytesOf(RANDOM, 5_000_000)
    expect(bytesOf(RANDOM, 5_000_000).equals(long)).toBe(true)
    for (const size of [1, 100, 4096, 5000, 1_048_577]) {
      expect(bytesOf(RANDOM, size).equals(long.subarray(0, size))).toBe(true)
    }
  })

  it('differs between names and folders, in every page', () => {
    const size = 3 << 20
    const all = [bytesOf(RANDOM, size), bytesOf(RANDOM, size, 'b.dat'), bytesOf(RANDOM, size, 'a.dat', 'file:///e/')]
    expect(pagesOf(Buffer.concat(all)).size).toBe((all.length * size) / 4096)
  })

  it('cannot be compressed unless the plan wants it', () => {
    const size = 1 << 20
    expect(deflateSync(bytesOf(RANDOM, size)).length).toBeGreaterThan(size * 0.99)
    const ratio = size / deflateSync(bytesOf({ ...RANDOM, compressFactor: 4 }, size)).length
    expect(ratio).toBeGreaterThan(3.5)
    expect(ratio).toBeLessThan(4.5)
  })

  it.each([
    [2, 2, 1],
    [2, 5, 3],
    [3, 6, 2],
    [1, 6, 6],
  ])(
    'with dedup_factor %i, %i blocks of 1 MiB have %i different ones, as in sai3-bench',
    (dedupFactor, blocks, unique) => {
      const spec = { ...RANDOM, dedupFactor }
      const data = bytesOf(spec, blocks << 20)
      const digests = Array.from({ length: blocks }, (_, at) => hashOf(data.subarray(at << 20, (at + 1) << 20)))
      expect(new Set(digests).size).toBe(unique)
      expect(pagesOf(data).size).toBe(unique * 256)
      // Repeated blocks are too far apart for common compressors.
      expect(deflateSync(data, { level: 1 }).length).toBeGreaterThan(data.length * 0.99)
      const pool = new ContentPool(spec)
      const key = contentKey('file:///d/', 'a.dat')
      expect(Buffer.from(pool.open(key).slice(1 << 19, 1 << 20)).equals(data.subarray(1 << 19, 3 << 19))).toBe(true)
      expect(pool.findWrong(key, 5000, data.subarray(5000))).toBe(-1)
    },
  )

  it('has no parts that repeat, however far apart', () => {
    const size = 64 << 20
    // Like `zstd --long=27`.
    const params = { [constants.ZSTD_c_enableLongDistanceMatching]: 1, [constants.ZSTD_c_windowLog]: 27 }
    const { length } = zstdCompressSync(bytesOf(RANDOM, size), { params })
    expect(length).toBeGreaterThanOrEqual(size)
  })

  it.skipIf(nativeFill() === undefined)('is the same from the C module and from JavaScript', () => {
    const fill = nativeFill()
    const specs = [
      RANDOM,
      { ...RANDOM, dedupFactor: 3 },
      { ...RANDOM, compressFactor: 7 },
      { ...RANDOM, fill: 'zero' } as const,
    ]
    for (const spec of specs) {
      for (const offset of [0, 3 << 20, 5_000_000 & ~4095]) {
        const [ours, other] = [new ContentPool(spec), new ContentPool(spec, fill)].map((pool) =>
          pool.open(contentKey('file:///d/', 'a.dat')).slice(offset, 100_000),
        )
        expect(other?.equals(ours ?? Buffer.alloc(0))).toBe(true)
      }
    }
  })

  it.each([
    RANDOM,
    { ...RANDOM, dedupFactor: 3 },
    { ...RANDOM, compressFactor: 7 },
    { ...RANDOM, fill: 'zero' } as const,
  ])('has a CRC32 that is known without the data: %j', (spec) => {
    const data = bytesOf(spec, 5 << 20)
    const content = new ContentPool(spec).open(contentKey('file:///d/', 'a.dat'))
    expect(content.crcOfPages(0, data.length, 0)).toBe(crc32(data))
    const middle = data.subarray(3 << 19, 7 << 19)
    expect(content.crcOfPages(3 << 19, middle.length, crc32('before'))).toBe(crc32(middle, crc32('before')))
    expect(content.crcOfPages(0, 0, 5)).toBe(5)
  })

  it('is zeros if the plan wants it', () => {
    expect(bytesOf({ ...RANDOM, fill: 'zero' }, 10_000).every((byte) => byte === 0)).toBe(true)
  })
})

describe('verification', () => {
  const key = contentKey('file:///d/', 'a.dat')
  const size = (2 << 20) + 777
  const verifier = new ContentPool(RANDOM)

  it('accepts what was written, from any offset and through any path', () => {
    const data = bytesOf(RANDOM, size)
    expect(verifier.findWrong(key, 0, data)).toBe(-1)
    expect(verifier.findWrong(key, 4096, data.subarray(4096, 12_288))).toBe(-1)
    expect(verifier.findWrong(key, 1000, data.subarray(1000, 20_000))).toBe(-1)
    expect(verifier.findWrong(key, 10, data.subarray(10, 30))).toBe(-1)
    expect(verifier.findWrong(contentKey('file:///mounted/elsewhere/', 'a.dat'), 0, data)).toBe(-1)
    expect(verifier.findWrong(key, 0, data.subarray(0, 5))).toBe(-1)
  })

  it.each([RANDOM, { ...RANDOM, compressFactor: 4 }])('accepts blocks from two paths only in a file: %j', (spec) => {
    const pool = new ContentPool(spec)
    const data = bytesOf(spec, 20_000)
    bytesOf(spec, 20_000, 'a.dat', 'direct:///d/').copy(data, 1001, 1001, 9003)
    expect([pool.findWrong(key, 0, data, { isFile: true }), pool.findWrong(key, 0, data) > 0]).toEqual([-1, true])
    for (const at of [16, 20, 1100, 4096, 4100, 5000, 19_990, 19_999]) {
      const flipped = Buffer.from(data).fill((data[at] ?? 0) ^ 1, at, at + 1)
      expect(pool.findWrong(key, 0, flipped, { isFile: true })).toBe(at)
    }
    bytesOf(spec, 20_000, 'b.dat').copy(data, 4096, 4096, 8192)
    expect(pool.findWrong(key, 0, data, { isFile: true })).toBe(4096)
  })

  it('accepts the older format of existing data sets', () => {
    const start = 'Ss5YpsNfPmRD/MVpti7967ZssQ4/ll0U19d9Z/iSH+Y38p8iLsnr6RwgJ4ZNwfnNEJAriv9JSWAqatbt'
    const [page, next] = [start, 'Pp8SWFlTIfAZT6r73yR6RcKMxx6x/Qxxs1gKvLwxrETRIrlReYBzsg=='].map((text) =>
      Buffer.from(text, 'base64'),
    )
    if (page === undefined || next === undefined) throw new TypeError('No data')
    expect(verifier.findWrong(key, 600 * 4096, page)).toBe(-1)
    expect(verifier.findWrong(key, 600 * 4096 + 4090, next)).toBe(-1)
    expect(
      verifier.findWrong(contentKey('file:///mounted/elsewhere/', 'a.dat'), 600 * 4096, page.subarray(0, 16)),
    ).toBe(-1)
    expect(verifier.findWrong(key, 601 * 4096, page)).toBeGreaterThanOrEqual(0)
  })

  it('finds one flipped bit, a page of another object, a shifted page, another object', () => {
    const cases: [string, (data: Buffer) => Buffer, number][] = [
      ['flipped bit', (data) => Buffer.from(data).fill((data[1_500_000] ?? 0) ^ 1, 1_500_000, 1_500_001), 1_500_000],
      [
        'foreign page',
        (data) => {
          const copy = Buffer.from(data)
          bytesOf(RANDOM, size, 'b.dat').copy(copy, 8192, 8192, 12_288)
          return copy
        },
        8192,
      ],
      [
        'shifted page',
        (data) => {
          const copy = Buffer.from(data)
          data.copy(copy, 8192, 4096, 8192)
          return copy
        },
        8192,
      ],
    ]
    for (const [name, damage, at] of cases) {
      const data = damage(bytesOf(RANDOM, size))
      expect(Math.floor(verifier.findWrong(key, 0, data) / 100), name).toBe(Math.floor(at / 100))
    }
    expect(verifier.findWrong(key, 0, bytesOf(RANDOM, size, 'b.dat'))).toBe(0)
  })
})
