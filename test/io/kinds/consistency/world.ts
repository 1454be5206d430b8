/** Runs the real protocol on simulated time, with a simulated network and storage. */

import { setImmediate } from 'node:timers/promises'
import { Channel } from '../../../../src/io/engine/channel/channel.ts'
import type { Access } from '../../../../src/io/kinds/consistency/access/access.ts'
import { Caller } from '../../../../src/io/kinds/consistency/caller.ts'
import { Leader } from '../../../../src/io/kinds/consistency/leader.ts'
import { Peers } from '../../../../src/io/kinds/consistency/peers.ts'
import type { Clock } from '../../../../src/io/system/clock.ts'
import {
  PROMISES,
  type PromiseName,
  promisesOn,
  type Report,
  reportSchema,
  type Tally,
} from '../../../../src/work/kinds/consistency/data.ts'
import { roundsTopic } from '../../../../src/work/kinds/consistency/topic.ts'
import { Random } from '../../../../src/work/random.ts'
import { type Faults, Storage } from './storage.ts'

export interface Setting extends Faults {
  readonly seed?: number
  readonly storage?: Access['storage']
  readonly agents?: number
  readonly endpoints?: number
  readonly promises?: readonly PromiseName[]
  readonly durationMs?: number
  readonly extraMs?: number
  /** The stage has `during`. */
  readonly hasCommands?: boolean
  readonly opsPerSecond?: number
  /** Share of messages that are lost. */
  readonly loss?: number
  /** The last agent is killed when it has got a lock after this time. */
  readonly killAfterMs?: number
  /** The clocks of two agents differ by this much. */
  readonly skewMs?: number
}

export interface Played {
  /** Of the agents that finished. */
  readonly reports: readonly Report[]
  readonly told: readonly Report[]
  readonly evidence: readonly string[]
  readonly left: readonly string[]
  readonly calls: number
  /** Calls that a stage counts as failed. */
  readonly failed: number
  readonly ms: number
}

/** By the plan's clock, which is that of the first agent. */
export const START = 1_000_000

export async function play(setting: Setting): Promise<Played> {
  const { storage: kind = 'files', durationMs = 400, extraMs = 0, opsPerSecond = null, loss = 0, skewMs = 0 } = setting
  const random = new Random(setting.seed ?? 1)
  const timers: { at: number; wake(): void }[] = []
  let time = START
  const sleep = (ms: number) =>
    new Promise<void>((wake) => {
      // A grid lets many timers share one turn of the event loop.
      const at = Math.ceil(2 * (time + Math.max(0, ms))) / 2
      timers.splice(timers.findLastIndex((timer) => timer.at <= at) + 1, 0, { at, wake })
    })
  const storage = new Storage({ now: () => time, sleep }, random, setting)
  const agents = Array.from({ length: setting.agents ?? 3 }, (_, index) => `a${index}`)
  const work = { promises: setting.promises ?? promisesOn(kind), durationMs, extraMs, opsPerSecond }
  const channels = new Map<string, Channel>()
  const [reports, told, evidence]: [Report[], Report[], string[]] = [[], [], []]
  let [running, calls, failed] = [agents.length, 0, 0]
  for (const [index, agent] of agents.entries()) {
    const clock: Clock = { now: () => time + index * skewMs, sleep }
    let arrivesAt = 0
    const channel = new Channel({
      id: 'plan',
      publish: () => {},
      send: ({ message }, [to = ''] = []) => {
        if (random.fraction() < loss) return
        arrivesAt = Math.max(arrivesAt, time + 0.2 + random.fraction())
        const note = roundsTopic.schema.parse(message)
        void sleep(arrivesAt - time).then(() => channels.get(to)?.receive(roundsTopic, note, agent))
      },
    })
    channels.set(agent, channel)
    const accesses = Array.from({ length: setting.endpoints ?? 1 }, (_, endpoint) =>
      storage.access(`${agent}-${endpoint}`, kind),
    )
    const common = { run: '0123456789ab', tag: 'x_', agent, agents, accesses, clock }
    const peers = new Peers({ ...common, channel, soon: queueMicrotask })
    let isKilled = false
    const caller = new Caller({
      ...common,
      holdMs: 5000,
      async measure(_op, _name, _endpoint, call) {
        calls++
        const outcome = await call()
        if (outcome.is === 'unknown' && !outcome.isConflict) failed++
        const hasLock = outcome.is === 'done' && 'release' in Object(outcome.value)
        if (hasLock && !isKilled && agent === agents.at(-1) && time > START + (setting.killAfterMs ?? 1e9)) {
          isKilled = true
          void sleep(1).then(() => {
            leader.finish()
            for (const access of accesses) access.close()
          })
        }
        return outcome
      },
    })
    const leader: Leader = new Leader({
      ...common,
      work,
      offsetMs: -index * skewMs,
      peers,
      caller,
      tell: (report) => told.push(report),
      heard: () => [...new Map(told.map((one) => [one.agent, one])).values()],
      onRoundsEnd: () => {},
      ...(setting.hasCommands && { hasFaults: () => true }),
    })
    void leader.run().then(() => {
      const finished = leader.finish()
      if (!isKilled) reports.push(reportSchema.parse(finished.report))
      evidence.push(...finished.evidence)
      running--
    })
  }
  for (await setImmediate(); running > 0; await setImmediate()) {
    time = timers[0]?.at ?? Number.NaN
    if (!(time < START + durationMs + extraMs + 20_000)) throw new Error('The stage does not end')
    while (timers[0]?.at === time) timers.shift()?.wake()
  }
  return { reports, told, evidence, left: storage.names(), calls, failed, ms: time - START }
}

type Count = 'rounds' | 'contested' | 'across' | 'broken' | 'undecided'

export function talliesOf({ reports }: Played, promise?: PromiseName): Tally[] {
  return reports.flatMap(({ tallies }) => tallies).filter((one) => one.promise === (promise ?? one.promise))
}

export function sum(played: Played, count: Count, promise?: PromiseName): number {
  return talliesOf(played, promise).reduce((total, tally) => total + tally[count], 0)
}

export function having(played: Played, count: Count): PromiseName[] {
  return PROMISES.filter((promise) => sum(played, count, promise) > 0)
}

export const alarmsOf = (played: Played) => talliesOf(played).flatMap(({ examples }) => examples)
