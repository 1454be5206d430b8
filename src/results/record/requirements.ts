/** What a stage asks of the storage. Each requirement is a row of an acceptance record. Pure. */

import {
  type Check,
  isRequirement,
  type MetricExpectation,
  pathOfLimit,
  type StageOutline,
} from '../../criteria/mod.ts'

export interface Requirement {
  /** The name of its check. */
  readonly name: string
  /** Null for a promise, such as `flock`. */
  readonly limit: MetricExpectation | null
}

/**
 * Returns the limits of a stage and its promises (pass-or-fail claims such as `flock`), one for each row of an acceptance record. `checks`:
 * those of the stage. They add what the outline doesn't list, such as the promises in older folders.
 */
export function requirementsOf(stage: StageOutline, checks: readonly Check[] = []): Requirement[] {
  const limits = new Map<string, Requirement['limit']>()

  for (const name of stage.promises ?? []) limits.set(name, null)
  if (stage.limit !== undefined) {
    limits.set('within_limit', { metric: 'p99', op: null, side: 'below', limit: stage.limit.p99Us })
  }
  for (const limit of stage.limits ?? stage.expect) limits.set(pathOfLimit(limit).join('.'), limit)
  for (const { name } of checks.filter(isRequirement)) {
    if (!limits.has(name)) limits.set(name, null)
  }

  return [...limits].map(([name, limit]) => ({ name, limit }))
}
