/** Help texts, made from the table of commands. Pure. */

import { wrap } from '../../shared/wrap.ts'
import { COMMANDS, type Command, type CommandSpec, type FlagSpec } from './command-table.ts'
import { flagGroupsOf } from './flag-groups.ts'
import { type Example, FIRST_STEPS, GUIDES, OVERVIEW } from './guides.ts'

/** Columns of help texts: readable on the narrowest usual terminal. */
const WIDTH = 80
const FLAG_COLUMN = 26
const NAME_COLUMN = 14

/** Returns the help text of one command, or the overview of all commands for null. */
export function renderHelp(topic: Command['name'] | null): string {
  const command = COMMANDS.find((one) => one.name === topic)
  return command === undefined ? renderOverview() : renderCommandHelp(command)
}

function renderOverview(): string {
  const groups = Object.entries(OVERVIEW).flatMap(([title, questions]) => [
    '',
    `${title}:`,
    ...Object.entries(questions).flatMap(([name, question]) => {
      const summary = COMMANDS.find((command) => command.name === name)?.summary ?? ''
      return entryLines(name, question === null ? summary : `${question} ${sentence(summary)}`, NAME_COLUMN)
    }),
  ])
  return [
    'Paceline: a distributed storage benchmark without a controller.',
    '',
    'First steps:',
    ...FIRST_STEPS.flatMap(([purpose, words]) => [`  # ${purpose}`, `  paceline ${words}`]),
    '',
    'Usage: paceline COMMAND [FLAGS]',
    ...groups,
    '',
    '"paceline COMMAND --help" shows examples and flags.',
    '"paceline --version" prints the version.',
    '',
  ].join('\n')
}

function renderCommandHelp(command: CommandSpec): string {
  const required = command.flags.filter((flag) => flag.required).map((flag) => ` --${flag.name} ${flag.value}`)
  const flags = command.flags.length === 0 ? '' : `${required.join('')} [FLAGS]`
  const lines = [`Usage: paceline ${usageOf(command)}${flags}`, '', ...wrap(sentence(command.summary), WIDTH)]

  for (const text of command.intro) lines.push('', ...wrap(text, WIDTH))
  lines.push('', 'Examples:', ...GUIDES[command.name].examples.flatMap((example) => exampleLines(command, example)))
  for (const group of flagGroupsOf(command)) lines.push('', `${group.title}:`, ...group.flags.flatMap(flagLines))
  for (const note of command.notes) lines.push('', ...wrap(note, WIDTH))
  return `${lines.join('\n')}\n`
}

/** A long command goes on after a backslash, so that it can still be pasted. A flag stays beside its value. */
function exampleLines(command: CommandSpec, [purpose, words]: Example): string[] {
  const [start, ...flags] = commandLineOf(command, words).split(/ (?=--)/)
  const lines = [`  # ${purpose}`]

  let line = `  ${start}`
  for (const flag of flags) {
    if (`${line} ${flag} \\`.length <= WIDTH) line += ` ${flag}`
    else {
      lines.push(`${line} \\`)
      line = `      ${flag}`
    }
  }
  return [...lines, line]
}

/** Returns the whole command line of an example: "paceline", the command's name, and `words`. */
export function commandLineOf({ name }: CommandSpec, words: string): string {
  return `paceline ${name} ${words}`.trimEnd()
}

function flagLines(flag: FlagSpec): string[] {
  const env = flag.env === undefined ? '' : ` (or ${flag.env})`
  const name = `--${flag.name}${flag.value === null ? '' : ` ${flag.value}`}`
  return entryLines(name, `${flag.help}${env}${flag.required ? ' (required)' : ''}`)
}

/** A command or a flag, with its text beside it, or below it if the name is long. */
function entryLines(name: string, text: string, column = FLAG_COLUMN): string[] {
  const head = `  ${name}  `
  const indent = ' '.repeat(column)
  if (head.length > column) return [head.trimEnd(), ...wrap(text, WIDTH, indent)]
  return wrap(text, WIDTH, head.padEnd(column), indent)
}

/** Returns a command's name and operands for its usage line, such as "run [PLAN.yaml]". */
export function usageOf({ name, operands }: CommandSpec): string {
  const shown = operands.map(({ required, value, mark }) =>
    required || (value?.endsWith('...') && mark === undefined) ? value : `[${value}]`,
  )
  return [name, ...shown].join(' ')
}

/** Capitalizes a text, and ends it with a period. */
export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
}
