/** Which agents need attention, and why. Pure. */

import { describeLoss } from '../../barrier/mod.ts'
import { workGroupOf } from '../../criteria/mod.ts'
import { slowAgentsNow, type Trouble } from '../../report/mod.ts'
import { KILLED } from '../../shared/deeds.ts'
import { formatChange, formatNanoseconds, formatSeconds, plural, withoutZeros } from '../../shared/format.ts'
import { medianOf } from '../../shared/numbers.ts'
import type { AgentView, PlanView, StageView } from '../control/progress.ts'
import { silentAfterMs } from '../control/totals.ts'
import { RECENT_SECONDS, type StageSamples } from './live-samples.ts'

/** At a fixed rate, a slow host keeps up, and only its latency shows it: at this many times that of the median host. */
const LATENCY_TIMES = 3
/** The mean of fewer operations varies too much. */
const TIMED_MIN = 20
/** A busy client adds this much to a latency by itself, ns. */
const LATENCY_NOISE_NS = 1e6

type Samples = Pick<StageSamples, 'recent'>

/** The agent through which the page gets all its news. */
export interface Source {
  readonly name: string
  /** See `Standpoint`. */
  readonly newsSince: number
}

export interface Troubles {
  /** Why the state of some agents is unknown; empty if none is. */
  readonly blindness: string
  /** Agents that do far fewer operations than the others, the slowest first. */
  readonly slow: readonly { readonly name: string; readonly percent: number }[]
  /** By name. An agent only has its worst trouble. */
  readonly byName: ReadonlyMap<string, Trouble>
}

/** Finds the agents that need attention in the running stage: those that are lost, silent, paused, failing or slow. `killed`: those that `--kill` ends. */
export function troublesOf(
  view: PlanView,
  stage: StageView,
  samples: Samples,
  now: number,
  killed: ReadonlySet<string>,
  source: Source,
): Troubles {
  const working = view.agents.filter(({ state }) => state === 'working')
  const silent = silentOf(view, working, now)
  const unknown = unknownOf(view, silent, now, source)
  const heard = working.filter(({ name, progress }) => !silent.has(name) && progress?.seconds && !progress.isOver)
  const slow = slowOf(heard, stage, samples)

  // Later entries win.
  const byName = new Map<string, Trouble>([
    ...laggingOf(heard, stage, samples),
    ...slow.map(({ name, percent }) => entry(name, 'slow', `slow, ${formatChange(-percent / 100)}`)),
    ...heard.flatMap((agent) => faultOf(agent, samples)),
    ...silent,
    ...unknown.map((name) => entry(name, 'unknown', `no news through ${source.name}`)),
    ...view.agents.filter(({ state }) => state === 'dead').map((agent) => lossOf(agent, killed)),
  ])
  const lack = silent.has(source.name) || now < source.newsSince ? 'is silent' : 'has no news of the others'
  const isBlind = unknown.length > 0 && !unknown.includes(source.name)
  return { slow, byName, blindness: isBlind ? `${source.name}, which this page follows, ${lack}` : '' }
}

/**
 * Returns the agents that only seem silent. If the source is silent or hears nobody, it can't vouch for the others. After a gap in its
 * news, all agents need time for their next report.
 */
function unknownOf({ agents }: PlanView, silent: ReadonlyMap<string, Trouble>, now: number, source: Source): string[] {
  const others = agents.filter(({ name, state }) => name !== source.name && state !== 'dead' && state !== 'excluded')
  const unheard = others.filter(({ name }) => silent.has(name))
  const hearsNobody = unheard.length === others.length && (others.length > 1 || silent.has(source.name))
  if (hearsNobody && now - source.newsSince >= silentAfterMs(agents)) return unheard.map(({ name }) => name)

  // The leader's word about an agent stands.
  const isInGap = ({ name, silentMs, heardAt = now }: AgentView): boolean =>
    silent.has(name) && silentMs === undefined && heardAt < source.newsSince
  if (now < source.newsSince) return others.filter(isInGap).map(({ name }) => name)
  return now - source.newsSince < silentAfterMs(agents) ? agents.filter(isInGap).map(({ name }) => name) : []
}

function lossOf(agent: AgentView, killed: ReadonlySet<string>): [string, Trouble] {
  if (killed.has(agent.name)) return entry(agent.name, 'killed', KILLED)

  const known = describeLoss(agent)
  return entry(agent.name, 'dead', known === '' ? 'lost' : `lost: ${known}`)
}

function entry(name: string, kind: Trouble['kind'], text: string): [string, Trouble] {
  return [name, { kind, text }]
}

function timeOf(ms: number): string {
  return withoutZeros(formatSeconds(Math.floor(ms / 1000)))
}

/** The leader misses its answers, or we miss its progress. Some stages have no progress, so one that never came only counts if others' has. */
function silentOf({ agents }: PlanView, working: readonly AgentView[], now: number): Map<string, Trouble> {
  const limitMs = silentAfterMs(agents)
  const longestHeardMs = 1000 * Math.max(0, ...agents.map(({ progress }) => progress?.seconds ?? 0))

  return new Map(
    working.flatMap(({ name, silentMs, progress, heardAt = now }) => {
      if (silentMs !== undefined) return [entry(name, 'silent', `silent for ${timeOf(silentMs)}`)]
      if (progress === null) return longestHeardMs < limitMs ? [] : [entry(name, 'silent', 'not heard yet')]
      return now - heardAt < limitMs ? [] : [entry(name, 'silent', `silent for ${timeOf(now - heardAt)}`)]
    }),
  )
}

/** Some seconds of work are steady enough to compare even two agents. Until then, the last second counts, as in the terminal. */
function slowOf(heard: readonly AgentView[], stage: StageView, samples: Samples): Troubles['slow'] {
  const steady = heard.flatMap(({ name, state }) => {
    const recent = samples.recent(name)
    // As a count, by which the noise is judged.
    return recent === null ? [] : { name, state, progress: { opsPerSecond: recent.opsPerSecond * RECENT_SECONDS } }
  })
  return 2 * steady.length > heard.length ? slowAgentsNow(steady, stage, 2) : slowAgentsNow(heard, stage)
}

function laggingOf(heard: readonly AgentView[], stage: StageView, samples: Samples): [string, Trouble][] {
  if (stage.isUneven) return []
  const timed = heard.flatMap(({ name }) => {
    const recent = samples.recent(name)
    return recent === null || recent.timed < TIMED_MIN ? [] : { name, meanNs: recent.meanNs }
  })

  return [...Map.groupBy(timed, ({ name }) => workGroupOf(name, stage.otherWork)).values()].flatMap((alike) => {
    const usualNs = medianOf(alike.map(({ meanNs }) => meanNs))
    const lagging = alike.filter(({ meanNs }) => meanNs > Math.max(LATENCY_TIMES * usualNs, usualNs + LATENCY_NOISE_NS))
    return lagging.map(({ name, meanNs }) =>
      entry(name, 'slow', `slow, mean ${formatNanoseconds(meanNs)}, usually ${formatNanoseconds(usualNs)}`),
    )
  })
}

function faultOf({ name, progress }: AgentView, samples: Samples): [string, Trouble][] {
  if (progress === null) return []
  if (progress.waiting !== undefined) return [entry(name, 'paused', `paused for ${timeOf(progress.waiting.pausedMs)}`)]

  const isFailing = (samples.recent(name) ?? progress).errors > 0
  return isFailing ? [entry(name, 'errors', plural(progress.errors, 'error'))] : []
}
