/** Plays a history with real agents: their plan, engines, lanes, meters, channel and reports, and the summary that judges them. */

import type { AgentRuntime } from '../../src/agent/agent-runtime.ts'
import { ownAbout } from '../../src/agent/own-about.ts'
import { hasSatOut } from '../../src/agent/stage-start.ts'
import {
  type Decision,
  describeEnding,
  type Exclusion,
  type Member,
  type StageReport,
  type StartDecision,
} from '../../src/barrier/mod.ts'
import { describePauses, pauseBounds } from '../../src/criteria/findings.ts'
import { NO_OUTLINE, type RunSummary } from '../../src/criteria/mod.ts'
import { now as engineNow } from '../../src/io/mod.ts'
import { resolveContainment } from '../../src/io/system/containment.ts'
import { parsePlan, toPlanSpec } from '../../src/plan/mod.ts'
import { type AcceptanceRecord, recordOf } from '../../src/report/mod.ts'
import { ResultsSoFar } from '../../src/results/folder/so-far.ts'
import { toldReport } from '../../src/results/reports/stage-report.ts'
import { totalOf } from '../../src/results/tables/perf-log.ts'
import { receiptOf } from '../../src/work/inventory/effects.ts'
import { type Edition, withSamples } from '../../src/work/results/editions.ts'
import type { StageResult } from '../../src/work/types.ts'
import { createTestRuntime } from '../agent/test-runtime.ts'
import { Prng } from '../sim/prng.ts'
import { type History, isPrepared, planOf, targetsOf } from './history.ts'
import type { LastSample, TotalRow } from './rows.ts'
import { current } from './stand-ins/run-command.ts'
import { endpointOf, type Hit, type Served, Storage } from './storage.ts'
import { after, inVirtualTime, now, wait } from './time.ts'

export interface Played {
  readonly summary: RunSummary
  readonly record: AcceptanceRecord
  /** For each run that began. */
  readonly hits: readonly (readonly Hit[])[]
  /** In the last iteration, with times from its start. */
  readonly served: readonly Served[]
  readonly rows: readonly TotalRow[]
  readonly lastSamples: readonly LastSample[]
  /** Only this file may load the product, because the stand-ins must be in place first. */
  readonly describePauses: typeof describePauses
  readonly pauseBounds: typeof pauseBounds
}

const LEAD_MS = 25
/** Real agents lock the folder of their puts before the barrier. Here they do so after it, so the start leaves time for that, ms. */
const ARMING_MS = 1025
const MESSAGE_MS = 0.3

/** Throws if the product refuses the plan, crashes or never ends. */
export function play(history: History): Promise<Played> {
  const random = new Prng(history.seed)
  Math.random = () => random.next()
  return inVirtualTime(() => new World(history).run())
}

class World {
  readonly #history: History
  readonly #storage: Storage
  readonly #start: StartDecision
  readonly #agents: AgentRuntime[]
  readonly #hits: Hit[][] = []
  #served: readonly Served[] = []
  /** The agreed start of the last iteration. */
  readonly #leadMs: number
  #startAt = 0

