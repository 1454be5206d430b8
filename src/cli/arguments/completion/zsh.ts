/** Completion for zsh. Pure. */

import { COMMANDS, type CommandSpec, type FlagSpec } from '../command-table.ts'
import { quoted, wayFor } from './words.ts'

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

function commandCase({ name, flags, operand }: CommandSpec): string {
  const specs = [...flags.map(flagSpec), quoted('--help[explain the command]')]
  if (operand !== null) specs.push(quoted(`1${valueSpec(operand)}`))
  return `    ${name})\n      _arguments ${specs.join(' \\\n        ')} ;;`
}

function flagSpec(flag: FlagSpec): string {
  return quoted(`${flag.repeatable ? '*' : ''}--${flag.name}[${escaped(flag.help)}]${valueSpec(flag)}`)
}

function valueSpec({ value }: FlagSpec): string {
  if (value === null) return ''
  const words = (all: readonly string[]) => `(${all.join(' ')})`
  return `:${escaped(value)}:${wayFor(value, { files: '_files', folders: '_files -/', anything: ' ', words })}`
}

/** Brackets and colons have a meaning for _arguments and _describe. */
function escaped(text: string): string {
  return text.replace(/[\\[\]:]/g, '\\$&')
}
