/** Made-up records of runs, for the tests of the judge. Their times are in ms from the start of their only load. */

import type { Doubt } from './evidence.ts'
import type { Request } from './packets.ts'
import type { Cut, Played, Repeat } from './play.ts'
import type { Reading } from './probe.ts'
import { lengthOf, overlapMs, type Span } from './spans.ts'
import { LANES, LOAD_MS, OPS_PER_SECOND, PREPARED } from './story.ts'

export const AGENTS = ['h1', 'h2', 'h3']
export const STAGE = 'read'
const USUAL_REQUEST_MS = 20
/** The Unix time of the start. */
const START_AT = 1_800_000_000_000

/** What has really happened. h1 leads. */
export interface Truth {
  /** When an agent began its load, if that was late. */
  readonly late?: { readonly agent: string; readonly ms: number; readonly isAbsent: boolean }
  /** In this time, the agent's requests got no answer; with `isOne`, only the first of them. */
  readonly hang?: Span & { readonly agent: string; readonly isOne?: boolean }
  /** Requests that the agent sent beside those of its schedule. */
  readonly other?: { readonly agent: string; readonly requests: readonly Request[] }
  /** In this time, the agent sent no request. */
  readonly idle?: Span & { readonly agent: string }
  /** In this time, the process waited for a CPU. */
  readonly starved?: Span & { readonly name: string }
  /** In this time, no CPU was idle. */
  readonly busy?: Span
  readonly cut?: Cut
  /** When h3 became the leader. */
  readonly successorAt?: number
  readonly repeat?: Repeat
}

const onClock = <One extends Span>(span: One): One => ({
  ...span,
  from: START_AT + span.from,
  until: START_AT + span.until,
})
const isIn = (at: number, span: Span): boolean => span.from <= at && at < span.until

/** Sends each request when it is due and a lane is free. */
function requestsOf(agent: string, { late, hang, idle, other }: Truth): Request[] {
  const startAt = late?.agent === agent ? late.ms : 0
  const endAt = late?.isAbsent ? LOAD_MS : startAt + LOAD_MS
  const requests: Span[] = []
  for (let due = startAt; due < endAt; due += 1000 / OPS_PER_SECOND) {
    const freeAt = requests.map(({ until }) => until).sort((a, b) => b - a)[LANES - 1] ?? 0
    const from = Math.max(due, freeAt, idle?.agent === agent && isIn(due, idle) ? idle.until : 0)
    if (from >= endAt) break

    const hasHung = requests.some((request) => lengthOf(request) > USUAL_REQUEST_MS)
    const hangs = hang?.agent === agent && isIn(from, hang) && !(hang.isOne && hasHung)
    requests.push({ from, until: (hangs ? hang.until : from) + USUAL_REQUEST_MS })
  }
  return other?.agent === agent ? [...other.requests, ...requests] : requests
}

/** As on Linux, the reading in which a wait ends has all of it. */
function readingsOf({ starved, busy }: Truth): Reading[] {
  return Array.from({ length: 500 }, (_, at) => {
    const span = { from: 100 * at - 10_000, until: 100 * at - 9900 }
    const waitedMs: Record<string, number> = { h1: 5, h2: 5, h3: 5, bucket: 5 }
    if (starved !== undefined && isIn(starved.until - 1, span)) waitedMs[starved.name] = lengthOf(starved)
    return onClock({ ...span, busy: busy !== undefined && overlapMs(busy, span) > 0 ? 1 : 0.3, stolenMs: 0, waitedMs })
  })
}

/** Returns the record of a run in which this has happened, and about which Paceline has these doubts. */
export function madeUp(truth: Truth, doubts: readonly Omit<Doubt, 'stage'>[], verdict?: string): Played {
  const { late, cut, repeat, successorAt } = truth
  const requests = Object.fromEntries(AGENTS.map((name) => [name, requestsOf(name, truth).map(onClock)]))
  const agents = AGENTS.map((name) => {
    const lateMs = late?.agent === name ? late.ms : 0
    const startedAt = START_AT + (late?.isAbsent ? 0 : lateMs)
    const endedAt = Math.max(startedAt + LOAD_MS, ...(requests[name] ?? []).map(({ until }) => until))
    return { name, startedAt, endedAt, ...(late?.isAbsent && lateMs > 0 && { lateByMs: lateMs }) }
  })

  const cuts = cut === undefined ? [] : [onClock(cut)]
  const outages = cuts.map((one) => ({ ...one, agent: one.host }))
  const causes = doubts.map((doubt) => ({ ...doubt, iterations: [STAGE] }))
  const summary = {
    status: 'completed',
    verdict: verdict ?? (doubts.length === 0 ? 'passed' : 'doubtful'),
    agents: AGENTS,
    stages: [{ name: STAGE, type: 'execute', ops: [{ op: 'get', count: 0 }], agents, outages }],
    checks: causes.map((cause) => {
      const result = cause.code === 'PAUSE_UNSURE' ? 'unchecked' : 'broken'
      return { stage: STAGE, result, verdict: 'doubtful', causes: [cause] }
    }),
  }

  return {
    summary: summary as unknown as Played['summary'],
    exits: {},
    decisions: {},
    // Only the cleanup's requests: it reads each prepared object.
    served: [
      ...Array.from({ length: PREPARED }, (_, at) => ({
        op: 'get' as const,
        name: `data/${at}`,
        size: 0,
        stored: PREPARED,
      })),
      { op: 'delete', name: 'data/1', size: 0, stored: 0 },
    ],
    cuts,
    readings: readingsOf(truth),
    requests,
    repeats: repeat === undefined ? [] : [onClock(repeat)],
    elections: [
      { at: START_AT - 9000, leader: 'h1' },
      ...(successorAt === undefined ? [] : [{ at: START_AT + successorAt, leader: 'h3' }]),
    ],
    starts: [{ at: START_AT, stage: STAGE }],
    screen: '',
    timeline: '',
  }
}
