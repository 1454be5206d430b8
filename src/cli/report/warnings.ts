/** Joins the diagnostics of all stages and agents into one warning for each cause. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { fillIn } from '../../io/mod.ts'
import {
  backInTime,
  type Check,
  DIAGNOSTICS,
  diagnosed,
  type RunSummary,
  ruleOf,
  type StageDiagnostic,
} from '../model/mod.ts'
import { isOfLoss, isOfOverload } from '../results/timeline/excuses.ts'
import { listed } from '../shared/format.ts'

export interface Warning extends Pick<StageDiagnostic, 'code' | 'severity' | 'text' | 'advice'> {
  /** Names of stages. A stage is named by its iterations only if the warning isn't about all of them. */
  readonly stages: readonly string[]
}

export interface Found extends StageDiagnostic {
  readonly sequence: number
}

type Run = Pick<RunSummary, 'stages' | 'agents' | 'answers' | 'reason'>
type CheckedRun = Run & Pick<RunSummary, 'outline' | 'checks'>

/** Up to this many agents or iterations are named, else counted. */
const NAMED_MAX = 3
const SEVERITIES = ['error', 'warning', 'note']
const CODES = Object.keys(DIAGNOSTICS)

/** Errors first, otherwise in the order in which they happened. */
export function warningsOf(run: CheckedRun): Warning[] {
  return [...causesIn(run).values()]
    .flatMap((group) => warningOf(group, run))
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity))
}

/** The warning with its stages and its advice. */
export function warningText({ text, advice, stages }: Warning): string {
  return `${text} ${inStages(stages)}${advice === '' ? '' : `. ${advice}`}`
}

/** "(stages read, mixed)". */
export function inStages(names: readonly string[]): string {
  return `(stage${names.length > 1 ? 's' : ''} ${listed(names)})`
}

/** The diagnostics that are worth a warning, by their cause. */
export function causesIn(run: CheckedRun): Map<string, Found[]> {
  const measured = new Set(run.answers.flatMap(({ points }) => points.flatMap(({ sequences }) => sequences)))
  const answered = run.answers.filter(({ points }) => points.some(({ isChosen }) => isChosen))
  const outside = answered.flatMap(({ points }) => points.filter((point) => point.outside !== undefined))
  const overloaded = new Set(outside.flatMap(({ sequences }) => sequences))
  const found = run.stages
    .flatMap((stage) => {
      const { sequence, diagnostics } = stage
      // These steps of a curve broke its limit on purpose.
      const own = diagnostics.filter((one) => !(overloaded.has(sequence) && isOfOverload(one, stage)))
      // The line about an agent's return says which work is missing.
      return own.filter((one) => !isOfLoss(one, backInTime(stage))).map((one) => ({ ...one, sequence }))
    })
    // Nobody asks what limited a stage that only sets up.
    .filter(({ sequence, code }) => measured.has(sequence) || !ruleOf(code)?.isLimit || ruleOf(code)?.isAboutRun)
    // For example, saturated CPUs did no harm if a fixed rate was reached without waiting.
    .filter((one) => (checkTelling(one, run)?.result ?? 'broken') === 'broken')
    // The verdict already says why the plan ended.
    .filter(({ code, values }) => run.reason === '' || !ruleOf(code)?.followsEnd || values.reason === undefined)
  const byCode = Map.groupBy(found, ({ code }) => code)
  return Map.groupBy(found, (one) => {
    const causes = byCode.get(ruleOf(one.code)?.follows ?? '') ?? []
    const isExplained = one.agents.every((name) => causes.some(({ agents }) => agents.includes(name)))
    return causeOf((isExplained && causes[0]) || one)
  })
}

/** The check of its stage that decides whether a diagnostic matters, if there is one. */
export function checkTelling({ code, sequence }: Found, { outline, checks }: CheckedRun): Check | undefined {
  const by = ruleOf(code)?.toldBy
  if (by === undefined) return undefined
  const stage = outline.stages.find(({ iterations }) => iterations.some((one) => one.sequence === sequence))
  return checks.find((one) => one.name === by && one.stage === stage?.name)
}

/** Diagnostics that only differ in their numbers have one cause. */
function causeOf({ code, values }: Found): string {
  const rule = ruleOf(code)
  if (rule === undefined) return JSON.stringify([code, values])
  const words = Object.values(values).filter((value) => rule.isExact || typeof value === 'string')
  return rule.cause ?? JSON.stringify([code, rule.total?.keys.map((key) => values[key]) ?? words])
}

/** One warning for the diagnostics of one cause; none if there are none. */
export function warningOf(group: readonly Found[], run: Run): Warning[] {
  const [first] = group.toSorted((a, b) => CODES.indexOf(a.code) - CODES.indexOf(b.code))
  if (first === undefined) return []
  const rule = ruleOf(first.code)
  const own = group.filter(({ code }) => code === first.code)
  const sequencesOf = (found: readonly Found[]): Set<number> => new Set(found.map(({ sequence }) => sequence))
  const lacking = sequencesOf(group.filter(({ code }) => code !== first.code))
  const consequence = lacking.size > 0 ? rule?.consequence : undefined
  // The stage in which an agent was lost usually has its work, and only the later ones lack it.
  const isOnlyLater = consequence !== undefined && own.some(({ sequence }) => !lacking.has(sequence))
  const when = isOnlyLater ? ` in ${listed(stageNames(sequencesOf(own), run))}` : ''
  const stages = stageNames(consequence === undefined ? sequencesOf(own) : lacking, run)
  const concerned = new Set(own.flatMap(({ agents }) => agents))
  const agents = run.agents.filter((name) => concerned.has(name))
  // If some agents are missing or failed, a reader needs to know where to look.
  const isNamed = first.severity === 'error' && agents.length < run.agents.length - 1
  const who = isNamed ? someOf(agents) : describeAgents(agents, run.agents)
  const total = rule?.total?.of(own.map(({ values }) => values))
  const joined = total ? diagnosed(first.code, total, []) : diagnosed(first.code, rangesOf(own), agents, who)
  // The sentence of a later release can't be made again.
  const { code, severity, text, advice } = rule === undefined ? first : joined
  const effect = fillIn(consequence ?? '', { them: agents.length === 1 ? 'it' : 'them' })
  const more = effect && `. ${isOnlyLater ? `Later ${effect.toLowerCase()}` : effect}`
  return [{ code, severity, text: text + when + more + worstOf(own, rule?.worstBy), advice, stages }]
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

function worstOf(group: readonly Found[], by: string | undefined): string {
  if (by === undefined) return ''
  const ranked = group.toSorted((a, b) => Number(b.values[by]) - Number(a.values[by]))
  const names = new Set(ranked.flatMap(({ agents }) => agents))
  return names.size > NAMED_MAX ? `; the worst first: ${someOf([...names])}` : ''
}

/** The stages of these iterations, or the iterations themselves if they are few. */
export function stageNames(sequences: ReadonlySet<number>, { stages, answers }: Run): string[] {
  const own = stages.filter(({ sequence }) => sequences.has(sequence))
  const groups = Map.groupBy(own, (stage) => answers.find((one) => one.sequences.includes(stage.sequence)))
  return [...groups].flatMap(([answer, iterations]) => {
    const count = answer?.points.flatMap((point) => point.sequences).length ?? 0
    // Steps outside the limit of a curve aren't part of its answer, and most checks leave them out.
    const within = answer?.points.flatMap((point) => (point.outside === undefined ? point.sequences : [])) ?? []
    const isAll = iterations.length >= count || (within.length > 0 && within.every((one) => sequences.has(one)))
    if (answer !== undefined && isAll) return [answer.name]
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
