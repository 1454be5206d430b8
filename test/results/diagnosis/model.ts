/** Runs a plan on a model of hosts, links and gateways, with planted faults, seeded noise and passing disturbances. */

import { planOfDiagnosis } from '../../../src/cli/commands/diagnose-plan.ts'
import type { Bottleneck, RunSummary } from '../../../src/criteria/mod.ts'
import { describedOutline, type Plan, parsePlan, withAgents } from '../../../src/plan/mod.ts'
import { hostCausesIn } from '../../../src/results/checks/hosts/causes.ts'
import { chooseSuspects } from '../../../src/results/checks/hosts/rates.ts'
import { bottlenecksOf } from '../../../src/results/diagnosis/bottlenecks.ts'
import { sum } from '../../../src/shared/numbers.ts'

const LANES = 16
/** A request takes 20 ms, so a healthy host reaches 800 of them a second. Each has 1 MiB. */
const SECONDS = 0.02
export const HEALTHY = LANES / SECONDS
const TURN_SECONDS = 2
const ATTEMPTS = 3

export interface ModelHost {
  /** Most requests a second, and the load that this holds for; default: all. */
  readonly most?: number
  readonly only?: string
  /** Its requests take this many times as long, or this share of their attempts fail: all, or those to some gateways. */
  readonly times?: number
  readonly fails?: number
  readonly through?: string
  readonly busy?: number | null
  readonly throttled?: number
  readonly loss?: number
  readonly speedMbps?: number
  readonly interface?: string
  readonly fileSystem?: string
  /** The iteration in which it is lost, or the only one in which it is slow. */
  readonly diesIn?: string
  readonly slowIn?: string
}

/** Hits a turn by `chance`, or `every` few turns. It hits all hosts, or one that is chosen each time. */
interface Disturbance extends Pick<ModelHost, 'times' | 'fails'> {
  readonly chance?: number
  readonly every?: number
  readonly isOfOneHost?: boolean
}

export interface World {
  readonly hosts?: number
  readonly gateways?: number
  /** With few lanes, a turn has so few operations that their spread over the gateways varies much. */
  readonly lanes?: number
  readonly odd?: Readonly<Record<string, ModelHost>>
  readonly all?: ModelHost
  /** By gateway: its requests take this many times as long, or this share of their attempts fail. */
  readonly slow?: Readonly<Record<string, number>>
  readonly failing?: Readonly<Record<string, number>>
  /** Most requests a second of all hosts together. */
  readonly most?: number
  readonly isOneMachine?: boolean
  /** Standard deviation of the logarithm of each rate and latency. Default: 0.1. */
  readonly noise?: number
  readonly passing?: Disturbance
}

class Dice {
  #state: number

  constructor(seed: number) {
    this.#state = Math.imul(seed + 1, 0x9e3779b1)
  }

  share(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0
    const mixed = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1)
    return ((mixed ^ (mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61))) >>> 0) / 2 ** 32
  }

  normal(): number {
    return Math.sqrt(-2 * Math.log(1 - this.share())) * Math.cos(2 * Math.PI * this.share())
  }

  /** A Poisson count. */
  count(mean: number): number {
    if (mean > 30) return Math.round(mean + Math.sqrt(mean) * this.normal())

    let count = 0
    for (let product = this.share(); product > Math.exp(-mean); product *= this.share()) count++
    return count
  }
}

const numbered = (word: string, length = 3) => Array.from({ length }, (_, at) => `${word}${at + 1}`)
const uriOf = (gateway: string): string => `s3://${gateway}:9000/bucket/own/`
const hostOf = (world: World, name: string): ModelHost => ({ ...world.all, ...world.odd?.[name] })

const plans = new Map<string, Pick<Plan, 'stages' | 'outline'>>()

/** `stages`: those of an ordinary plan, in YAML. Without them, it is a diagnosis. */
function planFor(world: World, stages?: string): Pick<Plan, 'stages' | 'outline'> {
  const key = `${world.hosts} ${world.gateways} ${stages}`
  const known = plans.get(key)
  if (known !== undefined) return known

  const names = numbered('h', world.hosts)
  const uris = numbered('gw', world.gateways).map(uriOf)
  const head = `target: ${uris[0]}\nmulti_endpoint: { endpoints: [${uris}] }\nworkload: [{ op: get, path: "*" }]`
  const text =
    stages === undefined
      ? planOfDiagnosis({ uris, timeMs: 1000 * TURN_SECONDS, bytes: 2 ** 20, concurrency: LANES })
      : `${head}\nstages: [${stages}]`

  const plan = withAgents(parsePlan(text), names)
  const members = names.map((name) => ({ name }))
  const made = { stages: plan.stages, outline: describedOutline(plan, members) }
  plans.set(key, made)
  return made
}

