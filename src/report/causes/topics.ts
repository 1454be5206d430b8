/** Says each thing once: decides which causes share a line, and which need none because another line explains them. Pure. */

import {
  type Check,
  isExpectation,
  isRequirement,
  type Outline,
  rowOf,
  type StageSummary,
  weightOf,
} from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { isWarning, type Mention } from './mentions.ts'

/** What one line is about. */
export interface Topic {
  /** The causes that it tells. They have one code. */
  readonly told: readonly [Mention, ...Mention[]]
  /** The causes that follow from those. The line stands for their checks too, and has their weight. */
  readonly explained: readonly Mention[]
}

/** Something that a report says outside the lines of causes: a check, the limit in a finding, or a doubt in a record. */
export interface Statement {
  /** As `explainedBy` names it. */
  readonly name: string
  /** The iterations that it is about. Missing if it is about the whole run. */
  readonly sequences?: readonly number[]
}

/**
 * Groups causes into topics, one for each line of a report. A topic has the causes that its line states (`told`), and their consequences,
 * which get no line of their own (`explained`). The same topic has the same key in any run. A cause that one of `statements` explains is
 * left out with its consequences, unless it lowers the verdict.
 */
export function topicsOf(
  mentions: readonly Mention[],
  stages: readonly StageSummary[],
  statements: readonly Statement[] = [],
): Map<string, Topic> {
  const byCode = Map.groupBy(mentions, ({ code }) => code)
  const bySequence = new Map(stages.map((stage) => [stage.sequence, stage]))

  const rootOf = (mention: Mention): Mention => {
    if (mention.culprit !== undefined) return mention.culprit

    const candidates = (rowOf(mention.code)?.explainedBy ?? []).flatMap((code) => byCode.get(code) ?? [])
    const explanation = explanationOf(mention, candidates, bySequence.get(mention.sequence ?? 0))
    return explanation === undefined ? mention : rootOf(explanation)
  }
  const rooted = mentions
    .map((mention) => ({ mention, root: rootOf(mention) }))
    .filter(({ mention, root }) => lowersVerdict(mention) || ![mention, root].some((one) => isStated(one, statements)))

  const topics = new Map<string, Topic>()
  for (const [key, own] of Map.groupBy(rooted, ({ root }) => topicKeyOf(root))) {
    const [first, ...others] = own.flatMap(({ mention, root }) => (mention === root ? mention : []))
    const explained = own.flatMap(({ mention, root }) => (mention === root ? [] : mention))
    if (first !== undefined) topics.set(key, { told: [first, ...others], explained })
  }
  return topics
}

/** `candidates`: the causes whose codes its row names in `explainedBy`. */
function explanationOf(
  mention: Mention,
  candidates: readonly Mention[],
  stage: StageSummary | undefined,
): Mention | undefined {
  if (candidates.length === 0) return undefined

  const { tells, shown } = rowOf(mention.code) ?? {}
  // An agent that is lost in one stage is missing in all later ones.
  const isOfRun = tells === 'absence' || shown === 'for_run'
  const near = candidates
    .filter((one) => isOfRun || one.sequence === mention.sequence)
    // A pause that the plan allows must not look like the reason for the verdict.
    .filter((one) => lowersVerdict(one) || !lowersVerdict(mention))

  const isAbout = (name: string) => (one: Mention) => one.agents.length === 0 || one.agents.includes(name)
  if (!mention.agents.every((name) => near.some(isAbout(name)))) return undefined
  if (tells === 'slow' && stage !== undefined && !isAsSlowAsPauses(mention, stage)) return undefined

  const [agent] = mention.agents
  return agent === undefined ? near[0] : near.find(isAbout(agent))
}

/** Tells whether this cause decides a check, and makes its verdict worse than "passed". */
function lowersVerdict(mention: Mention): boolean {
  return mention.decides !== undefined && weightOf(mention) !== 'passed'
}

/** The operations that were due in a pause hold up later ones, so it may affect this many times its own length. */
const BACKLOG_FACTOR = 3

/** A pause of 2 s in a stage of 20 s explains that 30 % of the operations waited or are missing. If 60 % do, there is another reason. */
function isAsSlowAsPauses({ code, values }: Mention, { causes, seconds }: StageSummary): boolean {
  const explainedBy = rowOf(code)?.explainedBy ?? []
  const pauses = causes.filter((cause) => cause.disturbances !== undefined || explainedBy.includes(cause.code))
  const pausedShare = sum(pauses, (pause) => Number(pause.values.seconds ?? 0)) / seconds

  const { percent = 0, reached, planned } = values
  const affectedShare = planned === undefined ? Number(percent) / 100 : 1 - Number(reached) / Number(planned)
  return affectedShare <= BACKLOG_FACTOR * pausedShare
}

function isStated({ code, sequence = 0 }: Mention, statements: readonly Statement[]): boolean {
  const names = rowOf(code)?.explainedBy ?? []
  return statements.some(({ name, sequences }) => names.includes(name) && (sequences?.includes(sequence) ?? true))
}

/** Returns checks as statements about their stages. A check says a cause in its own words, or has found that it did no harm. */
export function statementsOfChecks(checks: readonly Check[], { stages }: Outline): Statement[] {
  const planned = new Map(stages.map(({ name, iterations }) => [name, iterations.map(({ sequence }) => sequence)]))
  return checks.map(({ name, stage }) => ({ name, sequences: planned.get(stage ?? '') ?? [] }))
}

/** Causes with the same key share a line. */
function topicKeyOf(mention: Mention): string {
  return JSON.stringify([mention.code, distinctionsOf(mention)])
}

/** What must be equal in two causes with one code, so that one sentence can tell both. */
function distinctionsOf(mention: Mention): unknown[] {
  const { code, values, decides } = mention
  const all = Object.values(values)

  if (decides !== undefined && !isWarning(mention)) {
    if (isExpectation(decides)) return [decides.stage, decides.name, ...all]
    // A condition of a valid measurement has one line for each code, whatever its values.
    return isRequirement(decides) || decides.name === 'complete' ? all : []
  }

  const row = rowOf(code)
  if (row === undefined || row.merge === 'never') return all
  if (row.merge?.same !== undefined) return row.merge.same.map((name) => values[name])
  return all.filter((value) => typeof value === 'string')
}
