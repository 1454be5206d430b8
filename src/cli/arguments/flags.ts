/**
 * Declares flags, and the kinds of values that they take. A flag is a zod schema that parses its text. Its help and traits are kept beside
 * the schema, in a registry that only `describeFlag` reads. Pure.
 */

import { z } from 'zod'
import { splitHostPort, toMultiaddr } from '../../mesh/host-port.ts'
import { plainName } from '../../shared/names.ts'
import {
  durationText,
  parseCount,
  parseDuration,
  parseNumber,
  parsePercentage,
  parseSize,
  shortSizeText,
} from '../../shared/quantities.ts'
import { kindOf, localPath, SCHEMES, shortUri } from '../../shared/schemes.ts'

/** The titles of the groups in the help, in their order. */
export const GROUP_TITLES = [
  'Usual flags',
  'More about the load',
  'Around the load',
  'Parts of the plan',
  'Traces',
  'What plans may do',
  'Finding peers',
  'Storage',
  'Results',
  'Live view',
  'Other hosts',
  'Slurm',
  'Kubernetes',
  'Breaking an agent on purpose',
  'Other flags',
] as const
export type GroupTitle = (typeof GROUP_TITLES)[number]

/** A key of a plan that a flag stands for. `--set` can't change it if the flag is given. */
export interface PlanKey {
  readonly key: string
  /** A second flag that the key takes, such as `once`. */
  readonly with?: string
  /** Lets `--set` of `load` change the key if the flag isn't given. Other commands always do. */
  readonly isSettable?: true
  /** Only such values contradict the flag. Default: all. */
  readonly against?: (value: string) => boolean
}

/** How `load` measures each value of a flag's list. */
export interface Sweep {
  /** Its place among the lists of a line. The list with the lowest rank changes slowest. */
  readonly rank: number
  /** The text before a value in the name of a stage, such as `bs` in `read-bs4KiB`. */
  readonly prefix: string
}

/** The optional part of a flag's row. It names other flags by their keys, such as `noCleanup`. */
export interface Traits {
  /** Environment variable used if the flag is missing. */
  readonly env?: string
  /** Its group in the help. Rows that name a group come first in it, in the order of the command's options. */
  readonly group?: GroupTitle
  /** The flags of fio, warp, elbencho and IOR that mean the same. `load` refuses them, and names this flag. */
  readonly otherNames?: readonly string[]
  /** The flag that must be given with this one. */
  readonly needs?: string
  /** The flags that can't be given with this one. `advice` is a sentence that ends the refusal. */
  readonly excludes?: readonly { readonly flag: string; readonly advice?: string }[]
  /** The flags of `load` that this one makes pointless. The refusal says `why`, and offers the line without that flag. */
  readonly supersedes?: readonly { readonly flag: string; readonly why: string }[]
  /**
   * The part of the load that the flag decides. A line of fio's options can't have such a flag, because fio's options decide the load.
   * `--delete-data` refuses a flag that decides the `measurement`, but a deletion needs `access` to the storage too.
   */
  readonly decides?: 'measurement' | 'access'
  /** Makes `load` refuse the flag if every phase runs only once. */
  readonly needsTimedPhase?: true
  /** The keys of the plan that the flag decides. `--set` refuses them, and names the flag. */
  readonly planKeys?: readonly PlanKey[]
  /** More keys that get the value of a flag of `load`. A line is refused if its `--set` gives them another value. */
  readonly overridableKeys?: readonly string[]
  /** Makes a list of values a sweep of `load`. Only `sweepable` sets it. */
  readonly sweep?: Sweep
}

/** All that is known about a flag, besides its schema. */
export interface About extends Traits {
  /** Placeholder of the value, which also says what shells complete; null for a switch. */
  readonly value: string | null
  /** Empty for the operand. */
  readonly help: string
  /** With this flag, the command takes any number of operands: all but the last become values of the flag. Its own value is enough. */
  readonly takesOperands?: true
  /** One of these words may follow a switch, and is then its value. */
  readonly words?: readonly string[]
  /** An optional operand only takes words with this character, and only before those of later operands. */
  readonly mark?: string
  /** Turns a parsed value back into text that the flag accepts. It comes from the type of the value; the default is `String`. */
  readonly print?: Printer
}

