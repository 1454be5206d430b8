/**
 * The span of a CI job, as W3C Trace Context writes it. It travels in the ID of a submission, so it reaches all members of the plan,
 * whoever has started them.
 */

import { randomUUID } from 'node:crypto'

export interface TraceParent {
  readonly traceId: string
  readonly spanId: string
  readonly isSampled: boolean
}

/** Version, trace, span, flags. Versions after 00 may have more fields. */
const FORM = /^(?!ff|00.{54})[0-9a-f]{2}-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(?=-|$)/

/** Returns a new, random ID for the submission of a plan. A valid TRACEPARENT in `env` is appended after an `@`. */
export function newSubmissionId(env: NodeJS.ProcessEnv): string {
  const parent = FORM.exec(env.TRACEPARENT?.trim() ?? '')
  return parent === null ? randomUUID() : `${randomUUID()}@${parent[0]}`
}

/**
 * Returns the parent span for a plan's trace: the one after the `@` in the submission's ID, or, without an `@`, the one in this node's
 * TRACEPARENT. Null if it is missing or invalid.
 */
export function traceParentOf(submission: string, env: NodeJS.ProcessEnv): TraceParent | null {
  const match = FORM.exec(submission.split('@')[1] ?? env.TRACEPARENT?.trim() ?? '')
  if (match === null) return null
  const [, traceId = '', spanId = '', flags = ''] = match
  return { traceId, spanId, isSampled: Number.parseInt(flags, 16) % 2 === 1 }
}
