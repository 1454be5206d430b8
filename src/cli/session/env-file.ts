/** Reads a file of environment variables, with the lines of dotenv, sh, cmd or PowerShell. */

import { parseEnv } from 'node:util'
import { inputError } from '../../shared/errors.ts'
import { readText } from '../../shared/system/text-files.ts'
import { say } from '../terminal/say.ts'

export type Variables = Readonly<Record<string, string | undefined>>

const named = ([, name = '', ...values]: RegExpExecArray): Variables => ({
  [name]: values.find((one) => one !== undefined),
})

/** Each pattern matches one entry, up to the end of its line. A value in quotes may have several lines. */
const FORMS: readonly (readonly [RegExp, (match: RegExpExecArray) => Variables])[] = [
  [/(?:#.*|::.*|@?rem(?: .*)?|@echo off|set [-+]a)?$/imy, () => ({})],
  [
    /(?:export +)?([\w.-]+[ \t]*=[ \t]*(?:"[^"]*"|'[^']*'|`[^`]*`))[ \t]*;?(?:[ \t]+#.*|[ \t]*)$/my,
    ([, entry]) => parseEnv(`${entry}\n`),
  ],
  // As in sh, a # only starts a comment after a space, so it can be part of a secret. Nothing else may follow a closing quote.
  [
    /(?:export +)?([\w.-]+)[ \t]*=(?![ \t]*(?:"[^"]*"|'[^']*'|`[^`]*`))(.*)$/my,
    ([, name = '', value = '']) => ({ [name]: value.replace(/[ \t]#.*/, '').trim() }),
  ],
  [/set +"(\w+)=(.*)"[ \t]*$/imy, named],
  [/set +(\w+)=(?:"(.*)"|(.*\S|))[ \t]*$/imy, named],
  [/setx +(\w+) +(?:"(.*)"|(\S+))[ \t]*$/imy, named],
  // PowerShell would replace $ and ` between double quotes.
  [/\$env:(\w+) *= *(?:"([^"$`]*)"|'([^']*)'|([\w:/.+=-]+)(?!#));?[ \t]*(?:#.*)?$/imy, named],
]

const QUOTED = /^(?:export +)?[\w.-]+[ \t]*=[ \t]*["'`]/
/** sh sets two variables for `A=1 B=2`, and Docker sets one. */
const SEVERAL = /^(?:export +)?[\w.-]+=(?!["'`])(?:[^ \t]|[ \t](?!#))*?[ \t][A-Za-z_]\w*=/
/** A shell would replace `$NAME`, `${NAME}` and `$(command)`, except between single quotes. A secret may have a `$` further on. */
const EXPANDED = /^[^=#]+=[ \t]*(?!['\s])(?:"?\$\w|[^#]*\$[{(])/

/** Sets the variables of a file in this process, and so for peers that it starts. They replace those already set. */
export async function setEnvironment(file: string): Promise<void> {
  Object.assign(process.env, await readEnvironment(file))
}

/**
 * Reads the variables of an `--env-file`, without setting them. Throws a PacelineError `ENV_FILE`, also for a line that sets nothing:
 * without that variable, the load could go to another account.
 */
export async function readEnvironment(file: string): Promise<Variables> {
  const content = await readText(file).catch((error: Error) => {
    throw inputError('ENV_FILE', `Cannot read the file for --env-file: ${error.message}`, error)
  })
  const text = content.replace(/\r\n?/g, '\n')
  const variables = {}
  for (let at = 0; at < text.length;) {
    while (text[at] === ' ' || text[at] === '\t') at += 1
    const entry = entryAt(text, at)
    // The line itself isn't shown: it may contain a secret.
    const place = (): string => `${file}:${text.slice(0, at).split('\n').length}`
    if (entry === null) {
      const fault = QUOTED.test(text.slice(at))
        ? 'text follows the closing quote. Put the whole value into one pair of quotes, and a space before a comment'
        : 'this line sets no variable. Write it as NAME=value, or start it with #'
      throw inputError('ENV_FILE', `${place()}: ${fault}`)
    }

    const line = text.slice(at, entry.end)
    if (SEVERAL.test(line)) {
      const advice = 'Give each a line of its own, or put quotes around the value'
      throw inputError('ENV_FILE', `${place()}: this line seems to set several variables. ${advice}`)
    }

    if (EXPANDED.test(line)) {
      say(`note: ${place()}: Paceline replaces no variables or commands, so this value keeps its $`)
    }
    Object.assign(variables, entry.variables)
    at = entry.end + 1
  }
  return variables
}

function entryAt(text: string, at: number): { readonly variables: Variables; readonly end: number } | null {
  for (const [pattern, read] of FORMS) {
    pattern.lastIndex = at
    const match = pattern.exec(text)
    if (match !== null) return { variables: read(match), end: pattern.lastIndex }
  }
  return null
}

/** Reads the variables of an `--env-file` whose names a shell can set. Paceline reads no others, so those are left out with a warning. */
export async function variablesForHosts(file: string | null): Promise<Variables> {
  const variables = file === null ? {} : await readEnvironment(file)
  const others = Object.keys(variables).filter((name) => !/^[A-Za-z_]\w*$/.test(name))
  if (others.length > 0) {
    say(`warning: --env-file: the hosts don't get ${others.join(', ')}, because a shell can't set such a name`)
  }
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !others.includes(name)))
}
