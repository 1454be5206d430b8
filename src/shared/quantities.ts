/** Reads sizes, durations and counts as people write them; undefined if a text isn't one. Pure. */

/** Units of time in milliseconds, with the words that sai3-bench accepts. */
const timeUnits: Readonly<Record<string, number>> = Object.fromEntries(
  (
    [
      [1e-6, 'ns nsec nanos'],
      [0.001, 'us \u00b5s \u03bcs usec micros'],
      [1, 'ms msec millis'],
      [1000, 's sec secs second seconds'],
      [60_000, 'm min mins minute minutes'],
      [3_600_000, 'h hr hrs hour hours'],
      [86_400_000, 'd day days'],
      [604_800_000, 'w wk wks week weeks'],
    ] as const
  ).flatMap(([milliseconds, words]) => words.split(' ').map((word) => [word, milliseconds])),
)

/**
 * Parses a size into bytes: `4KiB`, `1.5 GiB`, `10,000`. `64k` is 64KiB, as in fio and elbencho, and only `64KB` is decimal. Undefined if the
 * text isn't a size.
 */
export function parseSize(text: string): number | undefined {
  const plain = parseNumber(text)
  if (plain !== undefined) return Number.isInteger(plain) ? plain : undefined
  const [, amount = '', prefix = '', ending = ''] = /^(.*\d)\s*(?:([kmgtp])(i?b?)|b?)$/.exec(text.toLowerCase()) ?? []
  const number = parseNumber(amount)
  const unit = (ending === 'b' ? 1000 : 1024) ** ' kmgtp'.indexOf(prefix)
  return number === undefined ? undefined : Math.round(number * unit)
}

/** Networks are rated in `Gb/s`. Someone who writes everything in small letters means bytes. */
function meansBits(rate: string): boolean {
  return /(?:[KMGTP][iI]?|[kmgtp]I)b\s*(?:\/\s*[sS]\s*)?$/.test(rate)
}

/**
 * Parses a value that can only be a throughput into bytes per second. `/s` is optional, but a unit isn't. Undefined for other texts, and
 * for bits, as in `10Gb/s`.
 */
export function parseThroughput(text: string): number | undefined {
  return parseNumber(text) !== undefined || meansBits(text) ? undefined : parseSize(withoutPerSecond(text))
}

/** Removes `/s` from the end of a text. */
export function withoutPerSecond(text: string): string {
  return text.replace(/\s*\/\s*s$/i, '')
}

/** A rate in bytes. Messages use the unit that the plan has written. */
export interface ByteRate {
  /** 200MB/s has the amount 200, the unit "MB/s", and 1,000,000 `unitBytes`. */
  readonly amount: number
  readonly unit: string
  readonly unitBytes: number
}

/**
 * Parses a rate in bytes, such as `200MiB/s`, `200m/s` or `1.5 GB/s`, into its amount and unit. Undefined for other texts, including `10Gb/s`, which
 * means bits, and `5k/s`, which may mean operations.
 */
export function parseByteRate(text: string): ByteRate | undefined {
  const spelled = text.trim().replace(/(?<=\d\s*[mgt])(?=\s*\/\s*s$)/i, 'iB')
  const [, number = '', prefix = ''] = /^(.{0,40}\d)\s*([kmgt]i?)?b\s*\/\s*s$/i.exec(spelled) ?? []
  const amount = parseNumber(number)
  const unitBytes = parseSize(`1${prefix}B`)
  if (amount === undefined || unitBytes === undefined || meansBits(text)) return undefined

  return { amount, unit: `${prefix.toUpperCase().replace('I', 'i')}B/s`, unitBytes }
}

/** Writes a size exactly, as in a plan, in the largest binary unit that divides it: `4PiB`, `100B`. */
export function sizeText(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']
  const at = units.findLastIndex((_, power) => bytes >= 1024 ** power && bytes % 1024 ** power === 0)
  return `${bytes / 1024 ** Math.max(0, at)}${units[Math.max(0, at)]}`
}

/** Writes a size exactly, in a binary or a decimal unit, whichever gives the smaller number: `64MB` instead of `62500KiB`. */
export function shortSizeText(bytes: number): string {
  const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']
  const power = units.findLastIndex((_, at) => bytes % 1000 ** at === 0)
  const amount = bytes / 1000 ** power
  return amount < Number.parseFloat(sizeText(bytes)) ? `${amount}${units[power]}` : sizeText(bytes)
}

