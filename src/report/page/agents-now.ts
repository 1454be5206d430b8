/** The hosts of the live page: each is one cell of a grid. If the cells are too small for names, a list names those in trouble. */

import { KILLED } from '../../shared/deeds.ts'
import { formatCount, formatMicroseconds, formatRate, formatThroughput, plural } from '../../shared/format.ts'
import type { PlanNow } from '../now.ts'
import { isUnheard, type OpenAgent, type Trouble } from '../types.ts'
import { type Child, h, percent } from './dom.ts'
import { choice, folded } from './view.ts'

type Condition = OpenAgent['state'] | Trouble['kind']

/** Up to this many cells have room for a name and figures. */
const CARDS_MAX = 16
/** Up to this many cells are medium-sized. */
const MEDIUM_MAX = 256
const LISTED_MAX = 9

/** The worst first. Each has a sign as well as a colour. */
const CONDITIONS: Readonly<
  Record<Condition, { readonly sign: string; readonly text: string; readonly isTrouble?: true }>
> = {
  dead: { sign: '✕', text: 'lost', isTrouble: true },
  failed: { sign: '!', text: 'stage failed', isTrouble: true },
  silent: { sign: '?', text: 'silent', isTrouble: true },
  errors: { sign: '!', text: 'with errors', isTrouble: true },
  paused: { sign: '‖', text: 'paused', isTrouble: true },
  slow: { sign: '▼', text: 'slow', isTrouble: true },
  excluded: { sign: '⊘', text: 'excluded', isTrouble: true },
  killed: { sign: '◆', text: KILLED, isTrouble: true },
  unknown: { sign: '…', text: 'unknown' },
  working: { sign: '', text: 'running' },
  ready: { sign: '✓', text: 'done, waiting' },
}

/** Draws the agents of the running stage for the live page: a card for each, or for many agents a grid and a list of those in trouble. */
export function agentsNow({ open: { agents }, slow = [] }: PlanNow): Child {
  const ranks = new Map(slow.map(({ name }, at) => [name, at]))
  const slowestFirst = agents.toSorted((a, b) => (ranks.get(a.name) ?? ranks.size) - (ranks.get(b.name) ?? ranks.size))
  const byCondition = Map.groupBy(slowestFirst, conditionOf)
  const groups = (Object.keys(CONDITIONS) as Condition[]).flatMap((condition) => {
    const members = byCondition.get(condition)
    return members === undefined ? [] : { condition, members }
  })

  const counts = groups.map(({ condition, members }) =>
    h('li', {}, markOf(condition), `${formatCount(members.length)} ${CONDITIONS[condition].text}`),
  )
  const head = h(
    'div',
    { class: 'hosts-head' },
    h('h3', {}, plural(agents.length, 'agent')),
    h('ul', { class: 'agent-counts' }, counts),
  )
  if (agents.length <= CARDS_MAX)
    return [head, h('ul', { class: 'agents-now cards', 'aria-label': 'Agents' }, agents.map(card))]

  const troubled = groups.filter(({ condition }) => CONDITIONS[condition].isTrouble).map(({ members }) => members)
  const all = (): Child =>
    h(
      'ul',
      { class: 'agents-now cards' },
      groups.flatMap(({ members }) => members.map(card)),
    )
  return [head, gridWithList(agents, troubled), folded('all agents now', 'All agents with their figures', all)]
}

function conditionOf({ state, trouble }: OpenAgent): Condition {
  return trouble?.kind ?? state
}

function wordsOf(agent: OpenAgent): string {
  return agent.trouble?.text ?? CONDITIONS[agent.state].text
}

/** Empty if they are unknown or old. */
function figuresOf({ state, progress, trouble }: OpenAgent): string {
  if (progress === null || state !== 'working' || isUnheard(trouble)) return ''
  const { opsPerSecond, mibPerSecond, p99Us } = progress
  const parts = [mibPerSecond > 0 && formatThroughput(mibPerSecond), p99Us > 0 && `p99 ${formatMicroseconds(p99Us)}`]
  return [`${formatRate(opsPerSecond)} ops/s`, ...parts].filter(Boolean).join(' · ')
}

function markOf(condition: Condition): HTMLElement {
  return h('i', { class: `cell is-${condition}`, 'aria-hidden': 'true' }, CONDITIONS[condition].sign)
}

function card(agent: OpenAgent): HTMLElement {
  const { name, state, progress, trouble } = agent
  const done = state === 'ready' ? 1 : state === 'working' ? (progress?.done ?? 0) : 0
  return h(
    'li',
    { class: `agent-now ${state} is-${conditionOf(agent)}` },
    h('span', { class: 'name', title: name }, name),
    h('span', { class: 'state' }, markOf(conditionOf(agent)), wordsOf(agent)),
    h(
      'span',
      { class: 'muted' },
      trouble?.kind === 'errors' ? progress?.failure || figuresOf(agent) : figuresOf(agent),
    ),
    h('span', { class: 'meter', 'aria-hidden': 'true' }, h('i', { style: { width: percent(done) } })),
  )
}

/** `troubled`: the agents of each kind of trouble. */
function gridWithList(agents: readonly OpenAgent[], troubled: readonly (readonly OpenAgent[])[]): HTMLElement {
  const [chosen, choose] = choice<string | null>('chosen agent', null)
  const cells = agents.map((agent) => {
    const cell = markOf(conditionOf(agent))
    // No figures, because a title that changes closes its tooltip.
    cell.title = agent.name
    cell.onclick = () => choose(agent.name === chosen ? null : agent.name)
    cell.classList.toggle('chosen', agent.name === chosen)
    return cell
  })

  const picked = agents.filter(({ name }) => name === chosen)
  const listed = fairShare(troubled, LISTED_MAX - 2 * picked.length)
  const more = troubled.flat().length - listed.length
  const size = agents.length <= MEDIUM_MAX ? 'medium' : 'small'
  return h(
    'div',
    { class: 'hosts-now' },
    h('div', { class: `host-grid ${size}`, role: 'img', 'aria-label': 'One cell for each agent' }, cells),
    h(
      'div',
      {},
      h('ul', { class: 'agents-now' }, picked.map(card)),
      h('ul', { class: 'troubled', 'aria-label': 'Agents in trouble' }, listed.map(troubleRow)),
      more > 0 && h('p', { class: 'muted' }, `and ${formatCount(more)} more`),
      troubled.length === 0 && h('p', { class: 'muted' }, 'No agent stands out. Click a cell for its figures.'),
    ),
  )
}

/** The first of each group, so that a lost rack doesn't hide the one slow host. */
function fairShare(groups: readonly (readonly OpenAgent[])[], most: number): OpenAgent[] {
  const ranked = groups.flatMap((group) => group.map((agent, rank) => ({ agent, rank })))
  const taken = new Set(ranked.toSorted((a, b) => a.rank - b.rank).slice(0, most))
  return ranked.filter((one) => taken.has(one)).map(({ agent }) => agent)
}

function troubleRow(agent: OpenAgent): HTMLElement {
  return h(
    'li',
    { class: `is-${conditionOf(agent)}`, title: figuresOf(agent) },
    markOf(conditionOf(agent)),
    h('span', { class: 'name', title: agent.name }, agent.name),
    h('span', { class: 'state' }, wordsOf(agent)),
  )
}