  constructor(history: History) {
    const members = history.agents.map(({ name }): Member => ({ peer: name, name, incarnation: '1' }))
    this.#history = history
    this.#leadMs = planOf(history).includes('"op":"put"') ? ARMING_MS : LEAD_MS
    this.#storage = new Storage(history)
    this.#start = {
      kind: 'start',
      plan: { number: 1, uid: `history-${history.seed}` },
      leader: 'a',
      ballot: { term: 1, peer: 'a' },
      sequence: 0,
      members,
      startAt: engineNow() + this.#leadMs,
      armMs: 10_000,
      spec: toPlanSpec(parsePlan(planOf(history)), 'simulated', members.length),
    }
    this.#agents = members.map((self) => this.#agentOf(self))
  }

  #agentOf(self: Member): AgentRuntime {
    const deliver = (to: string, data: unknown): void =>
      after(MESSAGE_MS, () => this.#agents.find(({ agent }) => agent === to)?.channelEnd.receive(self.peer, data))
    const spread = (data: unknown): void => {
      for (const { peer } of this.#start.members) if (peer !== self.peer) deliver(peer, JSON.stringify(data))
    }
    return createTestRuntime({
      self,
      runId: 'simulated',
      containment: resolveContainment(targetsOf(this.#history), true),
      endpoint: endpointOf(self.name),
      start: this.#start,
      versionOf: () => ownAbout().version,
      wires: { isLost: () => false, send: deliver, spread },
    })
  }

  async run(): Promise<Played> {
    try {
      const start = this.#start
      const results = new ResultsSoFar('simulated', start, (await this.#agents[0]?.outline()) ?? NO_OUTLINE)
      let decision: Decision = start
      while (true) {
        results.add(decision, false, 0)
        for (const agent of this.#agents) agent.note(decision)
        if (decision.kind === 'abort' || decision.sequence === start.spec.stages.length) break
        decision = await this.#iterate(decision.sequence + 1, decision.startAt)
      }
      const ending = decision.kind === 'abort' ? decision.ending : null
      const summary = results.summary({ status: ending === null ? 'completed' : 'aborted', ending, unilateral: false })
      const record = recordOf([
        { name: 'history', outline: summary.outline, summary, folder: null, reason: describeEnding(ending) },
      ])
      const rows = results.stages
        .slice(-1)
        .flatMap((stage) => [...totalOf(stage)])
        .map(({ at, from, second, ops }) => ({
          fromMs: at - this.#startAt - 1000 * (second - from),
          untilMs: at - this.#startAt,
          ops,
        }))
      const lastSamples = (results.stages.at(-1)?.agents ?? []).map(({ agent, result: { perf } }) => ({
        agent,
        fromMs: 1000 * (perf.at(-2)?.second ?? 0),
        untilMs: 1000 * (perf.at(-1)?.second ?? 0),
      }))
      return { summary, record, hits: this.#hits, served: this.#served, rows, lastSamples, describePauses, pauseBounds }
    } finally {
      for (const agent of this.#agents) await agent.close()
    }
  }

  /** Null for the iterations around the loads: `prepare` before those of execute, and the audit after each of integrity. */
  #runAt(sequence: number): number | null {
    const run = (sequence - (isPrepared(this.#history) ? 2 : 1)) / (this.#history.stage === 'integrity' ? 2 : 1)
    return Number.isInteger(run) && run >= 0 ? run : null
  }

  /** One iteration, and the decision after it. An agent that fails aborts the plan. */
  async #iterate(sequence: number, startAt: number): Promise<Decision> {
    const { plan, leader, ballot, members } = this.#start
    const run = this.#runAt(sequence)
    this.#startAt = startAt
    const { agents, runs, commandOn, commandAtMs } = this.#history
    // The faults count from where the commands do: the load of their agent.
    const onLoad = (seconds: number): void => {
      if (run === null || run < this.#hits.length || seconds === 0) return
      const hits: Hit[] = []
      current.run = run
      this.#hits.push(hits)
      this.#storage.begin(now() - 1000 * seconds, runs[run]?.faults ?? [], hits)
    }
    const kills = run === null ? [] : this.#history.kills
    const { cutOff } = this.#history
    const cut = run !== null && cutOff !== undefined && Number.isFinite(cutOff.atMs) ? cutOff : undefined
    const loadAt = now() + startAt - engineNow()
    const work = async (runtime: AgentRuntime, index: number): Promise<StageReport[]> => {
      const { agent } = runtime
      const reportOf = (peer: string, measured: StageResult): StageReport => {
        const { result, payload } = toldReport({
          result: measured,
          receipt: receiptOf(measured),
          offsetMs: 0,
          about: { ...ownAbout(), host: agent },
        })
        return { peer, name: agent, sequence, status: result.status, payload }
      }
      const kill = kills.find((one) => one.agent === agent)
      const death = new AbortController()
      if (kill !== undefined) after(loadAt + kill.atMs - now(), () => death.abort())

      const isCutOff = cut?.agent === agent
      const editions: Edition[] = []
      const onEdition = (one: Edition): void => {
        if (!isCutOff || now() <= loadAt + cut.atMs) editions.push(one)
      }
      const armed = await runtime.armer.arm(sequence, members)
      const measured = await armed.run({
        startAt: startAt + (agents[index]?.lateMs ?? 0),
        signal: death.signal,
        onProgress: ({ seconds }) => onLoad(agent === commandOn || commandAtMs === null ? seconds : 0),
        // Only the first report matters here.
        progressIntervalMs: 60_000,
        ...((kill || isCutOff) && { onEdition }),
      })
      if (!isCutOff && !death.signal.aborted) return [reportOf(agent, measured)]

      // Of a killed process, only the editions are left. Its successor uses the same engine.
      const samples = editions.flatMap((one) => one.samples)
      const left = editions.slice(-1).map(({ result }) => reportOf(agent, withSamples(result, samples)))
      if (kill === undefined || kill.backAtMs === null) return left

      await wait(Math.max(0, loadAt + kill.backAtMs - LEAD_MS - now()))
      const lateByMs = engineNow() + LEAD_MS - startAt
      const successor = await runtime.armer.arm(sequence, members, lateByMs)
      const rest = await successor.run({ startAt: startAt + lateByMs, signal: new AbortController().signal })
      return hasSatOut(rest) ? left : [...left, reportOf(`${agent}-2`, rest)]
    }
    const reports = (await Promise.all(this.#agents.map(work))).flat()
    this.#storage.end()
    this.#served = this.#storage.served.splice(0).map((one) => ({ ...one, ms: one.ms - loadAt }))

    const excluded = kills.map(({ agent, atMs, backAtMs }): Exclusion => {
      const back = backAtMs !== null && { backAt: startAt + backAtMs, dueAt: startAt + atMs + 60_000 }
      return { peer: agent, name: agent, reason: 'dead', lostAt: startAt + atMs, ...back }
    })
    if (cut) excluded.push({ peer: cut.agent, name: cut.agent, reason: 'dead', heardForMs: cut.atMs, isSilent: true })
    const returned = excluded.flatMap(({ name, backAt }) =>
      backAt === undefined ? [] : { peer: `${name}-2`, name, incarnation: '2', at: backAt },
    )
    const returns = returned.length > 0 && { returned, openedAt: startAt }
    const policy = excluded.length > 0 ? 'majority' : 'all_or_nothing'
    const common = { plan, leader, ballot, sequence, policy, members, excluded, reports } as const
    const failed = reports.find(({ status }) => status === 'failed')
    if (failed !== undefined)
      return { kind: 'abort', ...common, ending: { code: 'other', text: `${failed.name} failed` } }
    const ready = members.map(({ peer }) => peer)
    return { kind: 'release', ...common, ...returns, ready, waitedMs: 0, startAt: engineNow() + this.#leadMs }
  }
}
