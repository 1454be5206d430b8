/**
 * Sends a JSON value that changes a little many times a second: now and then whole, and otherwise as its difference from the last
 * whole one. So a reader may miss any differences, and one that missed a whole value is right again with the next.
 */

import { z } from 'zod'

/** A value is sent whole at least this often while it changes, ms. */
const WHOLE_EVERY_MS = 500
/** Keys whose last whole value is remembered, by default. A reader must remember as many as its writer. */
const KEYS_MAX = 1024

/** `[value]` replaces; an object changes the members or elements that it names. */
type Changes = readonly [unknown] | { readonly [key: string]: Changes }

const packedSchema = z.object({
  key: z.string().max(1000),
  /** Numbers the whole values. */
  base: z.number(),
  whole: z.unknown().optional(),
  changes: z.unknown().optional(),
})
export type Packed = z.infer<typeof packedSchema>

interface Whole {
  readonly base: number
  readonly value: unknown
}

/**
 * Encodes the values of each key for sending: whole at least every 500 ms, and in between as the difference from the last whole value.
 * `Unpacker` decodes them.
 */
export class Packer {
  readonly #wholes = new Map<string, Whole & { readonly at: number }>()
  readonly #keysMax: number
  #count = 0

  constructor(keysMax = KEYS_MAX) {
    this.#keysMax = keysMax
  }

  /** Returns the value whole, or as its difference from the key's last whole value. The value must not change afterwards. */
  pack(key: string, value: unknown): Packed {
    const last = this.#wholes.get(key)
    const at = performance.now()
    if (last !== undefined && at - last.at < WHOLE_EVERY_MS) {
      return { key, base: last.base, changes: changesOf(last.value, value) ?? {} }
    }
    const base = ++this.#count
    remember(this.#wholes, key, { base, value, at }, this.#keysMax)
    return { key, base, whole: value }
  }
}

/** Rebuilds the values that a `Packer` has sent whole or as differences. */
export class Unpacker {
  readonly #wholes = new Map<string, Whole>()
  readonly #keysMax: number

  constructor(keysMax = KEYS_MAX) {
    this.#keysMax = keysMax
  }

  /** Returns the value that was packed, without checking it. Undefined if the input is damaged, or its whole value was missed. */
  unpack(input: unknown): unknown {
    const packed = packedSchema.safeParse(input).data
    if (packed === undefined) return undefined
    const { key, base, whole, changes } = packed
    if (whole !== undefined) remember(this.#wholes, key, { base, value: whole }, this.#keysMax)
    const last = this.#wholes.get(key)
    return whole ?? (last?.base === base ? changed(last.value, changes, 0) : undefined)
  }
}

function remember<Value>(map: Map<string, Value>, key: string, value: Value, keysMax: number): void {
  map.delete(key)
  map.set(key, value)
  const [oldest] = map.keys()
  if (map.size > keysMax && oldest !== undefined) map.delete(oldest)
}

function isCompound(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}

/** Null if both are equal. */
function changesOf(old: unknown, value: unknown): Changes | null {
  if (old === value) return null
  if (!isCompound(old) || !isCompound(value) || Array.isArray(old) !== Array.isArray(value)) return [value]
  if (Array.isArray(old) && Array.isArray(value)) return changedElements(old, value)
  let changes: Record<string, Changes> | null = null
  for (const key in old) if (value[key] === undefined && old[key] !== undefined) return [value]
  for (const key in value) {
    const change = changesOf(old[key], value[key])
    if (change === null) continue
    changes ??= {}
    changes[key] = change
  }
  return changes
}

/** `for … in` is many times slower on arrays, and this runs hundreds of times a second. */
function changedElements(old: readonly unknown[], value: readonly unknown[]): Changes | null {
  if (value.length < old.length) return [value]
  let changes: Record<string, Changes> | null = null
  for (let at = 0; at < value.length; at++) {
    const change = changesOf(old[at], value[at])
    if (change === null) continue
    changes ??= {}
    changes[at] = change
  }
  return changes
}

/** No message is nested deeper. */
const DEPTH_MAX = 16

/** Leaves `old` as it is. Undefined if the changes don't fit it. */
function changed(old: unknown, changes: unknown, depth: number): unknown {
  if (Array.isArray(changes)) return changes[0]
  if (!isCompound(old) || !isCompound(changes) || depth > DEPTH_MAX) return undefined
  const elements: unknown[] | null = Array.isArray(old) ? old.slice() : null
  const members: Record<string, unknown> = elements === null ? { ...old } : {}
  for (const key in changes) {
    const value = changed(old[key], changes[key], depth + 1)
    if (value === undefined || key === '__proto__') return undefined
    if (elements === null) members[key] = value
    else if (/^\d+$/.test(key) && Number(key) <= elements.length) elements[Number(key)] = value
    else return undefined
  }
  return elements ?? members
}
