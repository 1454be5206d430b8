/** A bar for each agent and measured stage, the slowest first, to find the one that holds the others back. */

import { isCompared } from '../../shared/compared-agents.ts'
import { areTooFew } from '../../shared/few-operations.ts'
import { formatChange, formatMicroseconds, formatRate, formatThroughput, plural } from '../../shared/format.ts'
import { medianOf, totalRate } from '../../shared/numbers.ts'
import type { ReportData, ReportStage } from '../types.ts'
import { pictureButton } from './charts/picture.ts'
import { type Child, h, muted, percent, section } from './dom.ts'
import { compare } from './table.ts'
import { buttons } from './view.ts'

/** The slowest ones are always shown. */
const HOSTS_SHOWN = 16
const STAGES_SHOWN = 6

const SCOPES = Object.entries({ slowest: 'Slowest agents', all: 'All agents and stages' })

type Host = ReturnType<typeof hostsOf>[number]

/**
 * Draws the section "By agent": for each measured stage, a bar for each agent, the slowest first. Nothing if no stage had several agents
 * with the same work.
 */
export function hostsSection({ stages }: ReportData): Child {
  const compared = stages.filter(({ isMeasured, medianRate }) => isMeasured && medianRate !== null)
  const isLong = compared.length > STAGES_SHOWN || compared.some(({ agents }) => agents.length > HOSTS_SHOWN)
  const [scope, control] = buttons('Agents to show', SCOPES, 'slowest')
  const blocks = (scope === 'all' ? compared : worstStages(compared)).map((stage) => stageBlock(stage, scope === 'all'))
  const parts = [isLong && h('div', { class: 'controls' }, control), h('div', { class: 'host-stages' }, blocks)]
  return compared.length > 0 && section('hosts', 'By agent', parts)
}

/** Names of the hosts that were slow in a measured stage, the slowest first. */
export function slowHosts(stages: readonly ReportStage[]): string[] {
  const slow = stages
    .filter(({ isMeasured }) => isMeasured)
    .flatMap(hostsOf)
    .filter(({ kind }) => kind === 'slow')
  return [...new Set(slow.sort((a, b) => b.lag - a.lag).map(({ name }) => name))]
}

/** Of many stages, those with the slowest hosts, in their order. */
function worstStages(stages: readonly ReportStage[]): readonly ReportStage[] {
  if (stages.length <= STAGES_SHOWN) return stages
  const slowest = (stage: ReportStage) => hostsOf(stage)[0]?.lag ?? 0
  const worst = new Set([...stages].sort((a, b) => slowest(b) - slowest(a)).slice(0, STAGES_SHOWN))
  return stages.filter((stage) => worst.has(stage))
}

/** Bars show the rate. If agents are only slow by their latency, as at a fixed rate, they show that latency. */
function latencyIn({ causes }: ReportStage): { op: string; metric: 'p50' | 'p99' } | null {
  const late = causes.find(({ code }) => code === 'SLOW_AGENT_LATENCY')
  if (late === undefined || causes.some(({ code }) => code === 'SLOW_AGENT')) return null
  return { op: String(late.values.op), metric: late.values.metric === 'p99' ? 'p99' : 'p50' }
}

/** The slowest first. `lag` orders hosts of all stages: the higher, the slower. */
function hostsOf(stage: ReportStage) {
  const { agents, medianRate, causes } = stage
  const latency = latencyIn(stage)
  const slow = new Set(causes.flatMap(({ code, agents: names }) => (code.startsWith('SLOW_AGENT') ? names : [])))
  const included = new Set(agents.filter((one) => isCompared(stage, one)).map(({ name }) => name))
  const hosts = agents.flatMap(({ name, ops }) => {
    if (!included.has(name) || ops.length === 0) return []
    const [rate, mibPerSecond] = [totalRate(ops, (one) => one.opsPerSecond), totalRate(ops, (one) => one.mibPerSecond)]
    const p99Us = areTooFew('p99', ops) ? null : Math.max(...ops.map((one) => one.p99Us))
    const value = latency === null ? rate : ops.find(({ op }) => op === latency.op)?.[`${latency.metric}Us`]
    return value === undefined ? [] : [{ name, rate, mibPerSecond, p99Us, value, kind: slow.has(name) ? 'slow' : '' }]
  })
  const median = (latency === null ? medianRate : medianOf(hosts.map(({ value }) => value))) ?? 0
  return hosts
    .map((host) => {
      const ratio = median === 0 ? 1 : host.value / median
      const text = (latency === null ? formatRate : formatMicroseconds)(host.value)
      return { ...host, median, text, difference: ratio - 1, lag: latency === null ? 1 / Math.max(ratio, 1e-9) : ratio }
    })
    .sort((a, b) => b.lag - a.lag || compare(a.name, b.name))
}

function stageBlock(stage: ReportStage, isWhole: boolean): HTMLElement {
  const hosts = hostsOf(stage)
  const highest = Math.max(...hosts.map((host) => host.value), 1e-9)
  const shown = isWhole ? hosts : hosts.slice(0, HOSTS_SHOWN)
  const [usual, latency] = [hosts[0]?.median ?? 0, latencyIn(stage)]
  const median = percent(usual / highest)
  const what =
    latency === null
      ? `median ${formatRate(usual)} ops/s`
      : `${latency.metric} of ${latency.op}s, median ${formatMicroseconds(usual)}`
  const rest = hosts.length - shown.length
  return h(
    'div',
    { class: 'host-stage pictured' },
    h(
      'div',
      { class: 'chart-head' },
      h('h3', {}, stage.name, h('small', {}, ` ${what}`)),
      pictureButton(`${stage.name} by agent`),
    ),
    h(
      'ol',
      { class: 'hosts', 'aria-label': `Agents in ${stage.name}, the slowest first`, style: { '--median': median } },
      shown.map((host) => hostRow(host, highest)),
    ),
    rest > 0 && muted(`and ${plural(rest, 'faster agent')}`),
  )
}

function hostRow(
  { name, rate: own, value, text, mibPerSecond, p99Us, difference, kind }: Host,
  highest: number,
): HTMLElement {
  const width = percent(value / highest)
  const p99 = p99Us === null ? '' : `, p99 ${formatMicroseconds(p99Us)}`
  const title = `${name}: ${formatRate(own)} ops/s, ${formatThroughput(mibPerSecond)}${p99}`
  return h(
    'li',
    { class: `host ${kind}`, title },
    h('span', { class: 'name' }, name),
    h('span', { class: 'track', 'aria-hidden': 'true' }, h('i', { style: { width } })),
    h('span', { class: 'value' }, text),
    // The other agents differ by chance, or by little.
    h('span', { class: 'difference' }, kind === 'slow' && formatChange(difference)),
  )
}
