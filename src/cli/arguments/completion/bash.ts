/** Completion for bash, 3.2 and later. Pure. */

import { COMMANDS, type CommandSpec, type FlagSpec } from '../command-table.ts'
import { setKeysOf } from '../set-keys.ts'
import { completionFor, quoted } from './words.ts'

/** Returns the completion script for bash. */
export function bashScript(): string {
  const values = COMMANDS.flatMap((command) =>
    command.flags
      .filter(({ value }) => value !== null)
      .map(
        (flag) =>
          `    '${command.name} --${flag.name}') ${flag.key === 'set' ? replyWithKeys(command) : reply(flag)} return ;;`,
      ),
  )
  return `# paceline completion for bash: eval "$(paceline completion bash)"
# Line by line: an unquoted $(compgen) would treat names with [, ? or * as patterns.
_paceline_reply() {
  local line
  while IFS= read -r line; do COMPREPLY+=("$line"); done < <(compgen "$@" -- "$cur")
}
# compgen looks for names as they are, without the quotes and backslashes that were typed.
_paceline_files() {
  compopt -o filenames 2>/dev/null
  case "$cur" in
    \\'* | \\"*) cur=\${cur:1} ;;
    *) IFS= read cur <<<"$cur" ;;
  esac
  _paceline_reply "$@"
}
_paceline() {
  local cur=\${COMP_WORDS[COMP_CWORD]} prev=\${COMP_WORDS[COMP_CWORD-1]} command=\${COMP_WORDS[1]}
  COMPREPLY=()
  if [ "$COMP_CWORD" -eq 1 ]; then
    _paceline_reply -W ${lines([...COMMANDS.map(({ name }) => name), '--help', '--version'])}
    return
  fi
  case "$command $prev" in
${values.join('\n')}
  esac
  case "$command" in
${COMMANDS.map(commandCase).join('\n')}
  esac
}
complete -F _paceline paceline
`
}

function commandCase({ name, flags, operand }: CommandSpec): string {
  const names = [...flags.map((flag) => `--${flag.name}`), '--help']
  return `    ${name}) case "$cur" in -*) _paceline_reply -W ${lines(names)} ;; *) ${reply(operand)} ;; esac ;;`
}

function reply(flag: FlagSpec | null): string {
  return completionFor(flag?.value ?? '', {
    files: '_paceline_files -f;',
    folders: '_paceline_files -d;',
    anything: ':;',
    words: (words) => `_paceline_reply -W ${lines(words)};`,
  })
}

/** A dot or = follows a key, so the shell must not add a space. */
function replyWithKeys(command: CommandSpec): string {
  return `compopt -o nospace 2>/dev/null; _paceline_reply -W ${lines(setKeysOf(command))};`
}

/** Words for compgen, which splits them at line ends here. */
function lines(words: readonly string[]): string {
  return `$${quoted(words.join('\\n'))}`
}
