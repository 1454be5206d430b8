/** Joins the diagnostics of all stages and agents into one warning for each cause. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { DIAGNOSTICS, diagnosed, type RunSummary, ruleOf, type StageDiagnostic } from '../model/mod.ts'
import { formatShare } from '../shared/format.ts'

export interface Warning extends Pick<StageDiagnostic, 'code' | 'severity' | 'text' | 'advice'> {
  /** Names of stages. A stage is named by its iterations only if the warning isn't about all of them. */
  readonly stages: readonly string[]
}

interface Found extends StageDiagnostic {
  readonly sequence: number
}

type Run = Pick<RunSummary, 'stages' | 'agents' | 'answers' | 'reason'>

/** Up to this many agents or iterations are named, else counted. */
const NAMED_MAX = 3
const SEVERITIES = ['error', 'warning', 'note']
/** A lost agent, and what follows from that. */
const OF_LOSS = ['AGENT_LOST', 'RESULTS_LACKING', 'AGENT_ABSENT']
const CODES = Object.keys(DIAGNOSTICS)

/** Errors first, otherwise in the order in which they happened. */
export function warningsOf(run: Run): Warning[] {
  const measured = new Set(run.answers.flatMap(({ points }) => points.flatMap(({ sequences }) => sequences)))
  const found = run.stages
    .flatMap(({ sequence, diagnostics }) => diagnostics.map((one) => ({ ...one, sequence })))
    .filter((one) => measured.has(one.sequence) || !isAboutSpeed(one.code))
    // The verdict already says why the plan was aborted.
    .filter(({ code, values }) => code !== 'ABORTED' || values.reason !== run.reason)
  const lost = new Set(found.flatMap(({ code, agents }) => (code === 'AGENT_LOST' ? agents : [])))
  const isFromLoss = ({ code, agents }: Found) => OF_LOSS.includes(code) && agents.every((name) => lost.has(name))
  return [...Map.groupBy(found, (one) => (isFromLoss(one) ? 'lost' : causeOf(one))).values()]
    .flatMap((group) => warningOf(group, run))
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity))
}

/** Nobody asks what limited a stage that only sets up. The two exceptions come from such stages, but aren't about them. */
function isAboutSpeed(code: string): boolean {
  return ruleOf(code)?.isLimit === true && !['FITS_IN_MEMORY', 'OBJECTS_STAY', 'OTHER_LIMIT'].includes(code)
}

/** Diagnostics that only differ in their numbers have one cause. */
function causeOf({ code, values, text }: Found): string {
  const rule = ruleOf(code)
  if (rule === undefined) return text
  if (code === 'OPERATIONS_FAILED') return JSON.stringify([code, values.op, values.details])
  const words = Object.values(values).filter((value) => rule.isExact || typeof value === 'string')
  return rule.cause ?? JSON.stringify([code, words])
}

function warningOf(group: readonly Found[], run: Run): Warning[] {
  const [first] = group.toSorted((a, b) => CODES.indexOf(a.code) - CODES.indexOf(b.code))
  if (first === undefined) return []
  const own = group.filter(({ code }) => code === first.code)
  const isLoss = first.code === 'AGENT_LOST'
  const stages = stageNames(new Set((isLoss ? group : own).map(({ sequence }) => sequence)), run)
  const concerned = new Set(own.flatMap(({ agents }) => agents))
  const agents = run.agents.filter((name) => concerned.has(name))
  // If some agents are missing or failed, a reader needs to know where to look.
  const isNamed = first.severity === 'error' && agents.length < run.agents.length - 1
  const who = isNamed ? someOf(agents) : describeAgents(agents, run.agents)
  const joined =
    first.code === 'OPERATIONS_FAILED'
      ? diagnosed(first.code, totalOf(own), [])
      : diagnosed(first.code, rangesOf(own), agents, who)
  // The sentence of a later release can't be made again.
  const { code, severity, text, advice } = ruleOf(first.code) === undefined ? first : joined
  const lacking =
    isLoss && group.length > own.length ? `. Results don't include ${agents.length === 1 ? 'it' : 'them'}` : ''
  return [{ code, severity, text: text + lacking + worstOf(own), advice, stages }]
}

/** Failed operations add up. */
function totalOf(group: readonly Found[]): StageDiagnostic['values'] {
  const sum = (name: string): number => group.reduce((total, { values }) => total + Number(values[name]), 0)
  const [failed, of] = [sum('failed'), sum('of')]
  return { ...group[0]?.values, failed, of, share: formatShare(failed / of) }
}

/** Numbers that differ become a range: "2.3 to 3.5". */
function rangesOf(group: readonly Found[]): StageDiagnostic['values'] {
  const entries = Object.entries(group[0]?.values ?? {}).map(([name, first]) => {
    if (typeof first === 'string') return [name, first]
    const sorted = group.map(({ values }) => Number(values[name])).sort((a, b) => a - b)
    return [name, sorted[0] === sorted.at(-1) ? first : `${sorted[0]} to ${sorted.at(-1)}`]
  })
  return Object.fromEntries(entries)
}

/** If slow agents are too many to name, a reader still needs to know where to look. */
function worstOf(group: readonly Found[]): string {
  const slow = group.filter(({ code }) => code === 'SLOW_AGENT')
  const names = new Set(
    slow.sort((a, b) => Number(b.values.percent) - Number(a.values.percent)).flatMap((one) => one.agents),
  )
  return names.size > NAMED_MAX ? `; the worst first: ${someOf([...names])}` : ''
}

function stageNames(sequences: ReadonlySet<number>, { stages, answers }: Run): string[] {
  const own = stages.filter(({ sequence }) => sequences.has(sequence))
  const groups = Map.groupBy(own, (stage) => answers.find((one) => one.sequences.includes(stage.sequence)))
  return [...groups].flatMap(([answer, iterations]) => {
    const count = answer?.points.flatMap((point) => point.sequences).length ?? 0
    if (answer !== undefined && iterations.length >= count) return [answer.name]
    if (answer === undefined || iterations.length <= NAMED_MAX) return iterations.map(({ name }) => name)
    return [`${answer.name} (${iterations.length} of ${count} iterations)`]
  })
}

/** "a, b", "All 16 agents", "15 of 16 agents (all but g)". */
function describeAgents(who: readonly string[], all: readonly string[]): string {
  if (who.length <= NAMED_MAX) return who.join(', ')
  if (who.length === all.length) return `All ${all.length} agents`
  const others = all.filter((name) => !who.includes(name))
  return `${who.length} of ${all.length} agents${others.length === 1 ? ` (all but ${others.join()})` : ''}`
}
