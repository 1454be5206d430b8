/** The text of a plan: its values, their places, and the problems found in them. */

import { devicePath } from '../../io/mod.ts'
import { printable, sameColumns } from '../shared/width.ts'
import { PlanError, type PlanErrorCode, type PlanProblem } from './errors.ts'
import type { Path } from './schema-walk.ts'
import { YamlText } from './yaml.ts'

export const planBytesMax = 1024 * 1024

/** Problems shown at once. */
const problemsMax = 20
const lineCharsMax = 160
/** Messages quote the plan, which may have very long values. */
const messageCharsMax = 1000

/** Collects the problems and notices of one text. `finish` throws all problems at once. */
export class PlanSource extends YamlText {
  readonly notices: { readonly message: string }[] = []
  readonly #file: string
  readonly #lines: readonly string[]
  #words: readonly string[] | undefined

  /** Throws PlanError if the text is too large or not YAML. */
  constructor(text: string, file: string) {
    if (Buffer.byteLength(text) > planBytesMax) {
      throw new PlanError('PLAN_TOO_LARGE', `${file} is too large: a plan can have at most ${planBytesMax} bytes`)
    }
    // The parser doesn't know line ends of a lone CR, which YAML allows.
    super(text.replace(/\r(?!\n)/g, '\n'))
    this.#file = file
    this.#lines = text.split(/\r\n?|\n/)
    this.finish('PLAN_SYNTAX')
  }

  /** Whether the plan has this key, or a place that starts with this text. Comments, commands and labels don't count. */
  mentions(text: string): boolean {
    this.#words ??= [...new Set(wordsIn(this.value))]
    return this.#words.some((word) => word.startsWith(text))
  }

  /** Reports a problem with the value at a path. */
  problem(path: Path, message: string): void {
    this.problems.push({ ...this.placeOf(path, 'value'), message: sentence(path, message) })
  }

  /** Reports a problem with the key at a path. */
  keyProblem(path: Path, message: string): void {
    this.problems.push({ ...this.placeOf(path, 'key'), message })
  }

  /** Reports something that has no effect, or not the one its author may expect. */
  notice(path: Path, message: string): void {
    const { line, column } = this.placeOf(path, 'key')
    this.notices.push({ message: `${this.#file}:${line}:${column}: ${cut(sentence(path, message))}` })
  }

  /** Throws PlanError with every problem found so far. */
  finish(code: PlanErrorCode = 'PLAN_INVALID'): void {
    if (this.problems.length === 0) return
    const sorted = [...this.problems].sort((a, b) => a.line - b.line || a.column - b.column)
    const shown = sorted.slice(0, problemsMax).map((problem) => this.#show(problem))
    const more = sorted.length - shown.length
    if (more > 0) shown.push(`... and ${more} more problems`)
    throw new PlanError(code, shown.join('\n'), { problems: sorted })
  }

  /** The message with its line of the plan, of which long lines show the part around the column. */
  #show({ line, column, message }: PlanProblem): string {
    const whole = sameColumns(this.#lines[line - 1] ?? '')
    const from = column > lineCharsMax ? column - lineCharsMax / 2 : 0
    const text = whole.slice(from, from + lineCharsMax)
    return `${this.#file}:${line}:${column}: ${cut(message)}\n    ${text}\n    ${' '.repeat(column - 1 - from)}^`
  }
}

/** Keys whose values are free text. */
const freeText = /^(name|command|args|env|job|job_file|tags|headers|from)$/

/** All keys, the schemes of all URIs, and /dev/ for a device. A path as target or endpoint stands for direct://. */
function wordsIn(value: unknown): string[] {
  if (typeof value === 'string')
    return [...(/^\w+:\/\//.exec(value) ?? []), ...(devicePath(value) === null ? [] : ['/dev/'])]
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, item]) => {
    if (/^(target|target_override|endpoints)$/.test(key)) {
      const uris = [item].flat().map((place) => String(place).replace(/^\//, 'direct:///'))
      return [key, ...uris.flatMap(wordsIn)]
    }
    return freeText.test(key) ? [key] : [key, ...wordsIn(item)]
  })
}

/** A path as text: `prepare.ensure_objects[0].count`. */
export function pathText(path: Path): string {
  return path.reduce<string>((text, key) => {
    if (typeof key === 'number') return `${text}[${key}]`
    return text === '' ? String(key) : `${text}.${String(key)}`
  }, '')
}

function sentence(path: Path, message: string): string {
  const where = pathText(path)
  return where === '' ? message.replace(/^: /, '') : message.startsWith(':') ? where + message : `${where} ${message}`
}

function cut(message: string): string {
  return printable(message.length > messageCharsMax ? `${message.slice(0, messageCharsMax)}...` : message)
}
