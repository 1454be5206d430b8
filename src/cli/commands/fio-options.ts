/** Turns fio's options beside a job file into `--set fio.NAME=VALUE`, which the commands that read a plan understand. */

import { readPlanText } from '../../plan/mod.ts'
import { nearestWord } from '../../shared/nearest.ts'
import { printable } from '../../shared/width.ts'
import { isJobFile } from '../../work/kinds/fio/job-file.ts'
import { COMMANDS, type CommandSpec } from '../arguments/command-table.ts'
import { settingsOfFlag } from '../arguments/set-keys.ts'
import { isFile } from '../session/mounts.ts'
import { say } from '../terminal/say.ts'
import { hintOnTypo, isFioOption, knownName } from './load/fio/options.ts'
import { isValue } from './load/fio/words.ts'

/**
 * Returns the arguments with fio's options rewritten as `--set fio.NAME=VALUE`. `argv` begins with the name of the command, and is returned
 * as it is unless its operand is a fio job file.
 */
export async function withFioOptions(argv: readonly string[]): Promise<readonly string[]> {
  const [command = '', ...words] = argv
  const spec = COMMANDS.find(({ name, operand }) => name === command && operand?.key === 'plan')
  if (spec === undefined) return argv

  const own: string[] = []
  const operands: string[] = []
  const settings: string[] = []
  const unknown: string[] = []

  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, key, joined] = /^--?([^=-][^=]*)(?:=(.*))?$/s.exec(word) ?? []
    const flag = spec.flags.find(({ name }) => name === key)

    if (key === undefined || flag !== undefined || isMeantForUs(key, spec)) {
      own.push(word)
      if (key === undefined) operands.push(word)
      else if (joined === undefined && flag?.value != null) own.push(...words.splice(0, 1))
      continue
    }

    const name = knownName(key) ?? key
    if (knownName(key) === undefined && key !== 'section') unknown.push(key)
    const takesNext = joined === undefined && isValue(words[0], name) && !(await isJobAt(words[0]))
    settings.push('--set', `fio.${name}=${(takesNext ? words.shift() : joined) ?? '1'}`)
  }
  if (settings.length === 0 || !(await isJobAt(operands[0]))) return argv

  // A run asks fio in its validation stage.
  for (const key of command === 'validate' ? unknown : []) {
    say(printable(`note: Only fio can check the option --${key}, when the run starts.${hintOnTypo(key)}`))
  }
  return [command, ...settings, ...own]
}

/** Whether the parser has better advice on this unknown flag than fio would have. */
function isMeantForUs(key: string, spec: CommandSpec): boolean {
  if (isFioOption(key) || key === 'section') return false
  if (key === 'h' || key === 'help' || key.includes('-') || settingsOfFlag(spec, `--${key}`).length > 0) return true

  const names = spec.flags.map(({ name }) => name)
  return nearestWord(key, names) !== undefined
}

/** A pipe can only be read once. The command itself explains a file that can't be read. */
async function isJobAt(file = ''): Promise<boolean> {
  return (await isFile(file)) && (await readPlanText(file).then(isJobFile, () => false))
}
