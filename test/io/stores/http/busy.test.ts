import { expect, it } from 'vitest'
import { answerError, isPassing } from '../../../../src/io/stores/http/faults.ts'
import { Busy } from '../../../../src/io/stores/http/persistence.ts'
import { classOf } from '../../../../src/shared/io-errors.ts'

it.each([
  [503, 'SlowDown', true],
  [400, 'ThrottlingException', true],
  [500, 'OperationTimedOut', true],
  [403, 'rateLimitExceeded', true],
  [400, 'InvalidRequest', false],
  [403, 'AccessDenied', false],
])('%i %s means the same to workloads, prepares and results', (status, code, isBusy) => {
  const ofGoogle = JSON.stringify({ error: { errors: [{ reason: code }] } })
  const text = code === 'rateLimitExceeded' ? ofGoogle : `<Error><Code>${code}</Code></Error>`
  const answer = { status, headers: {}, text }
  const error = answerError(answer, (words) => words)

  expect([isPassing(answer, code), error instanceof Busy, classOf(error) === 'busy']).toEqual([isBusy, isBusy, isBusy])
})
