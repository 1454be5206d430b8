/** A diagnostic travels once, as a code with values. */

import { inflateSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { causeOf, withCauses } from '../../../src/work/results/causes.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { decodeResult, encodeResult } from '../../../src/work/results/result-codec.ts'
import type { StageResult } from '../../../src/work/types.ts'

const plain = plainResult({ startedAt: 1, endedAt: 2 })
const retried = causeOf('RETRIED', { count: 3 })
const saturated = causeOf('CPU_SATURATED', {})
const result = withCauses(plain, [saturated, retried, null, causeOf('RETRIED', { count: 3 })])
const received = (sent: StageResult): StageResult => decodeResult(encodeResult(sent))

it('sends no sentence, and the receiver makes them from the codes', () => {
  const sent = inflateSync(Buffer.from(encodeResult(result), 'base64')).toString()
  expect(JSON.parse(sent).diagnostics).toEqual([saturated, retried])
  expect(sent).not.toMatch(/warnings|limits|repeated\.|saturated/)
  expect(received(result)).toMatchObject({
    warnings: ['3 failed attempts were repeated. The latencies include this'],
    limits: ['Client CPU was saturated; the storage may be faster than these results'],
  })
  expect(received(plain)).toStrictEqual(plain)
})

it('keeps the code if a value is too long or not a finite number', () => {
  const long = causeOf('SPACE_UNKNOWN', { uri: 'x'.repeat(3000), reason: Number.NaN })
  expect(received(withCauses(plain, [long])).diagnostics).toEqual([
    { code: 'SPACE_UNKNOWN', values: { uri: `${'x'.repeat(999)}…`, reason: 'NaN' } },
  ])
})

it('keeps the limits if there are too many warnings', () => {
  const many = Array.from({ length: 100 }, (_, count) => causeOf('RETRIED', { count }))
  expect(received(withCauses(plain, [...many, saturated])).diagnostics).toEqual([
    ...many.slice(0, 63),
    saturated,
    causeOf('MORE_WARNINGS', { text: 'and 37 more' }),
  ])
})

it('keeps a cause that decides a check, however many warnings came before it', () => {
  const many = Array.from({ length: 100 }, (_, count) => causeOf('RETRIED', { count }))
  const exceeded = causeOf('ERROR_SHARE_EXCEEDED', { percent: 1 })
  expect(received(withCauses(plain, [...many, exceeded])).diagnostics).toContainEqual(exceeded)
})
