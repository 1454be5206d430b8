import { COMMANDS, type CommandSpec } from '../../src/cli/arguments/command-table.ts'
import { ctrlC, exitCodes, planFile } from '../../src/cli/arguments/common-flags.ts'
import { flagGroupsOf } from '../../src/cli/arguments/flag-groups.ts'
import { GUIDES } from '../../src/cli/arguments/guides.ts'
import { commandLineOf, sentence, usageOf } from '../../src/cli/arguments/help.ts'
import { markdownList, titledLists, wrapped } from './table.ts'

type Flag = (typeof COMMANDS)[number]['flags'][number]

/** The top of the page says these once. */
const COMMON_NOTES = [
  exitCodes,
  planFile,
  ctrlC,
  /^TARGET is a folder, or a URI such as \S+ (?=The|Each)/,
  /The \w+ works in a new subfolder, and removes it, also after Ctrl-C\./,
  /Each plan runs in a new subfolder, which is removed, also after Ctrl-C\./,
]

/** The help and the guide have the others. */
const EXAMPLES_MAX = 2

const FOR_PODS = 'with --kubernetes: '

/** The commands that start agents. */
const LAUNCHING = COMMANDS.filter(({ flags }) => flags.some(({ name }) => name === 'nodes')).map(({ name }) => name)

/** Each command with its flags, from the table that the parser and the help texts use. A flag that several commands have stands once. */
export function commandsTable(): string {
  const parts = COMMANDS.map((command) => {
    const own = orderedFlags(command).filter((flag) => usersOf(flag).length === 1)
    const notes = [...command.intro, ...command.notes].map(ownPartOf).filter((note) => note !== '')
    const flags = own.length === 0 ? [] : [markdownList(own.map(rowOf))]
    return [
      `## paceline ${usageOf(command)}`,
      wrapped(sentence(command.summary)),
      examplesOf(command),
      ...flags,
      ...notes,
    ]
  })
  const launching = `The commands that start a run are ${listOf(LAUNCHING)}.`
  return [...parts.flat(), '## Shared flags', launching, sharedFlags()].join('\n\n')
}

function orderedFlags(command: CommandSpec): Flag[] {
  return flagGroupsOf(command).flatMap(({ flags }) => flags)
}

function examplesOf(command: CommandSpec): string {
  const lines = GUIDES[command.name].examples
    .slice(0, EXAMPLES_MAX)
    .map(([purpose, words]) => `${commandLineOf(command, words)}  # ${purpose}`)
  return ['```text', ...lines, '```'].join('\n')
}

function ownPartOf(note: string): string {
  return wrapped(COMMON_NOTES.reduce<string>((rest, common) => rest.replace(common, ''), note).trim())
}

/** A list for each set of commands that have the same flags. */
function sharedFlags(): string {
  const distinct = new Map(COMMANDS.flatMap(orderedFlags).map((flag) => [rowOf(flag).join(), flag]))
  const shared = [...distinct.values()].filter((flag) => usersOf(flag).length > 1)
  const rows = shared.map((flag) => ({
    title: `${flag.help.startsWith(FOR_PODS) ? 'These flags need `--kubernetes`. They are for' : 'For'} ${titleOf(usersOf(flag))}`,
    cells: rowOf(flag).map((cell) => cell.replace(FOR_PODS, '')),
  }))
  return titledLists(rows)
}

function titleOf(users: readonly string[]): string {
  if (!LAUNCHING.every((name) => users.includes(name))) return listOf(users)
  const others = users.filter((user) => !LAUNCHING.some((name) => name === user))
  return listOf(others, 'commands that start a run')
}

function listOf(names: readonly string[], ...phrases: string[]): string {
  const all = [...names.map((name) => `\`${name}\``), ...phrases]
  return all.length > 1 ? `${all.slice(0, -1).join(', ')} and ${all.at(-1)}` : all.join('')
}

/** The commands in which this flag has the same meaning. */
function usersOf(flag: Flag): string[] {
  const isSame = (other: Flag): boolean => rowOf(other).join() === rowOf(flag).join()
  return COMMANDS.filter(({ flags }) => flags.some(isSame)).map(({ name }) => name)
}

function rowOf({ name, value, help, env, required }: Flag): string[] {
  // Markdown would turn an example of a URL into a link.
  const text = help.replace(/'?\bhttps?:\/\/[^\s,;)]+/g, '`$&`')
  return [
    `\`--${name}${value === null ? '' : ` ${value}`}\``,
    `${text}${env === undefined ? '' : ` (or \`${env}\`)`}${required ? '; required' : ''}`,
  ]
}
