/** The agents: how the plan ended for each, its host and versions, and what its target is stored on. */

import { KILLED } from '../../shared/deeds.ts'
import { formatBytes, listed, plural } from '../../shared/format.ts'
import type { ReportAgent, ReportData } from '../types.ts'
import { h, list, section } from './dom.ts'
import { cell, detailsTable } from './table.ts'

const FATES = {
  took_part: '✓ finished',
  lost: '✕ lost',
  killed: `◆ ${KILLED}`,
  excluded: '⊘ excluded',
  failed: '✕ failed',
  stopped: '■ stopped',
  unknown: '? unknown',
}

/** Draws the section "Agents": which agents were lost, and the tables of hosts, versions and storage. */
export function agentsSection(data: ReportData): HTMLElement {
  const { agents, stages, leaders, storage } = data
  const gone = agents.filter(({ fate }) => fate !== 'took_part')
  const alike = [...Map.groupBy(gone, (agent) => farewell(agent, data))]
  const lost = alike.map(([text, own]) => [h('strong', {}, own.map(({ name }) => name).join(', ')), text])
  const termsOf = (agent: string) => leaders.flatMap(({ name, term }) => (name === agent ? `term ${term}` : []))
  const hosts = detailsTable('Hosts and versions', agents, [
    ['Agent', ({ name }) => name],
    ['Status', ({ fate }) => (fate === 'took_part' && data.status === 'running' ? 'taking part' : FATES[fate])],
    [
      'Results',
      ({ delivered }) => cell(delivered.length, (count) => `${count} of ${plural(stages.length, 'stage')}`),
      { unit: 'stages' },
    ],
    ['Leader', ({ name }) => termsOf(name).join(', ') || '-'],
    ['Paceline', ({ machine }) => machine?.version ?? '-'],
    ['Runtime', ({ machine }) => machine?.runtime ?? '-'],
    ['Host', ({ machine }) => machine?.host ?? '-'],
    ['System', ({ machine }) => machine?.system ?? '-'],
    [
      'Processor',
      ({ machine }) => (machine ? [machine.cpu ?? [], plural(machine.cores, 'core')].flat().join(', ') : '-'),
    ],
    ['Memory', ({ machine }) => cell(machine?.memoryBytes, formatBytes), { unit: 'bytes' }],
  ])
  const targets = detailsTable('Storage', storage, [
    ['Target', ({ uri }) => uri],
    ['Device', ({ device }) => device || '-'],
    ['File system', ({ fileSystem }) => fileSystem || '-'],
    ['Mount point', ({ mountPoint }) => mountPoint || '-'],
    ['Folder', ({ createdBy }) => (createdBy === null ? 'existed' : `created by stage ${createdBy}`)],
    ['Agents', (target) => listed(target.agents, 9)],
  ])
  return section('agents', 'Agents', list('notes gone', lost), hosts, targets)
}

function farewell({ name, fateText, delivered }: ReportAgent, { stages }: ReportData): string {
  const done = stages
    .filter(({ sequence }) => delivered.includes(sequence))
    .map((stage) => (stage.partial.includes(name) ? `a part of ${stage.name}` : stage.name))
  const work = done.length === 0 ? 'Not included in any result.' : `Included in the results of ${listOf(done)}.`
  return `: ${fateText}. ${work}`
}

/** "read, mixed and cleanup" */
function listOf(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}
