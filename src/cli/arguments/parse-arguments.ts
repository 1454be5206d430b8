/** Parses the arguments into a command, by the table of commands. Its errors suggest what the user may have meant. Pure. */

import { parseArgs } from 'node:util'
import { PacelineError, usageError } from '../../shared/errors.ts'
import { nearestWord } from '../../shared/nearest.ts'
import { COMMANDS, type Command, type CommandSpec, type FlagSpec, type Options, type Rule } from './command-table.ts'
import { checkSettingsAgree } from './contradictions.ts'
import { flagName } from './flags.ts'
import { adviceOnOtherFlag } from './load-command.ts'
import { adviceOnOwnFlag, faultOfSetting, type KeySetting, settingsOfFlag } from './set-keys.ts'
import { noteOnValue } from './value-notes.ts'

/** The texts of a command line by the keys of their options, before the schema has parsed them. */
type Values = Record<string, string | boolean | string[] | undefined>
type Environment = Readonly<Record<string, string | undefined>>

/** The first words of each agent that a command starts. */
export const NODE_WORDS = ['node', '--stop-on-eof', '--log', 'json', '--no-mdns'] as const

export type CommandLine =
  Command | { readonly name: 'help'; readonly topic: Command['name'] | null } | { readonly name: 'version' }

/** Refuses a flag that is named like a plan key. Its message advises no `--set`, because only the plan can tell whether one would work. */
export class UnknownKeyFlag extends PacelineError {
  /** The start of the message, without advice. */
  readonly fault: string
  /** Each setting that the flag may stand for, and the whole line with it in place of the flag. */
  readonly guesses: readonly { readonly setting: KeySetting; readonly argv: readonly string[] }[]

  constructor(fault: string, advice: string, guesses: UnknownKeyFlag['guesses']) {
    super('USAGE', `${fault}: ${advice}`, { exitCode: 2 })
    this.fault = fault
    this.guesses = guesses
  }
}

/**
 * Parses the arguments into a command with its options, or a request for help or the version. Throws a PacelineError with code `USAGE`,
 * which suggests the nearest command or flag.
 */
export function parseCommandLine(argv: readonly string[], env: Environment): CommandLine {
  const [first, ...rest] = argv
  if (first === undefined || first === '--help' || first === '-h') return { name: 'help', topic: null }
  if (first === '--version' || first === '-V' || first === 'version') return { name: 'version' }
  const topicName = first === 'help' ? rest[0] : first
  if (topicName === undefined) return { name: 'help', topic: null }
  const spec = COMMANDS.find((command) => command.name === topicName)
  if (spec === undefined) throw unknownCommand(topicName)
  const end = rest.indexOf('--')
  const flags = end === -1 ? rest : rest.slice(0, end)
  if (first === 'help' || flags.includes('--help') || flags.includes('-h')) return { name: 'help', topic: spec.name }
  return readCommand(spec, rest, env)
}

/** Returns notes on flag values with two likely readings, such as 1,500. `parseCommandLine` must accept the line as a command. */
export function notesOnValues([name, ...rest]: readonly string[], env: Environment): string[] {
  const spec = COMMANDS.find((command) => command.name === name)
  if (spec === undefined) return []

  const values = valuesOf(spec, rest, env)
  return spec.flags.flatMap((flag) =>
    [values[flag.key] ?? []].flat().flatMap((text) => noteOnValue(flag, String(text))),
  )
}

/** The command line of a node that this program starts, and stops by closing its standard input. */
export function nodeArguments(
  options: {
    readonly [K in keyof Options<'node'>]?: string | boolean | readonly string[] | null
  },
): string[] {
  return [...NODE_WORDS, ...flagWords(options)]
}

/** Converts options to the words of a command line. True becomes a switch, a list repeats its flag, and null and false are left out. */
export function flagWords(options: Readonly<Record<string, string | boolean | readonly string[] | null>>): string[] {
  return Object.entries(options).flatMap(([key, value]) => {
    if (value === null || value === false) return []
    const flag = `--${flagName(key)}`
    return value === true ? [flag] : [value].flat().flatMap((one) => [flag, one])
  })
}

