/** A plan as results show it: without its private texts. Pure. */

import { isKnownOption, knownVariables } from '../work/kinds/fio/known-options.ts'
import { isChecksum, PRIVATE, programOf } from '../work/private-texts.ts'
import { yamlOf } from './changes.ts'
import { kinds } from './kinds/mod.ts'
import { textsIn, valueAt } from './language/plain-values.ts'
import { PRIVATE_KEYS } from './language/private-keys.ts'
import { isRecord } from './language/schema-walk.ts'
import { YamlText } from './language/yaml.ts'

/** Most plans have none of these keys, and needn't be parsed. A backslash may spell one in another way. */
const MAY_BE_PRIVATE = new RegExp(`\\b(${PRIVATE_KEYS.join('|')})\\b|\\\\`)

/** The live page asks for the same plan again and again. */
let last = { yaml: '', shown: '' }

/**
 * Returns the YAML of a plan without its private texts. A plan that has none is returned as it is. Any other loses its comments too, which
 * may have an earlier password. A text that isn't YAML gives ''.
 */
export function shownPlan(yaml: string): string {
  if (last.yaml !== yaml) last = { yaml, shown: withStandIns(yaml, () => PRIVATE) }
  return last.shown
}

/** Returns what stands for a private text. If the plan lacks that text already, it gets `PRIVATE` or a checksum. */
type StandIn = (text: string) => string

/** Works like `shownPlan`, but lets `standIn` choose what stands for each text. */
export function withStandIns(yaml: string, standIn: StandIn): string {
  if (!MAY_BE_PRIVATE.test(yaml)) return yaml

  const { value } = new YamlText(yaml)
  if (value === undefined) return ''

  let hasChanged = false
  const shown = new Hider(value, (text) => {
    const other = standIn(text)
    hasChanged ||= other !== text
    return other
  }).shown(value)
  return hasChanged ? yamlOf(shown) : yaml
}

export interface WrittenCommand {
  readonly command: string
  readonly args: readonly string[]
  readonly hasName: boolean
}

/** Returns the texts that `shownPlan` hides, and the commands of the plan. Null if the text isn't YAML. */
export function privatePartsOf(yaml: string): { texts: string[]; commands: WrittenCommand[] } | null {
  const { value } = new YamlText(yaml)
  if (value === undefined) return null

  const texts: string[] = []
  new Hider(value, (text) => {
    if (!isStandIn(text)) texts.push(text)
    return text
  }).shown(value)

  const commands = textsIn(value).flatMap(({ path, text: command }) => {
    if (path.at(-1) !== 'command') return []

    const holder = valueAt(value, path.slice(0, -1))
    const args = textsIn(valueAt(holder, ['args'])).map(({ text }) => text)
    return { command, args, hasName: valueAt(holder, ['name']) !== undefined }
  })
  return { texts, commands }
}

/** Tells whether stages of this type only run a command of the user. */
export function runsCommand(type: string): boolean {
  return Object.entries(kinds).some(([name, { isCommand }]) => name === type && isCommand === true)
}

/** Replaces the private texts in the values of one plan. It needs no schema, so it also works on plans that this version refuses. */
class Hider {
  readonly #jobs: readonly string[]
  readonly #standIn: StandIn

  constructor(plan: unknown, standIn: StandIn) {
    this.#standIn = standIn
    this.#jobs = textsIn(plan).flatMap(({ path, text }) => (path.at(-1) === 'job' ? text : []))
  }

  shown(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((item) => this.shown(item))
    return isRecord(value) ? mapped(value, (item, key) => this.#shownKey(key, item, value)) : value
  }

  #shownKey(key: string, value: unknown, holder: Readonly<Record<string, unknown>>): unknown {
    // Its keys are the names of workload entries, which users choose.
    if (key === 'expect') return value
    if (!PRIVATE_KEYS.includes(key)) return this.shown(value)

    if (key === 'job' && typeof value === 'string') return this.#shownJob(value)
    if (key === 'command' && typeof value === 'string') return this.#shownCommand(value)
    if (key !== 'env' || !isRecord(value)) return this.#hidden(value)

    // An agent's variables are for all jobs.
    const jobs = typeof holder.job === 'string' ? [holder.job] : 'command' in holder ? [] : this.#jobs
    const known = new Set(jobs.flatMap(knownVariables))
    return mapped(value, (text, name) => (known.has(name) ? text : this.#hidden(text)))
  }

  #shownJob(job: string): string {
    const lines = job.split('\n').filter((line) => !/^\s*[;#]/.test(line))
    return lines.map((line) => this.#shownOption(line)).join('\n')
  }

  #shownOption(line: string): string {
    const [, name = '', value = ''] = /^\s*([^=[;#]+?)\s*=(.*)$/s.exec(line) ?? []
    const isOnlyVariable = /^(\$\{\w+\})?$/.test(value.trim())
    if (isOnlyVariable || name === 'description' || isKnownOption(name)) return line

    const shown = name.startsWith('exec_') ? this.#shownCommand(value.trim()) : this.#standIn(value.trim())
    return `${name}=${shown}`
  }

  #shownCommand(command: string): string {
    const program = programOf(command)
    if (program === command) return command

    const [first, ...others] = command.split(' ')
    const rest = others.join(' ')
    return isStandIn(rest) ? `${first} ${this.#standIn(rest)}` : `${program} ${this.#standIn(command)}`
  }

  #hidden(value: unknown): unknown {
    if (typeof value === 'string') return value === '' ? value : this.#standIn(value)
    if (Array.isArray(value)) return value.map((item) => this.#hidden(item))
    return isRecord(value) ? mapped(value, (item) => this.#hidden(item)) : value
  }
}

function isStandIn(text: string): boolean {
  return text === PRIVATE || isChecksum(text)
}

/** Keys without a value are left out. */
function mapped(
  mapping: Readonly<Record<string, unknown>>,
  change: (value: unknown, key: string) => unknown,
): Record<string, unknown> {
  const given = Object.entries(mapping).filter(([, value]) => value != null)
  return Object.fromEntries(given.map(([key, value]) => [key, change(value, key)]))
}