type Printer = (value: unknown) => string

const aboutFlags = z.registry<About>()
const printers = z.registry<{ readonly print: Printer }>()

/**
 * Returns a copy of a schema that prints its values with `print` when a command line is written out. `refine` keeps that form, and
 * `transform` drops it.
 */
export function printedAs<T extends z.ZodType>(type: T, print: (value: z.output<T>) => string): T {
  const own = type.clone()
  printers.add<z.ZodType>(own, { print: (value) => print(value as z.output<T>) })
  return own
}

function printerOf(type: z.core.$ZodType): Printer {
  const hasDefault = type instanceof z.ZodDefault || type instanceof z.ZodPrefault
  return hasDefault ? printerOf(type.unwrap()) : (printers.get(type)?.print ?? String)
}

/**
 * Declares a flag: returns a copy of the schema `type`, registered with its help and traits. `value`: the placeholder in the help, such as
 * FILE; null for a switch. Without `help`, it is an operand.
 */
export function flag<T extends z.ZodType>(value: string | null, type: T, help = '', traits: Traits = {}): T {
  const own = type.clone()
  aboutFlags.add(own, { ...traits, value, help, print: printerOf(type) })
  return own
}

/** Declares a flag or operand that may be left out, and is then null. `value`: its placeholder in the help. */
export function optional<T extends z.ZodType>(value: string, type: T, help?: string, traits?: Traits) {
  const orNull = type.optional().transform((given) => given ?? null)
  return flag(value, printedAs(orNull, printerOf(type)), help, traits)
}

/** Marks the type of a row for `SweepableKey`. The field only exists for the compiler. */
export interface Sweepable {
  readonly isSweepable?: true
}

/** The keys of the rows that `sweepable` has made. */
export type SweepableKey<Rows> = {
  [Key in keyof Rows]: keyof Sweepable extends keyof Rows[Key] ? Key : never
}[keyof Rows]

/** Declares an optional flag that takes a list of values for a parameter sweep: `paceline load` measures once with each value. */
export function sweepable<T extends z.ZodType<readonly unknown[]>>(
  value: string,
  type: T,
  help: string,
  traits: Traits & { readonly sweep: Sweep },
) {
  const row = optional(value, type, help, traits)
  return row as typeof row & Sweepable
}

/** How often most flags may be repeated. */
export const REPEATS_MAX = 64

/** Declares a flag that may be given up to `most` times, and whose values form a list. `value`: its placeholder in the help. */
export function repeatable<T extends z.ZodType>(
  value: string,
  type: T,
  help: string,
  most = REPEATS_MAX,
  traits?: Traits,
) {
  const values = z.array(type).max(most, `was given more than ${most} times`).readonly()
  // Each value is printed after a flag of its own.
  return flag(value, printedAs(values, printerOf(type)).default([]), help, traits)
}

/**
 * Declares optional operands that continue the operand before them, such as more targets. They must contain `mark`, which tells them from
 * the operands that follow.
 */
export function furtherOperands<T extends z.ZodType>(value: string, type: T, mark: string) {
  const own = z
    .array(type)
    .max(REPEATS_MAX - 1, `there can be at most ${REPEATS_MAX}`)
    .readonly()
    .default([])
  aboutFlags.add(own, { value, help: '', mark })
  return own
}

/** Declares a flag that also takes the command's extra operands, so that a shell pattern can follow it: `--compare nightly/*`. */
export function flagWithOperands<T extends z.ZodType>(value: string, type: T, help: string) {
  const own = z.array(type).readonly().default([])
  aboutFlags.add(own, { value, help, takesOperands: true })
  return own
}

/** Declares a switch: a flag without a value, which is false unless it is given. */
export function toggle(help: string, traits?: Traits) {
  return flag(null, z.boolean().default(false), help, traits)
}