function unknownCommand(word: string): PacelineError {
  const names = COMMANDS.map((command) => command.name)
  if (word.startsWith('-')) {
    return usageError(`Put the command before its flags: got ${word}. Commands: ${names.join(', ')}`)
  }
  const near = nearestWord(word, names)
  const hint = near === undefined ? `commands: ${names.join(', ')}` : `did you mean "${near}"?`
  return usageError(`Unknown command "${word}": ${hint}`)
}

function readCommand(spec: CommandSpec, argv: readonly string[], env: Environment): Command {
  const values = valuesOf(spec, argv, env)
  const parsed = spec.schema.safeParse(values)
  if (!parsed.success) {
    const [issue] = parsed.error.issues
    throw usageError(`${shownName(spec, issue?.path[0])}: ${issue?.message}`)
  }
  const broken = spec.rules.find((rule) => isBroken(rule, values))
  if (broken !== undefined) throw usageError(broken.error)

  const given = spec.flags.filter(({ key }) => values[key] !== undefined)
  checkSettingsAgree(given, [values.set ?? []].flat().map(String))
  return parsed.data
}

/** `--sync end` becomes `--sync=end`, so that the word isn't taken for an operand. */
function withWordsJoined({ flags }: CommandSpec, argv: readonly string[]): string[] {
  const joined: string[] = []
  for (const word of argv) {
    const isValue = flags.some(({ name, words }) => joined.at(-1) === `--${name}` && words?.includes(word))
    joined.push(isValue ? `${joined.pop()}=${word}` : word)
  }
  return joined
}

function isBroken(rule: Rule, values: Values): boolean {
  const hasAny = (keys: readonly string[]): boolean => keys.some((key) => values[key] !== undefined)
  const { given, with: others, without } = rule
  return (given === undefined || hasAny(given)) && (others === undefined || hasAny(others)) && !hasAny(without ?? [])
}

/** Returns the name of an option as errors show it: "--size" for a flag, and "TARGET" for an operand. */
function shownName({ flags, operands }: CommandSpec, key: unknown): string | undefined {
  const flag = flags.find((one) => one.key === key)
  if (flag !== undefined) return `--${flag.name}`

  const operand = operands.find((one) => one.key === key) ?? operands[0]
  return operand?.value?.replace('...', '')
}

/** Sorts the words into operands and flags, and adds the flags that the environment gives. Throws for unknown and missing ones. */
function valuesOf(spec: CommandSpec, typed: readonly string[], env: Environment): Values {
  // `operand` is the command's first operand.
  const { flags, operand } = spec
  const args = withWordsJoined(spec, typed)
  const options: Record<string, { type: 'string' | 'boolean' }> = {}
  for (const { name, value } of flags) options[name] = { type: value === null ? 'boolean' : 'string' }
  const { tokens } = parseArgs({ args, options, strict: false, allowPositionals: true, tokens: true })

  const typedNames = tokens.flatMap((token) => (token.kind === 'option' ? token.name : []))
  const collector = flags.find(({ name, takesOperands }) => takesOperands && typedNames.includes(name))

  const values: Values = {}
  for (const token of tokens) {
    if (token.kind === 'positional') addOperand(values, token.value, spec, collector)
    if (token.kind !== 'option') continue

    const flag = flags.find(({ name }) => token.rawName === `--${name}`)
    if (flag === undefined) throw unknownFlag(spec, args, token)
    addFlag(values, flag, flagValue(flag, token.value), spec)
  }

  // `--compare DIR` needs no operand: its last value serves as one.
  if (collector !== undefined && operand !== null) values[operand.key] ??= [values[collector.key]].flat().at(-1) ?? ''
  for (const { key, env: variable } of flags) {
    if (variable !== undefined && env[variable]) values[key] ??= env[variable]
  }

  const isMissing = ({ key, required }: FlagSpec): boolean => required && values[key] === undefined
  const missing = flags.find(isMissing)
  if (missing !== undefined) throw usageError(`${spec.name} needs --${missing.name} ${missing.value}`)
  if (operand !== null && isMissing(operand)) throw usageError(`${spec.name} needs ${operand.value}`)
  return values
}

