/**
 * The test's own evidence for each cause of a doubt: the outages that it has planted, the agents' packets, and the probe's readings. It must
 * be about the doubt's agent and time, and large enough for its figures. From Paceline's results, it only takes when a load ran. Pure.
 */

import { sum } from '../../../src/shared/numbers.ts'
import type { Played } from './play.ts'
import { coveredMs, lengthOf, overlapMs, type Span } from './spans.ts'
import { busyShareIn, SATURATED_SHARE, starvationOf } from './starvation.ts'
import { LANES, LOAD_MS, OPS_PER_SECOND, type Story } from './story.ts'

type Stage = Played['summary']['stages'][number]

/** One cause that keeps a run from passing, in one stage. */
export interface Doubt {
  readonly code: string
  readonly stage: string
  /** Empty if it is about all of them. */
  readonly agents: readonly string[]
  readonly values: Readonly<Record<string, unknown>>
}

/** What the test knows about one agent during one stage. */
interface Observed {
  readonly story: Story
  readonly played: Played
  readonly stage: Stage
  readonly agent: string
  /** From the start that the agent should have had to its end. */
  readonly load: Span
  /** The requests of its load that began in that time. */
  readonly requests: readonly Span[]
  /** Those, and the rest of any that were under way at its start: an integrity load begins while a cold write hangs. */
  readonly underWay: readonly Span[]
  readonly starved: readonly Span[]
}

/** Returns why the evidence doesn't support a doubt with these values; null if it does. */
type Rule = (observed: Observed, values: Doubt['values']) => string | null

/** The evidence must explain this share of a doubt's figure. Figures are rounded, and the probe misses short waits. */
const EXPLAINED_SHARE = 0.7
/** Paceline reports no shorter stall of an agent, and no shorter pause of the storage. */
const STALL_MS = 1500
const PAUSE_MS = 1000
/** The times of a pause are rounded, and lie between two of the agent's readings. */
const PAUSE_EDGE_MS = 250
/** An outage that begins this shortly before a start can't be noticed in time. Paceline must wait for the end of an earlier one. */
const UNNOTICED_MS = 3000
/** The leader announces a start about this long ahead, so an outage that ends earlier hasn't hidden it. */
const LEAD_MS = 1000
/** An integrity load waits this long for an agent whose cold writes hang. */
const FOLLOW_MS = 2500
/** After an outage, a connection works again within this time. */
const RECONNECT_MS = 5000

/** A code without a rule has no cause in any story. */
const RULES: Readonly<Record<string, Rule>> = {
  STALLED: stalled,
  CLIENT_SATURATED: saturated,
  // It may be about the second half of the load alone.
  RATE_NOT_REACHED: (observed, values) => missedRate(observed, values, LOAD_MS / 2),
  RATE_LAGGED: (observed, values) => missedRate(observed, values, LOAD_MS),
  INTEGRITY_RATE_MISSED: (observed, values) => missedRate(observed, values, LOAD_MS),
  PAUSED: paused,
  OUTAGE: hung,
  PAUSE_UNSURE: (observed, values) => heldRequest(observed, observed.underWay, 1000 * Number(values.seconds)),
  SLOW_OPERATIONS: endedLate,
  START_MISSED: missedStart,
  STARTS_APART: startedApart,
}

/** The figures of these are those of the agent that was hit worst. Any other agent that they name needs a shorter pause. */
const OF_WORST_AGENT = ['PAUSED', 'OUTAGE']

export const CODES_WITH_RULES = Object.keys(RULES)

