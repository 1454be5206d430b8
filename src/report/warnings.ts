/** Makes one sentence of the causes that several agents and iterations share. Pure. */

import { someOf } from '../barrier/mod.ts'
import { interruptedName, type RunSummary, rowOf, type Sentence, sentenceOf, withAdvice } from '../criteria/mod.ts'
import { formatCount, listed, plural } from '../shared/format.ts'
import type { CauseValues } from '../work/results/cause-row.ts'
import { blameOnlyCulprits } from './causes/culprits.ts'
import { type Mention, mentionsOfIterations, sortAndShorten } from './causes/mentions.ts'
import { followsEnd } from './causes/plan-end.ts'
import { statementsOfChecks, type Topic, topicsOf } from './causes/topics.ts'

export interface Warning extends Sentence {
  readonly code: string
  /** Names of stages. A stage is named by its iterations only if the warning isn't about all of them. */
  readonly stages: readonly string[]
}

type Run = Pick<RunSummary, 'stages' | 'agents' | 'answers' | 'resumed'>

/** Up to this many agents or iterations are named, else counted. */
const NAMED_MAX = 3

/**
 * Groups the causes of all iterations into the topics of warnings, whether a check counts them or not. It is for views that show no checks.
 */
export function warningTopics(run: RunSummary): Map<string, Topic> {
  const mentions = mentionsOfIterations(run)
    // The verdict already says why the plan ended.
    .filter((one) => run.ending === null || !followsEnd(one) || one.values.reason === undefined)
  // For example, saturated CPUs did no harm if a fixed rate was reached without waiting.
  const unbroken = run.checks.filter(({ result }) => result !== 'broken')

  return topicsOf(
    blameOnlyCulprits(sortAndShorten(mentions), run),
    run.stages,
    statementsOfChecks(unbroken, run.outline),
  )
}

/** Returns a warning as one text, with its stages and its advice. */
export function warningText({ text, advice, stages }: Warning): string {
  return withAdvice({ text: stages.length === 0 ? text : `${text} ${inStages(stages)}`, advice })
}

/** Names stages in brackets, for the end of a sentence: "(stages read, mixed)". */
export function inStages(names: readonly string[]): string {
  return `(stage${names.length > 1 ? 's' : ''} ${listed(names)})`
}

/** Turns the causes of a topic into one warning: its sentence, its advice, and the stages that it is about. */
export function warningOf({ told, explained }: Topic, run: Run): Warning {
  const [{ code }] = told
  const warning = { code, ...mergedSentence(told, run.agents), stages: stageNames(told, run) }

  const lacking = explained.filter((one) => rowOf(one.code)?.tells === 'absence')
  if (lacking.length === 0) return warning

  // The stage in which an agent was lost usually has its work, and only the later ones lack it.
  const isOnlyLater = told.some(({ sequence }) => !lacking.some((one) => one.sequence === sequence))
  const them = agentsOf(told).length === 1 ? 'it' : 'them'
  const text = isOnlyLater
    ? `${warning.text} in ${listed(warning.stages)}. Later results don't include ${them}`
    : `${warning.text}. Results don't include ${them}`
  return { ...warning, text, stages: stageNames(lacking, run) }
}

/**
 * Returns one sentence, with its advice, for several causes with the same code. It gives their total if the code's `merge` rule has one.
 * Otherwise it gives their agents and the range of the value that differs, or one cause as an example if several values differ. `all`: the
 * agents of the run.
 */
export function mergedSentence(told: Topic['told'], all: readonly string[]): Sentence {
  const [first] = told
  const { merge, severity } = rowOf(first.code) ?? {}
  const rule = typeof merge === 'object' ? merge : undefined
  if (rule !== undefined && 'total' in rule)
    return sentenceOf({ ...first, values: rule.total(told.map(({ values }) => values)) })

  const concerned = new Set(agentsOf(told))
  const agents = all.filter((name) => concerned.has(name))
  // If some agents are missing or failed, a reader needs to know where to look.
  const isNamed = severity === 'error' && agents.length < all.length - 1
  const who = isNamed ? someOf(agents) : describeAgents(agents, all)

  const ranked =
    rule === undefined ? told : told.toSorted((a, b) => Number(b.values[rule.worstBy]) - Number(a.values[rule.worstBy]))
  const ranges = rangesOf(told)
  // Nobody can read "9 to 10 of 19 to 20 ops/s", so one cause stands for all.
  const differs = Object.keys(ranges).length > 1 || (rule?.same !== undefined && told.length > 1)
  if (differs) return exampleOf(ranked[0] ?? first, told, all)

  const { text, advice } = sentenceOf({ ...first, agents, values: { ...first.values, ...ranges } }, who)
  const worst = rule !== undefined && agents.length > NAMED_MAX ? `; the worst first: ${someOf(agentsOf(ranked))}` : ''
  return { text: text + worst, advice }
}