/** Gives a word to the next operand. If all have values, the first one passes its value on to `collector`: `--compare a b c` gets a and b. */
function addOperand(values: Values, word: string, spec: CommandSpec, collector: FlagSpec | undefined): void {
  const { name, operand, operands } = spec
  if (operand === null) throw usageError(`paceline ${name} takes no operand: got "${word}"`)

  const next = operandFor(word, spec, values)
  if (next?.repeatable) append(values, next.key, word)
  else if (next !== undefined) values[next.key] = word
  else if (collector !== undefined) {
    append(values, collector.key, String(values[operand.key]))
    values[operand.key] = word
  } else throw usageError(`paceline ${name} takes one ${operands.at(-1)?.value}: got "${word}" as well`)
}

function addFlag(values: Values, flag: FlagSpec, value: string | boolean, spec: CommandSpec): void {
  const fault = flag.key === 'set' ? faultOfSetting(spec, String(value)) : null
  if (fault !== null) throw usageError(fault)

  if (flag.repeatable) append(values, flag.key, String(value))
  else if (values[flag.key] === undefined) values[flag.key] = value
  else throw usageError(`--${flag.name} was given twice`)
}

function append(values: Values, key: string, word: string): void {
  const list = values[key]
  if (Array.isArray(list)) list.push(word)
  else values[key] = [word]
}

/** Returns the operand that takes this word, if any. One with a `mark` needs that character, and no later operand with a value. */
function operandFor(word: string, { operands }: CommandSpec, values: Values): FlagSpec | undefined {
  return operands.find(({ key, repeatable, mark }, at) => {
    if (mark === undefined) return repeatable || values[key] === undefined
    return word.includes(mark) && operands.slice(at + 1).every((later) => values[later.key] === undefined)
  })
}

function flagValue({ name, value: placeholder, words }: FlagSpec, value: string | undefined): string | boolean {
  if (value !== undefined && words?.includes(value)) return value
  if (placeholder === null) {
    if (value !== undefined) throw usageError(`--${name} takes no value: got "${value}"`)
    return true
  }
  const advice =
    name === 'attach' ? `. If you don't know the ID, "--attach list" with the same hosts names their runs` : ''
  if (value === undefined || value === '')
    throw usageError(`--${name} needs a value: --${name} ${placeholder}${advice}`)
  // parseArgs takes any next word as the value; if it is a flag, the value was forgotten.
  if (value.startsWith('--'))
    throw usageError(`--${name} needs a value: --${name} ${placeholder}, got "${value}"${advice}`)
  return value
}

/** `argv`: the words after the command's name. `index`: the flag's place among them. `value`: what follows its "=". */
function unknownFlag(
  spec: CommandSpec,
  argv: readonly string[],
  {
    rawName: raw,
    index,
    value,
  }: { readonly rawName: string; readonly index: number; readonly value?: string | undefined },
): PacelineError {
  const fault = `paceline ${spec.name} has no flag ${raw}`
  if (spec.name === 'capture') return usageError(`${fault}: write -- before the program and its flags`)

  const help = `"paceline ${spec.name} --help" lists its flags`
  const advice = (spec.name === 'load' ? adviceOnOtherFlag(raw) : undefined) ?? adviceOnOwnFlag(spec, raw)
  if (advice !== undefined) return usageError(`${fault}: ${advice}`)

  // The flag may be a key of a plan, as `--duration 5s` for `--set duration=5s`. Its value follows the "=", or is the next word.
  const next = value !== undefined || argv[index + 1]?.startsWith('--') ? undefined : argv[index + 1]
  const guesses = settingsOfFlag(spec, raw, value ?? next)
    .filter(({ takesValue }) => takesValue || value === undefined)
    .map((setting) => {
      const wordsOfFlag = setting.takesValue && next !== undefined ? 2 : 1
      return { setting, argv: [spec.name, ...argv.toSpliced(index, wordsOfFlag, '--set', setting.word)] }
    })
  if (guesses.length > 0) return new UnknownKeyFlag(fault, help, guesses)

  // The flag of another command isn't mistyped, but it may be the start of one of this command.
  const isOfOther = COMMANDS.some(({ flags }) => flags.some(({ name }) => raw === `--${name}`))
  const own = [...spec.flags.map(({ name }) => `--${name}`), '--help']
  const near = nearestWord(raw, isOfOther ? own.filter((flag) => flag.startsWith(raw) || raw.startsWith(flag)) : own)
  return usageError(`${fault}: ${near === undefined ? help : `did you mean ${near}?`}`)
}
