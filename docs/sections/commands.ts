import { COMMANDS } from '../../src/cli/arguments/command-table.ts'
import { exitCodes } from '../../src/cli/arguments/common-flags.ts'
import { sentence, usageOf } from '../../src/cli/arguments/help.ts'
import { markdownList, wrapped } from './table.ts'

const EXIT_CODES_LINK = 'It has [the exit codes of a run](troubleshooting.md#exit-codes).'

/** Each command with its flags, from the table that the parser and the help texts use. */
export function commandsTable(): string {
  const parts = COMMANDS.map((command) => {
    const rows = command.flags.map(({ name, value, help, env, required }) => [
      `\`--${name}${value === null ? '' : ` ${value}`}\``,
      `${help}${env === undefined ? '' : ` (or \`${env}\`)`}${required ? '; required' : ''}`,
    ])
    const notes = command.notes.map((note) => (note === exitCodes ? EXIT_CODES_LINK : wrapped(note)))
    const flags = rows.length === 0 ? [] : [markdownList(rows)]
    return [`### paceline ${usageOf(command)}`, wrapped(sentence(command.summary)), ...flags, ...notes].join('\n\n')
  })
  return `${parts.join('\n\n')}\n`
}
