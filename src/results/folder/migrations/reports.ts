/** Brings the raw data of older formats into today's form: the agents' reports, and the decisions. Pure. */

import { z } from 'zod'
import type { ReleaseDecision } from '../../../barrier/mod.ts'
import { FORMAT, type RunSummary, summarySchema } from '../../../criteria/mod.ts'
import { type Failure, resultSchema } from '../../../work/results/result-schema.ts'
import { actionSchema } from '../../../work/timed-command.ts'
import { attemptsBefore } from '../../reports/plan-note.ts'
import type { AgentStage, PlanRecord, SentReport, StageRecord } from '../../reports/plan-record.ts'
import { printedByStage } from '../../reports/printed.ts'
import type { ReportContent } from '../../reports/stage-report.ts'
import { isPartial } from '../../reports/stage-result.ts'
import { diagnosticsIn } from './diagnostics.ts'
import { failuresIn, withClass } from './failures.ts'

const withResult = z.object({ result: z.string() })
/** Up to format 9, a node had one value of `--kill`, such as `agent-2@read`. */
const formerKill = z.object({ kill: z.string().max(2000) })
/** In format 5, a report has what its agent has heard of the loads of other processes. */
const witness = z.object({
  witnessed: z.object({ heard: z.array(z.object({ agent: z.string(), failures: resultSchema.shape.failures })) }),
})
/** Up to format 4, the submitter kept the outcomes of its commands in its failover.json, and the agents didn't hear them. */
const submitted = z.object({ actions: z.array(z.object({ sequence: z.number(), action: actionSchema })) })

/** The fields of a folder's failover.json that today's topics don't have. */
export type StoredBeside = Readonly<Record<string, unknown>>

/** By the first two numbers of a version: the format of the early releases. */
const FORMAT_OF_RELEASE: Readonly<Record<string, RunSummary['format']>> = { '0.1': 2, '0.2': 3, '0.3': 4, '0.4': 4 }
/** Format 1 has the same version as format 2, but its reports lack this field. */
const hasStart = z.object({ startedAt: z.number() })

/** Returns the format by whose rules a report was measured. Those up to format 5 only say their version. `payload`: its text. */
export function reportFormatOf({ format, about }: ReportContent, payload: string): RunSummary['format'] {
  if (format !== undefined) return summarySchema.shape.format.safeParse(format).data ?? FORMAT

  const ofRelease = FORMAT_OF_RELEASE[about.version.split('.', 2).join('.')] ?? 5
  return ofRelease === 2 && !hasStart.safeParse(JSON.parse(payload)).success ? 1 : ofRelease
}

/** Returns a decoded report with what today's agents would have said. `sent`: its agent, and the text that it was decoded from. */
export function migrateReport(
  decoded: ReportContent,
  sent: SentReport,
  stage: StageRecord,
  record: PlanRecord,
  stored: StoredBeside,
): ReportContent {
  const format = reportFormatOf(decoded, sent.payload)
  const report = withOutputApart(decoded)
  if (format >= 10) return report

  const written: unknown = JSON.parse(sent.payload)
  const isPreparedUnknown = format < 8 && !hasPreparedAll(stage, record)
  const failures = [...failuresIn(report.result), ...wrongDataOfLost(written, stage).map(withClass)].map(
    (one): Failure => (isPreparedUnknown && one.origin === 'prepared' ? { ...one, origin: 'unknown' } : one),
  )
  // Up to format 5, the format is only derived from the version, so any of these reports may have sentences.
  const diagnosed = format < 6 && diagnosticsIn(withResult.parse(written).result)

  return {
    ...report,
    ...commandsIn(stored, stage),
    ...killsIn(written, { ...report, agent: sent.agent }, stage, record),
    result: { ...report.result, ...diagnosed, failures },
    // An abort didn't carry the work that it stopped, so each folder counted the reports that it had.
    ...(format < 6 && { countsAfterAbort: true }),
  }
}

/** Up to format 12, the result had the output of the stage's program. That of a validation stage was fio's version. */
function withOutputApart(report: ReportContent): ReportContent {
  const { output } = report.result
  if (output === '') return report

  const result = { ...report.result, output: '' }
  if (/^fio-[\w.-]+$/.test(output)) return { ...report, result: { ...result, fioVersion: output } }
  return { ...report, result, printed: printedByStage(report.result) }
}