/** Writes a duration exactly, as in a plan, in the largest unit that divides it: `1h`, `100ms`. */
export function durationText(ms: number): string {
  const units = [
    ['d', 86_400_000],
    ['h', 3_600_000],
    ['m', 60_000],
    ['s', 1000],
  ] as const
  const [name, size] = units.find((unit) => ms >= unit[1] && ms % unit[1] === 0) ?? (['ms', 1] as const)
  return `${ms / size}${name}`
}

/**
 * Parses a duration into milliseconds: `30s`, `5m`, `500ms`, `1h30m`, `2 hours 5 mins`, or a plain number of seconds. Undefined for other
 * texts.
 */
export function parseDuration(text: string): number | undefined {
  const plain = parseNumber(text)
  if (plain !== undefined) return plain * 1000
  const parts = [...text.toLowerCase().matchAll(/(\d+(?:\.\d+)?)\s*([a-z\u00b5\u03bc]+)\s*/g)]
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== text.toLowerCase()) return undefined
  const total = parts.reduce((sum, [, amount, unit = '']) => sum + Number(amount) * (timeUnits[unit] ?? Number.NaN), 0)
  return Number.isNaN(total) ? undefined : total
}

/** Parses a percentage into a share: 0.05 for `5%`. Undefined for other texts. */
export function parsePercentage(text: string): number | undefined {
  const match = /^(\d{1,6}(?:\.\d+)?)\s*%$/.exec(text)
  return match === null ? undefined : Number(match[1]) / 100
}

/** Parses a whole number from 0: `10000`, `10,000`, `10_000`, `10 000`. Undefined for other texts. */
export function parseCount(text: string): number | undefined {
  const number = parseNumber(text)
  return Number.isSafeInteger(number) ? number : undefined
}

/**
 * Parses a number from 0, as YAML has them (`1e6`, `0x1F`), or with separators between groups of three digits. Undefined for other texts.
 */
export function parseNumber(text: string): number | undefined {
  const plain = /^\d{1,3}([,_'\s]\d{3})+(\.\d+)?$/.test(text) ? text.replace(/[,_'\s]/g, '') : text
  const isNumber = /^(\+?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?|0x[\da-f]+|0o[0-7]+)$/i.test(plain)
  return isNumber && Number.isFinite(Number(plain)) ? Number(plain) : undefined
}

/** Two ways to write a quantity that may be meant either way. */
export interface Readings {
  /** As Paceline reads it. */
  readonly here: string
  readonly other: string
}

/**
 * Returns both meanings of an ambiguous quantity, or undefined if it has only one. `1.500` is ambiguous, because in much of Europe a point
 * separates thousands and a comma begins the fraction. So is `10gb/s`, which may mean bytes or bits.
 */
export function ambiguousReadings(text: string): Readings | undefined {
  // Networks are rated in Gb/s.
  const gigas = parseNumber(/^([\d.]+)\s*gb\s*\/\s*s$/.exec(text)?.[1] ?? '')
  if (gigas !== undefined) return { here: `${gigas}GB/s, in bytes`, other: `bits (${gigas / 8}GB/s)` }

  const [, whole = '', mark, digits = '', unit = ''] = /^(\d{1,3})([.,])(\d{3})(\s*[^\d.,_'\s].*)?$/.exec(text) ?? []
  const [joined, fraction] = [`${whole}${digits}`, `${whole}.${digits}`].map((number) => `${Number(number)}${unit}`)
  if (mark === undefined || joined === undefined || fraction === undefined) return undefined
  const startsWithZero = whole.startsWith('0')
  if (mark === '.') return startsWithZero ? undefined : { here: fraction, other: joined }
  // A count has no fraction, and nobody writes 1,000 for 1.
  const isClear = !startsWithZero && (unit === '' || digits === '000')
  return isClear ? undefined : { here: joined, other: fraction }
}

/**
 * Tells whether a text with commas can be read both as one number and as a list of numbers, like `2,500`. `2,000` can't be a list, because
 * a number doesn't begin with 0.
 */
export function mayBeList(text: string): boolean {
  return /^\d{1,3}(?:,[1-9]\d\d)+\s*[^\d.,]*$/.test(text)
}

/** Returns the value if it is from `min` to `max`, and undefined otherwise. */
export function within(value: number | undefined, min: number, max: number): number | undefined {
  return value !== undefined && value >= min && value <= max ? value : undefined
}
