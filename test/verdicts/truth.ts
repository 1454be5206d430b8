/**
 * The verdicts that a history deserves. It knows the faults and the requests that met them, and nothing that the product measured.
 * Where the rules leave room, or too few requests met a fault, it allows a range.
 */

import type { RunSummary } from '../../src/criteria/mod.ts'
import type { AcceptanceRecord } from '../../src/report/mod.ts'
import { type Fault, type History, isMeasured, type Run } from './history.ts'
import { truthAfterKills } from './kills.ts'
import { lengthOf } from './lengths.ts'
import type { Hit } from './storage.ts'

const ORDER = ['passed', 'doubtful', 'not_met', 'unfinished', 'failed', 'data_lost'] as const
type Verdict = (typeof ORDER)[number]

export interface Truth {
  readonly best: Verdict
  readonly worst: Verdict
  /** Limits that must not hold. */
  readonly unmet: readonly string[]
  readonly why: string
  /** No window can excuse it. */
  readonly isLasting?: true
}

/** A fault is there at the end if a request met it this late. */
const END_MS = 1000
/** Without an answer for this long there is a pause. Below the second time there is none. */
const PAUSE_MS = { surely: 1900, never: 700 }
const SLOW_ANSWER_MS = 5000
/** Requests that meet a fault within this time of each other are one disturbance. From the second time on they are two. */
const GAP_MS = { same: 1000, other: 3000 }
/** A fault that shows this long before the command isn't its effect. */
const EARLY_MS = 1500
/** Nor is one that shows this long after the command has ended. */
const TOO_LATE_MS = 300_000
/** A consistency stage doesn't judge the contents of every read. */
const WRONG_READS_MIN = 20

const healthy = (why: string): Truth => ({ best: 'passed', worst: 'passed', unmet: [], why })
const atBest = (best: Verdict, why: string, unmet: string[] = []): Truth => ({ best, worst: 'failed', unmet, why })
const open = (why: string): Truth => atBest('passed', why)
const rank = (verdict: Verdict): number => ORDER.indexOf(verdict)

export function truthOf(history: History, hits: readonly (readonly Hit[])[]): Truth {
  if (history.kills.length === 0) return ofRuns(history, hits)
  return truthAfterKills(history, hits[0] ?? [], (own) => ofRuns(history, [own]))
}

/** The worst run decides. */
function ofRuns(history: History, hits: readonly (readonly Hit[])[]): Truth {
  const all = history.runs.flatMap((run, at) => [ofCommand(history, run), ofFaults(history, run, hits[at] ?? [])])
  const [first] = all.toSorted((a, b) => rank(b.best) - rank(a.best) || rank(b.worst) - rank(a.worst))
  const own = ofFaults(history, history.runs[history.eventful] as Run, hits[history.eventful] ?? [])
  if (first === undefined || first.worst === 'passed') return own
  return { ...first, unmet: all.flatMap(({ unmet }) => unmet) }
}

function ofCommand({ commandAtMs, durationMs }: History, { commandMs, exitCode }: Run): Truth {
  if (commandAtMs === null) return healthy('there is no command')
  if (exitCode !== 0) return atBest('doubtful', 'the fault that was to be tested may never have happened')
  if (commandAtMs + commandMs > durationMs) return atBest('doubtful', 'there is no evidence from after the command')
  return healthy('the command ran')
}

function ofFaults(history: History, run: Run, all: readonly Hit[]): Truth {
  const { stage, limits, durationMs, commandAtMs } = history
  const wrong = all.filter(({ fault }) => fault.effect === 'wrong data')
  if (wrong.length > 0) return ofWrongData(history, wrong.length)
  // A stage may clean up after its time.
  const hits = all.filter(({ fromMs }) => fromMs < durationMs)
  const [first] = hits
  if (first === undefined) return all.length === 0 ? healthy('no request met a fault') : open('the fault showed late')

  if (isMeasured(history)) return ofLength(history, hits)

  const named = Object.keys(limits)
  const lasting = hits.filter(({ fault }) => fault.untilMs > durationMs)
  if (lasting.some((hit) => isProblem(hit) && hit.untilMs > durationMs - END_MS))
    return {
      ...atBest(named.length > 0 ? 'not_met' : 'doubtful', 'requests still fail or hang at the end', named),
      isLasting: true,
    }

  const commandEndMs = (commandAtMs ?? 0) + run.commandMs
  const isOutside = (hit: Hit): boolean => {
    if (commandAtMs === null || hit.fromMs <= commandAtMs - EARLY_MS) return true
    if (first.fromMs > commandEndMs + TOO_LATE_MS) return true
    const before = hits.filter(
      ({ fault, fromMs }) => fault !== hit.fault && fromMs >= commandAtMs && fromMs < hit.fromMs,
    )
    // A short hang may go unnoticed, and leave the window to the next fault.
    const closedMs = Math.max(commandEndMs, ...before.map(({ untilMs }) => untilMs))
    return before.some(isProblem) && hit.fault.fromMs >= closedMs + GAP_MS.other
  }
  const firsts = run.faults.flatMap(
    (fault) => hits.find((hit) => hit.fault === fault && raisesDoubt(hit, history)) ?? [],
  )
  if (firsts.some(isOutside)) return atBest('doubtful', 'requests failed or hung outside the window of a command')
  if (hits.some((hit) => isProblem(hit) && isOutside(hit))) return open('single answers were slow outside the window')
  if (lasting.length > 0) return open('the lasting fault did not show in the last second')
  if (commandAtMs === null || first.fromMs < commandAtMs) return open('the fault outside a window hardly showed')
  if (!isOneDisturbance(hits, commandEndMs)) return open('the fault showed so seldom that it may count as two')

  const isPause = isTotal(first.fault) && spanOf(hits) >= PAUSE_MS.surely
  const beyond = Object.entries(limits).flatMap(([name, ms]) => (isPause && spanOf(hits) > 2 * ms ? name : []))
  if (beyond.length > 0) return atBest('not_met', 'the pause is far beyond its limit', beyond)
  if (Object.values(limits).some((ms) => ms < 2 * spanOf(hits))) return open('the pause is close to its limit')
  if (named.length > 0 || stage === 'consistency') return healthy('the fault healed in its window, within all limits')
  if (isPause) return atBest('doubtful', 'the stage has no limit for its pause')
  const isBlip = first.fault.effect === 'errors' && spanOf(hits) < PAUSE_MS.never
  return isBlip
    ? healthy('errors in a closed window are results')
    : open('it may or may not be a pause without a limit')
}

