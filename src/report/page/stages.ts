/** The results, and tables with their details: by stage and operation, by agent, and how the stages went. */

import { areTooFew } from '../../shared/few-operations.ts'
import {
  formatBytes,
  formatCount,
  formatMeasured,
  formatMilliseconds,
  formatPercent,
  formatRate,
  formatSeconds,
} from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { skewText } from '../../shared/start-skew.ts'
import type { AgentFigures, OpFigures, ReportData, ReportStage } from '../types.ts'
import { h, muted, section } from './dom.ts'
import { resultsPart } from './results.ts'
import { cell, type Detail, detailsTable } from './table.ts'
import { folded } from './view.ts'

/** Draws the section "Results": the main tables, and folded ones with all percentiles, the results by agent, and run times. */
export function stagesSection({ stages, overview, latencies }: ReportData): HTMLElement {
  if (stages.length === 0) return section('results', 'Results', muted('No stage has finished yet.'))
  const rowsOf = (stage: ReportStage, { ops }: { readonly ops: readonly OpFigures[] } = stage) =>
    ops.map((one) => ({ stage, ...one }))
  const byOp = () => stages.flatMap((stage) => rowsOf(stage))
  const byAgent = () =>
    stages.flatMap((stage) => stage.agents.flatMap((agent) => rowsOf(stage, agent).map((row) => ({ agent, ...row }))))
  const names = stages.some(({ ops }) => ops.some(isListing)) ? NAMES : []
  const figures = [...FIGURES, ...latencies.map(latencyColumn)]
  const details = [
    folded('ops', 'All percentiles', () =>
      detailsTable('Results by stage and operation, all agents', byOp(), [STAGE, ...figures, ...names]),
    ),
    folded('by agent', 'Results by agent', () =>
      detailsTable('Results by stage, agent and operation', byAgent(), [STAGE, AGENT, ...figures, CPU, ...names]),
    ),
    folded('stages', 'Run times, waits and policies', () => detailsTable('Stages', stages, STAGES)),
  ]
  return section('results', 'Results', resultsPart(overview), h('div', { class: 'details' }, details))
}

/** Name of a finished or running stage. */
export function stageName({ stages, open }: ReportData, sequence: number): string {
  return (
    [stages[sequence - 1], open].find((one) => one?.sequence === sequence)?.name ??
    stages.find((one) => one.sequence === sequence)?.name ??
    ''
  )
}

type Row = OpFigures & { readonly stage: ReportStage }

const STAGE: Detail<Row> = ['Stage', ({ stage }) => `${stage.sequence} ${stage.name}`]

const FIGURES: readonly Detail<Row>[] = [
  ['Op', ({ op }) => op],
  ['Ops', ({ count }) => cell(count, formatCount)],
  [
    'Errors',
    ({ errors }) => (errors > 0 ? { text: `! ${formatCount(errors)}`, value: errors, tone: 'bad' } : cell(0, String)),
  ],
  ['IOPS', ({ opsPerSecond }) => cell(opsPerSecond, formatRate)],
  ['MiB/s', ({ mibPerSecond }) => cell(mibPerSecond || null, formatRate)],
]

function latencyColumn({ title, key }: ReportData['latencies'][number]): Detail<Row> {
  const isShown = (row: Row) => row.count + (row.unanswered ?? 0) > 0 && !areTooFew(key.slice(0, -'Us'.length), [row])
  const cellOf = (row: Row) => cell(isShown(row) ? row[key] : null, (us) => formatMeasured(us, 'us'))
  return [title, cellOf, { unit: 'us' }]
}

function isListing({ op, count }: Pick<Row, 'op' | 'count'>): boolean {
  return (op === 'list' || op === 'versions') && count > 0
}

/** Older results have listings without their names. */
const lacksNames = (row: Row): boolean => isListing(row) && row.names === undefined

const NAMES: readonly Detail<Row>[] = [
  ['Names/s', (row) => (lacksNames(row) ? { text: 'unknown' } : cell(row.namesPerSecond ?? null, formatRate))],
  ['Names/listing', (row) => (lacksNames(row) ? { text: 'unknown' } : cell(row.namesPerListing ?? null, formatCount))],
]

function whoseTime({ processes = [], partial, lateByMs, seconds }: AgentFigures): string {
  if (processes.length > 1) return ` (${processes.length} processes, ${formatSeconds(seconds)})`
  if (partial) return processes[0]?.isFinal === false ? ` (known for ${formatSeconds(seconds)})` : ' (stopped early)'
  return lateByMs === undefined ? '' : ' (since its return)'
}

type AgentDetail = Detail<Row & { readonly agent: AgentFigures }>

const AGENT: AgentDetail = ['Agent', ({ agent }) => agent.name + whoseTime(agent)]
const CPU: AgentDetail = [
  'CPU',
  ({ agent }) => cell(agent.cpu.host && 100 * agent.cpu.host, (percent) => formatPercent(percent / 100)),
  { unit: '%', hint: "CPU use of the agent's whole host" },
]

const WAIT = { unit: 'ms', hint: 'From when the first agent was ready until the release' }
const SKEW = {
  unit: 'ms',
  hint: 'Time between the first and the last start, ± the uncertainty of the clocks if that is larger',
}

const STAGES: readonly Detail<ReportStage>[] = [
  ['Stage', ({ sequence, name }) => `${sequence} ${name}`],
  ['Type', ({ type }) => type],
  ['Policy', ({ policy }) => policy],
  ['Outcome', ({ outcome }) => outcome],
  [
    'Agents',
    ({ counted, partial, members }) =>
      `${counted.length + partial.length} of ${members.length}${partial.length === 0 ? '' : `, ${partial.length} in part`}`,
  ],
  ['Run time', ({ seconds }) => cell(seconds, formatSeconds), { unit: 's' }],
  ['Barrier wait', ({ release, waitedMs }) => cell(release === null ? null : waitedMs, formatMilliseconds), WAIT],
  ['Waited for', ({ waitedFor }) => waitedFor ?? '-'],
  [
    'Start skew',
    ({ startSpreadMs, startSpreadErrorMs }) =>
      cell(startSpreadMs, (ms) => skewText(ms, startSpreadErrorMs, formatMilliseconds)),
    SKEW,
  ],
  ['Transferred', ({ ops }) => cell(sum(ops, (one) => one.bytes) || null, formatBytes), { unit: 'bytes' }],
  ['Leader', ({ leader }) => leader],
]
