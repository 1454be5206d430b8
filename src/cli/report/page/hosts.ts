/** A bar for each agent and measured stage, the slowest first, to find the one that holds the others back. */

import { formatChange, formatMicroseconds, formatRate, formatThroughput, plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import type { ReportData, ReportStage } from '../types.ts'
import { type Child, h, muted, percent, section } from './dom.ts'
import { compare } from './table.ts'
import { buttons } from './view.ts'

/** The slowest ones are always shown. */
const HOSTS_SHOWN = 16
const STAGES_SHOWN = 6

const SCOPES = Object.entries({ slowest: 'Slowest agents', all: 'All agents and stages' })

type Host = ReturnType<typeof hostsOf>[number]

export function hostsSection({ stages }: ReportData): Child {
  const compared = stages.filter(({ isMeasured, medianRate }) => isMeasured && medianRate !== null)
  const isLong = compared.length > STAGES_SHOWN || compared.some(({ agents }) => agents.length > HOSTS_SHOWN)
  const [scope, control] = buttons('Agents to show', SCOPES, 'slowest')
  const blocks = (scope === 'all' ? compared : worstStages(compared)).map((stage) => stageBlock(stage, scope === 'all'))
  const parts = [isLong && h('div', { class: 'controls' }, control), h('div', { class: 'host-stages' }, blocks)]
  return compared.length > 0 && section('hosts', 'Rate by agent', parts)
}

/** Names of the hosts that were slow in a measured stage, the slowest first. */
export function slowHosts(stages: readonly ReportStage[]): string[] {
  const slow = stages
    .filter(({ isMeasured }) => isMeasured)
    .flatMap(hostsOf)
    .filter(({ kind }) => kind === 'slow')
  return [...new Set(slow.sort((a, b) => a.difference - b.difference).map(({ name }) => name))]
}

/** Of many stages, those with the slowest hosts, in their order. */
function worstStages(stages: readonly ReportStage[]): readonly ReportStage[] {
  if (stages.length <= STAGES_SHOWN) return stages
  const slowest = (stage: ReportStage) => hostsOf(stage)[0]?.difference ?? 0
  const worst = new Set([...stages].sort((a, b) => slowest(a) - slowest(b)).slice(0, STAGES_SHOWN))
  return stages.filter((stage) => worst.has(stage))
}

/** The slowest first. */
function hostsOf({ agents, counted, medianRate, diagnostics }: ReportStage) {
  const slow = new Set(diagnostics.flatMap(({ code, agents: names }) => (code === 'SLOW_AGENT' ? names : [])))
  const included = new Set(counted)
  const hosts = agents.flatMap(({ name, ops }) => {
    if (!included.has(name) || ops.length === 0) return []
    const [rate, mibPerSecond] = [sum(ops, (one) => one.opsPerSecond), sum(ops, (one) => one.mibPerSecond)]
    const p99Us = Math.max(...ops.map((one) => one.p99Us))
    const difference = medianRate ? rate / medianRate - 1 : 0
    return [{ name, rate, mibPerSecond, p99Us, difference, kind: slow.has(name) ? 'slow' : '' }]
  })
  return hosts.sort((a, b) => a.rate - b.rate || compare(a.name, b.name))
}

function stageBlock(stage: ReportStage, isWhole: boolean): HTMLElement {
  const hosts = hostsOf(stage)
  const highest = Math.max(...hosts.map((host) => host.rate), 1e-9)
  const shown = isWhole ? hosts : hosts.slice(0, HOSTS_SHOWN)
  const median = percent((stage.medianRate ?? 0) / highest)
  const rest = hosts.length - shown.length
  return h(
    'div',
    { class: 'host-stage' },
    h('h3', {}, stage.name, h('small', {}, ` median ${formatRate(stage.medianRate ?? 0)} IOPS`)),
    h(
      'ol',
      { class: 'hosts', 'aria-label': `Agents in ${stage.name}, the slowest first`, style: { '--median': median } },
      shown.map((host) => hostRow(host, highest)),
    ),
    rest > 0 && muted(`and ${plural(rest, 'faster agent')}`),
  )
}

function hostRow({ name, rate: own, mibPerSecond, p99Us, difference, kind }: Host, highest: number): HTMLElement {
  const width = percent(own / highest)
  const title = `${name}: ${formatRate(own)} IOPS, ${formatThroughput(mibPerSecond)}, p99 ${formatMicroseconds(p99Us)}`
  return h(
    'li',
    { class: `host ${kind}`, title },
    h('span', { class: 'name' }, name),
    h('span', { class: 'track', 'aria-hidden': 'true' }, h('i', { style: { width } })),
    h('span', { class: 'value' }, formatRate(own)),
    h('span', { class: 'difference' }, formatChange(difference)),
  )
}