interface Turn {
  readonly name: string
  readonly workers: readonly string[]
  readonly gateways: readonly string[]
  readonly disturbed: readonly string[]
}

/** What a host would reach without noise, if it had the storage for itself. */
function demandOf(name: string, world: World, turn: Turn) {
  const host = hostOf(world, name)
  const isHit = turn.name.startsWith(host.only ?? host.slowIn ?? '')
  const passing = turn.disturbed.includes(name) ? world.passing : undefined

  const paths = turn.gateways.map((gateway) => {
    const own = isHit && (host.through ?? gateway).includes(gateway) ? host : undefined
    const fails = Math.max(world.failing?.[gateway] ?? 0, own?.fails ?? 0, passing?.fails ?? 0)
    const times = (world.slow?.[gateway] ?? 1) * (own?.times ?? 1) * (passing?.times ?? 1)
    return { gateway, fails, seconds: SECONDS * times * (1 + 2 * fails) }
  })
  const mean = sum(paths, ({ seconds }) => seconds) / paths.length
  const rate = Math.min((world.lanes ?? LANES) / mean, (isHit && host.most) || Infinity)
  return { name, host, paths, mean, rate }
}

/** The rate of each host that wants more than its share of a common limit. */
function fairShare(wanted: readonly number[], most = Infinity): number {
  let left = most
  for (const [before, rate] of wanted.toSorted((a, b) => a - b).entries()) {
    if (rate > left / (wanted.length - before)) return left / (wanted.length - before)
    left -= rate
  }
  return Infinity
}

function agentsIn(turn: Turn, world: World, dice: Dice) {
  const { lanes = LANES, noise: sigma = 0.1 } = world
  const noise = (share = 1): number => Math.exp(share * sigma * dice.normal())
  const demands = turn.workers.map((name) => demandOf(name, world, turn))
  const wanted = demands.map(({ rate }) => rate)
  const fair = fairShare(wanted, world.most)
  const ofAll = noise(0.5)

  return demands.map(({ name, host, paths, mean, rate: own }) => {
    // One measurement in 200 has a hiccup.
    const luck = ofAll * noise() * (sigma > 0 && dice.share() < 0.005 ? 0.4 : 1)
    const allowed = Math.min(own, fair)
    const queued = lanes / allowed - mean

    // A host that happens to choose a slow gateway less often gets more done.
    const picks = paths.map((path) => ({ ...path, picked: 1 + dice.count((allowed * TURN_SECONDS) / paths.length) }))
    const scale = (luck * lanes * TURN_SECONDS) / sum(picks, ({ picked, seconds }) => picked * (seconds + queued))

    const endpoints = picks.map(({ gateway, picked, seconds, fails }) => {
      const tried = picked * scale
      const errors = fails === 1 ? tried : Math.min(tried, dice.count(tried * fails ** ATTEMPTS))
      const retries = dice.count(tried * (fails + fails ** 2))
      const meanUs = (1e6 * (seconds + queued) * noise()) / luck
      const ops = tried - errors
      return {
        uri: uriOf(gateway),
        ops,
        bytes: ops * 2 ** 20,
        errors,
        retries,
        meanUs,
        minUs: 0.7 * meanUs,
        p50Us: meanUs,
        p90Us: 1.3 * meanUs,
        p99Us: 2 * meanUs,
      }
    })

    return {
      name,
      status: 'ok',
      seconds: TURN_SECONDS,
      ops: [figuresOf(endpoints, turn.name.includes('writes') ? 'put' : 'get')],
      retries: sum(endpoints, ({ retries }) => retries),
      endpoints: world.gateways === 1 ? [] : endpoints,
      hasEndpointsAlike: paths.length > 1,
      cpu: { host: null },
      room: { busy: host.busy === undefined ? 0.3 : host.busy, throttled: host.throttled ?? 0, quota: 0.5 },
      reach: { reads: 'direct', fileSystems: host.fileSystem === undefined ? [] : [host.fileSystem] },
      network: {
        id: name,
        interface: host.interface ?? 'eth1',
        speedMbps: host.speedMbps ?? 400_000,
        receivedPackets: 10_000,
        outOfOrder: 10_000 * (host.loss ?? 0),
      },
    }
  })
}

