/**
 * Whether the agents' loads overlapped, so their rates may be added. A total rate is the work of all agents in the
 * time of the slowest. So agents may end at different times, but no load may reach far beyond that time. Pure.
 */

import { type Cause, causeOf, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { startSpread } from './start-spread.ts'

/** Together, the loads may take this much longer than the longest one. */
const EXCESS_SHARE_MAX = 0.1
/** Starts on busy hosts differ by this much. */
const USUAL_EXCESS_MS = 250
/** Shorter loads are only out of step if they are at least this far apart. */
const SHORT_MS = 1000

type StageTimes = Pick<StageSummary, 'agents' | 'counted' | 'partial' | 'startSpreadMs'>
type Agent = StageTimes['agents'][number]

/** What one agent did in the stage, or in a named part of it. It began between the two times, on the leader's clock. */
interface Load {
  readonly earliest: number
  readonly latest: number
  readonly ms: number
  /** The most by which the offset of its clock can be wrong. */
  readonly errorMs: number
  /** Its process joined the running stage. */
  readonly isSuccessor?: boolean
}

/**
 * Returns the cause which says whether the agents' loads overlapped enough for their rates to be added, or why that is unknown. Null if
 * fewer than two agents worked.
 */
export function overlapIn(stage: StageTimes): Cause | null {
  const figured = stage.agents.filter((one) => stage.counted.includes(one.name) || stage.partial.includes(one.name))
  const working = figured.filter(({ ops }) => ops.some(({ count }) => count > 0))
  if (working.length < 2) return null
  // Summaries of early releases have no offsets, which then read as 0.
  const spreadMs = startSpread(figured.filter(({ late, lateByMs }) => !late && lateByMs === undefined))
  if (Math.abs((spreadMs ?? 0) - (stage.startSpreadMs ?? 0)) > 1) return causeOf('OFFSETS_MISSING', {})
  const timed = working.filter(({ isOffsetUnknown }) => isOffsetUnknown !== true)
  const all = [timed.map(wholeLoad), ...loadsByPart(timed)].flatMap((loads) =>
    loads.length < 2 ? [] : overlapOf(loads),
  )
  const broken = all.find(({ code }) => code === 'STARTS_APART')
  if (broken !== undefined) return broken
  const agents = working.filter((one) => !timed.includes(one)).map((one) => one.name)
  if (agents.length > 0) return causeOf('CLOCK_NOT_COMPARED', {}, { agents })
  return all.find(({ code }) => code === 'OVERLAP_UNSURE') ?? all[0] ?? null
}

function wholeLoad(agent: Agent): Load {
  const { startedAt, endedAt, offsetMs, offsetErrorMs: errorMs = 0, seconds, exitCode, parts = [] } = agent
  // The stage's time includes absences, so a return can't make the total too high. Up to format 5, it didn't include them.
  const lateByMs = agent.processes === undefined ? (agent.lateByMs ?? 0) : 0
  const ms = seconds * 1000
  const afterMs = parts.length === 0 ? 0 : Math.min(...parts.map((part) => part.afterMs))
  const earliest = startedAt + offsetMs + lateByMs + afterMs
  // A program that doesn't say when its load began may have begun it as late as its end allows.
  const isHidden = exitCode !== null && parts.length === 0
  const latest = isHidden ? Math.max(earliest, endedAt + offsetMs - ms) : earliest
  return { earliest, latest, ms, errorMs, isSuccessor: lateByMs > 0 }
}

/** The rates of parts with one name are added too. Such parts of one agent are told apart by their order. */
function loadsByPart(agents: readonly Agent[]): Load[][] {
  const all = agents.flatMap(({ startedAt, offsetMs, offsetErrorMs: errorMs = 0, parts = [] }) =>
    [...Map.groupBy(parts, (part) => part.name).values()].flatMap((namesakes) =>
      namesakes.map((part, at) => {
        const began = startedAt + offsetMs + part.afterMs
        return { key: `${at} ${part.name}`, earliest: began, latest: began, ms: part.ms, errorMs }
      }),
    ),
  )
  return [...Map.groupBy(all, ({ key }) => key).values()]
}

function overlapOf(loads: readonly Load[]): Cause {
  const max = (timeOf: (load: Load) => number): number => Math.max(...loads.map(timeOf))
  const min = (timeOf: (load: Load) => number): number => Math.min(...loads.map(timeOf))
  const longest = max(({ ms }) => ms)
  const leastExcess = max(({ earliest, ms }) => earliest + ms) - min(({ latest }) => latest) - longest
  // Uncertain clocks keep an overlap from being proven, but excuse no starts that were measured to be apart.
  const firstStart = min(({ earliest, errorMs }) => earliest - errorMs)
  const mostExcess = max(({ latest, errorMs, ms }) => latest + errorMs + ms) - firstStart - longest
  // A successor sets up under load, so it may end late. The total lacks its earlier work, so it isn't too high if the delay is below `lackMs`.
  const lackMs = sum(loads, ({ ms, isSuccessor }) => (isSuccessor ? longest - ms : 0)) / loads.length
  const allowed = lackMs + Math.max(EXCESS_SHARE_MAX * longest, longest < SHORT_MS ? 0 : USUAL_EXCESS_MS)
  if (leastExcess >= (longest < SHORT_MS ? SHORT_MS : allowed)) {
    const tenths = (ms: number): number => Number((ms / 1000).toFixed(1))
    const apart = tenths(max(({ earliest }) => earliest) - min(({ latest }) => latest))
    return causeOf('STARTS_APART', { apart, seconds: tenths(longest) })
  }
  const withinMs = max(({ latest, errorMs }) => latest + errorMs) - firstStart
  const values = { count: loads.length, withinMs, longestMs: longest }
  return causeOf(mostExcess < allowed ? 'LOADS_OVERLAPPED' : 'OVERLAP_UNSURE', values)
}
