/** Completion for fish. Pure. */

import { COMMANDS, type CommandSpec } from '../command-table.ts'
import { setKeysOf } from '../set-keys.ts'
import { completionFor } from './words.ts'

/** Returns the completion script for fish. */
export function fishScript(): string {
  const commands = COMMANDS.map(
    ({ name, summary }) => `complete -c paceline -n __fish_use_subcommand -a ${name} -d ${inFish(summary)}`,
  )
  return `# paceline completion for fish: paceline completion fish > ~/.config/fish/completions/paceline.fish
complete -c paceline -f
complete -c paceline -l help -d 'explain the command'
${[...commands, ...COMMANDS.flatMap(ofCommand)].join('\n')}
`
}

function ofCommand(command: CommandSpec): string[] {
  const { name, flags, operand } = command
  const keys = setKeysOf(command).map((key) => `${key}=`)
  const head = `complete -c paceline -n '__fish_seen_subcommand_from ${name}'`
  const lines = flags.map((flag) => {
    const placeholder = flag.key === 'set' ? keys.join('|') : flag.value
    const value = placeholder === null ? '' : ` ${argumentOf(placeholder, '-r -F')}`
    return `${head} -l ${flag.name}${value} -d ${inFish(flag.help)}`
  })
  if (operand !== null) lines.push(`${head} ${argumentOf(operand.value ?? '', '-F')}`)
  return lines
}

function argumentOf(placeholder: string, files: string): string {
  return completionFor(placeholder, {
    files,
    folders: `-x -a '(__fish_complete_directories)'`,
    anything: '-x',
    words: (words) => `-x -a ${inFish(words.join(' '))}`,
  })
}

function inFish(text: string): string {
  return `'${text.replace(/[\\']/g, '\\$&')}'`
}
