/** Joins runs into one acceptance record with its exit code. src/results/record judges each run that has results. Pure. */

import { isDeepStrictEqual } from 'node:util'
import {
  type Cause,
  describeCause,
  exitOf,
  isRequirement,
  type Outline,
  type RunSummary,
  VERDICTS,
} from '../../criteria/mod.ts'
import { describeDamage, type JudgedRun, judgeRun, requirementsOf } from '../../results/mod.ts'
import { EXIT_DATA_LOST, EXIT_EXPECTATION_NOT_MET, EXIT_INTERRUPTED } from '../../shared/exit-codes.ts'
import { describeEnd } from '../causes/plan-end.ts'
import { periodOf } from '../compare/table/runs.ts'
import { reasonsOf } from '../shown-checks.ts'
import { warningText } from '../warnings.ts'
import { describeDoubts, describeRequirement, describeResult, describeStep } from './rows.ts'
import { briefStorageLines, noteOnMixedStorage, targetOf } from './storage.ts'
import { whatWasTested } from './tested.ts'
import type { AcceptanceRecord, RecordedRun, RecordRow, RunInRecord } from './types.ts'

type Row = Omit<RecordRow, 'run' | 'target'>

const EXIT_FAILED = VERDICTS.failed.exit
/** The first one that a run has counts. */
const EXITS = [EXIT_DATA_LOST, EXIT_FAILED, EXIT_INTERRUPTED]

const NOT_MEASURED = { measured: '', figures: {} }

/** Joins runs into one acceptance record, with a row for each requirement and an exit code. It is accepted if it has rows and all held. */
export function recordOf(given: readonly RecordedRun[]): AcceptanceRecord {
  const rows: RecordRow[] = []
  const runs: RunInRecord[] = []

  for (const [at, run] of given.entries()) {
    const judged = run.summary === null ? withoutResults(run.outline) : judgeRun(run.summary)
    const own = rowsOfRun(run, judged)
    const described = describeRun(run, judged, own)

    rows.push(...own.map((row) => ({ ...row, run: at, target: described.target })))
    runs.push(described)
  }

  const isAccepted = rows.length > 0 && rows.every(({ result }) => result === 'held')
  const exits = given.map(exitOfRun)
  const refusal = EXITS.find((one) => exits.includes(one)) ?? EXIT_EXPECTATION_NOT_MET

  return { isAccepted, exit: isAccepted ? 0 : refusal, rows, runs }
}

/** Tells whether a plan has a requirement for an acceptance record: a limit on a figure, or a check that a stage promises to pass. */
export function hasRequests({ stages }: Outline): boolean {
  return stages.some((stage) => requirementsOf(stage).length > 0)
}

function withoutResults(outline: Outline): JudgedRun {
  const notRun = { result: 'not_run', check: undefined, doubts: [] } as const
  const stages = outline.stages.map((stage) => ({
    stage,
    rows: requirementsOf(stage).map((requirement) => ({ ...requirement, ...notRun })),
    steps: [],
    remarks: [],
  }))
  return { stages, objections: [], isSound: false }
}

/** All other ways to fail, such as a lost quorum, count as a failed run. */
function exitOfRun({ summary, exit }: RecordedRun): number {
  if (summary?.verdict === 'data_lost') return EXIT_DATA_LOST
  if (summary?.damaged !== undefined) return EXIT_FAILED

  const ofSummary = summary && summary.status !== 'running' ? exitOf(summary.status, summary.verdict) : EXIT_FAILED
  const own = exit || ofSummary
  return [0, EXIT_EXPECTATION_NOT_MET, ...EXITS].includes(own) ? own : EXIT_FAILED
}

function nameOf({ outline, name }: RecordedRun): string {
  return outline.name || name
}

/** A run that can't be accepted always has a row that didn't hold. So the rows alone decide, also in JUnit. */
function rowsOfRun(run: RecordedRun, judged: JudgedRun): Row[] {
  const why = whyRefused(run, judged)
  const rows =
    run.notRun?.map((row): Row => ({ ...row, ...NOT_MEASURED, result: 'not_run', why })) ??
    judged.stages.flatMap((stage) => rowsOfStage(stage, nameOf(run), why))
  if (judged.isSound && exitOfRun(run) === 0) return rows

  if (rows.length === 0) {
    const wholeRun = { requirement: nameOf(run), stage: null, check: null, limit: 'the run passes' }
    return [{ ...wholeRun, ...NOT_MEASURED, result: 'unchecked', why }]
  }

  // The other rows can stand, unless their folder is damaged.
  const showsRefusal = rows.some(({ result }) => result !== 'held')
  if (showsRefusal && run.summary?.damaged === undefined) return rows

  return rows.map((row) => (row.result === 'held' ? { ...row, result: 'unchecked', why } : row))
}

