/** The text of a plan: its values, their places, and the problems found in them. */

import { devicePath } from '../../shared/system/paths.ts'
import { printable, printableInPlace } from '../../shared/width.ts'
import { PlanError, type PlanErrorCode, type PlanProblem } from './errors.ts'
import { startsWith } from './plain-values.ts'
import type { Path } from './schema-walk.ts'
import { YamlText } from './yaml.ts'

export const planBytesMax = 1024 * 1024

/** Problems shown at once. */
const problemsMax = 20
const lineCharsMax = 160
/** Messages quote the plan, which may have very long values. */
const messageCharsMax = 1000

export interface Notice {
  /** Something in the plan that has no effect, or not the one its author may expect; with file:line:column. */
  readonly message: string
  /** Only if a key has no effect at all. */
  readonly unused?: { readonly path: Path; readonly why: string }
  /** Only if a run wouldn't do what the plan says. `shown` has the line of the plan too. */
  readonly refusal?: { readonly problem: PlanProblem; readonly shown: string }
}

/** Where a text comes from that flags have changed. Messages name those flags, and otherwise the lines of the original. */
export interface ChangedFrom {
  readonly original: PlanSource
  readonly flags: readonly { readonly path: Path; readonly name: string }[]
}

/** As the name of a plan that its user has never seen. Messages then have no line and no path of keys. */
export const NO_FILE = ''

const IN_FLAG = { line: 0, column: 0 }

/** Holds the parsed text of a plan, and collects its problems and notices with their lines. `finish` throws all problems at once. */
export class PlanSource extends YamlText {
  readonly notices: Notice[] = []
  readonly #file: string
  readonly #lines: readonly string[]
  readonly #original: PlanSource
  readonly #flags: ChangedFrom['flags']
  #words: readonly string[] | undefined

  /** Throws PlanError if the text is too large or not YAML. */
  constructor(text: string, origin: string | ChangedFrom) {
    const file = typeof origin === 'string' ? origin : origin.original.#file
    if (Buffer.byteLength(text) > planBytesMax) {
      throw new PlanError(
        'PLAN_TOO_LARGE',
        `${file || 'The plan'} is too large: a plan can have at most ${planBytesMax} bytes`,
      )
    }
    // The parser doesn't know line ends of a lone CR, which YAML allows.
    super(text.replace(/\r(?!\n)/g, '\n'))
    this.#file = file
    this.#lines = text.split(/\r\n?|\n/)
    this.#original = typeof origin === 'string' ? this : origin.original
    this.#flags = typeof origin === 'string' ? [] : origin.flags
    this.finish('PLAN_SYNTAX')
  }

  /** Whether the plan has this key, or a place that starts with this text. Comments, commands and labels don't count. */
  mentions(text: string): boolean {
    this.#words ??= [...new Set(wordsIn(this.value))]
    return this.#words.some((word) => word.startsWith(text))
  }

