/** Sentences for the user, and the last line with the verdict. */

import { fstatSync } from 'node:fs'
import { inCapitals, VERDICTS, type Verdict } from '../../criteria/mod.ts'
import { paint, wantsColor } from '../../shared/paint.ts'
import { printable } from '../../shared/width.ts'
import { wrap } from '../../shared/wrap.ts'

/** The parts of standard output and error that say how text must look. */
interface Stream {
  readonly isTTY?: boolean | undefined
  readonly columns?: number | undefined
}

const COLORS = { good: 'green', warning: 'yellow', bad: 'red' } as const
/** Narrower lines would hold about one word each. */
const WIDTH_MIN = 20

/** Prints the verdict again. Null unless a sentence came after it. */
let buried: (() => void) | null = null
let last: (() => void) | null = null
let printAbove: ((text: string) => void) | null = null

/**
 * Returns whether text on a stream gets colors, and the width at which it wraps. A pipe or a file gets whole lines (Infinity), so that grep
 * finds each sentence, unless COLUMNS asks for a width.
 */
export function lookOf(stream: Stream): { readonly color: boolean; readonly width: number } {
  const isTerminal = stream.isTTY === true
  const env = variables()
  const columns = stream.columns || Number(env.COLUMNS)
  return {
    color: wantsColor(isTerminal, env),
    width: columns >= WIDTH_MIN ? columns : Number.POSITIVE_INFINITY,
  }
}

/** Tells whether a stream is a terminal on which a line can be redrawn in place. */
export function canRedraw(stream: Stream): boolean {
  return stream.isTTY === true && variables().TERM !== 'dumb'
}

/** Deno may deny them, and the error that says so must still be printed. */
function variables(): Readonly<Record<string, string | undefined>> {
  try {
    const { COLUMNS, NO_COLOR, FORCE_COLOR, TERM } = process.env
    return { COLUMNS, NO_COLOR, FORCE_COLOR, TERM }
  } catch {
    return {}
  }
}

/** Wraps a text between words, to the width of the stream. Indented lines stay whole: they are commands to copy, or excerpts of a plan. */
export function wrapToStream(text: string, stream: Stream): string {
  const { width } = lookOf(stream)
  return text
    .split('\n')
    .flatMap((line) => (line.startsWith(' ') ? line : wrap(line, width, '', '  ')))
    .join('\n')
}

/** Redirects `say` to `print`, so that sentences appear above a live block while one is shown. Null restores standard error. */
export function sayThrough(print: ((text: string) => void) | null): void {
  printAbove = print
}

/** Tells the user something on standard error. The text is wrapped before it gets the colour of its `tone`. */
export function say(text: string, tone?: keyof typeof COLORS): void {
  const wrapped = wrapToStream(text, process.stderr)
  const lines = `${tone === undefined ? wrapped : paint(COLORS[tone], wrapped, lookOf(process.stderr).color)}\n`
  if (printAbove === null) process.stderr.write(lines)
  else printAbove(lines)
  buried = last
}

export interface LastLine {
  readonly verdict: Verdict
  /** In place of the verdict's own word. */
  readonly word?: string
  /** Follows the verdict, and is never broken: the report, or a few words. */
  readonly detail: string
  readonly exit: number
  /** Standard output has a JSON document. */
  readonly json: boolean
}

/**
 * Prints the last line, with the verdict, on standard output, unless that has a JSON document. If the command fails, the line also goes to
 * standard error, unless it would then show twice in the same place.
 */
export function sayVerdict({ verdict, word, detail, exit, json }: LastLine): void {
  const streams = [
    ...(json ? [] : [process.stdout]),
    ...(exit !== 0 && (json || !isOnePlace()) ? [process.stderr] : []),
  ]
  const print = (to: typeof streams): void => {
    for (const stream of to) stream.write(`${verdictLine(verdict, detail, lookOf(stream).color, word)}\n`)
    buried = null
  }
  print(streams)
  // Later sentences go to standard error, so they only bury what is in that place.
  last = () => print(streams.filter((stream) => stream === process.stderr || isOnePlace()))
}

/**
 * Prints the verdict again if `say` has printed something after it, so that it stays the last line. A sentence may follow it, for example
 * while the live view stays open.
 */
export function repeatVerdict(): void {
  buried?.()
}

/** Formats the last line of a command: the verdict in capitals, or `text` in its place, and then `detail`. */
export function verdictLine(verdict: Verdict, detail: string, color = false, text = inCapitals(verdict)): string {
  const word = paint('bold', paint(COLORS[VERDICTS[verdict].tone], text, color), color)
  return `${word}   ${printable(detail)}`.trimEnd()
}

function isOnePlace(): boolean {
  try {
    const [out, error] = [fstatSync(1), fstatSync(2)]
    return out.dev === error.dev && out.ino === error.ino
  } catch {
    // A stream is closed, so nothing can show twice.
    return false
  }
}
