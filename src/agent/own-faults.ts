/**
 * `--kill`, `--slow`, `--freeze` and `--cut` on a node. The agent names the faults that it gets in its last report of the stage, because it
 * may not be able to tell them later. It gives that report to another member without becoming ready, so the barrier is still open, and
 * then brings the faults about itself. The barrier core knows nothing of them.
 */

import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { PlanRef, StageReport, StartDecision } from '../barrier/mod.ts'
import type { Mesh } from '../mesh/mod.ts'
import { type AgentFault, isDueAt, readFaults } from '../plan/mod.ts'
import type { ReportContent } from '../results/reports/stage-report.ts'
import { type DelayKind, type FaultFlags, hasFaults } from '../shared/deeds.ts'
import { sum } from '../shared/numbers.ts'
import { durationText } from '../shared/quantities.ts'
import { now } from '../shared/system/clock.ts'
import type { AgentRuntime } from './agent-runtime.ts'
import type { Log } from './log.ts'

/** The signal comes this long after the report was made, which leaves time to hand it over, ms. If that takes longer, the signal waits. */
const KILL_AFTER_MS = 200
/** A slow agent shows this often that it is alive, ms. */
const SIGN_OF_LIFE_MS = 1000

const DOING: Readonly<Record<DelayKind, string>> = {
  slow: 'Delaying this node',
  freeze: 'Freezing this node',
  cut: 'Cutting this node off',
}

/** What a report says of the faults that its agent gets next. */
export type DueFaults = Pick<ReportContent, 'killedBy' | 'killAt' | 'delayedBy'>

/** The decision that starts a stage. */
type StageStart = Pick<StartDecision, 'leader' | 'startAt'> & {
  readonly sequence: number
  readonly members: readonly { readonly name: string }[]
}

/** The stage whose barrier has the faults. */
export interface FinishedStage {
  readonly plan: PlanRef
  readonly report: Pick<StageReport, 'sequence' | 'status' | 'payload'>
  /** Ends the wait of a slow agent. */
  readonly signal: AbortSignal
  /** Called each second while the agent is slow. */
  onWaiting(): void
}

/**
 * Returns for each fault the name of the agent that gets it at the end of the stage that `stageStart` starts; undefined if it isn't due there.
 * Even a random choice only depends on `stageStart`, so nodes with the same flags draw the same agents, and a leader's successor doesn't get
 * the fault at the same barrier. Pure.
 */
export function victimsOf(faults: readonly AgentFault[], stageStart: StageStart): (string | undefined)[] {
  const { sequence, leader, startAt, members } = stageStart
  const isDue = (fault: AgentFault): boolean => isDueAt(fault, sequence + 1)
  const victims = faults.map((fault) => {
    if (!isDue(fault) || fault.who === 'random') return undefined
    return fault.who === 'leader' ? leader : fault.who.name
  })

  // Now draw the random victims. They spare agents that another flag names, because those must live to get that fault.
  const named = new Set(faults.flatMap(({ who }) => (typeof who === 'string' ? [] : who.name)))
  for (const [at, fault] of faults.entries()) {
    if (!isDue(fault) || fault.who !== 'random') continue
    const left = members.map(({ name }) => name).filter((name) => !victims.includes(name))
    const unnamed = left.filter((name) => !named.has(name))
    const choices = unnamed.length > 0 ? unnamed : left
    const drawn = createHash('sha256').update(`${startAt}`).digest().readUInt32BE()
    victims[at] = choices[drawn % choices.length]
  }
  return victims
}

/** Carries out this node's flags for faults in one plan: it finds the barriers at which they hit this agent, and brings them about. */
export class OwnFaults {
  readonly #faults: Promise<readonly AgentFault[]>
  readonly #runtime: AgentRuntime
  readonly #mesh: Mesh
  readonly #log: Log
  #stageStart: StageStart

  constructor(flags: Partial<FaultFlags>, runtime: AgentRuntime, mesh: Mesh, log: Log) {
    this.#faults = faultsIn(runtime, flags)
    this.#runtime = runtime
    this.#mesh = mesh
    this.#log = log
    this.#stageStart = runtime.start
  }

