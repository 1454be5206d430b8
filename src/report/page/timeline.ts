/** The timeline: when each agent ran and waited, who led, when barriers were released. */

import { KILLED } from '../../shared/deeds.ts'
import { formatMilliseconds, formatMoment, formatSeconds, plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { skewText } from '../../shared/start-skew.ts'
import type { LeaderPeriod, Mark, ReportAgent, ReportData, ReportStage, Span } from '../types.ts'
import { pictureButton } from './charts/picture.ts'
import { hasShortStages, type Scale, timeScale } from './charts/scale.ts'
import { axisTitle, dayAndTime, describePeriod } from './clock.ts'
import { type Child, h, percent, section } from './dom.ts'
import { slowHosts } from './hosts.ts'
import { cell, detailsTable, toned } from './table.ts'
import { buttons, firstOf, folded } from './view.ts'
import { zoomOf } from './zoom.ts'

const MARKS: Record<Mark['kind'], readonly [string, string]> = {
  lost: ['✕', 'lost'],
  killed: ['◆', KILLED],
  excluded: ['⊘', 'excluded'],
  failed: ['!', 'stage failed'],
  late: ['◷', 'late'],
  back: ['↩', 'came back'],
}

const SPANS: Record<Span['kind'], string> = {
  work: 'running',
  wait: 'barrier wait',
  readying: 'getting ready',
  delayed: 'planned delay',
  silent: 'no result',
  away: 'away',
  failed: 'failed',
  partial: 'stopped early',
  open: 'running now',
}

/** Agents shown at first: those that led, were slow or had trouble, then the others. */
const LANES_SHOWN = 24
/** On the first screen, agents that don't stand out only fill the timeline up to this number. */
const LANES_ON_FIRST_SCREEN = 9
/** The widest page, and how much of it the margins and the names of agents take, CSS pixels. */
const PAGE_WIDTH = 1180
const BESIDE_TRACK = 220
/** Lanes of more agents are lower. */
const DENSE = 5
/** Start skews and the agents that were waited for are only shown for this many stages. */
const SPREADS_MAX = 30
/** Width of a letter, CSS pixels. */
const LETTER = 7.5
/** Minimum distance of the lines of two barriers, as a share of the timeline. */
const RELEASE_MIN = 0.006
/** Spans narrower than this share of the timeline are drawn as one. */
const SPAN_MIN = 0.002

const SCALES = Object.entries({ widened: 'Enlarge short stages', true: 'To scale' })

/** Draws the section "Timeline": when each agent ran and waited and who led, with the event log and a table of the times. */
export function timelineSection(data: ReportData): HTMLElement {
  const [scale, control] = buttons('Scale of the timeline', SCALES, hasShortStages(data) ? 'widened' : 'true')
  const notable = notableAgents(data)
  const ranked = [...new Set([...notable, ...data.agents.map(({ name }) => name)])]
  const most = Math.min(
    LANES_SHOWN,
    data.hadMeshTrouble ? Math.max(LANES_ON_FIRST_SCREEN, notable.length) : LANES_SHOWN,
  )
  const [names, more] = firstOf('lanes', ranked, most, plural(data.agents.length, 'agent'))
  const agents = data.agents.filter(({ name }) => names.includes(name))
  const events = () =>
    data.events.map(({ at, weight, text }) => h('li', { class: weight }, h('b', {}, dayAndTime(data.origin, at)), text))
  const zoom = zoomOf(data)
  const shown = zoom ?? { from: 0, to: data.seconds }
  return section(
    'timeline',
    'Timeline',
    h('div', { class: 'controls' }, zoom === null && control),
    data.agreement && h('p', { id: 'agreement' }, toned(data.agreement)),
    h(
      'div',
      { class: 'pictured' },
      picture({ ...data, agents }, timeScale(data, scale === 'widened', zoom)),
      h(
        'div',
        { class: 'chart-head' },
        h('ul', { class: 'legend', 'aria-hidden': 'true' }, keysOf(data), h('li', {}, axisTitle(data.origin, shown))),
        pictureButton('Timeline'),
      ),
    ),
    more,
    folded('events', 'Log of stages, agents and leaders', () => h('ol', { class: 'events' }, events())),
    folded('times', 'Run and wait times by agent', () => timesTable(data)),
  )
}

/** Returns the agents that were slow, led or had trouble, in this order. */
function notableAgents({ agents, leaders, stages }: ReportData): string[] {
  const troubled = agents.filter(
    ({ fate, marks, spans }) =>
      fate !== 'took_part' || marks.length > 0 || spans.some(({ kind }) => kind === 'delayed'),
  )
  const slowest = slowHosts(stages).slice(0, LANES_SHOWN / 3)
  const ranked = new Set([...slowest, ...[...leaders, ...troubled].map(({ name }) => name)])
  return [...ranked].filter((name) => agents.some((agent) => agent.name === name))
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

function picture(data: ReportData, scale: Scale): HTMLElement {
  const { stages, agents, leaders } = data
  const track = Math.max(200, Math.min(PAGE_WIDTH, innerWidth) - BESIDE_TRACK)
  let last = -1
  const lines = stages.flatMap((stage) => {
    const place = scale.position(stage.to)
    if (!scale.has(stage.to)) return []
    if (place - last < RELEASE_MIN && stage.outcome !== 'aborted') return []
    last = place
    return [h('i', { class: `release ${stage.outcome}`, style: at(scale, stage.to) })]
  })
  return h(
    'div',
    { class: agents.length > DENSE ? 'timeline dense' : 'timeline', role: 'img', 'aria-label': describe(data) },
    row('', 'stages-row', [...stages.map((stage) => stageHead(stage, scale, track)), openHead(data, scale)]),
    row(
      'Leader',
      'leader-row',
      leaders.map((period) => scale.has(period.from, period.to ?? data.seconds) && leaderBar(period, data, scale)),
    ),
    h(
      'div',
      { class: 'lanes' },
      h('div', { class: 'releases' }, lines),
      agents.map((agent) => row(agent.name, `lane ${agent.fate}`, laneOf(agent, data, scale))),
    ),
    stages.length <= SPREADS_MAX &&
      stages.some(({ waitedFor }) => waitedFor !== undefined) &&
      row(
        'Waited for',
        'waited-row',
        stages.map((stage) => waitedOf(stage, scale)),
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
        h('span', { class: edge(scale.position(tick.at)), style: at(scale, tick.at) }, tick.text),
      ),
    ),
  )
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
  const ran = `Stage ${stage.sequence} (${stage.name}): ${stage.outcome} after ${formatSeconds(stage.to - stage.from)}`
  const title = stage.release === null ? ran : `${ran}\n${stage.release}`
  return h('span', { class: `stage-head ${stage.outcome}`, title, style: between(scale, stage.from, stage.to) }, text)
}

function openHead({ open, seconds: until }: ReportData, scale: Scale): HTMLElement | null {
  if (open === null || !scale.has(open.from, until)) return null
  const title = `Stage ${open.sequence} (${open.name}): running`
  return h('span', { class: 'stage-head', title, style: between(scale, open.from, until) }, open.name)
}

function leaderBar(period: LeaderPeriod, data: ReportData, scale: Scale): HTMLElement {
  const { name, term, from, to, seen } = period
  const title = `Leader ${name} (term ${term}) since ${dayAndTime(data.origin, from)} UTC${seen ? '' : ' or earlier'}`
  const style = between(scale, from, to ?? data.seconds)
  return h('span', { class: `leader-bar ${from > 0 ? 'changed' : ''}`, title, style }, h('span', {}, name))
}

function laneOf(agent: ReportAgent, data: ReportData, scale: Scale): HTMLElement[] {
  const spans = joined(
    agent.spans.filter(({ from, to }) => scale.has(from, to)),
    scale,
  ).map(({ kind, from, to, text }) =>
    h(
      'i',
      {
        class: `span ${kind}`,
        title: `${text} (${describePeriod(data.origin, { from, to })})`,
        style: between(scale, from, to),
      },
      kind === 'delayed' && text,
    ),
  )
  const leads = data.leaders
    .filter(({ name }) => name === agent.name)
    .map(({ from, to, term }) =>
      h('i', { class: 'leads', title: `leader (term ${term})`, style: between(scale, from, to ?? data.seconds) }),
    )
  const marks = agent.marks
    .filter((mark) => scale.has(mark.at))
    .map(({ kind, at: when, text }) =>
      h(
        'i',
        { class: `mark ${kind}`, title: `${text} (${dayAndTime(data.origin, when)} UTC)`, style: at(scale, when) },
        MARKS[kind][0],
      ),
    )
  return [...spans, ...leads, ...marks]
}

/** Joins spans of running and waiting that are too narrow to see, so that a thousand stages can be drawn. */
function joined(spans: readonly Span[], scale: Scale): Span[] {
  const kept: Span[] = []
  for (const span of spans) {
    const last = kept.at(-1)
    const isPlain = ['work', 'wait', 'readying'].includes(span.kind) && last?.kind === 'work'
    const isNarrow = last !== undefined && scale.position(span.to) - scale.position(last.from) < SPAN_MIN
    if (isPlain && isNarrow) kept[kept.length - 1] = { ...last, to: span.to, text: 'several stages' }
    else kept.push(span)
  }
  return kept
}

function waitedOf({ from, to, waitedFor, waitedMs, release }: ReportStage, scale: Scale): HTMLElement | null {
  if (waitedFor === undefined || !scale.has(from, to)) return null
  const text = [h('b', {}, waitedFor), ' ', h('span', {}, formatMilliseconds(waitedMs))]
  return h('span', { class: 'waited', title: release, style: between(scale, from, to) }, text)
}

function spreadOf(
  { from, to, startSpreadMs, startSpreadErrorMs, name }: ReportStage,
  scale: Scale,
): HTMLElement | null {
  if (startSpreadMs === null || !scale.has(from, to)) return null
  const text = skewText(startSpreadMs, startSpreadErrorMs, formatMilliseconds)
  const title = `All agents started ${name} within ${text}`
  return h('span', { class: 'spread', title, style: between(scale, from, to) }, h('span', {}, text))
}

function at(scale: Scale, moment: number): { left: string } {
  return { left: percent(scale.position(moment)) }
}

/** Keeps the first and the last text inside the timeline. */
function edge(position: number): 'first' | 'last' | null {
  return position < 0.02 ? 'first' : position > 0.97 ? 'last' : null
}

function between(scale: Scale, from: number, to: number): { left: string; width: string } {
  const [left, right] = [scale.position(from), scale.position(to)]
  return { left: percent(left), width: percent(Math.max(0, right - left)) }
}

function describe({ agents, stages, leaders, seconds: length }: ReportData): string {
  const lost = agents.filter(({ fate }) => fate !== 'took_part').map(({ name, fateText }) => `${name}: ${fateText}`)
  const led = leaders.map(({ name, from }) => `${name} from ${formatMoment(from)}`).join(', ')
  return [
    `Timeline of ${plural(agents.length, 'agent')} through ${plural(stages.length, 'stage')} in ${formatSeconds(length)}`,
    `Leaders: ${led}`,
    ...lost,
    'The tables below contain the same information',
  ].join('. ')
}

const WAIT = {
  unit: 's',
  hint: 'From being ready until the release. Exact for the first and the last agent, else at most',
}
const READYING = { unit: 's', hint: 'Reporting the results, and getting the next load ready' }

function timesTable({ agents, stages }: ReportData): Child {
  const rows = agents.flatMap(({ name: agent, spans }) =>
    stages.flatMap(({ sequence, name, release }) => {
      const [work, ...later] = spans.filter((span) => span.sequence === sequence)
      const timeOf = (wanted: Span['kind']) =>
        cell(
          release === null ? null : sum(later, ({ kind, from, to }) => (kind === wanted ? to - from : 0)),
          formatSeconds,
        )
      return work === undefined ? [] : { agent, stage: `${sequence} ${name}`, work, timeOf }
    }),
  )
  return detailsTable('Run and wait times by agent', rows, [
    ['Agent', ({ agent }) => agent],
    ['Stage', ({ stage }) => stage],
    ['Started', ({ work }) => cell(work.from, formatMoment), { unit: 's' }],
    ['Run time', ({ work }) => cell(work.to - work.from, formatSeconds), { unit: 's' }],
    ['Barrier wait', ({ timeOf }) => timeOf('wait'), WAIT],
    ['Getting ready', ({ timeOf }) => timeOf('readying'), READYING],
    ['Result', ({ work }) => (work.kind === 'work' ? 'complete' : SPANS[work.kind])],
  ])
}
