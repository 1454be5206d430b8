/** The types of values in plans, as zod schemas. */

import { z } from 'zod'
import { plainName } from '../../shared/names.ts'
import type { ByteRate } from '../../shared/quantities.ts'
import {
  ambiguousReadings,
  durationText,
  parseByteRate,
  parseCount,
  parseDuration,
  parseNumber,
  parsePercentage,
  parseSize,
  parseThroughput,
  sizeText,
  within,
} from '../../shared/quantities.ts'
import { shortUri } from '../../shared/schemes.ts'
import { bytesPerSecondOf } from '../../work/rates.ts'

const DAY_MS = 86_400_000

/** 4 PiB: sums of a few hundred such sizes are still exact numbers. */
const sizeBytesMax = 2 ** 52
const durationMsMax = 366 * DAY_MS
export const rateMax = 1_000_000_000
const textCharsMax = 1024
/** Lanes in C round a weight up to a multiple of 2^-20, which changes this one by less than 1 %. */
const weightMin = 0.0001
const weightMax = 1_000_000_000
const speedMin = 0.001
const speedMax = 1_000_000
/** For a number with its unit. Parsing takes time that grows with the square of the length. */
const quantityCharsMax = 64
const argumentCharsMax = 65_536

/**
 * Returns the schema of a key that Paceline accepts with any value, and ignores. Validation then warns with `consequence`, which says what
 * to do instead. `anyway`: the value that gets no warning, because it asks for what Paceline does in any case.
 */
export function ignored(consequence: string, anyway?: boolean) {
  const meta = { ignored: consequence, deprecated: true, description: `Ignored: ${consequence}` }
  return z
    .unknown()
    .optional()
    .meta(anyway === undefined ? meta : { ...meta, anyway })
}

/** Returns the message for a wrong value, "must be EXPECTED, not INPUT", or "is missing" if `input` is undefined. */
export function wrongValueMessage(expected: string, input: unknown): string {
  return input === undefined ? 'is missing' : `must be ${expected}, not ${shown(input)}`
}

/** The `type` in a mapping; undefined if there is none. */
export function typeIn(input: unknown): unknown {
  return typeof input === 'object' && input !== null && 'type' in input ? input.type : undefined
}

function shown(input: unknown): string {
  if (Array.isArray(input)) return 'a list'
  if (typeof input === 'object' && input !== null) return 'a mapping'
  if (typeof input === 'string' && !/^-?\d{1,20}$/.test(input))
    return JSON.stringify(input.length > 60 ? `${input.slice(0, 57)}...` : input)
  return String(input)
}

/** A number or a text that `read` understands. `kind`: what the plan reference calls it. `fault` says what is wrong with a result that is out of bounds. */
function quantity<T>(
  kind: 'size' | 'throughput' | 'duration' | 'number' | 'percentage',
  expected: string,
  read: (text: string) => T | undefined,
  fault: (result: T) => string | null = () => null,
) {
  return z
    .union([z.number(), z.string()], { error: ({ input }) => wrongValueMessage(expected, input) })
    .transform((value, context): T => {
      const written = String(value).trim()
      const result = written.length > quantityCharsMax ? undefined : read(written)
      const readings = ambiguousReadings(written)
      if (result === undefined && readings !== undefined && read(readings.other) !== undefined) {
        const message = `could mean ${readings.here} or ${readings.other}: write it without a separator for thousands, and with a point before a fraction`
        context.issues.push({ code: 'custom', message, input: value })
        return z.NEVER
      }
      const wrong = result === undefined ? expected : fault(result)
      if (result !== undefined && wrong === null) return result
      context.issues.push({ code: 'custom', message: wrongValueMessage(wrong ?? expected, value), input: value })
      return z.NEVER
    })
    .meta({ kind })
}

