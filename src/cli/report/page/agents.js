/** The agents: how the plan ended for each, its host and versions, and what its target is stored on. */

import { fill, h, section } from './dom.js'
import { bytes, plural, someOf } from './format.js'
import { sortableTable } from './table.js'

/** @import { ReportAgent, ReportData, TargetStorage } from '../types.ts' */

const FATES = {
  took_part: '✓ finished',
  lost: '✕ lost',
  excluded: '⊘ excluded',
  failed: '✕ failed',
  stopped: '■ stopped',
  unknown: '? unknown',
}

export function agentsSection() {
  const lost = h('ul', { class: 'notes gone' })
  const table = sortableTable('Hosts and versions', COLUMNS)
  const storage = sortableTable('Storage', STORAGE_COLUMNS)
  const element = section('agents', 'Agents', lost, table.element, storage.element)
  return {
    element,
    /** @param {ReportData} data */
    update(data) {
      const { agents, stages, leaders } = data
      storage.element.hidden = data.storage.length === 0
      storage.update(data.storage)
      const gone = agents.filter(({ fate }) => fate !== 'took_part')
      lost.hidden = gone.length === 0
      /** @type {Map<string, string[]>} */
      const alike = new Map()
      for (const agent of gone) {
        const text = farewell(agent, data)
        alike.set(text, [...(alike.get(text) ?? []), agent.name])
      }
      fill(
        lost,
        [...alike].map(([text, names]) => h('li', {}, h('strong', {}, names.join(', ')), h('span', {}, text))),
      )
      table.update(
        agents.map((agent) => ({
          agent,
          stages: stages.length,
          led: leaders
            .filter(({ name }) => name === agent.name)
            .map(({ term }) => term)
            .join(', '),
        })),
      )
    },
  }
}

/**
 * @param {ReportAgent} agent
 * @param {ReportData} data
 */
function farewell({ fateText, delivered }, { stages }) {
  const done = stages
    .filter(({ sequence, outcome }) => delivered.includes(sequence) && outcome !== 'aborted')
    .map((stage) => stage.name)
  const work = done.length === 0 ? 'Not included in any result.' : `Included in the results of ${listOf(done)}.`
  return `: ${fateText}. ${work}`
}

/**
 * "read, mixed and cleanup"
 * @param {readonly string[]} names
 */
function listOf(names) {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

/** @typedef {{ readonly agent: ReportAgent, readonly stages: number, readonly led: string }} Row */

/** @type {readonly import('./table.js').Column<Row>[]} */
const COLUMNS = [
  { title: 'Agent', value: ({ agent }) => agent.name },
  { title: 'Status', value: ({ agent }) => FATES[agent.fate] },
  {
    title: 'Results',
    value: ({ agent }) => agent.delivered.length,
    show: ({ agent, stages }) => `${agent.delivered.length} of ${stages} stages`,
  },
  { title: 'Leader', value: ({ led }) => (led === '' ? '–' : `term ${led}`) },
  { title: 'Paceline', value: ({ agent }) => agent.machine?.version ?? '–' },
  { title: 'Runtime', value: ({ agent }) => agent.machine?.runtime ?? '–' },
  { title: 'Host', value: ({ agent }) => agent.machine?.host ?? '–' },
  { title: 'System', value: ({ agent }) => agent.machine?.system ?? '–' },
  { title: 'Processor', value: ({ agent }) => processor(agent) },
  {
    title: 'Memory',
    value: ({ agent }) => agent.machine?.memoryBytes ?? 0,
    show: ({ agent }) => (typeof agent.machine?.memoryBytes === 'number' ? bytes(agent.machine.memoryBytes) : '–'),
  },
]

/** @type {readonly import('./table.js').Column<TargetStorage>[]} */
const STORAGE_COLUMNS = [
  { title: 'Target', value: ({ uri }) => uri },
  { title: 'Device', value: ({ device }) => device || '–' },
  { title: 'File system', value: ({ fileSystem }) => fileSystem || '–' },
  { title: 'Mount point', value: ({ mountPoint }) => mountPoint || '–' },
  { title: 'Folder', value: ({ createdBy }) => (createdBy === null ? 'existed' : `created by stage ${createdBy}`) },
  { title: 'Agents', value: ({ agents }) => agents.join(', '), show: ({ agents }) => someOf(agents) },
]

/** @param {ReportAgent} agent */
function processor({ machine }) {
  if (machine === null) return '–'
  const cores = plural(machine.cores, 'core')
  return machine.cpu === null ? cores : `${machine.cpu}, ${cores}`
}
