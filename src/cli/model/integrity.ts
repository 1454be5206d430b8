/** Integrity in summary.json, and its sentences. Pure. */

import { z } from 'zod'
import type { Integrity } from '../../io/mod.ts'
import { plural } from '../shared/format.ts'
import { tenths } from './pause-fields.ts'

const text = z.string().max(100_000)
const number = z.number()

const exampleSchema = z.object({
  kind: z.enum(['lost', 'corrupt', 'stale']),
  object: text,
  offset: number,
  expected: number,
  found: number.nullable(),
  detail: text,
  writer: text,
  /** ISO 8601, by the writer's clock. Unless `isTimeExact`, it was at this time or before. */
  acknowledgedAt: text,
  isTimeExact: z.boolean(),
})

const integritySchema = z.object({
  acknowledged: number,
  unknown: number,
  lost: number,
  corrupt: number,
  stale: number,
  staleMsMax: number,
  unchecked: number,
  reason: text,
  examples: z.array(exampleSchema),
  /** Writers that didn't finish, and up to when their writes were checked: ISO 8601; null if nothing was heard of them. */
  unfinished: z.array(z.object({ writer: text, until: text.nullable() })),
})

export type IntegritySummary = z.infer<typeof integritySchema>

/** Fields of an entry in `stages`. */
export const integrityFields = {
  integrity: integritySchema
    .optional()
    .describe('in the audit of an integrity stage; see [failover tests](failover.md)'),
}

export function integritySummaryOf({ examples, unfinished, ...counts }: Integrity): IntegritySummary {
  const iso = (ms: number): string => new Date(ms).toISOString()
  return {
    ...counts,
    examples: examples.map((one) => ({ ...one, acknowledgedAt: iso(one.acknowledgedAt) })),
    unfinished: unfinished.map(({ writer, until }) => ({ writer, until: until === 0 ? null : iso(until) })),
  }
}

/** "1,204,311 acknowledged writes: none lost, none corrupt". */
export function describeAudit({ acknowledged, lost, corrupt, unchecked }: IntegritySummary): string {
  const objects = (count: number): string => (count === 0 ? 'none' : plural(count, 'object'))
  const writes = plural(acknowledged, 'acknowledged write')
  if (unchecked === 0) return `${writes}: ${objects(lost)} lost, ${objects(corrupt)} corrupt`
  return `${writes}: ${objects(unchecked)} could not be checked; of the others, ${objects(lost)} lost, ${objects(corrupt)} corrupt`
}

interface Iteration {
  readonly integrity?: IntegritySummary | undefined
  readonly longestPauseMs: number
  readonly pauses: readonly { readonly isOpen: boolean }[]
}

/** The answer of an integrity stage in one line, from all its iterations. Empty for other stages. */
export function integrityLine(iterations: readonly Iteration[]): string {
  const [first, ...later] = iterations.flatMap(({ integrity }) => integrity ?? [])
  if (first === undefined) return ''
  const all = { ...first }
  for (const one of later) {
    for (const key of ['acknowledged', 'lost', 'corrupt', 'stale', 'unchecked'] as const) all[key] += one[key]
    all.staleMsMax = Math.max(all.staleMsMax, one.staleMsMax)
  }
  const seconds = Number((all.staleMsMax / 1000).toFixed(2))
  const stale = all.stale === 0 ? 'no stale read' : `${plural(all.stale, 'stale read')} for up to ${seconds} s`
  const longest = Math.max(...iterations.map(({ longestPauseMs }) => longestPauseMs))
  const atLeast = iterations.some(({ pauses }) => pauses.some(({ isOpen }) => isOpen)) ? 'at least ' : ''
  return `${describeAudit(all)}, ${stale}. ${longest === 0 ? 'No pause' : `Longest pause ${atLeast}${tenths(longest)} s`}.`
}

/** One finding, with all that a vendor needs to look for it in logs. */
export function describeFinding(example: IntegritySummary['examples'][number]): string {
  const { object, offset, expected, detail, writer, acknowledgedAt, isTimeExact } = example
  const written = `written by ${writer} and acknowledged ${isTimeExact ? 'at' : 'no later than'} ${acknowledgedAt}`
  return `${object} at offset ${offset}: expected version ${expected}, ${written}; found ${detail}`
}
