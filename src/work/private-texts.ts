/**
 * What results have in place of the private texts of a plan: the values of variables and headers, and the arguments of commands. Any of
 * them may be a password, whatever it is called. Pure.
 */

import { sha256 } from '../shared/sha256.ts'

/** Stands for a private text in a program's output. */
const HIDDEN = '***'
/** A shorter value, such as `1` or `-c`, would hide the figures in an output. */
const VALUE_CHARS_MIN = 4
/** A text of this length is hidden even inside a longer word. Shorter ones, such as `root`, occur in ordinary words too. */
const WORD_CHARS_MIN = 6

/** Stands for a private text in a plan that is shown. It is the same for all texts, because a checksum would confirm a guessed password. */
export const PRIVATE = '<private>'

/** Returns a checksum such as "text #3fa1", which tells texts apart. Only a file that is private itself may have it. */
export function checksumOf(text: string): string {
  return `text #${sha256(text).slice(0, 4)}`
}

/** Tells whether a text has the form that `checksumOf` returns. */
export function isChecksum(text: string): boolean {
  return /^text #[0-9a-f]{4}$/.test(text)
}

/** Tells whether a longer text, such as a plan, has something in place of a private text. */
export function lacksPrivateText(text: string): boolean {
  return text.includes(PRIVATE) || /\btext #[0-9a-f]{4}\b/.test(text)
}

/** Returns the program of a command. Users also write a whole line there, such as "TOKEN=abc ./login --now". */
export function programOf(command: string): string {
  const [program = ''] = /^[^\s=;]*/.exec(command) ?? []
  return program === command ? program : `${program}...`
}

/** Texts that an output must not contain, each with what stands in its place. */
export type Masks = ReadonlyMap<string, string>

/** Returns the masks for the variables of a user's shell: with TOKEN=abc123, "abc123 has expired" becomes "$TOKEN has expired". */
export function masksOfShell(env: Readonly<Record<string, string>>): Masks {
  return new Map(masksOfVariables(env).filter(([value]) => value.length >= WORD_CHARS_MIN))
}

/**
 * Returns the masks for the variables and other private texts of a plan. They include the words of each text, because a program may print
 * only the password from a script, a URL or `--token=abc123`.
 */
export function masksOf(env: Readonly<Record<string, string>>, texts: readonly string[]): Masks {
  const words = [...Object.values(env), ...texts].flatMap(wordsOf).filter(({ length }) => length >= WORD_CHARS_MIN)
  const unnamed = [...words, ...texts].map((text): [string, string] => [text.trim(), HIDDEN])
  return new Map([...unnamed, ...masksOfVariables(env)].filter(([text]) => text.length >= VALUE_CHARS_MIN))
}

function masksOfVariables(env: Readonly<Record<string, string>>): [string, string][] {
  return Object.entries(env).map(([name, value]) => [value.trim(), `$${name}`])
}

function wordsOf(text: string): string[] {
  const words = text.split(/[\s"'`;|&<>()]+/)
  const parts = words.flatMap((word) => word.split(/[{}[\],=:@/\\?$]+/))
  // As in "mysql -pSECRET".
  const afterFlags = words.flatMap((word) => (/^-\w/.test(word) ? word.slice(2) : []))
  return [...words, ...parts, ...afterFlags]
}

/** Returns an output with each text of `masks` replaced. Texts that overlap there are replaced as one. */
export function masked(output: string, masks: Masks): string {
  const found = [...masks].flatMap(([text, mask]) =>
    placesOf(text, output).map((from) => ({ from, to: from + text.length, mask })),
  )

  let result = ''
  let done = 0
  for (const { from, to, mask } of found.sort((a, b) => a.from - b.from || b.to - a.to)) {
    if (from >= done) result += output.slice(done, from) + mask
    done = Math.max(done, to)
  }
  return result + output.slice(done)
}

function placesOf(text: string, output: string): number[] {
  const places: number[] = []
  for (let at = output.indexOf(text); at >= 0; at = output.indexOf(text, at + text.length)) {
    const isInWord = /[A-Za-z0-9]/.test(output.charAt(at - 1) + output.charAt(at + text.length))
    if (text.length >= WORD_CHARS_MIN || !isInWord) places.push(at)
  }
  return places
}
