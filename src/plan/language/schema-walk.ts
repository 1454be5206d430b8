/** Finds keys and their metadata in zod schemas. Pure. */

import { z } from 'zod'

type Schema = z.core.$ZodType
export type Path = readonly PropertyKey[]

/** Computes its answer once for each schema. A check asks for the same few schemas thousands of times. */
function cached<T>(compute: (schema: Schema) => T): (schema: Schema) => T {
  const known = new WeakMap<Schema, T>()
  return (schema) => known.getOrInsertComputed(schema, compute)
}

/** A schema with its wrappers (optional, default, transformation), outermost first. */
const layers = cached((schema): readonly Schema[] => {
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodPrefault) {
    return [schema, ...layers(schema._zod.def.innerType)]
  }
  return schema instanceof z.ZodPipe ? [schema, ...layers(schema._zod.def.in)] : [schema]
})

function bare(schema: Schema): Schema {
  return layers(schema).at(-1) ?? schema
}

/** The metadata of all layers. */
const metaOf = cached((schema): Readonly<z.core.GlobalMeta> => {
  const innermostFirst = layers(schema).toReversed()
  return Object.assign({}, ...innermostFirst.map((layer) => z.globalRegistry.get(layer)))
})

/** The kind of quantity that a schema takes, also as one alternative of several. */
const quantityOf = cached((schema): unknown => {
  const inner = bare(schema)
  const options = inner instanceof z.ZodUnion ? inner._zod.def.options : []
  return metaOf(schema).kind ?? options.map(quantityOf).find((kind) => kind !== undefined)
})

const alternatives = cached((schema): readonly Schema[] => {
  const inner = bare(schema)
  return inner instanceof z.ZodUnion ? inner._zod.def.options.flatMap(alternatives) : [inner]
})

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function shapeOf(schema: Schema): Readonly<Record<string, Schema>> | undefined {
  return schema instanceof z.ZodObject ? schema._zod.def.shape : undefined
}

function keyOf(shape: Readonly<Record<string, Schema>>, key: PropertyKey | undefined): Schema | undefined {
  return typeof key === 'string' && Object.hasOwn(shape, key) ? shape[key] : undefined
}

const namedKind = 1000

/** How well a value fits: the number of known keys, plus a bonus for the right `type`; -1 if it can't fit. */
function fitness(schema: Schema, value: unknown): number {
  const shape = shapeOf(schema)
  if (shape === undefined) return Array.isArray(value) === schema instanceof z.ZodArray && !isRecord(value) ? 0 : -1
  if (!isRecord(value)) return -1
  const known = Object.keys(value).filter((key) => keyOf(shape, key) !== undefined)
  // The type may also be one level down: `config: { type: execute }`.
  const named = known.some((key) => {
    const below = keyOf(shape, key)
    return (
      below !== undefined &&
      (isNamed(below, value[key]) || alternatives(below).some((one) => namesKind(one, value[key])))
    )
  })
  return known.length + (named ? namedKind : 0)
}

function isNamed(schema: Schema, value: unknown): boolean {
  const type = bare(schema)
  return type instanceof z.ZodLiteral && z.safeParse(type, value).success
}

function namesKind(schema: Schema, value: unknown): boolean {
  const shape = shapeOf(schema)
  return isRecord(value) && shape !== undefined && Object.entries(shape).some(([key, one]) => isNamed(one, value[key]))
}

/**
 * Returns the index of the alternative of a union that the author of a value most likely meant; -1 if none fits, or if the schema isn't a
 * union.
 */
export function meantOption(schema: Schema, value: unknown): number {
  const inner = bare(schema)
  if (!(inner instanceof z.ZodUnion)) return -1
  const best = meant(schema, value)
  return fitness(best, value) < 0 ? -1 : inner._zod.def.options.findIndex((one) => alternatives(one).includes(best))
}

/** The same as a schema, without unions around it. A missing value counts as an empty mapping. */
function meant(schema: Schema, value: unknown): Schema {
  const all = alternatives(schema)
  if (all.length < 2) return bare(schema)
  const fits = all.map((one) => fitness(one, value ?? {}))
  return all[fits.indexOf(Math.max(...fits))] ?? bare(schema)
}

