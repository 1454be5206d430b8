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

export function newSubmission(env: NodeJS.ProcessEnv): string {
  const parent = FORM.exec(env.TRACEPARENT?.trim() ?? '')
  return parent === null ? randomUUID() : `${randomUUID()}@${parent[0]}`
}

/** The submitter's, else that of this node; null if neither has a valid one. */
export function traceParentOf(submission: string, env: NodeJS.ProcessEnv): TraceParent | null {
  const match = FORM.exec(submission.split('@')[1] ?? env.TRACEPARENT?.trim() ?? '')
  if (match === null) return null
  const [, traceId = '', spanId = '', flags = ''] = match
  return { traceId, spanId, isSampled: Number.parseInt(flags, 16) % 2 === 1 }
}
