/**
 * `--kill` on a node. The agent names the flags that end it, and the time, in its last report, since a dead agent can't say why or when
 * it died. It gives that report to another member without becoming ready, so the barrier is still open, and then sends the signal to itself.
 */

import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { PlanRef, StageReport, StartDecision } from '../barrier/mod.ts'
import type { Mesh } from '../mesh/mod.ts'
import { isDueAt, type Kill, readFault } from '../plan/mod.ts'
import type { ReportContent } from '../results/reports/stage-report.ts'
import { now } from '../shared/system/clock.ts'
import type { AgentRuntime } from './agent-runtime.ts'
import type { Log } from './log.ts'

/** The signal comes this long after the report was made, which leaves time to hand it over, ms. If that takes longer, the signal waits. */
const KILL_AFTER_MS = 200

type DueKill = Pick<ReportContent, 'killedBy' | 'killAt'>

/** The decision that starts a stage. */
type Opening = Pick<StartDecision, 'leader' | 'startAt'> & {
  readonly sequence: number
  readonly members: readonly { readonly name: string }[]
}

/**
 * Returns for each `--kill` flag the name of the agent to kill at the end of the stage that `opening` starts; undefined if the flag kills
 * none there. Even a random choice only depends on `opening`, so nodes with the same flags draw the same agents, and a leader's successor
 * doesn't die at the same barrier. Pure.
 */
export function victimsOf(kills: readonly Kill[], opening: Opening): (string | undefined)[] {
  const { sequence, leader, startAt, members } = opening
  const isDue = (kill: Kill): boolean => isDueAt(kill, sequence + 1)
  const victims = kills.map((kill) => {
    if (!isDue(kill) || kill.who === 'random') return undefined
    return kill.who === 'leader' ? leader : kill.who.name
  })

  // An agent that another flag names must live to see that barrier.
  const named = new Set(kills.flatMap(({ who }) => (typeof who === 'string' ? [] : who.name)))
  for (const [at, kill] of kills.entries()) {
    if (!isDue(kill) || kill.who !== 'random') continue
    const left = members.map(({ name }) => name).filter((name) => !victims.includes(name))
    const unnamed = left.filter((name) => !named.has(name))
    const choices = unnamed.length > 0 ? unnamed : left
    victims[at] = choices[createHash('sha256').update(`${startAt}`).digest().readUInt32BE() % choices.length]
  }
  return victims
}

/**
 * Carries out the `--kill` flags of this node in one plan: it finds the barrier at which a flag ends this agent, and kills the process
 * there.
 */
export class OwnFaults {
  readonly #kills: Promise<readonly Kill[]>
  readonly #runtime: AgentRuntime
  readonly #mesh: Mesh
  readonly #log: Log
  #opening: Opening

  constructor(flags: readonly string[], runtime: AgentRuntime, mesh: Mesh, log: Log) {
    this.#kills = killsIn(runtime, flags)
    this.#runtime = runtime
    this.#mesh = mesh
    this.#log = log
    this.#opening = runtime.start
  }

  /** Remembers the decision from which the next victims are drawn. Call it for each decision that starts a stage. */
  note(decision: Opening): void {
    this.#opening = decision
  }

  /**
   * Returns this node's kills, or undefined if it has no flag. Each report carries them, so that results know of a kill that doesn't
   * happen.
   */
  async asked(): Promise<ReportContent['kills']> {
    const kills = await this.#kills
    return kills.length === 0 ? undefined : kills.map(({ flag, at }) => ({ flag, at }))
  }

  /** Returns the flags that end this agent at the barrier of its running stage, with the time for that. Null if there are none. */
  async dueAt(sequence: number): Promise<DueKill | null> {
    const kills = await this.#kills
    // Under best_effort, the barrier may have been released without this agent.
    if (this.#opening.sequence !== sequence - 1) return null

    const victims = victimsOf(kills, this.#opening)
    const killedBy = kills.filter((_, at) => victims[at] === this.#runtime.agent).map(({ flag }) => flag)
    return killedBy.length === 0 ? null : { killedBy, killAt: now() + KILL_AFTER_MS }
  }

  /** Ends this process, as `dueAt` has said. */
  async carryOut(
    { killedBy: flags = [], killAt = 0 }: DueKill,
    plan: PlanRef,
    report: Pick<StageReport, 'sequence' | 'status' | 'payload'>,
  ): Promise<void> {
    const { sequence } = report
    const stage = this.#runtime.start.spec.stages[sequence - 1]?.name ?? ''
    this.#log({ event: 'barrier.waiting', plan: plan.number, sequence, stage })
    await this.#mesh.editions?.deposit(plan, report)
    await sleep(Math.max(0, killAt - now()))

    const message = `Killing this node with SIGKILL, as --kill ${flags[0]} asks`
    this.#log({ event: 'node.warning', code: 'KILLED', message })
    process.kill(process.pid, 'SIGKILL')
  }
}

async function killsIn(runtime: AgentRuntime, flags: readonly string[]): Promise<Kill[]> {
  if (flags.length === 0) return []
  const { members } = runtime.start
  // Without a readable plan, the first stage fails.
  const outline = (await runtime.outline(members)) ?? { stages: [] }
  const agents = members.map(({ name }) => name)
  return flags.map((flag) => readFault(flag, outline, agents))
}
