import { expect, it } from 'vitest'
import type { StageSummary } from '../../../src/criteria/mod.ts'
import { answerError } from '../../../src/io/stores/http/faults.ts'
import { hasOnlyExpiryFailures } from '../../../src/results/resume/expiry.ts'

const answer = (status: number, code: string) =>
  answerError({ status, headers: {}, text: `<Error><Code>${code}</Code></Error>` }, (text) => text)

const EXPIRED = answer(400, 'ExpiredToken')

it.each([
  ['nothing else', [EXPIRED], 'TOO_MANY_ERRORS', true],
  ['an error of the server', [EXPIRED, answer(500, 'InternalError')], 'TOO_MANY_ERRORS', false],
  ['a lane that hangs', [EXPIRED], 'LANE_LOST', false],
])('judges a stage with an expired token and %s', (_, errors, code, isExcused) => {
  const stage = { failures: [], agents: [{ status: 'failed', code, errors }] } as unknown as StageSummary
  expect(hasOnlyExpiryFailures(stage)).toBe(isExcused)
})
