/** Runs the plan of a diagnosis on a model of hosts, links and gateways, with seeded noise. */

import { planOfDiagnosis } from '../../../../src/cli/commands/diagnose-plan.ts'
import type { Bottleneck } from '../../../../src/cli/model/mod.ts'
import { describedOutline, type Plan, parsePlan, withAgents } from '../../../../src/cli/plan/mod.ts'
import { chooseSuspects } from '../../../../src/cli/results/checks/hosts/compare.ts'
import { bottlenecksOf } from '../../../../src/cli/results/diagnosis/judge.ts'
import { sum } from '../../../../src/cli/shared/numbers.ts'

const LANES = 16
/** A request takes 20 ms, so a healthy host reaches 800 of them a second. Each has 1 MiB. */
const SECONDS = 0.02
export const HEALTHY = LANES / SECONDS

export interface ModelHost {
  /** Most requests a second, and the load that this holds for; default: all. */
  readonly most?: number
  readonly only?: string
  /** Its requests take this many times as long: all, or those to one gateway. */
  readonly times?: number
  readonly through?: string
  readonly busy?: number | null
  readonly throttled?: number
  readonly loss?: number
  readonly speedMbps?: number
  readonly errors?: number
  readonly fileSystem?: string
  /** The iteration in which it is lost, or the only one in which it is slow. */
  readonly diesIn?: string
  readonly slowIn?: string
}

export interface World {
  readonly hosts?: number
  readonly gateways?: number
  readonly odd?: Readonly<Record<string, ModelHost>>
  readonly all?: ModelHost
  /** By gateway: its requests take this many times as long. */
  readonly slow?: Readonly<Record<string, number>>
  /** Most requests a second of all hosts together. */
  readonly most?: number
  readonly isOneMachine?: boolean
  /** Standard deviation of the logarithm of each rate and latency. Default: 0.1. */
  readonly noise?: number
}

const plans = new Map<string, Pick<Plan, 'stages' | 'outline'>>()
const numbered = (word: string, length: number) => Array.from({ length }, (_, at) => `${word}${at + 1}`)
const uriOf = (gateway: string): string => `s3://${gateway}:9000/bucket/own/`

function planFor(names: readonly string[], gateways: readonly string[]): Pick<Plan, 'stages' | 'outline'> {
  const key = `${names.length} ${gateways.length}`
  if (!plans.has(key)) {
    const text = planOfDiagnosis({ uris: gateways.map(uriOf), timeMs: 2000, bytes: 2 ** 20, concurrency: LANES })
    const plan = withAgents(parsePlan(text), names)
    plans.set(key, {
      stages: plan.stages,
      outline: describedOutline(
        plan,
        names.map((name) => ({ name })),
      ),
    })
  }
  return plans.get(key) as Plan
}

export function diagnose(world: World, seed: number): Bottleneck[] {
  let state = Math.imul(seed + 1, 0x9e3779b1)
  const random = (): number => {
    state = (state + 0x6d2b79f5) | 0
    const mixed = Math.imul(state ^ (state >>> 15), state | 1)
    return ((mixed ^ (mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61))) >>> 0) / 2 ** 32
  }
  const noise = (share = 1): number =>
    Math.exp(share * (world.noise ?? 0.1) * Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random()))
  const [names, gateways] = [numbered('h', world.hosts ?? 3), numbered('gw', world.gateways ?? 3)]
  const { stages: planned, outline } = planFor(names, gateways)
  const hostOf = (name: string): ModelHost => ({ ...world.all, ...world.odd?.[name] })
  const iterations = outline.stages.flatMap((stage) => stage.iterations)
  const rates = new Map<number, Map<string, number>>()
  const choices = new Map<number, ReturnType<typeof chooseSuspects>>()
  let members = names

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

  const stages = planned.map((stage, at) => {
    const { name: iteration, position: sequence } = stage
    const excluded = members.filter((name) => hostOf(name).diesIn === iteration).map((name) => ({ name }))
    members = members.filter((name) => hostOf(name).diesIn !== iteration)
    const only = iterations[at]?.steps.find(({ setting }) => setting === 'endpoint')?.value
    const used = gateways.filter((gateway) => `${gateway}:9000` === (only ?? `${gateway}:9000`))
    const wanted = workersOf(stage).map((name) => {
      const host = hostOf(name)
      const isHit = iteration.startsWith(host.only ?? host.slowIn ?? '')
      const factorAt = (gateway: string) => (isHit && gateway === (host.through ?? gateway) ? (host.times ?? 1) : 1)
      const times = used.map((gateway) => SECONDS * (world.slow?.[gateway] ?? 1) * factorAt(gateway))
      const mean = sum(times) / times.length
      return { name, host, times, mean, rate: Math.min(LANES / mean, (isHit && host.most) || Infinity) }
    })
    const share = Math.min(1, (world.most ?? Infinity) / sum(wanted, ({ rate }) => rate))
    const ofAll = noise(0.5)
    const agents = wanted.map(({ name, host, times, mean, rate: own }) => {
      // One measurement in 200 has a hiccup.
      const luck = ofAll * noise() * (random() < 0.005 ? 0.4 : 1)
      const [rate, queued] = [own * share * luck, LANES / (own * share) - mean]
      const meanUs = (time = 0): number => (1e6 * (time + queued) * noise()) / luck
      return {
        ...{ name, status: 'ok', seconds: 2 },
        ops: [{ opsPerSecond: rate, mibPerSecond: rate, count: 2 * rate, errors: host.errors ?? 0 }],
        endpoints: gateways.length < 2 ? [] : used.map((one, at) => ({ uri: uriOf(one), meanUs: meanUs(times[at]) })),
        room: { busy: host.busy === undefined ? 0.3 : host.busy, throttled: host.throttled ?? 0, quota: 0.5 },
        reach: { fileSystems: host.fileSystem === undefined ? [] : [host.fileSystem] },
        network: {
          ...{ id: name, interface: 'eth1', speedMbps: host.speedMbps ?? 400_000 },
          ...{ receivedPackets: 10_000, outOfOrder: 10_000 * (host.loss ?? 0) },
        },
      }
    })
    rates.set(sequence, new Map(agents.map(({ name, ops }) => [name, sum(ops, (one) => one.opsPerSecond)])))
    const skipped = agents.length === 0 ? 'left out' : ''
    return { sequence, name: iteration, skipped, outcome: 'complete', excluded, causes: [], agents }
  })
  const machines = names.map((name) => ({ name, host: world.isOneMachine ? 'laptop' : name }))
  return bottlenecksOf({ outline, stages, machines } as never).bottlenecks ?? []
}
