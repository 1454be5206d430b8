/** Joins notes that say the same about several agents, or in several stages. Pure. */

import { someOf } from '../../barrier/mod.ts'
export interface StageNote {
  /** "3 (read)". */
  readonly stage: string
  readonly text: string
  /** If too many agents have this note to name them all, those with the highest weight are named. */
  readonly weight?: number
}

export interface JoinedNote {
  readonly stages: readonly string[]
  readonly text: string
}

/** A note that begins with the names of agents: "a, b: low memory" or "a was lost". */
interface Parts {
  readonly agents: readonly string[]
  /** ": " or " ". */
  readonly link: string
  readonly rest: string
  readonly weight?: number | undefined
}

/** Up to this many agents are named, else counted. */
const NAMED_MAX = 3
const LIST = /(?<![\w.-])[\w.-]+(?:, [\w.-]+)+/g
/** Numbers by themselves, not those in file names, versions and addresses. */
const NUMBER = /(?<![\w./:-])\d[\d,]*(?:\.\d+)?(?![\w/:-]|\.\w)/g

/** `agents`: all of the run. In the order of their first notes. */
export function joinNotes(notes: readonly StageNote[], agents: readonly string[]): JoinedNote[] {
  const known = new Set(agents)
  const groups = new Map<string, { stages: Set<string>; parts: Parts[] }>()
  for (const { stage, text, weight } of notes) {
    const parts = partsOf(text, known)
    // Without agents in front, numbers that differ mean different things.
    const key = parts.agents.length === 0 ? text : `${parts.link}${parts.rest.replace(NUMBER, '#')}`
    const group = groups.get(key) ?? { stages: new Set(), parts: [] }
    group.stages.add(stage)
    group.parts.push({ ...parts, weight })
    groups.set(key, group)
  }
  return [...groups.values()].map(({ stages, parts }) => ({
    stages: [...stages],
    text: withShortLists(sentence(parts, agents), known) + worstOf(parts),
  }))
}

function withShortLists(text: string, known: ReadonlySet<string>): string {
  return text.replace(LIST, (list) => {
    const names = list.split(', ')
    return names.every((name) => known.has(name)) ? someOf(names) : list
  })
}

function worstOf(parts: readonly Parts[]): string {
  const weighed = parts.filter(({ weight }) => weight !== undefined).sort((a, b) => (b.weight ?? 0) - (a.weight ?? 0))
  const names = [...new Set(weighed.flatMap(({ agents }) => agents))]
  return names.length > NAMED_MAX ? `; the worst first: ${someOf(names)}` : ''
}

function partsOf(text: string, known: ReadonlySet<string>): Parts {
  const colon = text.indexOf(': ')
  const listed = text.slice(0, Math.max(0, colon)).split(', ')
  if (listed.every((name) => known.has(name))) {
    const rest = text.slice(colon + 2)
    const self = /^This agent (was .*)$/s.exec(rest)?.[1]
    return self === undefined ? { agents: listed, link: ': ', rest } : { agents: listed, link: ' ', rest: self }
  }
  const space = text.indexOf(' ')
  const first = text.slice(0, Math.max(0, space))
  return known.has(first)
    ? { agents: [first], link: ' ', rest: text.slice(space + 1) }
    : { agents: [], link: '', rest: text }
}

function sentence(parts: readonly Parts[], all: readonly string[]): string {
  const [first] = parts
  if (first === undefined) return ''
  const names = new Set(parts.flatMap(({ agents }) => agents))
  const who = all.filter((name) => names.has(name))
  const rest = withRanges(parts.map((one) => one.rest))
  if (who.length === 0) return rest
  const isOne = who.length === 1
  return `${describeAgents(who, all)}${first.link}${isOne ? rest : rest.replace(/^was /, 'were ')}`
}

/** "a, b", "All 16 agents", "15 of 16 agents (all but g)". */
export function describeAgents(who: readonly string[], all: readonly string[]): string {
  if (who.length <= NAMED_MAX) return who.join(', ')
  if (who.length === all.length) return `All ${all.length} agents`
  const others = all.filter((name) => !who.includes(name))
  return `${who.length} of ${all.length} agents${others.length === 1 ? ` (all but ${others.join()})` : ''}`
}

/** Texts that only differ in their numbers, as one: "2.3 to 3.5 s". */
function withRanges(texts: readonly string[]): string {
  const rows = texts.map((text) => text.match(NUMBER) ?? [])
  let at = -1
  return (texts[0] ?? '').replace(NUMBER, (own) => {
    at += 1
    const column = rows.map((row) => row[at] ?? own).sort((a, b) => numberOf(a) - numberOf(b))
    const [lowest = own, highest = own] = [column[0], column.at(-1)]
    return lowest === highest ? own : `${lowest} to ${highest}`
  })
}

function numberOf(number: string): number {
  return Number(number.replaceAll(',', ''))
}
