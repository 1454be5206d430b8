/** Ranges of numbers in names: Slurm's `node[01-16,20]`, and warp's `gw{1...4}`. Pure. */

/** An IPv6 address has colons in its brackets, so it doesn't match. */
const RANGE = /\[([\d,-]+)\]|\{(\d+)\.{2,3}(\d+)\}/

export type Expanded = { readonly names: string[] } | { readonly fault: string }

interface Span {
  readonly first: number
  readonly count: number
  /** Of the first number, with its zeros. */
  readonly digits: number
}

/** Tells whether a name contains a range of numbers, as in node[01-16] or gw{1...4}. */
export function hasRange(word: string): boolean {
  return RANGE.test(word)
}

/** Splits a list at commas and spaces, but not at the commas inside a range such as node[1-4,8]. */
export function wordsOfList(text: string): string[] {
  return text.match(/(?:\[[\d,-]{1,8000}\]|[^\s,])+/g) ?? []
}

/**
 * Expands words such as node[01-16] into all their names. Returns a fault for a range that doesn't rise, or for more than `most` names; it
 * counts each range before it expands it. `what`: the noun in that message, such as "hosts".
 */
export function expandRanges(words: readonly string[], most: number, what: string): Expanded {
  const tooMany = { fault: `it has more than ${most} ${what}` }
  const names: string[] = []

  for (const word of words) {
    let starts = ['']
    let rest = word
    for (let match = RANGE.exec(rest); match !== null; match = RANGE.exec(rest)) {
      const texts = (match[1] ?? `${match[2]}-${match[3]}`).split(',')
      const wrong = texts.find((text) => spanOf(text) === null)
      if (wrong !== undefined) return { fault: `"${wrong}" in ${word} is not a rising range` }

      const spans = texts.flatMap((text) => spanOf(text) ?? [])
      if (starts.length * spans.reduce((sum, { count }) => sum + count, 0) > most) return tooMany

      const before = rest.slice(0, match.index)
      starts = starts.flatMap((start) => spans.flatMap(numbersOf).map((number) => start + before + number))
      rest = rest.slice(match.index + match[0].length)
    }

    if (names.push(...starts.map((start) => start + rest)) > most) return tooMany
  }
  return { names }
}

function spanOf(text: string): Span | null {
  const [, first = '', last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(text) ?? []
  if (first === '' || Number(last) < Number(first)) return null

  return { first: Number(first), count: Number(last) - Number(first) + 1, digits: first.length }
}

function numbersOf({ first, count, digits }: Span): string[] {
  return Array.from({ length: count }, (_, at) => String(first + at).padStart(digits, '0'))
}
