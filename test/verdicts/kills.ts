/** Kills agents in a history, and says what that may change in its totals and its verdict. Times are ms from the start of the load. */

import type { RunSummary } from '../../src/criteria/mod.ts'
import { Prng } from '../sim/prng.ts'
import type { History } from './history.ts'
import type { Hit, Served } from './storage.ts'
import type { Truth } from './truth.ts'

export interface Kill {
  readonly agent: string
  readonly atMs: number
  /** When its successor begins. Null if it has none. */
  readonly backAtMs: number | null
}

/** A lost process may take this much with it. */
const LOST_MS = 2000
/** A successor sits the rest of the load out if less than this is left. */
const LEFT_MS = 1100

/** One run on three agents, of which one, two or all are killed in turn. The last one may stay away. */
export function withKills(history: History): History {
  const random = new Prng(history.seed).fork().fork()
  const { durationMs, commandAtMs, repairAtMs, commandOn, eventful } = history
  const runs = history.runs.slice(eventful, eventful + 1)
  const agents = ['a', 'b', 'c'].map((name, at) => history.agents[at] ?? { name, lateMs: 0 })
  // Nobody could report a command that dies with its agent.
  const reportedMs =
    commandAtMs === null ? 0 : LOST_MS + Math.max(commandAtMs + (runs[0]?.commandMs ?? 0), repairAtMs ?? 0)

  const victims = random.shuffled(agents.map(({ name }) => name)).slice(0, random.int(1, 3))
  const kills: Kill[] = []
  let fromMs = 50
  for (const [at, agent] of victims.entries()) {
    const left = victims.length - at
    const anyMs = fromMs + (random.next() * (durationMs - fromMs)) / left
    const atMs = Math.round(Math.max(anyMs, agent === commandOn ? reportedMs : 0))
    if (atMs > durationMs - 50) continue

    fromMs = atMs + random.int(500, 2500)
    kills.push({ agent, atMs, backAtMs: left === 1 && random.chance(0.3) ? null : fromMs })
  }
  return { ...history, agents, runs, eventful: 0, takesTurns: false, kills }
}

function killOf({ kills }: History, hit: Hit): Kill | undefined {
  return kills.find(({ agent, atMs }) => hit.sender.startsWith(`${agent} `) && hit.fromMs <= atMs + 50)
}

/** What the results must still know of these requests, although killed processes lose their newest measurements. */
export function knownAfterKills(history: History, hits: readonly Hit[]): Hit[] {
  return hits.flatMap((hit) => {
    const knownMs = (killOf(history, hit)?.atMs ?? Number.POSITIVE_INFINITY) - LOST_MS
    if (hit.untilMs <= knownMs) return hit
    return hit.fromMs < knownMs && hit.fault.effect === 'hangs' ? { ...hit, untilMs: knownMs } : []
  })
}

/** `truthOf`: the verdict that these requests would get if nobody were killed. */
export function truthAfterKills(
  history: History,
  hits: readonly Hit[],
  truthOf: (hits: readonly Hit[]) => Truth,
): Truth {
  const { kills, durationMs } = history
  const known = knownAfterKills(history, hits)
  const whole = truthOf(hits)
  const sure = truthOf(known)
  const loosely = whole.worst === 'data_lost' ? 'data_lost' : 'failed'
  let truth: Truth =
    sure.best === whole.best && sure.worst === whole.worst
      ? sure
      : { ...sure, best: 'passed', unmet: [], worst: loosely }

  const meeting = kills.filter(({ atMs, backAtMs }) =>
    hits.some(({ fromMs, untilMs }) => untilMs > atMs - 2 * LOST_MS && fromMs < (backAtMs ?? atMs) + LOST_MS),
  )
  // A restart is a fault that the plan asks for, so it excuses errors of its time.
  if (meeting.length > 0 && truth.best === 'doubtful' && !truth.isLasting) truth = { ...truth, best: 'passed' }

  // Without a successor, only other agents can show the end of a fault, so they must surely meet it too.
  const isForGood = ({ backAtMs }: Kill): boolean => backAtMs === null || backAtMs > durationMs - LEFT_MS
  const isShared = hits.every(
    ({ fault }) => fault.share === 1 && fault.agent === null && fault.untilMs - fault.fromMs > LOST_MS,
  )
  if (meeting.some(isForGood) && !isShared) truth = { ...truth, worst: loosely }

  if (kills.every(({ backAtMs }) => backAtMs !== null)) return truth
  const doubted = (verdict: Truth['best']): Truth['best'] => (verdict === 'passed' ? 'doubtful' : verdict)
  return { ...truth, best: doubted(truth.best), worst: doubted(truth.worst) }
}

/** Compares the totals with the requests that the storage has answered. Null if they are right. */
export function mistakeInTotals(history: History, { stages }: RunSummary, served: readonly Served[]): string | null {
  const { kills, durationMs, runs } = history
  const stage = stages.at(-1)
  if (kills.length === 0 || stage === undefined || stage.outcome === 'aborted') return null

  let total = 0
  for (const { name } of history.agents) {
    const lostMs = kills.find(({ agent }) => agent === name)?.atMs ?? Number.POSITIVE_INFINITY
    const own = served.filter(({ agent }) => agent === name)
    // Lanes repeat failed operations after the load, and those are in no figure.
    const sure = own.filter(
      ({ ms, isRight }) => isRight && ms < durationMs - 50 && (ms < lostMs - LOST_MS || ms > lostMs + 50),
    )
    const rows = stage.agents.filter((one) => one.name === name)
    const count = rows.flatMap(({ ops }) => ops).reduce((sum, one) => sum + one.count, 0)
    if (rows.length > 1) return `${name} has ${rows.length} rows`
    if (count < sure.length || count > own.length)
      return `${name} has ${count} operations, not ${sure.length} to ${own.length}`
    total += count
  }

  const rate = stage.ops.reduce((sum, one) => sum + one.opsPerSecond, 0)
  if (Math.abs(rate * stage.seconds - total) > 0.01) return `the rate ${rate} doesn't fit ${total} operations`
  // Operations that end after the load lengthen its time.
  const mayBeLonger = runs.some(({ faults }) => faults.some(({ untilMs }) => untilMs > durationMs))
  const share = (1000 * stage.seconds) / durationMs
  return share < 0.98 || (share > 1.05 && !mayBeLonger) ? `the stage has ${stage.seconds} s` : null
}
