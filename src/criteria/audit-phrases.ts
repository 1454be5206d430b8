/** The parts of sentences that say what an audit has found. Pure. */

import { plural } from '../shared/format.ts'

export type LostWrites = {
  lostWrites: number
  lostFrom: string | null
  lostUntil: string | null
  mayHaveLostMore?: true | number | undefined
}
/** The first object of a finding. `acknowledgedBy` takes the place of `acknowledgedAt` if the time is only an upper bound. */
export type Example = Partial<Record<'object' | 'found' | 'writer' | 'acknowledgedAt' | 'acknowledgedBy', string>> &
  Partial<Record<'offset' | 'expected', number>>

/**
 * Says how many writes were lost and when, so that a vendor can find them in logs: " (7 writes, acknowledged between … and …)". Empty if
 * none were lost.
 */
export function describeLostWrites({
  lostWrites = 0,
  lostFrom = null,
  lostUntil,
  mayHaveLostMore,
}: Partial<LostWrites>): string {
  if (lostWrites === 0) return ''
  const times = lostFrom === null ? `no later than ${lostUntil}` : `between ${lostFrom} and ${lostUntil}`
  return ` (${mayHaveLostMore ? 'at least ' : ''}${plural(lostWrites, 'write')}, acknowledged ${lostFrom === lostUntil ? `at ${lostUntil}` : times})`
}

export interface Finding extends Record<'object' | 'detail' | 'writer' | 'acknowledgedAt', string> {
  offset: number
  expected: number
  isTimeExact: boolean
}

/** Turns an audit's finding about one object into the values of a cause, which `describeExample` puts into words. */
export function exampleOf(example: Finding): Example {
  const { object, offset, expected, detail: found, writer, acknowledgedAt, isTimeExact } = example
  return {
    object,
    offset,
    expected,
    found,
    writer,
    [isTimeExact ? 'acknowledgedAt' : 'acknowledgedBy']: acknowledgedAt,
  }
}

/**
 * Describes an object that an audit found wrong: the offset, the expected version, its writer and time, and what was found. Without a
 * writer, it only returns the object's name.
 */
export function describeExample({
  object = '',
  offset,
  expected,
  found,
  writer,
  acknowledgedAt,
  acknowledgedBy,
}: Example): string {
  if (writer === undefined) return object
  const time = acknowledgedAt === undefined ? `no later than ${acknowledgedBy}` : `at ${acknowledgedAt}`
  return `${object} at offset ${offset}: expected version ${expected}, written by ${writer} and acknowledged ${time}; found ${found}`
}

/**
 * Returns the phrase `example` for an audit's sentence: ", such as " and the description of the object. It is empty if the values name no
 * object.
 */
export function suchAs(values: Example): { example: string } {
  return { example: values.object === undefined ? '' : `, such as ${describeExample(values)}` }
}
