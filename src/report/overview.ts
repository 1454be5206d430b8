/** Makes the tables and sentences of a run once, from its summary. The terminal, the page and Markdown show them. Pure. */

import { someOf } from '../barrier/mod.ts'
import {
  besideDamage,
  FINDINGS,
  inCapitals,
  onlyUnchecked,
  type RunSummary,
  rowOf,
  type StageSummary,
  VERDICTS,
  verdictWords,
  wasBuffered,
} from '../criteria/mod.ts'
import { describeStorage, namesItsDevice } from '../results/mod.ts'
import { formatMilliseconds, formatPercent, formatSeconds, listed, plural } from '../shared/format.ts'
import { distinctTls, REACHED_MIN } from '../work/results/evidence.ts'
import { absencesTable } from './absences.ts'
import { interruptedTable, resumedLines } from './attempts.ts'
import { outcomeText } from './causes/outcome.ts'
import type { ChartedPart } from './charts.ts'
import { withDiagnosis } from './diagnosis.ts'
import { eventsShownFor } from './events.ts'
import { findingsOf, statementsOf } from './finding/findings.ts'
import { shownFindings } from './finding/words.ts'
import { headlinesOf, partsWithLines } from './headlines.ts'
import { hostsTable } from './hosts-table.ts'
import { interfacesTable } from './interfaces-table.ts'
import { besideTable } from './load/beside.ts'
import type { Overview, ShownMachines, TonedText } from './shown.ts'
import { notesOf, partsOf, ranOnce, shownAnswer } from './shown-answers.ts'
import { firstReasons, reasonsOf } from './shown-checks.ts'
import { actionsTable, endpointsTable, firstByteTable, resultsTable } from './tables.ts'
import { inStages, warningText } from './warnings.ts'

/** Above this share of the data read, the storage is said to have delivered all of it. The share is only measured to 2 %. */
const REACHED_ALL = 0.98
const JUDGED_LATER =
  "The folder had no stored verdict for these results, so they were judged by today's rules, and not by those of their own release"
const RUNNING = { word: 'RUNNING', text: 'running', mark: '●', tone: 'running' } as const

/**
 * Turns the summary of a run into the verdict, checks, headlines, tables and warnings that the terminal, the page and Markdown show.
 * `isLive`: the run goes on. Otherwise a run without an end was killed, as far as anyone knows. `machines`: their table, if it was read.
 */
export function overviewOf(summary: RunSummary, isLive = false, machines?: ShownMachines): Overview {
  const isRunning = isLive && summary.status === 'running'
  const parts = partsOf(summary)
  const measured = parts.flatMap(({ points }) => points.flatMap(({ all }) => all))
  const chosen = parts.flatMap((part) => part.chosen.results)
  const once = parts.filter(ranOnce).flatMap((part) => part.chosen.all)
  const isMeasured = new Set(measured)
  const ran = summary.stages.filter(({ skipped }) => skipped === '')
  // A curve with a limit overloads the storage on purpose.
  const outside = new Set(
    parts.flatMap(({ points }) => points.flatMap((one) => (one.outside === undefined ? [] : one.all))),
  )
  const troubled = ran.filter(
    (one) =>
      one.outcome !== 'complete' && !(one.outcome === 'degraded' && (outside.has(one) || wasOnlyOverloaded(one))),
  )
  // A set-up stage with failures gets a row too, which shows how many there were.
  const rows = [...once, ...troubled.filter((stage) => !isMeasured.has(stage))]
    .sort((a, b) => a.sequence - b.sequence)
    .map((stage) => ({ labels: [`${stage.sequence} ${stage.name}`], stages: [stage], metrics: stage.metrics }))
  const { mark, tone } = VERDICTS[summary.verdict]
  const servers = machines?.evidence ?? []
  // The next step of a running sweep may change its finding.
  const findings = isRunning ? [] : findingsOf(summary, servers)
  const { checks, remarks } = reasonsOf(summary, isRunning, statementsOf(findings, servers))
  // The answer of a curve with a limit is the check `within_limit`, whose line says it.
  const isTold = ({ chosen: { all } }: ChartedPart): boolean => {
    const answer = summary.answers.find(({ sequences }) => sequences.includes(all[0]?.sequence ?? 0))
    const check = summary.checks.find(({ stage, name }) => stage === answer?.name && name === 'within_limit')
    const isOwn =
      new Set(answer?.points.map(({ part }) => part)).size === 1 && !FINDINGS.some((kind) => kind.answer?.(all))
    return isOwn && check !== undefined && !(isRunning && check.result === 'unchecked')
  }
  const overview: Overview = {
    title: summary.outline.name || `${summary.run} plan ${summary.plan}`,
    verdict: isRunning ? RUNNING : { word: inCapitals(summary.verdict), ...wordsBeside(summary), mark, tone },
    checks,
    reasons: [],
    events: eventsShownFor(summary),
    headlines: partsWithLines(parts).flatMap((part) => headlinesOf(part, notesOf(part).slice(isTold(part) ? 1 : 0))),
    findings: shownFindings(findings, summary, servers.length > 0),
    ...(machines && { machines }),
    agents: summary.agents.length,
    hosts: hostsTable(parts, summary),
    answers: parts.map(shownAnswer),
    stages: resultsTable('Stages', ['stage'], rows),
    tables: [
      ...FINDINGS.flatMap((kind) => kind.table?.(ran) ?? []),
      besideTable(summary),
      absencesTable(summary),
      interruptedTable(summary),
      actionsTable(ran),
      endpointsTable(chosen),
      interfacesTable(chosen),
      firstByteTable(chosen),
    ].filter(({ rows }) => rows.length > 0),
    incomplete: troubled.map((stage) => incompleteLine(stage, summary.agents.length)),
    setUp: setUpOf(
      ran.filter((stage) => !isMeasured.has(stage) && stage.outcome === 'complete'),
      summary,
    ),
    facts: [
      ...(summary.isJudgedLater ? [JUDGED_LATER] : []),
      ...resumedLines(summary),
      ...storageLines(summary),
      ...tlsLines(ran),
      ...hugePageLines(measured),
      ...reachedLines(parts),
    ],
    remarks: remarks.filter(({ code }) => rowOf(code)?.shown !== 'in_events').map(warningText),
  }
  const shown = withDiagnosis(overview, summary)
  return { ...shown, reasons: firstReasons(shown.checks) }
}