export interface KnownKey {
  readonly path: Path
  readonly value: unknown
  readonly meta: z.core.GlobalMeta
}

/** Every key and list item of a value that the schema knows, with its metadata. */
export function knownKeysOf(schema: Schema, value: unknown, path: Path = []): KnownKey[] {
  if (value === undefined) return []
  const inner = meant(schema, value)
  const keys = Array.isArray(value) ? [...value.keys()] : isRecord(value) ? Object.keys(value) : []
  const below = keys.flatMap((key) => {
    const entry = entryOf(inner, value, key)
    return entry === undefined ? [] : knownKeysOf(entry.schema, entry.value, [...path, key])
  })
  return [{ path, value, meta: { ...metaOf(schema), kind: quantityOf(schema) } }, ...below]
}

interface Entry {
  readonly schema: Schema
  readonly value: unknown
}

/** What is at a key or in a list. `schema`: that of the mapping or list, without unions around it. */
function entryOf(schema: Schema, value: unknown, key: PropertyKey): Entry | undefined {
  const below = schema instanceof z.ZodArray ? schema._zod.def.element : keyOf(shapeOf(schema) ?? {}, key)
  if (below === undefined) return undefined
  return {
    schema: below,
    value: Array.isArray(value) ? value[Number(key)] : isRecord(value) ? value[String(key)] : undefined,
  }
}

/** Follows a path through a value and its schema, and returns both at its end. Undefined if the schema has no such key. */
export function schemaAt(schema: Schema, value: unknown, path: Path): Entry | undefined {
  return path.reduce<Entry | undefined>(
    (above, key) => above && entryOf(meant(above.schema, above.value), above.value, key),
    { schema, value },
  )
}

/**
 * Returns the keys that `schema` allows in a mapping: `all`, and `used` without those that Paceline ignores. `value` chooses the
 * alternative of a union. Both are empty if the schema has no fixed keys.
 */
export function keysFor(schema: Schema, value: unknown): { readonly all: string[]; readonly used: string[] } {
  const shape = shapeOf(meant(schema, value)) ?? {}
  const all = Object.keys(shape)
  const used = Object.entries(shape).filter(([, entry]) => metaOf(entry).ignored === undefined)
  return { all, used: used.map(([key]) => key) }
}

/** Tells whether a schema takes a size, throughput, duration, number or percentage, also as one alternative of several. */
export function takesQuantity(schema: Schema): boolean {
  return quantityOf(schema) !== undefined
}

/** Returns the key of a mapping that a single value stands for, such as `type` in a barrier. Undefined if the schema has no such form. */
export function shortFor(schema: Schema): string | undefined {
  const { shortFor: key } = metaOf(schema)
  return typeof key === 'string' ? key : undefined
}

export function takesList(schema: Schema): boolean {
  return bare(schema) instanceof z.ZodArray
}

/** The words that a schema takes, if it lists them. */
export function choicesOf(schema: Schema): string[] {
  return alternatives(schema).flatMap((one) => (one instanceof z.ZodEnum ? one.options.map(String) : []))
}

const levelsBelow = 2

/**
 * Finds where a misplaced key belongs. Returns the paths of the mappings, up to two levels below `value`, that take the key, the nearest
 * first.
 */
export function placesBelow(schema: Schema, value: unknown, key: string): Path[] {
  let level: (Entry & { readonly path: Path })[] = [{ path: [], schema, value }]
  const found: Path[] = []
  for (let depth = 0; depth < levelsBelow; depth++) {
    level = level.flatMap((above) =>
      keysFor(above.schema, above.value).used.flatMap((name) => {
        const below = schemaAt(above.schema, above.value, [name])
        return below === undefined ? [] : [{ ...below, path: [...above.path, name] }]
      }),
    )
    const places = level.filter((place) => keysFor(place.schema, place.value).used.includes(key))
    found.push(...places.map(({ path }) => path))
  }
  return found
}