function ofLength(history: History, hits: readonly Hit[]): Truth {
  const { leastMs, mostMs } = lengthOf(history, hits)
  const limitMs = history.limits.pause_below ?? 0
  if (leastMs >= limitMs) return atBest('not_met', 'the longest pause is beyond its limit', ['pause_below'])
  if (!areClean(history)) return open('the failures after one command may be one outage')
  return mostMs < limitMs ? healthy('each pause is within the limit') : open('the pause is close to its limit')
}

/** Whether each fault with errors is a pause by itself: all requests fail for long enough, and all work for a while after it. */
function areClean({ runs }: History): boolean {
  const faults = runs.flatMap((run) => run.faults)
  return faults.every(({ effect, share, fromMs, untilMs }) => {
    const standsAlone = faults.every((other) => other.fromMs <= fromMs || other.fromMs > untilMs + GAP_MS.same)
    return effect !== 'errors' || (share === 1 && untilMs - fromMs > GAP_MS.same && standsAlone)
  })
}

function ofWrongData({ stage, verifies }: History, reads: number): Truth {
  if (stage === 'integrity' || verifies)
    return { best: 'data_lost', worst: 'data_lost', unmet: [], why: 'a read that was verified had wrong data' }
  if (stage === 'execute') return healthy('nobody asked to verify the data')
  return { ...atBest(reads < WRONG_READS_MIN ? 'passed' : 'doubtful', 'reads had wrong data'), worst: 'data_lost' }
}

/** A request that only waited for a moment was just slow. */
function isProblem({ fault, fromMs, untilMs }: Hit): boolean {
  return fault.effect === 'errors' || untilMs - fromMs >= PAUSE_MS.surely
}

/** One answer that comes within SLOW_ANSWER_MS while other requests succeed is only a note, as the manual says. */
function raisesDoubt(hit: Hit, { opTimeoutMs }: History): boolean {
  const isAnswered = hit.untilMs - hit.fromMs < Math.min(SLOW_ANSWER_MS, opTimeoutMs)
  return isProblem(hit) && !(hit.fault.effect === 'hangs' && !isTotal(hit.fault) && isAnswered)
}

const isTotal = ({ share }: Fault): boolean => share === 1

function spanOf(hits: readonly Hit[]): number {
  return hits.reduce((last, { untilMs }) => Math.max(last, untilMs), 0) - (hits[0]?.fromMs ?? 0)
}

/** While the command runs, its window is open anyway. */
function isOneDisturbance(hits: readonly Hit[], commandEndMs: number): boolean {
  let untilMs = Math.max(commandEndMs - GAP_MS.same, hits[0]?.untilMs ?? 0)
  for (const hit of hits) {
    if (hit.fromMs > untilMs + GAP_MS.same) return false
    untilMs = Math.max(untilMs, hit.untilMs)
  }
  return true
}

/** What is wrong with the result; null if nothing is. */
export function mistakeIn({ verdict, checks }: RunSummary, { best, worst, unmet }: Truth): string | null {
  if (rank(verdict) < rank(best)) return `${verdict}, but must be ${best}${best === worst ? '' : ' at best'}`
  if (rank(verdict) > rank(worst)) return `${verdict}, but must be ${worst}${best === worst ? '' : ' at worst'}`
  for (const name of unmet) {
    const own = checks.filter((check) => check.name === name)
    if (own.every(({ result }) => result === 'held')) return `${name} is met, but must not be`
  }
  return null
}

/** These histories have no cache, no busy client and no limit on errors. So exactly the healthy ones are accepted, if they ask for anything. */
export function mistakeInRecord({ isAccepted, rows }: AcceptanceRecord, truth: Truth, history: History): string | null {
  const hasRequirement = history.stage !== 'execute' || Object.keys(history.limits).length > 0
  if (isAccepted && truth.best !== 'passed') return 'accepted, but must be refused'
  if (!isAccepted && truth.worst === 'passed' && hasRequirement) return 'refused, but must be accepted'

  const ticked = rows.find(({ check, result }) => result === 'held' && truth.unmet.includes(check ?? ''))
  return ticked === undefined ? null : `the row of ${ticked.check} held, but must not`
}