/** Returns why the test's evidence doesn't support a doubt. Empty if it does. */
export function objectionsTo(doubt: Doubt, story: Story, played: Played): string[] {
  const rule = RULES[doubt.code]
  const stage = played.summary.stages.find(({ name }) => name === doubt.stage)
  if (rule === undefined || stage === undefined) return ['no story has this cause']

  const names = doubt.agents.length > 0 ? doubt.agents : [lastToStart(stage)]
  const all = names.map((agent) => observe(story, played, stage, agent))
  const objections = (check: (observed: Observed) => string | null): string[] =>
    all.flatMap((observed) => {
      const objection = check(observed)
      return objection === null ? [] : `${observed.agent} ${objection}`
    })

  const found = objections((observed) => rule(observed, doubt.values))
  if (!OF_WORST_AGENT.includes(doubt.code) || found.length === all.length) return found
  return objections((observed) => heldRequest(observed, observed.underWay, PAUSE_MS))
}

function observe(story: Story, played: Played, stage: Stage, agent: string): Observed {
  const { startedAt = 0, endedAt = 0 } = stage.agents.find(({ name }) => name === agent) ?? {}
  // Packets have whole milliseconds.
  const load = { from: Math.floor(startedAt), until: endedAt }
  const all = (played.requests[agent] ?? []).filter(({ isOfLock }) => !isOfLock)
  const requests = all.filter(({ from }) => load.from <= from && from < load.until)
  const earlier = all.filter(({ from, until }) => from < load.from && load.from < until)
  const underWay = [...earlier.map(({ until }) => ({ from: load.from, until })), ...requests]
  return { story, played, stage, agent, load, requests, underWay, starved: starvationOf(agent, played.readings) }
}

/** Between two hosts. One to the bucket takes half of it. */
function roundTripMsOf({ cables }: Story): number {
  return 4 * Math.max(...cables.map(({ delayMs }) => delayMs))
}

function firstStartOf({ agents }: Stage): number {
  return Math.min(...agents.map(({ startedAt }) => startedAt))
}

function lastToStart({ agents }: Stage): string {
  return agents.toSorted((a, b) => b.startedAt - a.startedAt)[0]?.name ?? ''
}

/** Returns an objection unless the evidence explains enough of a figure. `what`: what the evidence is an amount of. */
function unlessEnough(evidence: number, figure: number, what: string): string | null {
  return evidence >= EXPLAINED_SHARE * figure ? null : `had ${Math.round(evidence)} of ${Math.round(figure)} ${what}`
}

/**
 * Returns those parts of requests for which the story or the machine is to blame. On a network without losses and queues, that is only the
 * time in which the bucket got no CPU: a request that is slow there is slow through our own fault.
 */
function delaysOf({ story, played }: Observed, requests: readonly Span[]): readonly Span[] {
  if (story.lossShare > 0 || story.cables.some(({ narrow }) => narrow !== null)) return requests

  const starved = starvationOf('bucket', played.readings)
  return requests.map((request) => ({ from: request.from, until: request.from + coveredMs(starved, request) }))
}

function stalled({ load, starved }: Observed, values: Doubt['values']): string | null {
  const ms = 1000 * Number(values.seconds)
  // Lanes have threads of their own, so they may end in the middle of the agent's stall.
  const window = { from: load.from, until: load.until + ms }
  const waits = starved.filter((span) => overlapMs(span, window) > 0)
  const worstMs = Math.max(0, ...waits.map(({ until }) => coveredMs(starved, { from: until - STALL_MS, until })))
  return (
    unlessEnough(worstMs, STALL_MS, 'ms without a CPU in a row') ??
    unlessEnough(coveredMs(starved, window), ms, 'ms without a CPU')
  )
}

function saturated({ load, played }: Observed): string | null {
  const share = busyShareIn(load, played.readings)
  return share >= SATURATED_SHARE ? null : `ran on CPUs that were ${Math.round(100 * share)} % busy`
}

/**
 * Counts the operations that the agent has lost for a reason that the test has seen. Those that it didn't send in time count as far as it
 * had no free lane or no CPU. The others count if their answers were overdue at the end, or if it had no CPU to take them.
 */
