/** Tables with all results: by stage and operation, by agent, and how the stages went. */

import { answers } from './answers.js'
import { folded, h, section } from './dom.js'
import { bytes, count, latency, milliseconds, percent, rate, seconds } from './format.js'
import { loadCurves } from './load-curves.js'
import { requestTables } from './requests.js'
import { outcomeBadge, resultsTable } from './results.js'
import { sortableTable } from './table.js'

/** @import { AgentFigures, OpFigures, ReportData, ReportStage } from '../types.ts' */

export function stagesSection() {
  const summary = answers()
  const results = resultsTable()
  const curves = loadCurves()
  const requests = requestTables()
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
  const element = section(
    'results',
    'Results',
    waiting,
    summary.element,
    results.element,
    curves.element,
    requests.element,
    details,
  )
  return {
    element,
    /** @param {ReportData} data */
    update(data) {
      waiting.hidden = data.stages.length > 0
      details.hidden = data.stages.length === 0
      summary.update(data)
      results.update(data)
      curves.update(data)
      requests.update(data)
      byOp.update(data.stages.flatMap((stage) => stage.ops.map((figures) => ({ stage, figures }))))
      byAgent.update(data.stages.flatMap((stage) => stage.agents.flatMap((agent) => agentRows(stage, agent))))
      stages.update(data.stages)
    },
  }
}

/**
 * Name of a finished or running stage.
 * @param {ReportData} data
 * @param {number} sequence
 */
export function stageName({ stages, open }, sequence) {
  const stage =
    stages[sequence - 1]?.sequence === sequence ? stages[sequence - 1] : stages.find((one) => one.sequence === sequence)
  return stage?.name ?? (open?.sequence === sequence ? open.name : '')
}

/** @typedef {{ readonly stage: ReportStage, readonly figures: OpFigures }} OpRow */

/** @type {import('./table.js').Column<OpRow>} */
const STAGE_COLUMN = {
  title: 'Stage',
  left: true,
  value: ({ stage }) => stage.sequence,
  show: ({ stage }) => `${stage.sequence} ${stage.name}`,
  text: ({ stage }) => `${stage.sequence} ${stage.name}`,
}

/** @type {readonly import('./table.js').Column<OpRow>[]} */
const FIGURE_COLUMNS = [
  { title: 'Op', value: ({ figures }) => figures.op },
  { title: 'Ops', value: ({ figures }) => figures.count, show: ({ figures }) => count(figures.count) },
  {
    title: 'Errors',
    value: ({ figures }) => figures.errors,
    show: ({ figures }) =>
      figures.errors > 0 ? h('strong', { class: 'bad' }, `! ${count(figures.errors)}`) : count(figures.errors),
  },
  { title: 'IOPS', value: ({ figures }) => figures.opsPerSecond, show: ({ figures }) => rate(figures.opsPerSecond) },
  {
    title: 'MiB/s',
    value: ({ figures }) => figures.mibPerSecond,
    show: ({ figures }) => (figures.bytes === 0 ? '–' : rate(figures.mibPerSecond)),
  },
  ...latencyColumns(),
]

/** @returns {import('./table.js').Column<OpRow>[]} */
function latencyColumns() {
  /** @type {readonly (readonly [string, keyof OpFigures & `${string}Us`])[]} */
  const columns = [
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
    show: ({ figures }) => (figures.count === 0 ? '–' : latency(figures[key])),
  }))
}

const OP_COLUMNS = [STAGE_COLUMN, ...FIGURE_COLUMNS]

/**
 * @typedef {OpRow & { readonly agent: AgentFigures }} AgentRow
 * @param {ReportStage} stage
 * @param {AgentFigures} agent
 * @returns {AgentRow[]}
 */
function agentRows(stage, agent) {
  return agent.ops.map((figures) => ({ stage, agent, figures }))
}

/** @type {readonly import('./table.js').Column<AgentRow>[]} */
const AGENT_COLUMNS = [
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
    show: ({ agent }) => (agent.cpu.host === null ? '–' : percent(agent.cpu.host)),
  },
]

/** @type {readonly import('./table.js').Column<ReportStage>[]} */
const STAGE_COLUMNS = [
  {
    title: 'Stage',
    left: true,
    value: ({ sequence }) => sequence,
    show: ({ sequence, name }) => `${sequence} ${name}`,
    text: ({ sequence, name }) => `${sequence} ${name}`,
  },
  { title: 'Type', value: ({ type }) => type },
  { title: 'Policy', value: ({ policy }) => policy },
  { title: 'Outcome', value: ({ outcome }) => outcome, show: ({ outcome }) => outcomeBadge(outcome) },
  {
    title: 'Agents',
    left: true,
    value: ({ counted }) => counted.length,
    show: ({ counted, members }) => `${counted.length} of ${members.length}`,
    text: ({ counted, members }) => `${counted.length} of ${members.length}`,
  },
  { title: 'Run time', unit: 's', value: (stage) => stage.seconds, show: (stage) => seconds(stage.seconds) },
  {
    title: 'Barrier wait',
    unit: 'ms',
    hint: 'Longest time that an agent waited for the others',
    value: ({ barrierWaitMs }) => barrierWaitMs,
    show: ({ barrierWaitMs }) => milliseconds(barrierWaitMs),
  },
  {
    title: 'Start skew',
    unit: 'ms',
    hint: 'Time between the first and the last start',
    value: ({ startSpreadMs }) => startSpreadMs ?? 0,
    show: ({ startSpreadMs }) => (startSpreadMs === null ? '–' : milliseconds(startSpreadMs)),
  },
  {
    title: 'Transferred',
    unit: 'bytes',
    value: ({ total }) => total?.bytes ?? 0,
    show: ({ total }) => (total === null || total.bytes === 0 ? '–' : bytes(total.bytes)),
  },
  { title: 'Leader', value: ({ leader }) => leader },
]
