import { COMMANDS } from '../../src/cli/arguments/command-table.ts'
import { exitCodes } from '../../src/cli/arguments/common-flags.ts'
import { sentence, usageOf } from '../../src/cli/arguments/help.ts'
import { markdownTable } from './table.ts'

const EXIT_CODES_LINK = 'It has [the exit codes of a run](troubleshooting.md#exit-codes).'

/** Each command with its flags, from the table that the parser and the help texts use. */
export function commandsTable(): string {
  const parts = COMMANDS.map((command) => {
    const rows = command.flags.map(({ name, value, help, env, required }) => [
      `\`--${name}${value === null ? '' : ` ${value}`}\``,
      `${help}${env === undefined ? '' : ` (or \`${env}\`)`}${required ? '; required' : ''}`,
    ])
    const notes = command.notes.map((note) => (note === exitCodes ? EXIT_CODES_LINK : note))
    const table = rows.length === 0 ? [] : [markdownTable(['flag', 'meaning'], rows)]
    return [`### paceline ${usageOf(command)}`, sentence(command.summary), ...table, ...notes].join('\n\n')
  })
  return `${parts.join('\n\n')}\n`
}