function missedRate(observed: Observed, values: Doubt['values'], judgedMs: number): string | null {
  const { story, stage, agent, load, requests, starved } = observed
  if (!story.pacedStages.includes(stage.name)) return 'had no fixed rate'

  const lateByMs = stage.agents.find(({ name }) => name === agent)?.lateByMs ?? 0
  const planned = { from: load.from + lateByMs, until: load.from + LOAD_MS }
  const opsIn = (ms: number): number => (OPS_PER_SECOND * ms) / 1000

  // A later request can't be answered before the end.
  const sendBy = planned.until - roundTripMsOf(story) / 2
  const inTime = requests.filter(({ from }) => from < sendBy)
  const heldMs = coveredMs(delaysOf(observed, requests), planned, LANES) + coveredMs(starved, planned)
  const unsent = Math.min(Math.max(0, opsIn(sendBy - planned.from) - inTime.length), opsIn(heldMs))

  const open = inTime.filter(({ until }) => until > planned.until)
  const overdue = delaysOf(observed, open).filter((delay) => lengthOf(delay) > 0).length

  // An agent that sends a request has a CPU, so it has also taken the answers before that.
  const lastSentAt = Math.max(planned.from, ...requests.flatMap(({ from }) => (from < planned.until ? from : [])))
  const answers = requests.filter(({ until }) => lastSentAt < until && until <= planned.until).length
  const untaken = coveredMs(starved, { from: lastSentAt, until: planned.until }) > 0 ? answers : 0

  // A rate of 18.4 is shown as 18. Paceline reports nothing less than 5 % below the plan.
  const missingShare = Math.max(0.05, 1 - (Number(values.reached) + 0.5) / Number(values.planned))
  const missing = missingShare * opsIn(Math.min(judgedMs, lengthOf(planned)))
  return unlessEnough(unsent + overdue + untaken, missing, 'operations held up')
}

/** Returns an objection unless one of the requests was held up for this long, by the storage's path or by starvation just then. */
function heldRequest(observed: Observed, requests: readonly Span[], ms: number): string | null {
  const heldMs = delaysOf(observed, requests).flatMap((delay) => {
    // The agent may have been starved before it sent the request, or before it took the answer.
    const windows = [delay.until - ms, delay.from].map((from) => ({ from, until: from + ms }))
    return windows.map((window) => coveredMs([delay, ...observed.starved], window))
  })
  return unlessEnough(Math.max(0, ...heldMs), ms, 'ms of delay in a request')
}

/** The span of a pause or an outage. */
function spanOf({ stage }: Observed, values: Doubt['values']): Span {
  const from = firstStartOf(stage) + 1000 * Number(values.from)
  return { from, until: from + 1000 * Number(values.seconds) }
}

/** Several requests may have hung one after another. */
function hung(observed: Observed, values: Doubt['values']): string | null {
  const span = spanOf(observed, values)
  const long = observed.underWay.filter((request) => heldRequest(observed, [request], PAUSE_MS) === null)
  const heldMs = long.length === 0 ? 0 : coveredMs([...delaysOf(observed, long), ...observed.starved], span)
  return unlessEnough(heldMs, lengthOf(span), 'ms with a request that hung')
}

function paused(observed: Observed, values: Doubt['values']): string | null {
  const span = spanOf(observed, values)
  // Packets don't show the kind of an operation, and an agent without a CPU doesn't see its answers.
  const edgeMs = PAUSE_EDGE_MS + coveredMs(observed.starved, span)
  const inside = observed.requests.filter(({ from, until }) => span.from + edgeMs < from && until < span.until - edgeMs)
  const hasOneKind = observed.stage.ops.length === 1
  if (hasOneKind && inside.length > 0) return `got ${inside.length} answers in that time`

  return hung(observed, values)
}

/** Its only value is a text such as "5 gets took 2 to 3 s". */
function endedLate(observed: Observed, values: Doubt['values']): string | null {
  const seconds = Math.max(...[...String(values.operations).matchAll(/(\d+) s\b/g)].map(([, one]) => Number(one)))
  const end = observed.load.from + LOAD_MS
  const late = observed.requests.filter(({ until }) => until + coveredMs(observed.starved, observed.load) > end)
  return heldRequest(observed, late, Math.max(PAUSE_MS, 1000 * seconds - 500))
}

