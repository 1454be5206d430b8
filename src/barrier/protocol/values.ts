/**
 * The plain values in the schemas of this folder. Each schema refuses unknown fields, so a new field can't get lost on the way unnoticed,
 * and each type is inferred from its schema.
 */

import { z } from 'zod'
import { limits } from '../limits.ts'

type Frozen<T> = T extends object ? { readonly [Key in keyof T]: Frozen<T[Key]> } : T

/** The values of a schema, read-only at every depth. */
export type Data<Schema extends z.ZodType> = Frozen<z.output<Schema>>

export const id = z.string().min(1).max(128)
export const name = z.string().min(1).max(80)
export const text = z.string().max(4096)
/** Opaque text: the results of a stage, or the data of a meeting. */
export const payload = z.string().max(limits.payloadCharsMax)
/** Times and durations are in milliseconds. */
export const time = z.number()
export const duration = z.number().min(0)
export const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER)
export const term = count.max(2 ** 48)
/** A group has no last sequence, but never gets this far. */
export const sequence = term
/** True, or missing. */
export const mark = z.literal(true).optional()

/** Returns the schema of a list that has at most one item for each member. */
export const perMember = <Item extends z.ZodType>(item: Item) => z.array(item).max(limits.membersMax)

export const peers = perMember(id)
export const names = perMember(name)
