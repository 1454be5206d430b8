/** Checks samples that come from another agent. A long stage has thousands, for which a schema takes too long. Pure. */

import type { PerfSample } from './types.ts'

const COUNTS = ['ops', 'bytes', 'errors']
const AMOUNTS = ['second', 'p50Ns', 'p99Ns']
const GROUPS = ['get', 'put', 'meta']
const GROUP_COUNTS = ['ops', 'bytes']
const GROUP_AMOUNTS = ['meanNs', 'p50Ns', 'p90Ns', 'p99Ns']
const SHARES = ['user', 'system', 'iowait']

/** Each field of a sample is within its bounds. Later versions may add others. */
export function isPerfSample(value: unknown): value is PerfSample {
  return (
    isRecord(value) &&
    COUNTS.every((key) => isCount(value[key])) &&
    AMOUNTS.every((key) => isAmount(value[key])) &&
    GROUPS.every((key) => isGroup(value[key])) &&
    typeof value.warm === 'boolean' &&
    (value.cpu === null || isCpu(value.cpu))
  )
}

function isGroup(value: unknown): boolean {
  return (
    isRecord(value) &&
    GROUP_COUNTS.every((key) => isCount(value[key])) &&
    GROUP_AMOUNTS.every((key) => isAmount(value[key]))
  )
}

function isCpu(value: unknown): boolean {
  return isRecord(value) && SHARES.every((key) => isAmount(value[key]) && Number(value[key]) <= 1)
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}

function isAmount(value: unknown): boolean {
  return typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0
}