function figuresOf(endpoints: readonly { ops: number; errors: number; meanUs: number }[], op: string) {
  const count = sum(endpoints, ({ ops }) => ops)
  const sorted = endpoints.toSorted((a, b) => a.meanUs - b.meanUs)
  const percentile = (share: number): number =>
    sorted.find((_, at) => sum(sorted.slice(0, at + 1), ({ ops }) => ops) >= share * count)?.meanUs ?? 0

  return {
    op,
    count,
    bytes: count * 2 ** 20,
    errors: sum(endpoints, ({ errors }) => errors),
    opsPerSecond: count / TURN_SECONDS,
    mibPerSecond: count / TURN_SECONDS,
    meanUs: sum(endpoints, ({ ops, meanUs }) => ops * meanUs) / count || 0,
    p50Us: percentile(0.5),
    p90Us: 1.3 * percentile(0.9),
    p99Us: 2 * percentile(0.99),
  }
}

/** Only the fields of a summary that the judge reads. */
export function simulate(world: World, seed: number, written?: string): RunSummary {
  const dice = new Dice(seed)
  const names = numbered('h', world.hosts)
  const { stages: planned, outline } = planFor(world, written)
  const iterations = outline.stages.flatMap((stage) => stage.iterations)
  const rates = new Map<number, Map<string, number>>()
  const choices = new Map<number, ReturnType<typeof chooseSuspects>>()
  let members = names
  let turns = seed

  const workersOf = ({ turn, choice }: Plan['stages'][number]): string[] => {
    if (choice === undefined || turn === undefined) return members.filter((name) => name === (turn ?? name))

    const ratesOf = (isAlone: boolean) =>
      choice.among.flatMap((one) => ((planned[one - 1]?.turn !== undefined) === isAlone ? (rates.get(one) ?? []) : []))
    const { suspects, typical } =
      choices.get(choice.from) ??
      chooseSuspects(members, [...ratesOf(false), new Map(ratesOf(true).flatMap((one) => [...one]))])
    choices.set(choice.from, { suspects, typical })

    const name = (turn.startsWith('typical') ? typical : suspects)[Number(turn.replace(/\D+/, '')) - 1]
    return name === undefined || (choice.needsSuspect && suspects.length === 0) ? [] : [name]
  }

  const disturbedAmong = (workers: readonly string[]): readonly string[] => {
    const { chance = 0, every, isOfOneHost } = world.passing ?? {}
    if (workers.length === 0) return []

    turns++
    const isHit = every === undefined ? dice.share() < chance : turns % every === 0
    if (!isHit) return []
    return isOfOneHost ? [`h${1 + Math.floor(dice.share() * names.length)}`] : workers
  }

  const stages = planned.map((stage, at) => {
    const { name, position: sequence } = stage
    const dying = members.filter((one) => hostOf(world, one).diesIn === name)
    members = members.filter((one) => !dying.includes(one))

    const only = iterations[at]?.steps.find(({ setting }) => setting === 'endpoint')?.value
    const gateways = numbered('gw', world.gateways).filter((one) => only === undefined || only === `${one}:9000`)
    const workers = written !== undefined || /reads|writes/.test(name) ? workersOf(stage) : []
    const agents = agentsIn({ name, workers, gateways, disturbed: disturbedAmong(workers) }, world, dice)
    rates.set(sequence, new Map(agents.map(({ name, ops }) => [name, sum(ops, (one) => one.opsPerSecond)])))

    const failed = sum(agents, ({ ops }) => ops[0]?.errors ?? 0)
    return {
      sequence,
      name,
      skipped: agents.length === 0 ? 'left out' : '',
      outcome: 'complete',
      seconds: TURN_SECONDS,
      counted: members,
      excluded: dying.map((name) => ({ name })),
      failures: failed === 0 ? [] : [{ failed, classes: ['other'], reasons: ['500 InternalError'] }],
      fromDevice: null,
      toDevice: null,
      actions: [],
      causes: [],
      agents,
    }
  })

  const machines = names.map((name) => ({ name, host: world.isOneMachine ? 'laptop' : name }))
  return { outline, stages, machines } as never
}

export function diagnose(world: World, seed: number): Bottleneck[] {
  return bottlenecksOf(simulate(world, seed)).bottlenecks ?? []
}

/** Whom the warnings of an ordinary plan name: "h2", "gw3", or "h1 gw3" for a path. */
export function namedInRun(world: World, seed: number, stages: string): string[] {
  const causes = [...hostCausesIn(simulate(world, seed, stages)).values()].flat()
  const names = causes.flatMap(({ agents, values }) => {
    const gateway = /gw\d+/.exec(String(values.endpoint))?.[0] ?? ''
    return agents.length === 0 ? gateway : agents.map((name) => `${name} ${gateway}`.trim())
  })
  return [...new Set(names)].sort()
}
