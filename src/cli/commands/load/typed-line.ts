/** The line as results keep it. They are passed on, so it has no secrets. Pure. */

import { settingText } from '../../../plan/language/set-flag.ts'
import { commandLine } from '../../session/command-lines.ts'

const CHARS_MAX = 4000
/** Their values are shell commands. */
const COMMAND_FLAGS = ['--before-each', '--during']

/**
 * Returns the command line as results keep it: without private texts and logins, and cut if it is very long. `words`: all
 * arguments after "paceline".
 */
export function typedLine(words: readonly string[]): string {
  const shown = words.map((word, at) => {
    const joined = COMMAND_FLAGS.find((flag) => word.startsWith(`${flag}=`))
    if (joined !== undefined) return `${joined}=...`
    if (COMMAND_FLAGS.includes(words[at - 1] ?? '')) return '...'
    if (word.startsWith('--set=')) return `--set=${shownSetting(word.slice('--set='.length))}`
    return words[at - 1] === '--set' ? shownSetting(word) : withoutLogin(word)
  })

  const line = commandLine(['paceline', ...shown]).trim()
  return line.length > CHARS_MAX ? `${line.slice(0, CHARS_MAX).toWellFormed()}...` : line
}

function shownSetting(setting: string): string {
  const [key = '', ...rest] = setting.split('=')
  return rest.length === 0 ? setting : withoutLogin(settingText(key, rest.join('=')))
}

/** Without "user:password@", and without the query of a URL, which may be a signature. */
function withoutLogin(word: string): string {
  return word.replace(/:\/\/[^/]*@/g, '://').replace(/(:\/\/[^?]*)\?[^,]*/g, '$1')
}
