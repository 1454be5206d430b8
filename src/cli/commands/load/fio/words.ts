/** Splits a command line as fio does, and decides whether it is one of fio's. Pure. */

import { load } from '../../../arguments/load-command.ts'
import { knownName, SWITCHES } from './options.ts'

export interface FioOption {
  /** Its main name; undefined if it is unknown. */
  readonly name: string | undefined
  /** Without a typed value, "1" for a switch and "" for other options. */
  readonly value: string
  /** For messages: "--bs=4k". */
  readonly typed: string
}

export interface FioLine {
  readonly options: readonly FioOption[]
  /** Flags of Paceline that say nothing about the load, such as --label, with their values. */
  readonly ownWords: readonly string[]
  readonly operands: readonly string[]
}

/** Both tools have these flags, so they don't show whose line it is. */
const COMMON = ['size', 'sync', 'verify']

/**
 * Splits the words after "load" into fio's options, our own flags and operands, if they are a command line of fio. Null for a line of our
 * own, also if it has a stray flag of fio.
 */
export function fioLineIn(argv: readonly string[]): FioLine | null {
  if (argv.includes('--help') || argv.includes('-h')) return null

  const line = split(argv)
  const names = line.options.flatMap(({ name }) => (name === undefined || COMMON.includes(name) ? [] : name))
  if (line.operands.length === 0) return names.length > 0 ? line : null

  // A path may stand before fio's flags, but a phase or a URI belongs to a line of ours.
  const hasOnlyPath = line.operands.length === 1 && !line.operands.some((word) => word.includes('://'))
  return hasOnlyPath && (names.includes('name') || names.includes('rw')) ? line : null
}

function split(argv: readonly string[]): FioLine {
  const options: FioOption[] = []
  const ownWords: string[] = []
  const operands: string[] = []
  const words = withoutProgram(argv)

  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, flag, key = '', joined] = /^(--?([^=]+))(?:=(.*))?$/s.exec(word) ?? []
    if (flag === undefined) {
      operands.push(word)
      continue
    }

    const own = COMMON.includes(key) ? undefined : load.flags.find(({ name }) => name === key)
    const name = own === undefined ? knownName(key) : undefined
    const takesNext = joined === undefined && own?.value !== null && isValue(words[0], name)
    const value = takesNext ? words.shift() : joined

    // A flag of ours that decides the load would compete with fio's.
    const isKept = own !== undefined && own.decides === undefined
    if (isKept) ownWords.push(`--${key}`, ...(value === undefined ? [] : [value]))
    else options.push({ name, value: value ?? bareValue(name), typed: value === undefined ? flag : `${flag}=${value}` })
  }
  return { options, ownWords, operands }
}

/** A pasted line may begin with "sudo fio". */
function withoutProgram(argv: readonly string[]): string[] {
  const at = argv[0] === 'sudo' ? 1 : 0
  const isProgram = /^(.*\/bin\/)?fio$/.test(argv[at] ?? '') && argv[at + 1]?.startsWith('-')
  return argv.slice(isProgram ? at + 1 : 0)
}

/**
 * Tells whether the word `next` is the value of the fio option `name` before it. A switch only takes digits, and other options take
 * anything but a flag.
 */
export function isValue(next: string | undefined, name = ''): boolean {
  if (next === undefined) return false
  return SWITCHES.includes(name) ? /^\d+$/.test(next) : !/^-\D/.test(next)
}

function bareValue(name = ''): string {
  return SWITCHES.includes(name) || name === 'sync' ? '1' : ''
}