/** Names the bound that a value is beyond. */
function bounded(min: number, max: number, show: (value: number) => string): (value: number) => string | null {
  return (value) => {
    if (value < min) return `at least ${show(min)}`
    return value > max ? `at most ${show(max)}` : null
  }
}

/** Returns the schema of a size such as 4KiB, which it parses to bytes. */
export function size(min = 0) {
  return quantity('size', 'a size such as 4KiB', parseSize, bounded(min, sizeBytesMax, sizeText))
}

/** Returns the schema of a size such as 4KiB, or of a percentage of some whole such as 5%. */
export function sizeOrShare() {
  const read = (text: string): { bytes: number } | { share: number } | undefined => {
    const [share, bytes] = [parsePercentage(text), parseSize(text)]
    if (share !== undefined) return share <= 1 ? { share } : undefined
    // Such a number is a percentage without its sign, rather than a few bytes.
    if (Number(text) > 0 && Number(text) <= 100) return undefined
    return bytes !== undefined && bytes <= sizeBytesMax ? { bytes } : undefined
  }
  return quantity('size', 'a size such as 1GiB, or a percentage up to 100%', read)
}

/**
 * Returns the schema of a throughput such as 500MiB/s, which it parses to bytes per second. The unit is required, because results are in
 * MiB/s and a plain size is in bytes.
 */
export function throughput() {
  return quantity('throughput', 'a throughput in bytes, such as 500MiB/s', parseThroughput)
}

/** Returns the schema of a duration such as 30s, which it parses to ms. A plain number means seconds. `min` and `max` are in ms. */
export function duration({ min = 0, max = durationMsMax }: { min?: number; max?: number } = {}) {
  return quantity('duration', 'a duration such as 30s or 5m', parseDuration, bounded(min, max, durationText))
}

/** Returns the schema of a whole number from `min` to `max`. */
export function count(min: number, max: number) {
  return quantity('number', `a whole number from ${min} to ${max}`, (value) => within(parseCount(value), min, max))
}

/** Returns the schema of a number from `min` to `max`, which may have a fraction. */
export function amount(min: number, max: number) {
  return quantity('number', `a number from ${min} to ${max}`, (value) => within(parseNumber(value), min, max))
}

/** Returns the schema of a weight, which counts relative to other weights: 0, or a positive number. */
export function weight() {
  return quantity('number', `0, or a number from ${weightMin} to ${weightMax}`, (text) => {
    const value = parseNumber(text)
    return value === 0 ? 0 : within(value, weightMin, weightMax)
  })
}

/** Returns the schema of a percentage, which it parses to a fraction: 0.05 for `5%`. */
export function percentage() {
  return quantity('percentage', 'a percentage such as 5%', parsePercentage)
}

/** `max` and 0 are no limit: null. */
function limit(expected: string, read: (text: string) => number | undefined, min: number, max: number) {
  return quantity('number', expected, (text): number | null | undefined => {
    const value = text.toLowerCase() === 'max' ? 0 : read(text)
    return value === 0 ? null : within(value, min, max)
  })
}

/** Returns the schema of a replay's speed factor. It parses `max` and 0 to null: as fast as possible. */
export function speed() {
  return limit('max, or a factor such as 2', parseNumber, speedMin, speedMax)
}

/** Returns the schema of a rate in operations per second. It parses `max` and 0 to null: no limit. */
export function rate() {
  return limit(`max, or a whole number up to ${rateMax}`, parseCount, 1, rateMax)
}

const byteRateExpected = 'bytes per second such as 200MiB/s or 200MB/s'

function byteRateFault(rate: ByteRate): string | null {
  return bounded(1, 2 ** 40, (bytes) => `${sizeText(bytes)}/s`)(bytesPerSecondOf(rate))
}

/** Returns the schema of a fixed rate in bytes, such as 200MiB/s. The parsed value keeps its unit. */
export function byteRate() {
  return quantity('throughput', byteRateExpected, parseByteRate, byteRateFault)
}

