/** The reasons for the verdict, as a list of ticks and crosses. Each topic gets one line. Pure. */

import { isDeepStrictEqual } from 'node:util'
import { lacksPutsOfAgent } from '../criteria/causes/puts.ts'
import {
  type Check,
  checkRuleOf,
  describeCause,
  describeExpected,
  isExpectation,
  isRequirement,
  type RunSummary,
  resultOf,
  rowOf,
  VERDICTS,
  verdictSchema,
  weightOf,
  worstOf,
} from '../criteria/mod.ts'
import { formatCount, listed } from '../shared/format.ts'
import { shownReturns } from './absences.ts'
import { blameOnlyCulprits } from './causes/culprits.ts'
import { codesOf } from './causes/failures.ts'
import { isWarning, type Mention, mentionsIn, mentionsOfCheck } from './causes/mentions.ts'
import { describeEnd, followsEnd, isToldByEnd } from './causes/plan-end.ts'
import { type Statement, statementsOfChecks, type Topic, topicsOf } from './causes/topics.ts'
import { isNoteOfStage } from './headlines.ts'
import type { ShownCheck } from './shown.ts'
import { inStages, stageNames, type Warning, warningOf, warningText } from './warnings.ts'

/** The page begins with at most this many lines of reasons. */
const REASONS_MAX = 5

/** For a warning that is no check, such as a slow host. */
const ANSWER = { names: [], result: 'broken', verdict: 'passed', mark: '!', tone: 'warning' } as const

interface Reasons {
  readonly checks: readonly ShownCheck[]
  /** The warnings that are no reason for the verdict. */
  readonly remarks: readonly Warning[]
}

type Run = Pick<RunSummary, 'stages' | 'agents' | 'answers' | 'checks' | 'resumed'>
type Outcome = Pick<Check, 'name' | 'result' | 'verdict'>

/**
 * Returns the lines that give the reasons for a run's verdict, the weightiest last, and the warnings that aren't a reason for it.
 * `isRunning`: the evidence for unchecked checks may still come, so they are left out. `statements`: what the report says besides
 * its checks. `isTold`: another place has this very cause.
 */
export function reasonsOf(
  run: RunSummary,
  isRunning: boolean,
  statements: readonly Statement[],
  isTold?: (one: Mention) => boolean,
): Reasons {
  // The results of a plan don't say which command ran it, and `accept` doesn't take --set barrier. So the advice only names the key.
  const end = isRunning ? '' : describeEnd(run, run.line === undefined ? { barrier: 'barrier' } : {})
  // A condition of a valid measurement only shows if it didn't hold.
  const checks = run.checks.filter((check) => check.result !== 'held' || isRequirement(check))
  const isDue = ({ result }: Check): boolean => !isRunning || result !== 'unchecked'

  const mentions = mentionsIn(run, checks.filter(hasObjections))
    .filter((one) => one.decides === undefined || isDue(one.decides) || isWarning(one))
    .filter((one) => !isTold?.(one) && !isNoteOfStage(one) && !repeatsStages(one, run) && !followsLoss(one, run))
    .filter((one) => end === '' || !isToldByEnd(one, run))

  const lines = [...shownReturns(run), ...linesOfWholeChecks(checks.filter(isDue), run)]
  const remarks: Warning[] = []
  const stated = [...statements, ...statementsOfChecks(run.checks, run.outline)]

  for (const [topic, ...shorter] of withStallsTogether(
    topicsOf(blameOnlyCulprits(mentions, run), run.stages, stated),
  )) {
    if ([topic, ...shorter].some((one) => outcomesOf(one).length > 0)) {
      lines.push(lineOfTopic(topic, run, shorter))
      continue
    }

    const own = warningOf(topic, run)
    const warning = { ...own, text: own.text + describeShorter(shorter) }
    if (rowOf(warning.code)?.shown === 'as_answer') lines.push({ ...ANSWER, text: warningText(warning) })
    else remarks.push(warning)
  }

  return { checks: [...inOrder(lines), ...linesOfEnd(end, run)], remarks }
}

/** A report always tells of a lost or killed agent. It needs no second line to say that this leaves the puts unchecked. */
function followsLoss(mention: Mention, { stages }: Run): boolean {
  if (!lacksPutsOfAgent(mention)) return false
  return stages.some(({ excluded }) => excluded.some(({ reason }) => reason !== 'failed'))
}