function commandsIn(stored: StoredBeside, { sequence }: StageRecord): Pick<ReportContent, 'commands'> {
  const { actions = [] } = submitted.safeParse(stored).data ?? {}
  const commands = actions.flatMap((one) => (one.sequence === sequence ? { ...one.action, hasEnded: true } : []))
  return commands.length > 0 ? { commands } : {}
}

/** The reports didn't say whether the flag ended their process. It did if it names this agent and this stage, and the work was done. */
function killsIn(
  written: unknown,
  { agent, result, format = 5 }: Pick<AgentStage, 'agent' | 'result' | 'format'>,
  { sequence, name, decision }: StageRecord,
  { lines, outline }: PlanRecord,
): Pick<ReportContent, 'kills' | 'killedBy' | 'victim'> {
  const { kill: flag = '' } = formerKill.safeParse(written).data ?? {}
  const [, who, at] = /^([^@]*)@(.*)$/s.exec(flag) ?? []
  if (at !== `${sequence}` && at !== name) return {}

  const kills = [{ flag, at: sequence }]
  const victim = who === 'leader' ? lines.find((line) => line.sequence === sequence - 1)?.leader : who
  const hasDied = decision?.excluded.some((one) => one.name === victim && one.reason === 'dead') === true
  if (!hasDied || outline.isKillMissed === true) return { kills }

  // Up to format 5, the victim took its report with it.
  if (format < 6) return { victim }
  return { kills, ...(victim === agent && !isPartial(result) && { killedBy: [flag] }) }
}

/**
 * Tells whether the run itself has written all prepared objects before this stage. Up to format 7, the origin `prepared` didn't say so: a
 * prepare keeps any object of the right size, fio writes contents of its own, and a power cut may damage files that nobody has synced.
 */
function hasPreparedAll({ sequence }: StageRecord, { stages, start }: PlanRecord): boolean {
  const earlier = stages.flatMap((one) => (one.sequence < sequence ? one.reports.map(({ result }) => result) : []))

  return (
    earlier.some(({ objects }) => objects.created > 0) &&
    earlier.every(({ objects, fioJson, parts }) => objects.existed === 0 && !fioJson && parts === undefined) &&
    attemptsBefore(start.spec).every(({ isClean }) => isClean)
  )
}

/**
 * Returns the wrong data that a lost process has told this reporter about. Format 5 has no report of such a process, so its first witness
 * stands in for it, and a loss of data isn't forgotten.
 */
function wrongDataOfLost(written: unknown, { decision, reports }: StageRecord): Failure[] {
  const isWrongData = ({ origin }: Failure): boolean => origin !== undefined
  if (reports.some(({ result }) => result.failures.some(isWrongData))) return []

  const { heard = [] } = witness.safeParse(written).data?.witnessed ?? {}
  const mayBeLost = (agent: string): boolean =>
    decision?.kind !== 'release' || decision.excluded.some(({ name }) => name === agent)
  return heard.flatMap(({ agent, failures }) => (mayBeLost(agent) ? failures.filter(isWrongData) : []))
}

/**
 * Returns a release of format 4 with the times of each return. That format has no `openedAt` and no deadline: an agent that the same
 * barrier admitted again was back in time.
 */
export function migrateRelease(release: ReleaseDecision): ReleaseDecision {
  if (release.openedAt !== undefined) return release

  const returned = (release.returned ?? []).map(({ name }) => name)
  const excluded = release.excluded.map((one) => {
    const { backAt = release.startAt, dueAt = backAt } = one
    return wasReplacedAtBarrier(one, returned) ? { ...one, backAt, dueAt } : one
  })
  return { ...release, excluded }
}

/** Tells whether the barrier that lost an agent also admitted it again. `returned`: the names that it admitted. */
export function wasReplacedAtBarrier(
  { name, reason }: { readonly name: string; readonly reason: string },
  returned: readonly string[] = [],
): boolean {
  return (reason === 'dead' || reason === 'left') && returned.includes(name)
}