/**
 * Returns the schema of a rate in operations or bytes per second. With `min` 0, it also takes `max` and 0, and parses both to 0: no limit.
 */
export function anyRate(min: 0 | 1) {
  const ops = min === 0 ? `max, or a whole number up to ${rateMax}` : `a whole number from 1 to ${rateMax}`
  const read = (text: string): ByteRate | number | undefined =>
    parseByteRate(text) ?? within(text.toLowerCase() === 'max' ? 0 : parseCount(text), min, rateMax)
  return quantity('number', `${ops}, or ${byteRateExpected}`, read, (rate) =>
    typeof rate === 'number' ? null : byteRateFault(rate),
  )
}

/** A text that `fits`. Editors and programs take some for a number or a boolean. */
function typed(expected: string, fits: (value: string) => boolean) {
  const error = ({ input }: { readonly input?: unknown }): string => wrongValueMessage(expected, input)
  return z
    .union([z.string(), z.number(), z.boolean()], { error })
    .transform(String)
    .refine((value) => value.isWellFormed(), 'has half of a surrogate pair, which no file can hold')
    .refine(fits, { error })
}

const asciiControl = /[^\P{Cc}\x80-\x9f]/u

/** Returns the schema of one line of text with at most `max` characters. `expected`: what error messages call the value. */
export function text(expected = 'a text', max = textCharsMax) {
  return typed(`${expected} of at most ${max} characters`, (value) => value.length <= max && !asciiControl.test(value))
}

/** Returns the schema of a text for a command, such as an argument or a variable. It may have several lines, but no NUL. */
export function commandTextSchema() {
  const expected = `a text of at most ${argumentCharsMax} characters without NUL`
  return typed(expected, (value) => value.length <= argumentCharsMax && !value.includes('\0'))
}

/** Returns the schema of a name that people choose. It appears in messages and file names, so it can't have slashes or start with a dot. */
export function name() {
  return text('a name', 100).refine((value) => /^(?!\.)[^/\\]*[^/\\\s][^/\\]*$/.test(value), {
    error: ({ input }) => wrongValueMessage('a name without slashes that does not start with a dot', input),
  })
}

/** Returns the schema of an agent's name, as `paceline node --name` takes it. */
export function peerName() {
  return typed(`the --name of a peer, ${plainName.words}`, (value) => plainName.pattern.test(value))
}

/** Returns the schema of a boolean key, which takes true or false in small letters or capitals. */
export function flag() {
  return z.preprocess(asFlag, z.boolean({ error: ({ input }) => wrongValueMessage('true or false', input) }))
}

/** Converts the texts "true" and "false" to booleans, because every value in a plan is a text. Returns other values unchanged. */
export function asFlag(value: unknown): unknown {
  return typeof value === 'string' && /^(true|false)$/i.test(value) ? value.toLowerCase() === 'true' : value
}

/** Returns the schema of one of these words. Letter case and the signs between its parts don't matter: people write GET and AllOrNothing. */
export function oneOf<const T extends readonly string[]>(values: T) {
  const listed = z.enum(values, { error: ({ input }) => wrongValueMessage(`one of ${values.join(', ')}`, input) })
  const lettersOf = (word: string): string => word.toLowerCase().replace(/[ _-]/g, '')
  const asListed = (written: unknown): unknown =>
    values.find((value) => typeof written === 'string' && lettersOf(value) === lettersOf(written)) ?? written

  return z.preprocess(asListed, listed.meta({ anyCase: true }))
}

/** Returns the schema of a target: a URI, or the full path of a folder. `checkPlan` checks the kind of storage. */
export function target() {
  return text('a URI or a full path such as /mnt/bench').overwrite(shortUri).meta({ storage: 'target' })
}

/** Returns the schema of a location of objects: a URI, or a path below the target. */
export function path() {
  return text('a path below the target, or a URI').overwrite(shortUri).meta({ storage: 'relative' })
}