/**
 * Returns the topics of each line. The pauses and outages that are reasons for the verdict share one line, the longest first, and so do the
 * others. The list of events has each of them.
 */
function withStallsTogether(topics: ReadonlyMap<string, Topic>): [Topic, ...Topic[]][] {
  const isStall = ({ told: [{ code }] }: Topic): boolean =>
    rowOf(code)?.shown === 'in_events' && rowOf(code)?.tells === 'pause'
  const secondsOf = ({ told }: Topic): number => Number(told[0].values.seconds)
  const lines = Map.groupBy(topics.values(), (topic) => (isStall(topic) ? outcomesOf(topic).length > 0 : topic))

  return [...lines.values()].map((own) => own.sort((a, b) => secondsOf(b) - secondsOf(a)) as [Topic, ...Topic[]])
}

/**
 * Points to the pauses and outages that a line doesn't tell. Empty if there are none. It doesn't count them, because the list of events
 * joins those that overlap, and would seem to contradict that number.
 */
function describeShorter(shorter: readonly Topic[]): string {
  const all = shorter.flatMap(({ told }) => told)
  if (all.length === 0) return ''

  const open = all.some(({ values }) => values.isOpen) ? ', and nobody saw one of them end' : ''
  return `. The list of events has the other pauses and outages${open}`
}

/**
 * Returns at most five lines for the top of a page, the weightiest first. If there are more, the last line sums up the rest. `checks`: the
 * weightiest last.
 */
export function firstReasons(checks: readonly ShownCheck[]): ShownCheck[] {
  const all = checks.toReversed()
  const [weightiest, ...others] = all.slice(REASONS_MAX - 1)
  if (weightiest === undefined || others.length === 0) return all

  const rest = [weightiest, ...others]
  const names = [...new Set(rest.flatMap((one) => (one.result === 'held' ? [] : one.names)))]
  const count = formatCount(rest.length)
  const quoted = names.map((name) => `"${name}"`)
  const about = names.length === 0 ? '' : `, from the ${names.length > 1 ? 'checks' : 'check'} ${listed(quoted)}`
  const text = rest.every(({ result }) => result === 'held')
    ? `${count} more checks held`
    : `${count} more findings${about}`
  return [...all.slice(0, REASONS_MAX - 1), { ...weightiest, names, text, isRest: true }]
}

/** Turns checks that belong to no run's summary into lines with ticks and crosses, the weightiest last. */
export function shownChecks(checks: readonly Check[]): ShownCheck[] {
  const mentions = checks
    .filter(hasObjections)
    .flatMap((check) => mentionsOfCheck(check))
    .filter(({ decides }) => decides !== undefined)
  const agents = [...new Set(mentions.flatMap((one) => one.agents))]
  const run = { stages: [], answers: [], agents, checks: [...checks] }

  const topics = [...topicsOf(mentions, []).values()]
  return inOrder([...linesOfWholeChecks(checks, run), ...topics.map((topic) => lineOfTopic(topic, run))])
}

/** A later release may have causes that this one can't put into words. */
function isUnderstood({ causes }: Check): boolean {
  return causes.length > 0 && causes.every(({ code }) => rowOf(code) !== undefined)
}

function hasObjections(check: Check): boolean {
  return check.result !== 'held' && isUnderstood(check)
}

/** The run's `complete` repeats the causes of its stages, and how the plan ended. */
function repeatsStages(mention: Mention, { checks }: Run): boolean {
  if (mention.decides?.stage !== null) return false

  const isOfStage = checks.some(
    ({ stage, causes }) => stage !== null && causes.some(({ code }) => code === mention.code),
  )
  return isOfStage || followsEnd(mention)
}

/** For the checks that aren't told cause by cause: those that held, and those of a later release. */
function linesOfWholeChecks(checks: readonly Check[], run: Run): ShownCheck[] {
  const held = checks.filter((check) => check.result === 'held' && isUnderstood(check))
  // One audit proves two checks, and they share its line.
  const byProof = Map.groupBy(held, (check) =>
    isExpectation(check) ? check : JSON.stringify(check.causes.map(({ code, values }) => [code, values])),
  )

  const ticks = [...byProof.values()].map((own) => {
    const [check] = own as [Check]
    if (isExpectation(check)) return shownCheck(own, expectationText(check, check.causes))

    const stages = [...new Set(own.flatMap(({ stage }) => stage ?? []))]
    return shownCheck(own, check.causes.map(describeCause).join('. ') + placeText(check, stages, run))
  })

  const later = checks.filter((check) => !isUnderstood(check))
  return [...ticks, ...later.map((check) => shownCheck([check], `${check.stage ?? 'run'}: ${check.text}`))]
}

