/** A body that is compared in place must get the same outcome as one that is collected, however it is divided. */

import { expect, it } from 'vitest'
import { ContentPools, contentKey } from '../../../../src/io/contents/content.ts'
import { Comparison } from '../../../../src/io/lanes/compare-contents.ts'
import { ChunkCheck } from '../../../../src/io/stores/http/chunk-check.ts'
import { Operation } from '../../../../src/io/stores/operation.ts'
import type { Verify } from '../../../../src/io/stores/types.ts'
import { messageOf } from '../../../../src/shared/io-errors.ts'
import { UNKNOWN_VARIANT } from '../../../../src/work/contents/variants.ts'
import type { DataSpec } from '../../../../src/work/types.ts'

const BASE = 's3://bucket/'
const CHUNK = 64 * 1024
const SIZE = 3 * CHUNK + 9000
const RANDOM = { fill: 'random' } as const
const pools = new ContentPools()

function written(form: DataSpec, variant: number, base = BASE): Buffer {
  return Buffer.from(pools.for(form).open(contentKey(base, 'object'), SIZE, variant).slice(0, SIZE))
}

/** Returns 'right' or the error's message, and how many bytes were collected. */
function read(form: DataSpec, body: Buffer, offset: number, pieceBytes: number, isInPlace: boolean) {
  const op = Object.assign(new Operation(), { store: { base: BASE }, forms: [form], variant: UNKNOWN_VARIANT })
  op.ref.name('', 'object')
  const { verify } = new Comparison(op, pools)
  let collected = 0
  const counting: Verify = (at, data) => {
    collected += data.length
    verify(at, data)
  }
  const check = new ChunkCheck(Buffer.alloc(CHUNK), offset, Object.assign(counting, isInPlace ? verify : {}))
  try {
    for (let at = offset; at < body.length; at += pieceBytes) check.add(body.subarray(at, at + pieceBytes))
    check.end()
    return { outcome: 'right', collected }
  } catch (error) {
    return { outcome: messageOf(error), collected }
  }
}

const CASES = [
  { ...RANDOM, dedupFactor: 1, compressFactor: 1 },
  { ...RANDOM, dedupFactor: 3, compressFactor: 2 },
].flatMap((form) => [0, 5001].flatMap((offset) => [1448, 16_384, SIZE].map((piece) => ({ form, offset, piece }))))

it.each(CASES)('$form from $offset, in pieces of $piece', ({ form, offset, piece }) => {
  const outcomeOf = (body: Buffer): string => {
    const { outcome } = read(form, body, offset, piece, true)
    expect(outcome).toBe(read(form, body, offset, piece, false).outcome)
    return outcome
  }

  for (const body of [written(form, 0), written(form, 77), written(form, 0, 's3://gateway:9000/bucket/')])
    expect(outcomeOf(body)).toBe('right')

  for (const at of [offset + 8191, offset + 8192, 40_000, offset + CHUNK - 1, 2 * CHUNK + 30_000, SIZE - 1]) {
    const body = written(form, 77)
    body[at] = (body[at] as number) ^ 0xff
    expect(outcomeOf(body)).toBe(`byte ${at} is not what was written`)
  }

  const torn = Buffer.concat([written(form, 77).subarray(0, 32_768), written(form, 78).subarray(32_768)])
  expect(outcomeOf(torn)).not.toBe('right')
})

it('collects none of a large body that is right', () => {
  const form = { ...RANDOM, dedupFactor: 1, compressFactor: 1 }
  expect(read(form, written(form, 77), 0, 1448, true)).toEqual({ outcome: 'right', collected: 0 })
})
