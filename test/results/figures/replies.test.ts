import { expect, it } from 'vitest'
import { answerError } from '../../../src/io/stores/http/faults.ts'
import { faultOfCredentials } from '../../../src/results/figures/replies.ts'
import { IoError, replyOf } from '../../../src/shared/io-errors.ts'
import { failResult, plainResult } from '../../../src/work/results/result.ts'

const answer = (status: number, code: string) =>
  answerError({ status, headers: {}, text: `<Error><Code>${code}</Code></Error>` }, (text) => text)

const EXPIRED = answer(400, 'ExpiredToken')

it.each([
  ['nothing else', [EXPIRED], 'TOO_MANY_ERRORS', true],
  ['an error of the server', [EXPIRED, answer(500, 'InternalError')], 'TOO_MANY_ERRORS', false],
  ['a denied HEAD', [EXPIRED, answer(403, '')], 'TOO_MANY_ERRORS', true],
  ['a lane that hangs', [EXPIRED], 'LANE_LOST', false],
])('judges a stage with an expired token and %s', (_, errors, code, isExcused) => {
  const failures = errors.map((error) => ({ op: 'get', reason: '', count: 1, ...replyOf(error) }))
  expect(faultOfCredentials([{ result: { status: 'failed', code, failures }, partial: false }])).toEqual(
    isExcused ? { hasExpired: true } : {},
  )
})

it('judges an agent that fails before its first operation by the cause of its error', () => {
  const failedBy = (cause: Error) => {
    const error = new IoError('NOT_REACHABLE', 'Cannot list', { cause })
    return faultOfCredentials([
      { result: failResult(plainResult({ startedAt: 0, endedAt: 0 }), error), partial: false },
    ])
  }
  expect([EXPIRED, answer(401, ''), answer(403, ''), answer(403, 'AccessDenied')].map(failedBy)).toEqual([
    { hasExpired: true },
    { wasRejected: true },
    {},
    {},
  ])
})