  /** Reports a problem with the value at a path. */
  problem(path: Path, message: string): void {
    this.problems.push(this.#placed(path, 'value', (shown) => sentence(shown, message)))
  }

  /** Reports a problem with the key at a path. */
  keyProblem(path: Path, message: string): void {
    this.problems.push(this.#placed(path, 'key', () => message))
  }

  /** Reports something that has no effect, or not the one its author may expect. */
  notice(path: Path, message: string): void {
    this.notices.push({ message: this.#noticeText(path, message) })
  }

  /** Reports a key that does nothing at all, as a notice. `--set` refuses such a key. */
  noEffect(path: Path, why: string): void {
    this.notices.push({ message: this.#noticeText(path, why), unused: { path, why } })
  }

  /**
   * Reports something that a run wouldn't do as it is written, so that `checkAsWritten` refuses it. It isn't a problem, because the plans of
   * earlier runs must stay readable for their reports and cleanups.
   */
  refuse(path: Path, why: string): void {
    const problem = this.#placed(path, 'key', (shown) => sentence(shown, why))
    const refusal = { problem, shown: path.length === 0 ? this.#firstLine(problem) : this.#show(problem) }
    this.notices.push({ message: this.#firstLine(problem), ...(path.length > 0 && { unused: { path, why } }), refusal })
  }

  #noticeText(path: Path, message: string): string {
    return this.#firstLine(this.#placed(path, 'key', (shown) => sentence(shown, message)))
  }

  /** `write` gets the part of the path that the place doesn't name already. */
  #placed(path: Path, what: 'key' | 'value', write: (shown: Path) => string): PlanProblem {
    const flag = this.#flags.findLast((one) => startsWith(path, one.path)) ?? this.#flagThatAdded(path)
    if (flag === undefined && this.#file === NO_FILE) return { ...IN_FLAG, message: write(inWords(path)) }
    if (flag === undefined) return { ...this.#original.placeOf(path, what), message: write(path) }

    const whole = this.#file === NO_FILE ? inWords(path) : path
    const shown = startsWith(path, flag.path) ? path.slice(flag.path.length) : whole
    return { ...IN_FLAG, message: `${flag.name}: ${write(shown)}` }
  }

  /** A flag also makes the mappings above its key. */
  #flagThatAdded(path: Path): ChangedFrom['flags'][number] | undefined {
    const at = path.findIndex((_, last) => !this.#original.has(path.slice(0, last + 1)))
    return at < 0 ? undefined : this.#flags.find((one) => startsWith(one.path, path.slice(0, at + 1)))
  }

  #firstLine({ line, column, message }: PlanProblem): string {
    return line === IN_FLAG.line ? cut(message) : `${this.#file}:${line}:${column}: ${cut(message)}`
  }

  /** Throws PlanError with every problem found so far. */
  finish(code: PlanErrorCode = 'PLAN_INVALID'): void {
    if (this.problems.length === 0) return
    const sorted = [...this.problems].sort((a, b) => a.line - b.line || a.column - b.column)
    const shown = sorted.slice(0, problemsMax).map((problem) => this.#show(problem))
    const more = sorted.length - shown.length
    if (more > 0) shown.push(`... and ${more} more problems`)

    const flags = [...new Set(this.#flags.map(({ name }) => name))].join(', ')
    const hasLines = sorted.some(({ line }) => line !== IN_FLAG.line)
    if (flags !== '' && hasLines) shown.push(cut(`The plan was checked with ${flags}`))

    // A flag with * has the same problem in each item, and so may a generated plan.
    const distinct = flags === '' && hasLines ? shown : [...new Set(shown)]
    throw new PlanError(code, distinct.join('\n'), { problems: sorted })
  }

  /** The message with its line of the plan, of which long lines show the part around the column. */
  #show(problem: PlanProblem): string {
    const { line, column } = problem
    if (line === IN_FLAG.line) return this.#firstLine(problem)

    const whole = printableInPlace(this.#original.#lines[line - 1] ?? '')
    const from = column > lineCharsMax ? column - lineCharsMax / 2 : 0
    const text = whole.slice(from, from + lineCharsMax)
    return `${this.#firstLine(problem)}\n    ${text}\n    ${' '.repeat(column - 1 - from)}^`
  }
}

/** Throws PlanError if a run wouldn't do something as the plan with these notices writes it. */
export function checkAsWritten(notices: readonly Notice[]): void {
  const refusals = notices.flatMap(({ refusal }) => refusal ?? []).slice(0, problemsMax)
  if (refusals.length === 0) return

  const text = [...new Set(refusals.map(({ shown }) => shown))].join('\n')
  throw new PlanError('PLAN_INVALID', text, { problems: refusals.map(({ problem }) => problem) })
}

/** Keys whose values are free text. */
const freeText = /^(name|command|args|env|inherited_env|job|job_file|tags|headers|from)$/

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

/** Names the value at a path for a user who hasn't seen the plan: "the block size" for `stages[1].workload[0].block_size`. */
function inWords(path: Path): Path {
  const key = path.findLast((one) => typeof one === 'string')
  if (key === undefined) return []
  return [`the ${VALUE_NAMES[key] ?? key.replaceAll('_', ' ')}`]
}

/** For keys that aren't the name of their value. */
const VALUE_NAMES: Readonly<Record<string, string>> = {
  stages: 'stage',
  workload: 'load',
  ensure_objects: 'data',
  at: 'time of a command',
}

function sentence(path: Path, message: string): string {
  const where = pathText(path)
  return where === '' ? message.replace(/^: /, '') : message.startsWith(':') ? where + message : `${where} ${message}`
}

function cut(message: string): string {
  return printable(message.length > messageCharsMax ? `${message.slice(0, messageCharsMax)}...` : message)
}
