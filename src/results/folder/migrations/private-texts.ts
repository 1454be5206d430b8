/**
 * Takes the private texts of a plan out of results up to format 11. Those have them in the descriptions of custom stages, in the names of
 * commands, in the list of headers, and in the quoted output of programs. Their `hash` is that of the whole plan, which confirms a
 * guessed password. So does that of format 12, whose shown plan has checksums, and whose reasons still quote commands. Pure.
 */

import type { Outline, RunSummary } from '../../../criteria/mod.ts'
import { sha256 } from '../../../shared/sha256.ts'
import { shellWord } from '../../../shared/width.ts'
import { masked, masksOf, programOf } from '../../../work/private-texts.ts'
import { privatePartsOf, runsCommand, shownPlan, type WrittenCommand } from '../plan-outline.ts'

/** What was read from a result folder. */
export interface Read {
  readonly summary: RunSummary
  readonly decisions?: readonly unknown[]
  readonly plan?: string
}

/** A command without a name was called after this much of its line. */
const NAME_CHARS = 200
/** Fields that may quote a program or a server. */
const QUOTING = ['reason', 'message']

/** The reason of a failed command, with the end of its output. fio's own messages stay. */
const QUOTED_OUTPUT = /((?<!\bfio )ended with (?:exit code \d+|signal \w+)|\(its timeout\)): .*/s

/** Returns what was read from a result folder without the private texts of its plan, which is `yaml`, and with the hash of the shown plan. */
export function withoutPrivateTexts<Own extends Read>(read: Own, yaml: string): Own {
  const { format, hash } = read.summary
  const shown = shownPlan(yaml)
  const hidden = read.plan === undefined ? read : { ...read, plan: shown }
  const isHashed = hash === sha256(yaml)
  // Such a folder has lost its plan, or only the shown one. Its results never had private texts.
  if (format >= 13 && !isHashed) return hidden

  const parts = privatePartsOf(yaml)
  const unquoted = parts?.commands.length === 0 ? hidden : withoutQuotes(hidden)
  // If the plan is missing or damaged, nobody knows whether the stored hash gives something away.
  const clean = withHash(unquoted, isHashed ? sha256(shown) : 'unknown')
  if (format === 12) return clean
  return parts === null ? withoutAnyCommands(clean) : withoutParts(clean, parts.texts, parts.commands)
}

function withoutQuotes<Own extends Read>(read: Own): Own {
  return withTexts(read, (text, key) => (key === 'plan' ? text : text.replace(QUOTED_OUTPUT, '$1')))
}

/** The start in `decisions` has the hash too. */
function withHash<Own extends Read>(read: Own, hash: string): Own {
  if (hash === read.summary.hash) return read

  const decisions = read.decisions && withTexts(read.decisions, (text, key) => (key === 'hash' ? hash : text))
  return { ...read, summary: { ...read.summary, hash }, ...(decisions && { decisions }) }
}

function withoutParts<Own extends Read>(read: Own, texts: readonly string[], commands: readonly WrittenCommand[]): Own {
  if (texts.length === 0) return read

  const names = newNames(commands)
  const summary = { ...read.summary, outline: shownOutline(read.summary.outline, commands) }

  // A word of a script may be one of ours too, such as "storage". So other sentences only lose the words that they may have quoted.
  const quotes = [...quotesIn(read), ...names.map(([former]) => former)]
  const quoted = new Map([...masksOf({}, texts)].filter(([word]) => quotes.some((quote) => quote.includes(word))))
  return withTexts({ ...read, summary }, (text, key) =>
    key === 'plan' || !text.includes(' ') ? text : masked(withNames(text, names), quoted),
  )
}

function quotesIn({ summary, decisions }: Read): string[] {
  const quotes = new Set<string>()
  withTexts([summary, decisions], (text, key) => {
    if (QUOTING.includes(key)) quotes.add(text)
    return text
  })
  return [...quotes]
}

/**
 * Without the plan, which a user may have removed on purpose, nobody knows the private texts. So this hides all reasons, and cuts the names
 * of commands to their first word.
 */
function withoutAnyCommands<Own extends Read>(read: Own): Own {
  const { outline } = read.summary
  const iterations = outline.stages.flatMap((stage) => stage.iterations)
  const lines = new Set(iterations.flatMap(({ actions = [] }) => actions.map(({ name }) => name)))
  const names = [...lines].map((line, at): [string, string] => [line, `${programOf(line)} #${at + 1}`])
  const reasons = quotesIn(read).map((quote): [string, string] => [quote, 'hidden, because the plan is missing'])

  const all = [...names, ...reasons].filter(([text]) => text.includes(' ')).sort(([a], [b]) => b.length - a.length)
  const summary = { ...read.summary, outline: shownOutline(outline, []) }
  return withTexts({ ...read, summary }, (text) => withNames(text, all))
}

/** Returns a new name for each command that was called after its line. Names must stay different, because they identify commands. */
function newNames(commands: readonly WrittenCommand[]): [string, string][] {
  const names = new Map<string, string>()
  const unnamed = commands.filter(
    ({ command, args, hasName }) => !hasName && (args.length > 0 || programOf(command) !== command),
  )

  for (const [program, own] of Map.groupBy(unnamed, ({ command }) => programOf(command))) {
    for (const [at, { command, args }] of own.entries()) {
      const words = [command, ...args]
      const lines = [words.map(shellWord), words].map((all) => all.join(' ').slice(0, NAME_CHARS))
      // Some sentences quote a name as JSON.
      const forms = lines.flatMap((line) => [line, JSON.stringify(line).slice(1, -1)])
      for (const form of forms) if (!names.has(form)) names.set(form, at === 0 ? program : `${program} #${at + 1}`)
    }
  }
  // One line may begin with another.
  return [...names].sort(([a], [b]) => b.length - a.length)
}

function withNames(text: string, names: readonly (readonly [string, string])[]): string {
  return names.reduce((rest, [former, name]) => rest.replaceAll(former, () => name), text)
}

function shownOutline(outline: Outline, commands: readonly WrittenCommand[]): Outline {
  const programIn = (description: string): string =>
    programOf(commands.find(({ command }) => ` ${description} `.includes(` ${shellWord(command)} `))?.command ?? '')

  const stages = outline.stages.map((stage) =>
    runsCommand(stage.type)
      ? withTexts(stage, (text, key) => (key.startsWith('description') ? programIn(text) : text))
      : stage,
  )
  const requests = outline.requests?.map((one) => one.replace(/^((?:headers|tags)\.[^=]*)=.*/s, '$1=...'))
  return { ...outline, stages, ...(requests && { requests }) }
}

/** Returns a copy of plain data with each text changed. `change` gets the name of the field that has the text, or its list. */
function withTexts<Data>(data: Data, change: (text: string, key: string) => string): Data {
  const copy = (value: unknown, key: string): unknown => {
    if (typeof value === 'string') return change(value, key)
    if (Array.isArray(value)) return value.map((item) => copy(item, key))
    if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, copy(item, name)]))
  }
  return copy(data, '') as Data
}
