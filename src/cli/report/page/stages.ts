/** Tables with all results: by stage and operation, by agent, and how the stages went. */

import {
  formatBytes,
  formatCount,
  formatMicroseconds,
  formatMilliseconds,
  formatPercent,
  formatRate,
  formatSeconds,
} from '../../shared/format.ts'
import type { AgentFigures, OpFigures, ReportData, ReportStage } from '../types.ts'
import { folded, h, type Part, section } from './dom.ts'
import { resultsPart } from './results.ts'
import { type Column, sortableTable } from './table.ts'

export function stagesSection(): Part<ReportData> {
  const results = resultsPart()
  const byOp = sortableTable('Results by stage and operation, all agents', OP_COLUMNS)
  const byAgent = sortableTable('Results by stage, agent and operation', AGENT_COLUMNS)
  const stages = sortableTable('Stages', STAGE_COLUMNS)
  const details = h(
    'div',
    { class: 'details' },
    folded('All percentiles', byOp.element),
    folded('Results by agent', byAgent.element),
    folded('Run times, waits and policies', stages.element),
  )
  const waiting = h('p', { class: 'muted' }, 'No stage has finished yet.')
  const element = section('results', 'Results', waiting, results.element, details)
  return {
    element,
    update(data: ReportData) {
      waiting.hidden = data.stages.length > 0
      details.hidden = data.stages.length === 0
      results.update(data.overview)
      byOp.update(data.stages.flatMap((stage) => stage.ops.map((figures) => ({ stage, figures }))))
      byAgent.update(data.stages.flatMap((stage) => stage.agents.flatMap((agent) => agentRows(stage, agent))))
      stages.update(data.stages)
    },
  }
}

/** Name of a finished or running stage. */
export function stageName({ stages, open }: ReportData, sequence: number): string {
  const stage =
    stages[sequence - 1]?.sequence === sequence ? stages[sequence - 1] : stages.find((one) => one.sequence === sequence)
  return stage?.name ?? (open?.sequence === sequence ? open.name : '')
}

interface OpRow {
  readonly stage: ReportStage
  readonly figures: OpFigures
}

const STAGE_COLUMN: Column<OpRow> = {
  title: 'Stage',
  left: true,
  value: ({ stage }) => stage.sequence,
  show: ({ stage }) => `${stage.sequence} ${stage.name}`,
  text: ({ stage }) => `${stage.sequence} ${stage.name}`,
}

const FIGURE_COLUMNS: readonly Column<OpRow>[] = [
  { title: 'Op', value: ({ figures }) => figures.op },
  { title: 'Ops', value: ({ figures }) => figures.count, show: ({ figures }) => formatCount(figures.count) },
  {
    title: 'Errors',
    value: ({ figures }) => figures.errors,
    show: ({ figures }) =>
      figures.errors > 0
        ? h('strong', { class: 'bad' }, `! ${formatCount(figures.errors)}`)
        : formatCount(figures.errors),
  },
  {
    title: 'IOPS',
    value: ({ figures }) => figures.opsPerSecond,
    show: ({ figures }) => formatRate(figures.opsPerSecond),
  },
  {
    title: 'MiB/s',
    value: ({ figures }) => figures.mibPerSecond,
    show: ({ figures }) => (figures.bytes === 0 ? '–' : formatRate(figures.mibPerSecond)),
  },
  ...latencyColumns(),
]

function latencyColumns(): Column<OpRow>[] {
  const columns: readonly (readonly [string, keyof OpFigures & `${string}Us`])[] = [
    ['Mean', 'meanUs'],
    ['p50', 'p50Us'],
    ['p90', 'p90Us'],
    ['p95', 'p95Us'],
    ['p99', 'p99Us'],
    ['p99.9', 'p999Us'],
    ['Max', 'maxUs'],
  ]
  return columns.map(([title, key]) => ({
    title,
    unit: 'us',
    value: ({ figures }) => figures[key],
    show: ({ figures }) => (figures.count === 0 ? '–' : formatMicroseconds(figures[key])),
  }))
}

const OP_COLUMNS = [STAGE_COLUMN, ...FIGURE_COLUMNS]

type AgentRow = OpRow & { readonly agent: AgentFigures }

function agentRows(stage: ReportStage, agent: AgentFigures): AgentRow[] {
  return agent.ops.map((figures) => ({ stage, agent, figures }))
}

const AGENT_COLUMNS: readonly Column<AgentRow>[] = [
  STAGE_COLUMN,
  {
    title: 'Agent',
    value: ({ agent }) => agent.name,
    show: ({ agent }) => (agent.partial ? [agent.name, h('strong', { class: 'bad' }, ' stopped early')] : agent.name),
  },
  ...FIGURE_COLUMNS,
  {
    title: 'CPU',
    hint: "CPU use of the agent's whole host",
    value: ({ agent }) => agent.cpu.host ?? -1,
    show: ({ agent }) => (agent.cpu.host === null ? '–' : formatPercent(agent.cpu.host)),
  },
]

const STAGE_COLUMNS: readonly Column<ReportStage>[] = [
  {
    title: 'Stage',
    left: true,
    value: ({ sequence }) => sequence,
    show: ({ sequence, name }) => `${sequence} ${name}`,
    text: ({ sequence, name }) => `${sequence} ${name}`,
  },
  { title: 'Type', value: ({ type }) => type },
  { title: 'Policy', value: ({ policy }) => policy },
  { title: 'Outcome', value: ({ outcome }) => outcome },
  {
    title: 'Agents',
    left: true,
    value: ({ counted }) => counted.length,
    show: ({ counted, members }) => `${counted.length} of ${members.length}`,
    text: ({ counted, members }) => `${counted.length} of ${members.length}`,
  },
  { title: 'Run time', unit: 's', value: (stage) => stage.seconds, show: (stage) => formatSeconds(stage.seconds) },
  {
    title: 'Barrier wait',
    unit: 'ms',
    hint: 'Longest time that an agent waited for the others',
    value: ({ barrierWaitMs }) => barrierWaitMs,
    show: ({ barrierWaitMs }) => formatMilliseconds(barrierWaitMs),
  },
  {
    title: 'Start skew',
    unit: 'ms',
    hint: 'Time between the first and the last start',
    value: ({ startSpreadMs }) => startSpreadMs ?? 0,
    show: ({ startSpreadMs }) => (startSpreadMs === null ? '–' : formatMilliseconds(startSpreadMs)),
  },
  {
    title: 'Transferred',
    unit: 'bytes',
    value: bytesOf,
    show: (stage) => (bytesOf(stage) === 0 ? '–' : formatBytes(bytesOf(stage))),
  },
  { title: 'Leader', value: ({ leader }) => leader },
]

function bytesOf({ ops }: ReportStage): number {
  return ops.reduce((sum, { bytes }) => sum + bytes, 0)
}
