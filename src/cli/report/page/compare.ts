/** The page that compares runs: a block for each stage and operation, with what became better or worse. */

import {
  formatChange,
  formatCount,
  formatMicroseconds,
  formatRate,
  formatShare,
  formatThroughput,
} from '../../shared/format.ts'
import type { ComparedCurve, ComparedMeasure, ComparedRun, ComparedStage, Comparison } from '../compare.ts'
import { topBar } from './bar.ts'
import { curveChart } from './curve-chart.ts'
import { withData } from './data.ts'
import { h } from './dom.ts'

/** Of more runs, the first and the last are written; the bars show all. */
const VALUES_MAX = 4
const WORDS = { better: 'better', worse: 'worse', same: 'about the same' }

function show({ runs, stages, curves, changes, warnings }: Comparison): void {
  document.title = `Run comparison: ${runs.map(({ name }) => name).join(', ')}`
  document.body.append(
    topBar(),
    h(
      'main',
      {},
      h('header', {}, h('h1', {}, 'Run comparison'), h('ol', { class: 'runs' }, runs.map(runOf))),
      noteSection('warnings', "These runs aren't directly comparable", warnings),
      noteSection('changes', 'Changes of the plan', changes),
      h(
        'section',
        { 'aria-labelledby': 'results-title' },
        h('h2', { id: 'results-title' }, runs.length === 2 ? 'From A to B' : 'From the first run to the last'),
        curves.map((curve) => curveBlock(curve, runs.length)),
        h('div', { class: 'compared' }, stages.map(stageBlock)),
        stages.length === 0 && h('p', { class: 'muted' }, 'The runs have no results in common.'),
      ),
    ),
  )
}

function runOf({ name, status, agents, startedAt }: ComparedRun, at: number): HTMLElement {
  const date = startedAt === null ? [] : [`${new Date(startedAt).toISOString().slice(0, 16).replace('T', ' ')} UTC`]
  const facts = [...date, `${agents} ${agents === 1 ? 'agent' : 'agents'}`, status.replace('_', ' ')]
  return h('li', {}, h('b', {}, letterOf(at)), ` ${name} `, h('small', {}, facts.join(' · ')))
}

function noteSection(kind: string, title: string, texts: readonly string[]): HTMLElement | null {
  if (texts.length === 0) return null
  const items = texts.map((text) => h('li', {}, text))
  return h(
    'section',
    { class: kind, 'aria-labelledby': `${kind}-title` },
    h('h2', { id: `${kind}-title` }, title),
    h('ul', { class: 'notes' }, items),
  )
}

/**
 * The first and the last run in one chart. Mean latencies, because only these are exact for several operations together.
 */
function curveBlock({ name, setting, base, other }: ComparedCurve, runs: number): HTMLElement {
  const title = `${name}: mean latency by rate, one point for each ${setting}`
  const chart = curveChart(title)
  chart.update(
    [base, other].map(({ points, knee }, index) => ({
      label: letterOf(index === 0 ? 0 : runs - 1),
      index,
      points: points.map(({ opsPerSecond, meanUs, value, sequence }) => ({
        x: opsPerSecond,
        y: meanUs,
        text: value,
        strong: sequence === knee,
      })),
    })),
  )
  return h('div', { class: 'chart' }, h('div', { class: 'chart-head' }, h('h3', {}, title)), chart.element)
}

function letterOf(at: number): string {
  return at < 26 ? String.fromCharCode(65 + at) : String(at + 1)
}

function stageBlock({ stage, op, measures }: ComparedStage): HTMLElement {
  return h(
    'div',
    { class: 'compared-stage' },
    h('h3', {}, stage, ' ', h('small', {}, op)),
    h('dl', {}, measures.map(measureRow)),
  )
}

function measureRow({ name, unit, values, change, noise, verdict }: ComparedMeasure): HTMLElement {
  const texts = values.map((value) => (value === null ? '–' : textOf(unit, value)))
  const shown = texts.length <= VALUES_MAX ? texts : [...texts.slice(0, 1), '…', ...texts.slice(-1)]
  return h(
    'div',
    { class: 'measure' },
    h('dt', {}, name),
    h('dd', { class: 'values' }, shown.join(' → '), values.length > 2 && trend(values)),
    h(
      'dd',
      { class: `change ${verdict}`, title: WORDS[verdict] },
      changeText(change, verdict),
      noise !== undefined && h('small', { title: 'Equal runs vary by this much' }, `noise ${Math.ceil(noise * 100)} %`),
    ),
  )
}

/** A small bar for each run. */
function trend(values: readonly (number | null)[]): HTMLElement {
  const highest = Math.max(1e-9, ...values.map((value) => value ?? 0))
  const bars = values.map((value) => h('i', { style: { height: `${((100 * (value ?? 0)) / highest).toFixed(1)}%` } }))
  return h('span', { class: 'trend', 'aria-hidden': 'true' }, bars)
}

function textOf(unit: ComparedMeasure['unit'], value: number): string {
  if (unit === 'ops/s') return formatRate(value)
  if (unit === 'MiB/s') return formatThroughput(value)
  if (unit === '%') return formatShare(value / 100)
  return unit === 'count' ? formatCount(value) : formatMicroseconds(unit === 's' ? value * 1e6 : value)
}

/** "−15 % ▼": the arrow shows the direction, the colour whether that is good. */
function changeText(change: number | null, verdict: ComparedMeasure['verdict']): string {
  if (change === null) return verdict === 'same' ? '' : '▲'
  const text = formatChange(change)
  return text === '0 %' ? text : `${text} ${change < 0 ? '▼' : '▲'}`
}

withData(show)