/** Returns the words that stand beside the verdict. They don't repeat the verdict or say "with problems", because the checks name those. */
function wordsBeside(summary: RunSummary): Pick<Overview['verdict'], 'text' | 'unchecked'> {
  const words = verdictWords(summary, { namesProblems: false })
  const own = summary.verdict === 'doubtful' && words === 'completed' ? summary.verdict : words
  const stored = besideDamage(summary)
  const text = stored === '' ? own : `${own} (${stored})`
  const unchecked = onlyUnchecked(summary)
  return unchecked === '' ? { text } : { text, unchecked }
}

/** Returns the name, time and description of each stage that only sets up or cleans up. */
function setUpOf(stages: readonly StageSummary[], { outline }: RunSummary): Overview['setUp'] {
  const descriptions = new Map(
    outline.stages.flatMap(({ iterations }) => iterations.map((one) => [one.sequence, one.description])),
  )
  return stages.map(({ sequence, name, seconds }) => ({
    name,
    time: formatSeconds(seconds),
    description: descriptions.get(sequence) ?? '',
  }))
}

/**
 * Returns the line about an iteration that wasn't a plain success: "3 read | degraded: d was lost | 3 of 4 agents | 20.0 s". `began`: how
 * many agents began the run.
 */
function incompleteLine(stage: StageSummary, began: number): TonedText {
  const { sequence, name, outcome, counted, partial, seconds, waitedMs } = stage
  const of = (count: number): string =>
    count === began ? plural(count, 'agent') : `${count} of ${plural(began, 'agent')}`
  const wereAway = stage.unseen !== undefined || stage.agents.some(({ lateByMs }) => lateByMs !== undefined)
  const how = wereAway ? 'for a part of the time' : 'stopped early'
  const which = counted.length === 0 ? how : `${partial.length} of them ${how}`
  const stopped = `${of(counted.length + partial.length)}, ${which}`
  const parts = [
    `${sequence} ${name}`,
    outcomeText(stage),
    partial.length === 0 ? of(counted.length) : stopped,
    formatSeconds(seconds),
  ]
  if (waitedMs > 0 && began > 1) parts.push(`barrier wait ${formatMilliseconds(waitedMs)}`)
  return { text: parts.join(' | '), tone: outcome === 'degraded' ? 'warning' : 'bad' }
}

/** Returns a line about the storage of each target: "file:///mnt/bench/ is on /dev/sda1 (ext4, mounted at /mnt)". */
export function storageLines({ storage, agents, stages }: RunSummary): string[] {
  // A plan stores a path as direct://, also if some of its loads go through the page cache.
  const nameOf = (uri: string): string => (wasBuffered(stages) ? uri.replace(/^direct:\/\//, '') : uri)
  return storage.map((target) => {
    const who = target.agents.length === agents.length ? '' : `${someOf(target.agents)}: `
    return `${who}${nameOf(target.uri)} is ${namesItsDevice(target) ? 'a raw device' : `on ${describeStorage(target)}`}`
  })
}

/** Returns the line about TLS, if any agent used it: "Connections used TLSv1.3 with TLS_AES_128_GCM_SHA256". */
function tlsLines(stages: readonly StageSummary[]): string[] {
  const uses = distinctTls(stages.flatMap(({ agents }) => agents.flatMap(({ tls = [] }) => tls)))
  if (uses.length === 0) return []

  return [`Connections used ${listed(uses.map(({ version, cipher }) => `${version} with ${cipher}`))}`]
}

/** Returns the line that says that large blocks had huge pages, if any agent had them. */
function hugePageLines(stages: readonly StageSummary[]): string[] {
  const hadAny = stages.some(({ agents }) => agents.some(({ hadHugePages }) => hadHugePages))
  // The reports of all commands have this line, but not all of them take that key.
  return hadAny ? ['Large blocks had huge pages. To compare with fio, use load or run with --set huge_pages=false'] : []
}

/**
 * Returns the line that names the stages in which the storage, and not a cache, delivered most of the data read. Storage may read more than
 * it is asked for, so a high share doesn't prove that all data came from there.
 */
function reachedLines(parts: readonly ChartedPart[]): string[] {
  const shares = parts.map(({ name, points }) => {
    const least = Math.min(...points.flatMap(({ all }) => all.map(({ fromDevice }) => fromDevice ?? 0)))
    return { name, least }
  })
  const reached = shares.filter(({ least }) => least >= REACHED_MIN)
  if (reached.length === 0) return []
  const least = Math.min(...reached.map((one) => one.least))
  const part = least > REACHED_ALL ? 'as much data as was read' : `at least ${formatPercent(least)} of the data read`
  return [`The storage delivered ${part} ${inStages(reached.map(({ name }) => name))}`]
}

/** Tells whether an excused overload is all that harmed an iteration: a peak or a set-up may get "busy" answers. */
function wasOnlyOverloaded({ causes }: StageSummary): boolean {
  const harmful = causes.filter(({ code }) => rowOf(code)?.effect !== undefined)
  return harmful.length > 0 && harmful.every(({ excuse }) => excuse === 'overload')
}
