/** The timeline: when each agent ran and waited, who led, when barriers were released. */

import { formatAxisTime, formatMilliseconds, formatMoment, formatSeconds, withoutZeros } from '../../shared/format.ts'
import type { LeaderPeriod, Mark, ReportAgent, ReportData, ReportStage, Span } from '../types.ts'
import { type Child, choiceOf, fill, folded, h, type Part, section } from './dom.ts'
import { slowHosts } from './hosts.ts'
import { hasShortStages, type Scale, timeScale } from './scale.ts'
import { type Column, sortableTable } from './table.ts'

const MARKS: Record<Mark['kind'], readonly [string, string]> = {
  lost: ['✕', 'lost'],
  excluded: ['⊘', 'excluded'],
  failed: ['!', 'stage failed'],
  late: ['◷', 'late'],
}

const SPANS: Record<Span['kind'], string> = {
  work: 'running',
  wait: 'waiting at a barrier',
  silent: 'no result',
  failed: 'failed',
  partial: 'stopped early',
  open: 'running now',
}

/** Agents shown at first: those that led, were slow or had trouble, then the others. */
const LANES_SHOWN = 24
/** Of the column with the names of agents, CSS pixels. */
const NAMES_WIDTH = 136
/** Lanes of more agents are lower. */
const DENSE = 12
/** Start skews are only shown for this many stages. */
const SPREADS_MAX = 30
/** Width of a letter, CSS pixels. */
const LETTER = 7.5
/** Minimum distance of the lines of two barriers, as a share of the timeline. */
const RELEASE_MIN = 0.006
/** Spans narrower than this share of the timeline are drawn as one. */
const SPAN_MIN = 0.002

export function timelineSection(): Part<ReportData> {
  const picture = h('div', { class: 'timeline', role: 'img' })
  const more = h('button', { type: 'button', onclick: () => showAll() })
  const controls = h('div', { class: 'controls' })
  const events = h('ol', { class: 'events' })
  const legend = h('ul', { class: 'legend', 'aria-hidden': 'true' })
  const way = sortableTable('Run and wait times by agent', WAY_COLUMNS)
  let widened: boolean | null = null
  let shown: ReportData | null = null
  let isWhole = false
  let width = 0
  const draw = () => {
    if (shown === null) return
    const agents = isWhole ? shown.agents : mostTelling(shown)
    more.hidden = agents.length === shown.agents.length
    more.textContent = `Show all ${shown.agents.length} agents`
    width = picture.clientWidth
    drawTimeline(picture, { ...shown, agents }, timeScale(shown, widened ?? hasShortStages(shown)))
  }
  const showAll = () => {
    isWhole = true
    draw()
  }
  // Names of stages are shown if there is room for them.
  new ResizeObserver(() => {
    if (picture.clientWidth !== width) draw()
  }).observe(picture)
  const element = section(
    'timeline',
    'Timeline',
    controls,
    picture,
    more,
    legend,
    folded('Event log', events),
    folded('Run and wait times by agent', way.element),
  )
  return {
    element,
    update(data: ReportData) {
      if (shown === null) {
        const start = hasShortStages(data) ? 'widened' : 'true'
        const choices: [string, string][] = [
          ['widened', 'Enlarge short stages'],
          ['true', 'To scale'],
        ]
        const choose = (choice: string) => {
          widened = choice === 'widened'
          draw()
        }
        fill(controls, choiceOf('Scale of the timeline', choices, start, choose))
      }
      shown = data
      draw()
      fill(legend, keysOf(data))
      fill(
        events,
        data.events.map(({ at, weight, text }) => h('li', { class: weight }, h('b', {}, formatMoment(at)), text)),
      )
      way.update(waysOf(data))
    },
  }
}

function mostTelling({ agents, leaders, stages }: ReportData): readonly ReportAgent[] {
  if (agents.length <= LANES_SHOWN) return agents
  const troubled = agents.filter(({ fate, marks }) => fate !== 'took_part' || marks.length > 0)
  const slowest = slowHosts(stages).slice(0, LANES_SHOWN / 3)
  const ranked = new Set([...slowest, ...[...leaders, ...troubled, ...agents].map(({ name }) => name)])
  const names = new Set([...ranked].slice(0, LANES_SHOWN))
  return agents.filter(({ name }) => names.has(name))
}