/** What the causes of a topic mean for their checks. None if it is no reason for the verdict. */
function outcomesOf({ told, explained }: Topic): Outcome[] {
  return [...told, ...explained].flatMap((one) =>
    one.decides === undefined ? [] : { name: one.decides.name, result: resultOf(one), verdict: weightOf(one) },
  )
}

/** `shorter`: the topics that share its line. */
function lineOfTopic(topic: Topic, run: Run, shorter: readonly Topic[] = []): ShownCheck {
  const text = textOfTopic(topic, run) + describeShorter(shorter)
  return { ...shownCheck([topic, ...shorter].flatMap(outcomesOf), text), code: topic.told[0].code }
}

function textOfTopic(topic: Topic, run: Run): string {
  const { told } = topic
  const [first] = told
  const check = first.decides
  if (check === undefined || isWarning(first)) return warningText(warningOf(topic, run)) + errorCodesOf(told, run)
  if (isExpectation(check)) return expectationText(check, [first])

  const equal = told.filter(({ values }) => isDeepStrictEqual(values, first.values))
  const stages = stageNames(equal, run)
  const others = stageNames(told, run).filter((name) => !stages.includes(name))
  const same = others.length === 0 ? '' : `. The same applies to ${listed(others)}, with other values`
  return describeCause(first) + placeText(check, stages, run) + same
}

/** "read: expected p99 below 10 ms, got 12 ms". */
function expectationText({ stage }: Check, causes: readonly Mention[]): string {
  const sentences = causes.map((cause) =>
    resultOf(cause) === 'unchecked' ? `not checked: ${describeCause(cause)}` : describeExpected(cause.values),
  )
  return `${stage ?? 'run'}: ${sentences.join('. ')}`
}

/** " (stage read)". Empty if a reader knows the stage anyway. */
function placeText({ name, stage }: Check, stages: readonly string[], { checks }: Run): string {
  const isOnlyOne = stages[0] === stage && checks.filter((check) => check.name === name).length === 1
  const isClear = isOnlyOne && checkRuleOf(name).namesItself

  return isClear || stages.length === 0 ? '' : ` ${inStages(stages)}`
}

/** Of the agents that failed for the reasons that these causes have. */
function errorCodesOf(told: readonly Mention[], { stages }: Run): string {
  const failed = told
    .filter(({ values }) => values.reason !== undefined)
    .flatMap(({ sequence, values }) => {
      const stage = stages.find((one) => one.sequence === sequence)
      return stage?.agents.filter(({ reason }) => reason === values.reason) ?? []
    })
  return codesOf(failed)
}

/** None if the plan completed. */
function linesOfEnd(end: string, run: RunSummary): ShownCheck[] {
  if (end === '') return []

  const verdict = run.verdict === 'failed' ? 'failed' : 'unfinished'
  return [{ ...shownCheck([{ name: 'complete', result: 'broken', verdict }], end), isEnd: true }]
}

function shownCheck(outcomes: readonly Outcome[], text: string): ShownCheck {
  const names = [...new Set(outcomes.map(({ name }) => name))]
  const verdict = worstOf(outcomes.map((one) => one.verdict))
  const results = outcomes.map(({ result }) => result)
  if (results.every((result) => result === 'held'))
    return { names, result: 'held', verdict, mark: '✓', tone: 'good', text }

  // A cause that is only listed gets no colour.
  const tone = verdict === 'passed' ? undefined : VERDICTS[verdict].tone
  if (!results.includes('broken')) return { names, result: 'unchecked', verdict, mark: '?', tone, text }

  return { names, result: 'broken', verdict, mark: tone === 'bad' ? '✗' : '!', tone, text }
}

/** The weightiest comes last, where a terminal shows it next to the verdict. */
function inOrder(checks: readonly ShownCheck[]): ShownCheck[] {
  const weight = ({ verdict, result }: ShownCheck): number =>
    2 * verdictSchema.options.indexOf(verdict) + (result === 'held' ? 0 : 1)
  return checks.toSorted((a, b) => weight(a) - weight(b))
}
