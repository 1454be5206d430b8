/** Makes a contract from a seed, with what really happened while it was tested. */

import { Prng } from '../../sim/prng.ts'

/** With their weights. */
const EVENTS = {
  nothing: 10,
  'a busy client': 4,
  'a CPU quota': 1,
  'a stalled client': 0.5,
  'cached reads': 1,
  holes: 0.5,
  tmpfs: 0.5,
  'a missing mount': 0.5,
  'no counters': 1,
  'a late start': 0.5,
  'a missed rate': 0.5,
  'a lost agent': 0.5,
}
export type Event = keyof typeof EVENTS

/** One run of one step. Its event, errors and delay hit the last agent. */
export interface Pass {
  readonly event: Event
  readonly failing: 'get' | 'put'
  /** Of the 200 operations of that kind. */
  readonly errors: 0 | 2 | 80
}

export interface Step {
  readonly lanes: number
  readonly isSlow: boolean
  readonly passes: readonly Pass[]
}

export interface Limit {
  readonly key: 'ops_above' | 'ops_below' | 'p99_below' | 'errors_below'
  /** `reader` is the entry that makes the gets. */
  readonly scope: 'all' | 'get' | 'reader' | 'each_agent'
  /** A limit on the rate is far from all steps, on this side. */
  readonly isRateMet: boolean
}

export interface Contract {
  readonly seed: number
  readonly agents: readonly string[]
  readonly writes: 'direct' | 'synced' | 'synced at the end' | 'merged until the end' | 'buffered'
  readonly hasFixedRate: boolean
  readonly searches: boolean
  /** A stage without limits, before the one that has them. */
  readonly warmup: Pass
  /** The first one has the highest rate. */
  readonly steps: readonly Step[]
  readonly limits: readonly Limit[]
}

export function contractOf(seed: number): Contract {
  const random = new Prng(seed)
  const agents = ['a', 'b', 'c'].slice(0, random.int(1, 3))
  const hasFixedRate = random.chance(0.3)
  const lanes = random.pick([[1], [8], [1, 8], [8, 16]])
  const runs = random.pick([1, 1, 1, 3])

  const passOf = (eventful: number, isLast: boolean): Pass => {
    const possible = (Object.entries(EVENTS) as [Event, number][]).filter(([event]) => {
      if (event === 'a lost agent') return isLast && agents.length === 3 && lanes.length * runs === 1
      if (event === 'a late start') return agents.length > 1
      return event !== 'a missed rate' || hasFixedRate
    })
    return {
      event: random.chance(eventful) ? random.weighted(possible) : 'nothing',
      failing: random.pick(['get', 'put']),
      errors: random.chance(eventful / 4) ? random.pick([2, 2, 80]) : 0,
    }
  }

  const keys = random.shuffled<Limit['key']>(['ops_above', 'p99_below', 'errors_below']).slice(0, random.int(1, 2))
  if (random.chance(0.1) && !keys.includes('ops_above')) keys.push('ops_below')

  return {
    seed,
    agents,
    writes: random.pick(
      random.chance(0.75) ? ['direct', 'synced'] : ['synced at the end', 'merged until the end', 'buffered'],
    ),
    hasFixedRate,
    // A missed rate would end a search. steps.ts has such cases.
    searches: lanes.length > 1 && random.chance(0.3) && !hasFixedRate,
    warmup: passOf(0.3, false),
    steps: lanes.map((own, at) => ({
      lanes: own,
      isSlow: random.chance(at === 0 ? 0.1 : 0.4),
      passes: Array.from({ length: runs }, () => passOf(1 / runs, at === lanes.length - 1)),
    })),
    limits: keys.map((key) => ({
      key,
      scope: random.pick(['all', 'all', 'get', 'reader', 'each_agent']),
      isRateMet: random.chance(0.85),
    })),
  }
}

/** The keys that lead to a limit below `expect`. */
export function pathOf({ scope, key }: Limit): string[] {
  if (scope === 'all') return [key]
  return scope === 'reader' ? ['entries', scope, key] : [scope, key]
}

function boundOf({ key, isRateMet }: Limit): string | number {
  if (key === 'p99_below') return '10ms'
  if (key === 'errors_below') return '5%'
  return (key === 'ops_above') === isRateMet ? 2 : 100_000
}

/** As JSON, which is YAML too. */
export function planOf({ limits, steps, searches }: Contract): string {
  const expect: Record<string, unknown> = {}
  for (const limit of limits) {
    let parent = expect
    for (const key of pathOf(limit).slice(0, -1)) {
      parent[key] ??= {}
      parent = parent[key] as typeof parent
    }
    parent[limit.key] = boundOf(limit)
  }

  const runs = steps[0]?.passes.length ?? 1
  const test = {
    name: 'test',
    type: 'execute',
    expect,
    ...(steps.length > 1 && { steps: { concurrency: steps.map(({ lanes }) => lanes) } }),
    ...(searches && { stop_when: { gain_below: '5%' } }),
    ...(runs > 1 && { repeat: runs }),
  }
  const workload = [
    { name: 'reader', op: 'get', path: 'old/*' },
    { name: 'writer', op: 'put', path: 'new/', size: '1MiB' },
  ]
  return JSON.stringify({ target: 'file:///mnt/x/', workload, stages: [{ name: 'warm', type: 'execute' }, test] })
}
