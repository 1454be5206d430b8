import { expect, it } from 'vitest'
import { newSubmissionId, traceParentOf } from '../../../src/agent/control/trace-parent.ts'

const [traceId, spanId] = ['1f'.repeat(16), '2e'.repeat(8)]
const ids = `${traceId}-${spanId}`

it("the submitter's span comes before that of the node", () => {
  const node = { TRACEPARENT: `00-${ids}-00` }
  const submission = newSubmissionId({ TRACEPARENT: `01-${ids}-03-later` })
  expect(traceParentOf(submission, node)).toEqual({ traceId, spanId, isSampled: true })
  expect(traceParentOf(newSubmissionId({}), node)).toEqual({ traceId, spanId, isSampled: false })
})

it.each([
  '',
  ids,
  `ff-${ids}-01`,
  `00-${ids}-01-x`,
  `00-${'0'.repeat(32)}-${spanId}-01`,
  `00-${traceId}-${'0'.repeat(16)}-01`,
])('TRACEPARENT "%s" is ignored', (text) => {
  const env = { TRACEPARENT: text }
  expect(traceParentOf(newSubmissionId(env), env)).toBeNull()
})
