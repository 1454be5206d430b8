/** Completion for zsh. Pure. */

import { COMMANDS, type CommandSpec, type FlagSpec } from '../command-table.ts'
import { setKeysOf } from '../set-keys.ts'
import { completionFor, quoted } from './words.ts'

/** Returns the completion script for zsh. */
export function zshScript(): string {
  const commands = COMMANDS.map(({ name, summary }) => `    ${quoted(`${name}:${escaped(summary)}`)}`)
  return `#compdef paceline
# paceline completion for zsh: eval "$(paceline completion zsh)", or as a file _paceline in a folder of $fpath
_paceline() {
  local -a commands
  commands=(
${commands.join('\n')}
  )
  if (( CURRENT == 2 )); then
    _describe -t commands 'command' commands
    return
  fi
  local command=$words[2]
  shift words
  (( CURRENT-- ))
  case $command in
${COMMANDS.map(commandCase).join('\n')}
  esac
}
if [[ $funcstack[1] == _paceline ]]; then _paceline "$@"; else compdef _paceline paceline; fi
`
}

function commandCase(command: CommandSpec): string {
  const { name, flags, operand } = command
  const specs = [...flags.map((flag) => flagSpec(command, flag)), quoted('--help[explain the command]')]
  if (operand !== null) specs.push(quoted(`1${valueSpec(operand)}`))
  return `    ${name})\n      _arguments ${specs.join(' \\\n        ')} ;;`
}

function flagSpec(command: CommandSpec, flag: FlagSpec): string {
  const value = flag.key === 'set' ? `:KEY=VALUE:{compadd -S "" ${setKeysOf(command).join(' ')}}` : valueSpec(flag)
  return quoted(`${flag.repeatable ? '*' : ''}--${flag.name}[${escaped(flag.help)}]${value}`)
}

function valueSpec({ value }: FlagSpec): string {
  if (value === null) return ''
  const words = (all: readonly string[]) => `(${all.join(' ')})`
  return `:${escaped(value)}:${completionFor(value, { files: '_files', folders: '_files -/', anything: ' ', words })}`
}

/** Brackets and colons have a meaning for _arguments and _describe. */
function escaped(text: string): string {
  return text.replace(/[\\[\]:]/g, '\\$&')
}