/** "a: Only 9 of 20 ops/s were reached; likewise b, c". */
function exampleOf(example: Mention, told: readonly Mention[], all: readonly string[]): Sentence {
  const { text, advice } = sentenceOf(example, describeAgents(example.agents, all))

  const others = agentsOf(told).filter((name) => !example.agents.includes(name))
  const rest = others.length === 0 ? plural(told.length - 1, 'more time') : someOf(others)
  return { text: `${text}; likewise ${rest}`, advice }
}

/** The numbers of the sentence that differ, each as a range: "2.3 to 3.5". */
function rangesOf(told: Topic['told']): CauseValues {
  const ranges: Record<string, string> = {}
  const text = rowOf(told[0].code)?.text

  for (const [name, value] of Object.entries(told[0].values)) {
    const isShown = typeof text === 'string' && (text.includes(`{${name}}`) || text.includes(`{${name}:`))
    if (typeof value === 'string' || !isShown) continue

    const sorted = told.map(({ values }) => Number(values[name] ?? value)).sort((a, b) => a - b)
    if (sorted[0] !== sorted.at(-1)) ranges[name] = `${sorted[0]} to ${sorted.at(-1)}`
  }
  return ranges
}

function agentsOf(mentions: readonly Mention[]): string[] {
  return [...new Set(mentions.flatMap(({ agents }) => agents))]
}

/**
 * Returns the names of the stages that these causes are about. If only some iterations of a stage are concerned, it names up to three of
 * them, and counts more: "read (5 of 8 iterations)".
 */
export function stageNames(mentions: readonly Mention[], { stages, answers, resumed = [] }: Run): string[] {
  const interrupted = resumed.flatMap((attempt) => attempt.interrupted.map(({ name }) => interruptedName(name)))
  const wholeStages = mentions.flatMap(({ sequence, decides, iterations = [] }) => {
    const earlier = iterations.filter((name) => interrupted.includes(name))
    if (earlier.length > 0) return earlier

    return sequence === undefined ? (decides?.stage ?? []) : []
  })

  const sequences = new Set(mentions.map(({ sequence }) => sequence))
  const own = stages.filter(({ sequence }) => sequences.has(sequence))
  const byAnswer = Map.groupBy(own, (stage) => answers.find((one) => one.sequences.includes(stage.sequence)))

  const others = [...byAnswer].flatMap(([answer, iterations]) => {
    const names = iterations.map(({ name }) => name)
    if (answer === undefined) return names

    const count = answer.points.flatMap((point) => point.sequences).length
    // Steps outside the limit of a curve aren't part of its answer, and most checks leave them out.
    const within = answer.points.flatMap((point) => (point.outside === undefined ? point.sequences : []))
    const isAll = names.length >= count || (within.length > 0 && within.every((one) => sequences.has(one)))
    if (isAll) return [answer.name]

    return names.length <= NAMED_MAX ? names : [`${answer.name} (${names.length} of ${count} iterations)`]
  })
  return [...new Set([...wholeStages, ...others])]
}

/** "a, b", "All 16 agents", "15 of 16 agents (all but g)". */
function describeAgents(who: readonly string[], all: readonly string[]): Parameters<typeof sentenceOf>[1] {
  if (who.length <= NAMED_MAX) return who.join(', ')
  if (who.length === all.length) return { all: formatCount(all.length) }
  const others = all.filter((name) => !who.includes(name))
  return `${formatCount(who.length)} of ${formatCount(all.length)} agents${others.length === 1 ? ` (all but ${others.join()})` : ''}`
}
