/** The data of a meeting on its way there and back. A payload is the label as JSON, a line break, and the data as JSON. */

import { Buffer } from 'node:buffer'
import { barrierLimits, encodedBytes, type ReleaseDecision } from '../../barrier/mod.ts'
import { GroupError } from './errors.ts'
import type { Meeting } from './types.ts'

/** A decision repeats the label beside the data, and must still fit into one message. */
const LABEL_CHARS_MAX = 64 * 1024

/**
 * Encodes a member's label and data as its payload for a meeting. `count` processes share the space in one decision. Throws `BAD_OPTION` or
 * `TOO_LARGE`.
 */
export function payloadOf(data: unknown, label: string | undefined, count: number): string {
  checkSize('label', label?.length ?? 0, LABEL_CHARS_MAX, 'characters')
  const payload = `${JSON.stringify(label ?? null)}\n${jsonOf(data)}`
  checkSize('data', Buffer.byteLength(payload), barrierLimits.payloadCharsMax, 'bytes as JSON')
  const share = Math.floor(barrierLimits.reportsCharsMax / count)
  checkSize('data', encodedBytes(payload), share, `bytes in a message to ${count} members`)
  return payload
}

function checkSize(field: string, size: number, max: number, unit: string): void {
  if (size > max) throw new GroupError('TOO_LARGE', `${field} has ${size} ${unit}, and may have ${max}`)
}

/** Empty for undefined. Refuses values that JSON would silently turn into something else. */
function jsonOf(data: unknown): string {
  const paths = new WeakMap<object, string>()
  const pathOf = (parent: object, key: string): string => {
    const path = paths.get(parent)
    if (path === undefined) return 'data'
    if (Array.isArray(parent)) return `${path}[${key}]`
    return /^[A-Za-z_$][\w$]*$/.test(key) ? `${path}.${key}` : `${path}[${JSON.stringify(key.slice(0, 80))}]`
  }
  function checked(this: Record<string, unknown>, key: string, value: unknown): unknown {
    // `value` has been through `toJSON`, which disguises a Buffer as a plain object.
    const kind = unfitKind(ArrayBuffer.isView(this[key]) ? this[key] : value)
    if (kind !== undefined) {
      const advice = 'Use plain objects, arrays, strings, finite numbers, booleans and null'
      throw new GroupError('BAD_OPTION', `${pathOf(this, key)} is ${kind}, which JSON can't carry. ${advice}`)
    }
    if (typeof value === 'object' && value !== null) paths.set(value, pathOf(this, key))
    return value
  }
  try {
    return JSON.stringify(data, checked) ?? ''
  } catch (error) {
    if (error instanceof GroupError) throw error
    throw new GroupError('BAD_OPTION', `data can't be written as JSON: ${String(error)}`, error)
  }
}

function unfitKind(value: unknown): string | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : `${value}`
  if (typeof value === 'string' || typeof value === 'boolean' || value === undefined || value === null) return undefined
  const kind = Object.prototype.toString.call(value).slice('[object '.length, -1)
  return kind === 'Object' || kind === 'Array' ? undefined : `of type ${kind}`
}

/**
 * Returns the result of a group's `meet` from the decision that released it: each member's data, and who has joined or was lost. Returns
 * (and doesn't throw) the error `OUT_OF_STEP` if the members agreed on no label, or the member `name` came with another one.
 */
export function meetingOf({ group, reports, leader }: ReleaseDecision, name: string): Meeting<unknown> | GroupError {
  const label = group?.meeting?.label ?? null
  if (group?.meeting == null || label === null) {
    return new GroupError('OUT_OF_STEP', 'The members met with different labels')
  }
  const inStep = new Set(group.attended.map((member) => member.name))
  if (!inStep.has(name)) {
    return new GroupError(
      'OUT_OF_STEP',
      `The others met ${label === 'null' ? 'without a label' : `with label ${label}`}`,
    )
  }
  const data = new Map<string, unknown>()
  for (const report of reports) {
    const json = report.payload.slice(label.length + 1)
    if (inStep.has(report.name)) data.set(report.name, json === '' ? undefined : JSON.parse(json))
  }
  // Copies, because the core keeps the decision and the program may change its result.
  const { joined, lost } = group.meeting
  return {
    number: group.meetings,
    data,
    members: [...data.keys()],
    leader,
    joined: [...joined],
    lost: lost.map((one) => ({ ...one })),
  }
}
