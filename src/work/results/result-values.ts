/** Schemas of the plain values in the result of a stage. */

import { z } from 'zod'

/** Neither has an upper limit, unlike `z.int()`: the bytes and nanoseconds of a week pass 2^53. */
export const amount = z.number().min(0)
export const count = amount.refine(Number.isInteger, 'must be a whole number')
/** Returns the schema of a string with at most `max` characters. */
export const text = (max: number): z.ZodString => z.string().max(max)
export const share = z.number().min(0).max(1)
/** HDR histogram (V2, compressed, base64) of nanoseconds. */
export const histogram = text(1_000_000)

type Frozen<T> = T extends object ? { readonly [Key in keyof T]: Frozen<T[Key]> } : T

/** The values of a schema, read-only at every depth. */
export type Data<Schema extends z.ZodType> = Frozen<z.output<Schema>>
