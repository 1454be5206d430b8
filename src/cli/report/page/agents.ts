/** The agents: how the plan ended for each, its host and versions, and what its target is stored on. */

import { formatBytes, listed, plural } from '../../shared/format.ts'
import type { ReportAgent, ReportData, TargetStorage } from '../types.ts'
import { fill, h, type Part, section } from './dom.ts'
import { type Column, sortableTable } from './table.ts'

const FATES = {
  took_part: '✓ finished',
  lost: '✕ lost',
  excluded: '⊘ excluded',
  failed: '✕ failed',
  stopped: '■ stopped',
  unknown: '? unknown',
}

export function agentsSection(): Part<ReportData> {
  const lost = h('ul', { class: 'notes gone' })
  const table = sortableTable('Hosts and versions', COLUMNS)
  const storage = sortableTable('Storage', STORAGE_COLUMNS)
  const element = section('agents', 'Agents', lost, table.element, storage.element)
  return {
    element,
    update(data: ReportData) {
      const { agents, stages, leaders } = data
      storage.element.hidden = data.storage.length === 0
      storage.update(data.storage)
      const gone = agents.filter(({ fate }) => fate !== 'took_part')
      lost.hidden = gone.length === 0
      const alike = new Map<string, string[]>()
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

function farewell({ fateText, delivered }: ReportAgent, { stages }: ReportData): string {
  const done = stages
    .filter(({ sequence, outcome }) => delivered.includes(sequence) && outcome !== 'aborted')
    .map((stage) => stage.name)
  const work = done.length === 0 ? 'Not included in any result.' : `Included in the results of ${listOf(done)}.`
  return `: ${fateText}. ${work}`
}

/** "read, mixed and cleanup" */
function listOf(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

interface Row {
  readonly agent: ReportAgent
  readonly stages: number
  readonly led: string
}

const COLUMNS: readonly Column<Row>[] = [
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
    show: ({ agent }) =>
      typeof agent.machine?.memoryBytes === 'number' ? formatBytes(agent.machine.memoryBytes) : '–',
  },
]

const STORAGE_COLUMNS: readonly Column<TargetStorage>[] = [
  { title: 'Target', value: ({ uri }) => uri },
  { title: 'Device', value: ({ device }) => device || '–' },
  { title: 'File system', value: ({ fileSystem }) => fileSystem || '–' },
  { title: 'Mount point', value: ({ mountPoint }) => mountPoint || '–' },
  { title: 'Folder', value: ({ createdBy }) => (createdBy === null ? 'existed' : `created by stage ${createdBy}`) },
  { title: 'Agents', value: ({ agents }) => agents.join(', '), show: ({ agents }) => listed(agents, 9) },
]

function processor({ machine }: ReportAgent): string {
  if (machine === null) return '–'
  const cores = plural(machine.cores, 'core')
  return machine.cpu === null ? cores : `${machine.cpu}, ${cores}`
}
