/** Says which other causes of an iteration follow from its slow or failing hosts and endpoints. Pure. */

import { type Cause, type causeOf, rowOf, type StageSummary } from '../../../criteria/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import { groupsOf } from './load-iterations.ts'

type CauseCode = Parameters<typeof causeOf>[0]

const FAILING: readonly string[] = ['HOST_FAILED', 'ENDPOINT_FAILED', 'PATH_FAILED'] satisfies CauseCode[]
const SLOW: readonly string[] = ['SLOW_AGENT', 'SLOW_AGENT_LATENCY', 'SLOW_ENDPOINT', 'SLOW_PATH'] satisfies CauseCode[]

/** An operation that took this long may have been part of a pause, µs. */
const LONG_US = 1_000_000

/** Tells whether a cause blames a slow or failing host, endpoint, or path between the two. */
export function namesCulprit({ code }: Cause): boolean {
  return FAILING.includes(code) || SLOW.includes(code)
}

export function isFailingHost({ code }: Cause): boolean {
  return code === 'HOST_FAILED'
}

/**
 * Returns the causes that blame a slow or failing host, endpoint or path, with only the first of those that have the same code and culprit.
 */
export function culpritsAmong(causes: readonly Cause[]): Cause[] {
  const subjectOf = ({ code, agents, values }: Cause): string => `${code} ${agents} ${values.endpoint}`
  return groupsOf(causes.filter(namesCulprit), subjectOf).map(([first]) => first)
}

/**
 * Returns which kind of symptom a cause is, if a slow or failing host or endpoint could explain it, and null otherwise. `backlog`: a fixed
 * rate fell behind.
 */
export function roleOf(cause: Cause, stage: StageSummary): 'count_of_errors' | 'errors' | 'wait' | 'backlog' | null {
  switch (cause.code as CauseCode) {
    case 'OPERATIONS_FAILED':
    case 'ERROR_SHARE_EXCEEDED':
      return 'count_of_errors'
    case 'STILL_FAILING':
    case 'RETRIED':
    case 'RETRIED_WHEN_BUSY':
      return stage.causes.some(({ code }) => FAILING.includes(code)) || stage.failures.length > 0 ? 'errors' : null
    case 'AGENT_FAILED':
    case 'STAGE_FAILED':
      return stage.agents.every(hasOnlyFailedForErrors) && stage.failures.length > 0 ? 'errors' : null
    case 'PAUSE_UNSURE':
    case 'MORE_PAUSES':
    case 'MORE_OUTAGES':
      return 'wait'
  }

  const tells = rowOf(cause.code)?.tells
  if (tells === 'pause') return 'wait'
  return tells === 'slow' && !namesCulprit(cause) ? 'backlog' : null
}

function hasOnlyFailedForErrors({ status, code, ops }: StageSummary['agents'][number]): boolean {
  const hasOnlyErrors = ops.length > 0 && ops.every(({ count, errors }) => count === 0 && errors > 0)
  return status === 'ok' || code === 'TOO_MANY_ERRORS' || code === 'CORRUPT' || hasOnlyErrors
}

/**
 * Tells whether all failed operations of an iteration were those of the failing hosts, endpoints and paths in `culprits`. Nothing explains
 * wrong data.
 */
export function explainsErrors(culprits: readonly Cause[], stage: StageSummary): boolean {
  if (stage.failures.some(({ hasWrongData }) => hasWrongData)) return false

  const failing = culprits.filter(({ code }) => FAILING.includes(code))
  return stage.agents.every(({ name, ops, endpoints = [] }) => {
    const guilty = endpoints.filter(({ uri }) => isGuilty(failing, name, uri))
    return isGuilty(failing, name) || sum(ops, ({ errors }) => errors) <= sum(guilty, ({ errors }) => errors)
  })
}

/** Tells whether all operations of an iteration that took a second or more were those of the hosts, endpoints and paths in `culprits`. */
export function explainsWaits(culprits: readonly Cause[], stage: StageSummary): boolean {
  const isQuick = ({ maxUs = 0 }: { readonly maxUs?: number | undefined }): boolean => maxUs < LONG_US

  return stage.agents.every(({ name, ops, endpoints }) => {
    if (isGuilty(culprits, name)) return true
    if (endpoints === undefined) return ops.every(isQuick)
    return endpoints.every((one) => isQuick(one) || isGuilty(culprits, name, one.uri))
  })
}

/** Without `endpoint`: whether the whole host is a culprit. */
function isGuilty(culprits: readonly Cause[], agent: string, endpoint?: string): boolean {
  return culprits.some(
    ({ agents, values }) => values.endpoint === endpoint && (agents.length === 0 || agents.includes(agent)),
  )
}
