/** Reads numbers, sizes and times by fio's rules, for job files and for fio's flags. Null stands for a text that only fio can read. Pure. */

import { type JobSection, optionOf } from './job-file.ts'

const UNIT_MS: Readonly<Record<string, number>> = {
  us: 0.001,
  usec: 0.001,
  ms: 1,
  msec: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}

/**
 * Parses a size or count by fio's rules: 4k, 4KB and 4Ki are 4,096, but 4KiB is 4,000. A `kbBase` of 1000 swaps the two. Null if the text
 * is missing, or only fio can read it.
 */
export function numberIn(text: string | null, kbBase: string | null = null): number | null {
  const lower = text?.toLowerCase() ?? ''
  if (/^0x[\da-f]{1,13}$/.test(lower)) return Number(lower)

  const [, digits, prefix = ' ', ending] = /^(\d+)([kmgtp])?(ib|i|b)?(?:\/s)?$/.exec(lower) ?? []
  const isDecimal = (ending === 'ib') !== (kbBase === '1000')
  const number = Number(digits) * (isDecimal ? 1000 : 1024) ** ' kmgtp'.indexOf(prefix)
  return Number.isSafeInteger(number) ? number : null
}

/**
 * Parses a time by fio's rules, and returns it in ms, or null if only fio can read it. A bare number is in `usualUnit`. fio stops reading
 * at a point, so `1.5m` is 1 in that unit.
 */
export function msIn(text: string, usualUnit = 's'): number | null {
  const [, digits, unit = usualUnit] = /^(\d+)(?:\.\d+[a-z]*|\s*(us|usec|ms|msec|s|m|h|d))?$/i.exec(text.trim()) ?? []
  return digits === undefined ? null : Number(digits) * (UNIT_MS[unit.toLowerCase()] ?? 1)
}

/** The `kb_base` that counts for an option. A section's own has no effect on the options that it has from [global]. */
export function kbBaseFor({ options, from }: JobSection, name: string): string | null {
  const isGlobal = (options.findLast((option) => option.name === name)?.line ?? from) < from
  return options.findLast((option) => option.name === 'kb_base' && (!isGlobal || option.line < from))?.value ?? null
}

/** Returns a section's option as a size or count. Null if the section lacks the option, or only fio can read its value. */
export function numberOf(section: JobSection, name: string): number | null {
  return numberIn(optionOf(section, name), kbBaseFor(section, name))
}

/**
 * Returns the three numbers of an option that has values for reads, writes and trims, as `bs` does. The last value also stands for the
 * rest. `usual` is the default text. A number is null if only fio can read it.
 */
export function numbersOf(section: JobSection, name: string, usual = ''): (number | null)[] {
  const texts = (optionOf(section, name) ?? usual).split(',')
  return [0, 1, 2].map((at) => numberIn(texts[at] ?? texts.at(-1) ?? null, kbBaseFor(section, name)))
}