/**
 * Returns the times in which an agent may not have learned of a start, or may not have been able to act on it. The agent needs the
 * leader, and no other agent.
 */
function startDelaysOf({ played, stage, agent, starved }: Observed, startAt: number): Span[] {
  const { cuts, repeats, readings, elections, starts } = played
  const agreedAt = Math.min(startAt, ...starts.flatMap((start) => (start.stage === stage.name ? start.at : [])))
  const leader = elections.findLast(({ at }) => at < agreedAt)?.leader ?? ''

  // A new leader can pass the start on, unless only the old one knew it.
  const isKnown = stage.agents.some(
    (one) => one.name !== leader && one.startedAt + (one.lateByMs ?? 0) < startAt + LEAD_MS,
  )
  const successor = isKnown ? elections.find((one) => one.at > agreedAt && one.leader !== leader) : undefined

  const outages = cuts
    .filter(({ host }) => host === agent || host === leader)
    .filter(({ from, until }) => agreedAt - UNNOTICED_MS < from && from < startAt && agreedAt - LEAD_MS < until)
    .map(({ host, from, until }) => {
      const backAt = until + RECONNECT_MS
      return {
        from,
        until: host === agent || successor === undefined ? backAt : Math.min(backAt, successor.at + LEAD_MS),
      }
    })

  // An outage makes TCP repeat its segments too, but only the rule above may excuse that.
  const losses = repeats.filter((repeat) => {
    const path = [repeat.sender, repeat.receiver]
    const isOfOutage = cuts.some((cut) => path.includes(cut.host) && overlapMs(cut, repeat) > 0)
    return path.includes(agent) && !isOfOutage
  })

  const cold = stage.type === 'integrity' ? coldWritesOf(played, agreedAt, startAt) : []
  return [...outages, ...losses, ...cold, ...starved, ...starvationOf(leader, readings)]
}

/**
 * Returns the times in which an integrity load waits for the cold writes of any agent. An agent whose cold write hangs counts its load from
 * that write on, and the others follow later.
 */
function coldWritesOf({ requests }: Played, agreedAt: number, startAt: number): Span[] {
  return Object.values(requests)
    .flat()
    .flatMap((request) => {
      const { from, until } = request
      if (from < agreedAt || from > startAt + PAUSE_EDGE_MS) return []
      if (lengthOf(request) >= EXPLAINED_SHARE * PAUSE_MS) return { from, until: until + FOLLOW_MS }
      return from < startAt ? request : []
    })
}

/** Returns an objection unless the agent was kept from a start for this long. The news takes up to a round trip without any fault. */
function keptFromStart(observed: Observed, ms: number): string | null {
  const { story, stage } = observed
  const startAt = firstStartOf(stage)
  const queuedMs = sum(story.cables.slice(0, 2), ({ narrow }) => narrow?.queueMs ?? 0)
  const keptMs = coveredMs(startDelaysOf(observed, startAt), { from: startAt, until: startAt + ms })
  return unlessEnough(
    keptMs + roundTripMsOf(story) + queuedMs,
    ms,
    'ms of outages, lost packets and starvation at the start',
  )
}

function missedStart(observed: Observed, values: Doubt['values']): string | null {
  const ms = 1000 * Number(values.seconds)
  const early = observed.requests.filter(({ from }) => from < observed.load.from + EXPLAINED_SHARE * ms)
  return early.length > 0 ? `sent ${early.length} requests before then` : keptFromStart(observed, ms)
}

/** It is about the agent that started last. */
function startedApart(observed: Observed, values: Doubt['values']): string | null {
  const ms = 1000 * Number(values.apart)
  const lateMs = observed.load.from - firstStartOf(observed.stage)
  return unlessEnough(lateMs, ms, 'ms between the first start and its own') ?? keptFromStart(observed, lateMs)
}
