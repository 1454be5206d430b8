/** A bar for each agent and measured stage, the slowest first, to find the one that holds the others back. */

import { formatChange, formatMicroseconds, formatRate, formatThroughput, plural } from '../../shared/format.ts'
import type { ReportData, ReportStage } from '../types.ts'
import { choiceOf, fill, h, type Part, section } from './dom.ts'
import { compare } from './table.ts'

/** The slowest ones are always shown. */
const HOSTS_SHOWN = 16
const STAGES_SHOWN = 6

interface Host {
  name: string
  rate: number
  mibPerSecond: number
  p99Us: number
  difference: number
  kind: string
}

export function hostsSection(): Part<ReportData> {
  const stages = h('div', { class: 'host-stages' })
  const controls = h('div', { class: 'controls' })
  const element = section('hosts', 'Rate by agent', controls, stages)
  let shown: ReportData | null = null
  let isWhole = false
  const draw = () => {
    const compared = (shown?.stages ?? []).filter(({ isMeasured, medianRate }) => isMeasured && medianRate !== null)
    element.hidden = compared.length === 0
    const most = Math.max(0, ...compared.map(({ agents }) => agents.length))
    const isLong = most > HOSTS_SHOWN || compared.length > STAGES_SHOWN
    if (!isLong) fill(controls)
    else if (controls.childElementCount === 0) {
      const choices: [string, string][] = [
        ['slowest', 'Slowest agents'],
        ['all', 'All agents and stages'],
      ]
      const choose = (choice: string) => {
        isWhole = choice === 'all'
        draw()
      }
      fill(controls, choiceOf('Agents to show', choices, 'slowest', choose))
    }
    fill(
      stages,
      (isWhole ? compared : worstStages(compared)).map((stage) => stageBlock(stage, isWhole)),
    )
  }
  return {
    element,
    update(data: ReportData) {
      shown = data
      draw()
    },
  }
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
function hostsOf({ agents, counted, medianRate, diagnostics }: ReportStage): Host[] {
  const slow = new Set(diagnostics.flatMap(({ code, agents: names }) => (code === 'SLOW_AGENT' ? names : [])))
  const included = new Set(counted)
  const hosts = agents.flatMap(({ name, ops }) => {
    if (!included.has(name) || ops.length === 0) return []
    const own = ops.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0)
    const mibPerSecond = ops.reduce((sum, one) => sum + one.mibPerSecond, 0)
    const p99Us = Math.max(...ops.map((one) => one.p99Us))
    const median = medianRate ?? 0
    const difference = median === 0 ? 0 : own / median - 1
    const kind = slow.has(name) ? 'slow' : ''
    return [{ name, rate: own, mibPerSecond, p99Us, difference, kind }]
  })
  return hosts.sort((a, b) => a.rate - b.rate || compare(a.name, b.name))
}

function stageBlock(stage: ReportStage, isWhole: boolean): HTMLElement {
  const hosts = hostsOf(stage)
  const highest = Math.max(...hosts.map((host) => host.rate), 1e-9)
  const shown = isWhole ? hosts : hosts.slice(0, HOSTS_SHOWN)
  const median = `${((100 * (stage.medianRate ?? 0)) / highest).toFixed(2)}%`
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
    rest > 0 && h('p', { class: 'muted' }, `and ${plural(rest, 'faster agent')}`),
  )
}

function hostRow({ name, rate: own, mibPerSecond, p99Us, difference, kind }: Host, highest: number): HTMLElement {
  const width = `${((100 * own) / highest).toFixed(2)}%`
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