function rowsOfStage({ stage, rows }: JudgedRun['stages'][number], plan: string, whyNotRun: string): Row[] {
  const about = { requirement: stage.requirement ?? `${plan}: ${stage.name}`, stage: stage.name }

  if (rows.length === 0 && stage.requirement !== undefined) {
    const why = 'this stage has no limit. Add expect'
    return [{ ...about, ...NOT_MEASURED, check: null, limit: 'none', result: 'unchecked', why }]
  }

  return rows.map((row) => ({
    ...about,
    check: row.name,
    limit: describeRequirement(row),
    result: row.result,
    ...(row.result === 'not_run' ? { ...NOT_MEASURED, why: whyNotRun } : describeResult(stage.name, row)),
  }))
}

function whyRefused({ summary, reason }: RecordedRun, { objections }: JudgedRun): string {
  if (summary === null) return reason
  if (summary.damaged !== undefined) return `in its result folder, ${describeDamage(summary.damaged)}`

  return (
    describeEnd({ ...summary, notReached: [] }, { barrier: null }) ||
    describeDoubts(null, objections) ||
    reason ||
    "its run didn't pass"
  )
}

function describeRun(run: RecordedRun, judged: JudgedRun, rows: readonly Row[]): RunInRecord {
  const { summary, outline, folder, target = '' } = run
  const refusal = whyRefused(run, judged)
  const isRefusalShown = rows.some(({ why }) => why === refusal)
  const about = { name: nameOf(run), source: outline.source ?? '', folder }

  if (summary === null) {
    const where = { target, storage: target === '' ? [] : [target], hosts: [] }
    return {
      ...about,
      ...where,
      startedAt: null,
      verdict: null,
      notes: isRefusalShown ? [] : [run.reason],
      steps: [],
      tested: [],
    }
  }

  const { from: startedAt = null, until: endedAt = 0 } = periodOf(summary) ?? {}

  return {
    ...about,
    target: targetOf(summary) || target,
    storage: briefStorageLines(summary),
    hosts: [...new Set(summary.machines.map(({ host }) => host))],
    startedAt,
    verdict: summary.verdict,
    notes: [...notesOf(summary, judged, isRefusalShown), ...(rows.length === 0 ? ['its plan has no limits'] : [])],
    steps: judged.stages.flatMap(({ stage, steps }) => steps.map((step) => describeStep(stage, step))),
    tested: whatWasTested(summary, startedAt, (endedAt - (startedAt ?? 0)) / 1000),
  }
}

/** The rows say what became of limits and promises, and which stages weren't reached. `isRefusalShown`: they also say why the run isn't accepted. */
function notesOf(summary: RunSummary, judged: JudgedRun, isRefusalShown: boolean): string[] {
  const doubts = judged.stages.flatMap(({ rows }) => rows).flatMap((row) => row.doubts)
  const objections = isRefusalShown && summary.status === 'completed' && !summary.damaged ? judged.objections : []
  const isInRows = ({ code, values }: Cause): boolean =>
    [...doubts, ...objections].some((one) => one.code === code && isDeepStrictEqual(one.values, values))

  const statements = doubts.map(({ code }) => ({ name: code }))
  const { checks, remarks } = reasonsOf({ ...summary, notReached: [] }, false, statements, isInRows)
  const others = checks.filter(({ names }) => names.length === 0 || !names.every((name) => isRequirement({ name })))

  const ofLimits = judged.stages.flatMap((one) =>
    one.remarks.map((cause) => `${describeCause(cause)} (stage ${one.stage.name})`),
  )

  const notes = [
    noteOnMixedStorage(summary),
    ...others.filter(({ isEnd }) => !(isEnd && isRefusalShown)).map(({ text }) => text),
    ...remarks.map(warningText),
    ...new Set(ofLimits),
  ]
  return notes.filter((note) => note !== null)
}
