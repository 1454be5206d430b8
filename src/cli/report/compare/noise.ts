/** How much equal runs vary, estimated from the iterations of two runs, or from what their agents logged every second. Pure. */

import { transferOf } from '../../../io/mod.ts'
import type { PerfRow } from '../../results/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { Samples } from '../timeline/stage-samples.ts'

export type Sampled = 'ops' | 'bytes' | 'p50Us' | 'p99Us'

/** Metrics that follow a column of the performance log. */
export const LOGGED: Readonly<Record<string, Sampled>> = {
  ops: 'ops',
  throughput: 'bytes',
  names: 'ops',
  p50: 'p50Us',
  p99: 'p99Us',
  first_byte: 'p50Us',
}

/** Student's t by the degrees of freedom: 1 of 100 equal runs is worse by more. The last one stands for all higher ones. */
const T_OF_ITERATIONS = [31.8, 6.96, 4.54, 3.75, 3.36, 3.14, 3, 2.9, 2.82, 2.76, 2.72, 2.68]

/** Like `noiseOf`, from the values of all iterations of both runs. Null for fewer than four in all. */
export function noiseOfIterations(base: readonly number[], other: readonly number[], change: number): number | null {
  const freedom = base.length + other.length - 2
  if (freedom < 2 || base.length === 0 || other.length === 0) return null
  const squares = [base, other].flatMap((values) =>
    values.map((value) => differenceOf(sum(values) / values.length, value) ** 2),
  )
  const t = T_OF_ITERATIONS[Math.min(freedom, T_OF_ITERATIONS.length) - 1] ?? 0
  return asShare(t * Math.sqrt((sum(squares) / freedom) * (1 / base.length + 1 / other.length)), change)
}

/** What may be 3 times as much may also be a third, which is 67 % less. */
function asShare(logarithm: number, change: number): number {
  return Math.abs(Math.expm1(change < 0 ? -logarithm : logarithm))
}

/** Neighbouring seconds are alike, so they are joined into this many parts at most. */
const PARTS_MAX = 5
/** Student's t for each number of parts. By chance alone, only 1 in 200 equal runs exceeds this limit. */
const T: Readonly<Record<number, number>> = { 3: 9.92, 4: 5.84, 5: 4.6 }

/**
 * The share by which two equal runs may differ in the direction of `change`: 0.04 for 4 %. Null if one is too short to tell.
 * Takes the samples of an operation's stage in both runs.
 */
export function noiseOf(
  [base, other]: readonly [readonly Samples[], readonly Samples[]],
  op: string,
  of: Sampled,
  change: number,
): number | null {
  const logs = [base, other].map((samples) => samples.map(({ rows }) => intervalsOf(rows, op)))
  const count = Math.min(PARTS_MAX, ...logs.flat().map(({ length }) => length))
  const t = T[count]
  if (t === undefined || base.length === 0 || other.length === 0) return null
  const [before = [], after = []] = logs.map((log) => partsOf(log, count, of))
  // Parts are compared with the same part of the other run: all runs may start slowly.
  const differences = before.map((value, at) => differenceOf(value, after[at] ?? 0))
  const spread = t * deviationOf(differences)
  // A rate is the mean of its parts. The p99 of a run may come from a single part.
  const noise = of === 'ops' || of === 'bytes' ? spread / Math.sqrt(count) : spread
  return asShare(noise, change)
}

/** From -2 to 2. Like the logarithm of their ratio, but one of them may be 0. */
function differenceOf(a: number, b: number): number {
  return a + b === 0 ? 0 : (2 * (b - a)) / (a + b)
}

function deviationOf(values: readonly number[]): number {
  const mean = sum(values) / values.length
  return Math.sqrt(sum(values.map((value) => (value - mean) ** 2)) / (values.length - 1))
}

type Interval = Readonly<Record<Sampled | 'seconds', number>>

/** After the warm-up. */
function intervalsOf(rows: readonly PerfRow[], op: string): Interval[] {
  const group = transferOf(op) ?? 'meta'
  const isLogged = rows.some((row) => row[group].ops > 0)
  return rows.flatMap((row, at) => {
    const { ops, bytes, p50Us, p99Us } = isLogged ? row[group] : row
    return row.warm ? [] : [{ seconds: row.second - (rows[at - 1]?.second ?? 0), ops, bytes, p50Us, p99Us }]
  })
}

/** A figure in consecutive parts of a stage, all agents together. */
function partsOf(logs: readonly (readonly Interval[])[], count: number, of: Sampled): number[] {
  return Array.from({ length: count }, (_, at) => {
    const parts = logs.map((log) => {
      const [from, to] = [at, at + 1].map((part) => Math.floor((log.length * part) / count))
      return log.slice(from, to)
    })
    if (of === 'p50Us' || of === 'p99Us') return Math.max(...parts.flat().map((one) => one[of]))
    return sum(parts.map((part) => sum(part.map((one) => one[of])) / sum(part.map(({ seconds }) => seconds))))
  })
}