  /** Remembers the decision from which the next victims are drawn. Call it for each decision that starts a stage. */
  note(decision: StageStart): void {
    this.#stageStart = decision
  }

  /** Returns this node's flags for a report. Each report carries them, so that results know of a fault that doesn't happen. */
  async asked(): Promise<Pick<ReportContent, 'kills' | 'delays'>> {
    const faults = await this.#faults
    const kills = faults.flatMap(({ kind, flag, at }) => (kind === 'kill' ? { flag, at } : []))
    const delays = faults.flatMap(({ kind, flag, at }) => (kind === 'kill' ? [] : { kind, flag, at }))
    return { ...(kills.length > 0 && { kills }), ...(delays.length > 0 && { delays }) }
  }

  /** Returns the faults that this agent gets at the barrier of its running stage. Empty if there are none. */
  async dueAt(sequence: number): Promise<DueFaults> {
    const faults = await this.#faults
    // Under best_effort, the barrier may have been released without this agent.
    if (this.#stageStart.sequence !== sequence - 1) return {}

    const victims = victimsOf(faults, this.#stageStart)
    const own = faults.filter((_, at) => victims[at] === this.#runtime.agent)
    const killedBy = own.flatMap(({ kind, flag }) => (kind === 'kill' ? flag : []))
    const delayedBy = own.flatMap(({ kind, flag, ms }) => (kind === 'kill' ? [] : { kind, flag, ms }))

    // A kill comes after the other faults.
    const killAt = now() + KILL_AFTER_MS + sum(delayedBy, ({ ms }) => ms)
    return { ...(killedBy.length > 0 && { killedBy, killAt }), ...(delayedBy.length > 0 && { delayedBy }) }
  }

  /** Brings about what `dueAt` has said. It resolves when the agent may say that it is ready, which a cut doesn't delay. */
  async carryOut({ killedBy, killAt = 0, delayedBy = [] }: DueFaults, stage: FinishedStage): Promise<void> {
    const { plan, report, signal } = stage
    await this.#mesh.editions.deposit(plan, report)

    for (const { kind, flag, ms } of delayedBy) {
      if (signal.aborted) break

      const message = `${DOING[kind]} for ${durationText(ms)}, as --${kind} ${flag} asks`
      this.#log({ event: 'node.warning', code: 'DELAYED', message })
      if (kind === 'slow') await dawdle(ms, stage)
      else if (kind === 'freeze') freeze(ms)
      else this.#mesh.cut(ms)
    }
    if (killedBy === undefined) return

    const { sequence } = report
    const name = this.#runtime.start.spec.stages[sequence - 1]?.name ?? ''
    this.#log({ event: 'barrier.waiting', plan: plan.number, sequence, stage: name })
    await sleep(Math.max(0, killAt - now()), undefined, { signal }).catch(() => {})

    const message = `Killing this node with SIGKILL, as --kill ${killedBy[0]} asks`
    this.#log({ event: 'node.warning', code: 'KILLED', message })
    process.kill(process.pid, 'SIGKILL')
  }
}

async function dawdle(ms: number, { signal, onWaiting }: FinishedStage): Promise<void> {
  using _signs = setInterval(onWaiting, SIGN_OF_LIFE_MS)
  // The stage is cancelled if the others go on without this agent.
  await sleep(ms, undefined, { signal }).catch(() => {})
}

/** Blocks the thread that runs the mesh and all timers. Unlike SIGSTOP, that needs no other process to end it. */
function freeze(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}

async function faultsIn(runtime: AgentRuntime, flags: Partial<FaultFlags>): Promise<AgentFault[]> {
  if (!hasFaults(flags)) return []

  const { members } = runtime.start
  // Without a readable plan, the first stage fails.
  const outline = (await runtime.outline()) ?? { stages: [] }
  const agents = members.map(({ name }) => name)
  return readFaults(flags, outline, agents)
}
