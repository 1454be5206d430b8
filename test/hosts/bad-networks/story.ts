/** Derives a network, a healthy plan with default barriers, and its outages from a seed. */

import { Prng } from '../../sim/prng.ts'
import type { Cable } from '../cables.ts'

export interface Outage {
  /** It begins `afterMs` after the first agent has logged this event for the stage with this sequence. */
  readonly on: 'stage.started' | 'barrier.waiting' | 'barrier.released'
  readonly sequence: number
  readonly afterMs: number
  /** `sender`: the agent that logged the event. `submitter`: the machine of the user. */
  readonly victim: 'leader' | 'follower' | 'sender' | 'submitter'
  readonly lastsMs: number
}

export interface Story {
  readonly seed: number
  /** Nothing in it is a reason for a doubt: it has no loss, no full link, and no outage of an agent. */
  readonly isHarmless: boolean
  /** One for each agent. */
  readonly cables: readonly Cable[]
  readonly lossShare: number
  /** The first agent runs on Deno. */
  readonly hasDeno: boolean
  readonly plan: object
  /** The names of its stages. */
  readonly stages: readonly string[]
  /** The names of those with a fixed rate. */
  readonly pacedStages: readonly string[]
  readonly outages: readonly Outage[]
}

export const PREPARED = 24
export const COUNTED_PUTS = 24
/** A request takes about 200 ms on the worst link, so 20 requests a second keep four lanes busy. */
export const LANES = 8
export const OPS_PER_SECOND = 20
/** The duration of each load that has one. */
export const LOAD_MS = 6000

/** Every fourth seed has a harmless network. */
const isHarmlessSeed = (seed: number): boolean => seed % 4 === 1

export function storyOf(seed: number): Story {
  const prng = new Prng(seed)
  for (let round = 0; round < 4; round += 1) prng.next()

  const hosts = prng.pick([2, 3, 3, 3, 4, 5])
  const roundTripMs = prng.pick([1, 40, 150, 300])
  const isHarmless = isHarmlessSeed(seed)
  const isFilled = prng.chance(0.4) && !isHarmless
  const narrow = isFilled ? { mbits: prng.pick([5, 10]), queueMs: prng.pick([100, 400]) } : null
  const cable = { delayMs: roundTripMs / 4, jitterMs: roundTripMs / 20, narrow }

  const stages = stagesOf(prng, isFilled)
  const ensure_objects = [{ base_uri: 'data/', count: PREPARED, size: isFilled ? '128KiB' : '4KiB' }]
  const lossShare = prng.pick([0, 0.01, 0.05])
  const hasDeno = prng.chance(0.25)
  const outages = outagesOf(prng, stages.length)
  return {
    seed,
    isHarmless,
    cables: Array.from({ length: hosts }, () => cable),
    lossShare: isHarmless ? 0 : lossShare,
    hasDeno,
    plan: { target: 's3://bucket/bench/', concurrency: LANES, prepare: { ensure_objects }, stages },
    stages: stages.map(({ name }) => name),
    pacedStages: stages.flatMap((stage) => ('io_rate' in stage ? stage.name : [])),
    // The agents don't need the submitter.
    outages: isHarmless ? outages.slice(0, 1).map((outage) => ({ ...outage, victim: 'submitter' })) : outages,
  }
}

function stagesOf(prng: Prng, isFilled: boolean): ({ readonly name: string } & Record<string, unknown>)[] {
  const pace = isFilled ? {} : { io_rate: { iops: OPS_PER_SECOND, distribution: 'fixed' } }
  const size = isFilled ? '128KiB' : '4KiB'
  const duration = `${LOAD_MS / 1000}s`
  const loads = [
    { name: 'read', type: 'execute', duration, ...pace, workload: [{ op: 'get', path: 'data/*' }] },
    { name: 'write', type: 'execute', duration, ...pace, workload: [{ op: 'put', path: 'timed/', size }] },
    {
      name: 'counted',
      type: 'hybrid',
      expected_tasks: COUNTED_PUTS,
      workload: [{ op: 'put', path: 'counted/', size }],
    },
    // It doesn't use the plan's `concurrency`.
    {
      name: 'integrity',
      type: 'integrity',
      duration,
      concurrency: LANES,
      objects: 8,
      size: '4KiB',
      io_rate: { iops: OPS_PER_SECOND },
    },
  ]
  // `paceline load` ends its plans with the second one.
  const barrier = prng.pick([{}, { barrier: { type: 'best_effort', wait_for_silent: true } }])
  return [
    { name: 'fill', type: 'prepare' },
    ...prng.shuffled(loads).slice(0, 2),
    { name: 'clean', type: 'cleanup', ...barrier },
  ]
}

/** At most one for each stage. */
function outagesOf(prng: Prng, stages: number): Outage[] {
  const sequences = prng.shuffled(Array.from({ length: stages }, (_, at) => at + 1)).slice(0, prng.pick([1, 2, 2]))
  return sequences.sort().map((sequence) => {
    const on = prng.pick(['stage.started', 'barrier.waiting', 'barrier.released'] as const)
    return {
      on,
      // The release of the barrier before it begins the stage, and nobody waits for the release of the last one.
      sequence: on === 'barrier.released' ? sequence - 1 : sequence,
      afterMs: on === 'stage.started' ? prng.pick([0, prng.between(0, 5000)]) : 0,
      victim: prng.pick(['leader', 'leader', 'follower', 'follower', 'sender', 'sender', 'submitter'] as const),
      lastsMs: prng.pick([prng.between(1000, 6000), prng.between(6000, 30_000), 30_000]),
    }
  })
}

export function describeStory({ isHarmless, cables, lossShare, hasDeno, stages, outages }: Story): string {
  const [{ delayMs = 0, narrow = null } = {}] = cables
  const network = [
    ...(isHarmless ? ['harmless'] : []),
    `${cables.length} hosts${hasDeno ? ' (one with Deno)' : ''}`,
    `${4 * delayMs} ms`,
    `${100 * lossShare} % loss`,
    ...(narrow === null ? [] : [`${narrow.mbits} Mbit/s behind ${narrow.queueMs} ms`]),
  ]
  const cuts = outages.map(
    ({ victim, lastsMs, on, sequence }) => `${victim} away for ${(lastsMs / 1000).toFixed(0)} s at ${on} ${sequence}`,
  )
  return `${network.join(', ')}; ${stages.join(' > ')}; ${cuts.join(', ')}`
}
