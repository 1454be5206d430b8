/** Every failed operation has a class. Today's errors get it from their store, and those of older results from their words. */

import { expect, it } from 'vitest'
import { ErrorCounter, joinFailures } from '../../src/io/lanes/counters/error-counts.ts'
import { answerError, transportError } from '../../src/io/stores/http/faults.ts'
import { ObjectRef } from '../../src/io/stores/types.ts'
import { classOfOldText } from '../../src/results/folder/migrations/failures.ts'
import type { ErrorClass } from '../../src/shared/io-errors.ts'
import { causeCodeOf, classOf, describeReason, IoError, isFull } from '../../src/shared/io-errors.ts'

const system = (code: string): Error => Object.assign(new Error(`${code}: it failed`), { code })
const answer = (status: number, code: string): IoError =>
  answerError({ status, headers: {}, text: `<Error><Code>${code}</Code></Error>` }, (text) => text)

const CASES: readonly (readonly [ErrorClass, Error])[] = [
  ['busy', answer(429, 'TooManyRequests')],
  ['busy', answer(503, 'ServerBusy')],
  ['busy', answer(400, 'SlowDown')],
  ['denied', answer(403, 'InvalidAccessKeyId')],
  ['denied', system('EROFS')],
  ['missing', answer(404, 'NoSuchKey')],
  ['missing', answer(404, 'NoSuchBucket')],
  ['missing', system('ENOENT')],
  ['unreachable', transportError(system('ECONNREFUSED'))],
  ['unreachable', transportError(system('ENOTFOUND'))],
  ['unreachable', transportError(system('CERT_HAS_EXPIRED'))],
  ['unreachable', system('ESTALE')],
  ['unreachable', system('ENOTCONN')],
  ['no_answer', transportError(system('ECONNRESET'))],
  ['no_answer', transportError(system('ETIMEDOUT'))],
  ['no_answer', answer(504, 'GatewayTimeout')],
  ['no_answer', new IoError('TIMED_OUT', 'took 20 ms, the limit is 10 ms')],
  ['wrong_data', new IoError('CORRUPT', 'byte 503 is not what was written')],
  ['other', answer(500, 'InternalError')],
  ['other', system('EIO')],
  ['other', system('ENOSPC')],
]

it.each(CASES)('%s: %s', (expected, error) => {
  expect(classOf(error)).toBe(expected)
  expect(classOf(new IoError('NOT_WRITABLE', 'reworded', { cause: error }))).toBe(expected)
  expect(classOfOldText(describeReason(error))).toBe(expected)
})

it('words have no effect on the class', () => {
  expect(['EAGAIN', 'EBUSY'].map((code) => classOf(system(code)))).toEqual(['busy', 'busy'])
  expect(classOf(new Error('busy: 503 SlowDown, timed out'))).toBe('other')
})

it('a full bucket is known by its code', () => {
  const errors = [answer(507, 'Full'), answer(403, 'QuotaExceeded'), answer(403, 'AccessDenied')]
  expect(errors.map((error) => isFull(causeCodeOf(error)))).toEqual([true, true, false])
})

it('errors with one code keep their classes apart, and many other errors hide no rare class', () => {
  const counter = new ErrorCounter(() => {})
  const add = (error: Error): void => counter.add('get', error, { describe: () => 'a.dat' }, new ObjectRef())
  for (let at = 0; at < 200; at++) add(system(`E${at % 100}`))
  for (const code of ['ECONNREFUSED', 'ECONNRESET']) add(transportError(system(code)))
  add(new IoError('CORRUPT', 'odd'))
  expect(joinFailures([counter.totals()]).filter((one) => one.class !== 'other')).toMatchObject([
    { class: 'unreachable', count: 1 },
    { class: 'no_answer', count: 1 },
    { class: 'wrong_data', count: 1, object: 'a.dat' },
  ])
})

it('an SMB server that is away gets plain words', () => {
  expect(describeReason(system('EHOSTDOWN'))).toBe('the server is down or cannot be reached (EHOSTDOWN)')
})