/** The legend, limited to what the timeline contains. */
function keysOf({ agents }: ReportData): HTMLElement[] {
  const spans = new Set(agents.flatMap(({ spans }) => spans.map(({ kind }) => kind)))
  const marks = new Set(agents.flatMap(({ marks }) => marks.map(({ kind }) => kind)))
  return [
    ...[...spans].map((kind) => key(`span ${kind}`, '', SPANS[kind])),
    key('leads', '', 'leader'),
    ...[...marks].map((kind) => key(`mark ${kind}`, ...MARKS[kind])),
  ]
}

function key(kind: string, sign: string, text: string): HTMLElement {
  return h('li', {}, h('i', { class: `key ${kind}` }, sign), text)
}

function drawTimeline(picture: HTMLElement, data: ReportData, scale: Scale): void {
  picture.setAttribute('aria-label', describe(data))
  const { stages, agents, leaders } = data
  picture.classList.toggle('dense', agents.length > DENSE)
  const track = Math.max(200, picture.clientWidth - NAMES_WIDTH)
  let last = -1
  const lines = stages.flatMap((stage) => {
    const place = scale.position(stage.to)
    if (place - last < RELEASE_MIN && stage.outcome !== 'aborted') return []
    last = place
    return [h('i', { class: `release ${stage.outcome}`, style: at(scale, stage.to) })]
  })
  fill(
    picture,
    row('', 'stages-row', [...stages.map((stage) => stageHead(stage, scale, track)), openHead(data, scale)]),
    row(
      'Leader',
      'leader-row',
      leaders.map((period) => leaderBar(period, data, scale)),
    ),
    h(
      'div',
      { class: 'lanes' },
      h('div', { class: 'releases' }, lines),
      agents.map((agent) => row(agent.name, `lane ${agent.fate}`, laneOf(agent, data, scale))),
    ),
    stages.length <= SPREADS_MAX &&
      stages.some(({ startSpreadMs }) => startSpreadMs !== null) &&
      row(
        'Start skew',
        'spread-row',
        stages.map((stage) => spreadOf(stage, scale)),
      ),
    row(
      '',
      'axis',
      scale.ticks.map((tick) =>
        h('span', { class: edge(scale.position(tick)), style: at(scale, tick) }, tickText(tick, scale)),
      ),
    ),
  )
}

/** Without enlarged stages, ticks are whole seconds, minutes or hours. */
function tickText(tick: number, { isTrue }: Scale): string {
  return isTrue ? formatAxisTime(tick) : withoutZeros(formatMoment(tick))
}

function row(name: string, kind: string, content: Child[]): HTMLElement {
  return h(
    'div',
    { class: `row ${kind}` },
    h('div', { class: 'name', title: name }, name),
    h('div', { class: 'track' }, content),
  )
}

/**
 * Without room for its name, a stage has its number, or nothing.
 * `track`: width of the timeline, CSS pixels.
 */
function stageHead(stage: ReportStage, scale: Scale, track: number): HTMLElement | null {
  const room = ((scale.position(stage.to) - scale.position(stage.from)) * track - 10) / LETTER
  const text = [stage.name, String(stage.sequence)].find(({ length }) => length <= room)
  if (text === undefined) return null
  const title = `Stage ${stage.sequence} (${stage.name}): ${stage.outcome} after ${formatSeconds(stage.to - stage.from)}`
  return h('span', { class: `stage-head ${stage.outcome}`, title, style: between(scale, stage.from, stage.to) }, text)
}

function openHead({ open, seconds: until }: ReportData, scale: Scale): HTMLElement | null {
  if (open === null) return null
  const title = `Stage ${open.sequence} (${open.name}): running`
  return h('span', { class: 'stage-head', title, style: between(scale, open.from, until) }, open.name)
}

function leaderBar(period: LeaderPeriod, data: ReportData, scale: Scale): HTMLElement {
  const { name, term, from, to, seen } = period
  const title = `Leader ${name} (term ${term}) since ${formatMoment(from)}${seen ? '' : ' or earlier'}`
  const style = between(scale, from, to ?? data.seconds)
  return h('span', { class: `leader-bar ${from > 0 ? 'changed' : ''}`, title, style }, h('span', {}, name))
}

