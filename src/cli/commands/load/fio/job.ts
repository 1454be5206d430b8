/** The values of a fio job, read as fio reads them. Pure. */

import { type PacelineError, usageError } from '../../../../shared/errors.ts'
import { printable } from '../../../../shared/width.ts'
import { msIn as fioMs, numberIn as fioNumber } from '../../../../work/kinds/fio/values.ts'
import type { Direction } from '../../../arguments/block-sizes.ts'
import { hintOnOther, OFF_VALUES } from './options.ts'
import type { FioOption } from './words.ts'

/**
 * Returns the usage error that says that no `paceline load` line can stand for a fio job. `what`: the options for which we have no flags,
 * or their meaning.
 */
export function noLineFor(what: string, hint = ''): PacelineError {
  return usageError(
    `These are fio's flags, and Paceline can't translate ${printable(what)}${hint && `.${hint}`}\n` +
      'Leave that out, or save the options as a job file, which runs through fio itself: paceline run job.fio',
  )
}

/** The end of `60sec` and `2min`, which published lines have. They get the time that they name, although fio takes both for microseconds. */
export const LONG_UNIT = /(?<=\ds)ec$|(?<=\dm)in$/i

const startsJob = ({ name, value }: FioOption): boolean => name === 'name' && value !== 'global'

/**
 * Holds the options of a fio command line, and reads their values as fio does. The constructor and all methods throw PacelineError USAGE
 * for what is wrong or can't be translated.
 */
export class FioJob {
  readonly #options: readonly FioOption[]

  constructor(options: readonly FioOption[]) {
    this.#options = options

    const others = options.filter(({ name, value }) => !name || OFF_VALUES.get(name)?.includes(value) === false)
    const hints = others.map(({ name, typed }) => (name ? '' : hintOnOther(typed.replace(/^-+|=.*/gs, ''))))
    if (others.length > 0) throw noLineFor(others.map(({ typed }) => typed).join(', '), [...new Set(hints)].join(''))

    const jobs = options.filter(startsJob)
    const ofJobs = options.slice(options.findIndex(startsJob))
    const differOnlyInPlace = ofJobs.every(
      (one) => startsJob(one) || ['filename', 'directory'].includes(one.name ?? ''),
    )
    if (jobs.length > 1 && !differOnlyInPlace)
      throw noLineFor(`several jobs: ${jobs.map(({ typed }) => typed).join(', ')}`)
  }

  /**
   * Returns one job for each `name`, each with the options that stand before the first `name`. The jobs differ only in their files or
   * folders.
   */
  sections(): FioJob[] {
    const starts = this.#options.flatMap((one, at) => (startsJob(one) ? at : []))
    if (starts.length < 2) return [this]

    const common = this.#options.slice(0, starts[0])
    return starts.map((start, at) => new FioJob([...common, ...this.#options.slice(start, starts[at + 1])]))
  }

  /** Returns the last option that has one of these names: of options that set the same thing, the last one counts. */
  last(...names: readonly string[]): FioOption | undefined {
    return this.#options.findLast(({ name = '' }) => names.includes(name))
  }

  text(name: string): string | undefined {
    const value = this.last(name)?.value
    if (value === '') throw this.wrong(name, 'needs a value')
    return value
  }

  /** Returns the option as the user typed it, for messages. */
  typed(name: string): string {
    return printable(this.last(name)?.typed ?? `--${name}`)
  }

  /** Returns a usage error that names the option, followed by `why`. */
  wrong(name: string, why: string): PacelineError {
    return usageError(`fio's ${this.typed(name)} ${why}`)
  }

  isOn(name: string): boolean {
    return (this.number(name) ?? 0) > 0
  }

  /** Returns the option's number, which must be at least 1. The default is 1. */
  count(name: string): number {
    const count = this.number(name) ?? 1
    if (count < 1) throw this.wrong(name, 'must be at least 1')
    return count
  }

  number(name: string): number | undefined {
    const text = this.text(name)
    return text === undefined ? undefined : this.numberIn(text, name)
  }

  /** Returns the option's value for reads or for writes. "4k" is for both directions, "4k,8k" for reads and writes, and ",8k" only for writes. */
  textFor(name: string, direction: Direction): string | undefined {
    const [ofReads = '', ofWrites = ofReads] = (this.text(name) ?? '').split(',')
    return (direction === 'read' ? ofReads : ofWrites) || undefined
  }

  numberFor(name: string, direction: Direction): number | undefined {
    const text = this.textFor(name, direction)
    return text === undefined ? undefined : this.numberIn(text, name)
  }

  /** Returns the option's time in milliseconds. Undefined if it is missing or 0, which means no limit. */
  ms(name: string): number | undefined {
    const text = this.text(name) ?? '0'
    const ms = text.includes('.') ? null : fioMs(text.replace(LONG_UNIT, ''))
    if (ms === null) throw this.wrong(name, 'must be a whole time, such as 60, 500ms or 2m')
    return Math.ceil(ms) || undefined
  }

  /** Reads a number in the value of the option `name`. */
  numberIn(text: string, name: string): number {
    if (/\w[-:*+]\d/.test(text)) throw noLineFor(this.typed(name))

    const number = fioNumber(text, this.text('kb_base'))
    if (number === null) throw this.wrong(name, 'must be a whole number, such as 1, 64 or 4k')
    return number
  }
}