/** Declares a switch that `word` may follow as a third state, as in `--sync end`. It also takes true and false, as its key in plans does. */
export function toggleOr<const Word extends string>(word: Word, help: string, traits?: Traits) {
  const own = z.union([z.boolean(), z.literal(word), z.stringbool()]).default(false)
  aboutFlags.add(own, { ...traits, value: null, help, words: [word, 'true', 'false'] })
  return own
}

/** Converts the key of an option to the name of its flag: `noMdns` -> `no-mdns`. */
export function flagName(option: string): string {
  return option.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
}

/**
 * Returns what the parser, the help and the completion need to know about one option: its name, help, traits and default, and whether it is
 * required or repeatable.
 */
export function describeFlag([key, type]: [string, z.ZodType]) {
  const about: About = aboutFlags.get(type) ?? { value: null, help: '' }
  const missing = type.safeParse(undefined)
  return {
    key,
    name: flagName(key),
    ...about,
    required: !missing.success,
    /** The value of the flag if it isn't given. */
    usual: missing.data,
    repeatable: type.safeParse([]).success,
    takes: (text: string): boolean => type.safeParse(text).success,
  }
}

export const peerName = z.string().regex(plainName.pattern, `must be ${plainName.words}`)
export const path = z.string().max(4096, 'is too long')
/** A path, or a URI in its short form. */
export const place = path.overwrite(shortUri)
export const uriPrefix = place.refine(
  (text) => (localPath(text) ?? text).startsWith('/') || (kindOf(text) ?? 'files') !== 'files',
  `must be a full path, or a URI: ${Object.values(SCHEMES)
    .map(({ form }) => form)
    .join(', ')}`,
)
/** Of an endpoint. Results keep it, so it must not have a password or a signature. */
export const url = z
  .url({ protocol: /^https?$/, error: 'must be a URL such as http://127.0.0.1:9000' })
  .max(4096)
  .refine((text) => !/[@?]/.test(text), 'must be a URL without a login or a query')
export const address = z
  .string()
  .refine((text) => toMultiaddr(text) !== null, {
    error: ({ input }) => `must be a multiaddr such as /ip4/192.0.2.1/tcp/4001, or HOST:PORT: got "${input}"`,
  })
  .transform((text) => toMultiaddr(text) ?? text)
export const hostPort = z.string().refine((text) => splitHostPort(text) !== null, {
  error: ({ input }) => `must be HOST:PORT or PORT: got "${input}"`,
})
/** In milliseconds. */
export const duration = printedAs(quantity(parseDuration, 'must be a time such as 60s or 5m'), (ms) =>
  ms === 0 ? '0' : durationText(ms),
)
/** In milliseconds. For waits, which people usually give as a plain number. */
export const seconds = printedAs(quantity(parseDuration, 'must be a number of seconds, or a time such as 5m'), (ms) =>
  String(ms / 1000),
).refine((ms) => ms < 100_000_000, 'must be less than 100000 seconds')
/** In bytes. */
export const size = printedAs(quantity(parseSize, 'must be a size such as 10GiB'), shortSizeText)
/** 0.1 for 10%. */
export const share = printedAs(
  quantity(parsePercentage, 'must be a percentage such as 10%'),
  (part) => `${Number((100 * part).toPrecision(12))}%`,
)
/** 0 for `max`. */
export const speed = quantity(
  (text) => (text.toLowerCase() === 'max' ? 0 : parseNumber(text)),
  'must be max, or a factor such as 2',
)

/** Returns the schema of a whole number from `least` to `most`. It refuses `100,200`, because the flags of `load` take that for a list. */
export function count(most: number, least = 1) {
  const parse = (text: string) => (/,[1-9]/.test(text) ? undefined : parseCount(text))
  const whole = quantity(parse, 'must be a whole number, without commas or a unit')
  return whole.refine((value) => value >= least && value <= most, `must be between ${least} and ${most}`)
}

/** Makes a `transform` of a schema fail with this message. */
export function refuse(context: z.RefinementCtx, message: string): never {
  context.addIssue({ code: 'custom', message })
  return z.NEVER
}

function quantity(parse: (text: string) => number | undefined, message: string) {
  return z.string().trim().max(64, message).transform(parse).pipe(z.number(message))
}