function laneOf(agent: ReportAgent, data: ReportData, scale: Scale): HTMLElement[] {
  const spans = joined(agent.spans, scale).map(({ kind, from, to, text }) =>
    h('i', {
      class: `span ${kind}`,
      title: `${text} (${formatMoment(from)} to ${formatMoment(to)})`,
      style: between(scale, from, to),
    }),
  )
  const leads = data.leaders
    .filter(({ name }) => name === agent.name)
    .map(({ from, to, term }) =>
      h('i', { class: 'leads', title: `leader (term ${term})`, style: between(scale, from, to ?? data.seconds) }),
    )
  const marks = agent.marks.map(({ kind, at: when, text }) =>
    h('i', { class: `mark ${kind}`, title: `${text} (${formatMoment(when)})`, style: at(scale, when) }, MARKS[kind][0]),
  )
  return [...spans, ...leads, ...marks]
}

/** Joins spans of running and waiting that are too narrow to see, so that a thousand stages can be drawn. */
function joined(spans: readonly Span[], scale: Scale): Span[] {
  const kept: Span[] = []
  for (const span of spans) {
    const last = kept.at(-1)
    const isPlain = (span.kind === 'work' || span.kind === 'wait') && last?.kind === 'work'
    const isNarrow = last !== undefined && scale.position(span.to) - scale.position(last.from) < SPAN_MIN
    if (isPlain && isNarrow) kept[kept.length - 1] = { ...last, to: span.to, text: 'several stages' }
    else kept.push(span)
  }
  return kept
}

function spreadOf({ from, to, startSpreadMs, name }: ReportStage, scale: Scale): HTMLElement | null {
  if (startSpreadMs === null) return null
  const text = formatMilliseconds(startSpreadMs)
  const title = `All agents started ${name} within ${text}`
  return h('span', { class: 'spread', title, style: between(scale, from, to) }, h('span', {}, text))
}

function at(scale: Scale, moment: number): { left: string } {
  return { left: `${(scale.position(moment) * 100).toFixed(3)}%` }
}

/** Keeps the first and the last text inside the timeline. */
function edge(position: number): 'first' | 'last' | null {
  return position < 0.02 ? 'first' : position > 0.97 ? 'last' : null
}

function between(scale: Scale, from: number, to: number): { left: string; width: string } {
  const [left, right] = [scale.position(from), scale.position(to)]
  return { left: `${(left * 100).toFixed(3)}%`, width: `${(Math.max(0, right - left) * 100).toFixed(3)}%` }
}

function describe({ agents, stages, leaders, seconds: length }: ReportData): string {
  const lost = agents.filter(({ fate }) => fate !== 'took_part').map(({ name, fateText }) => `${name}: ${fateText}`)
  const led = leaders.map(({ name, from }) => `${name} from ${formatMoment(from)}`).join(', ')
  return [
    `Timeline of ${agents.length} agents through ${stages.length} stages in ${formatSeconds(length)}`,
    `Leaders: ${led}`,
    ...lost,
    'The tables below contain the same information',
  ].join('. ')
}

interface Way {
  agent: string
  sequence: number
  stage: string
  from: number
  worked: number
  waited: number
  end: string
}

function waysOf({ agents, stages }: ReportData): Way[] {
  return agents.flatMap(({ name, spans }) =>
    stages.flatMap(({ sequence, name: stage }) => {
      const own = spans.filter((span) => span.sequence === sequence)
      const work = own.find(({ kind }) => kind !== 'wait')
      if (work === undefined) return []
      const wait = own.find(({ kind }) => kind === 'wait')
      const waited = wait === undefined ? 0 : wait.to - wait.from
      return [
        { agent: name, sequence, stage, from: work.from, worked: work.to - work.from, waited, end: SPANS[work.kind] },
      ]
    }),
  )
}

const WAY_COLUMNS: readonly Column<Way>[] = [
  { title: 'Agent', value: ({ agent }) => agent },
  {
    title: 'Stage',
    left: true,
    value: ({ sequence }) => sequence,
    show: ({ sequence, stage }) => `${sequence} ${stage}`,
  },
  { title: 'Started', value: ({ from }) => from, show: ({ from }) => formatMoment(from) },
  { title: 'Run time', value: ({ worked }) => worked, show: ({ worked }) => formatSeconds(worked) },
  { title: 'Barrier wait', value: ({ waited }) => waited, show: ({ waited }) => formatSeconds(waited) },
  { title: 'Result', value: ({ end }) => end, show: ({ end }) => (end === SPANS.work ? 'complete' : end) },
]
