/** Says which agent works in a step of `steps: { agent }`. It only reads reports that decisions contain, so all members choose the same. */

import type { ReleaseDecision, StartDecision } from '../barrier/mod.ts'
import { type Plan, type PlanStage, TYPICAL_TURNS } from '../plan/mod.ts'
import { chooseSuspects, loadIn } from '../results/mod.ts'

type Choice = NonNullable<PlanStage['choice']>

/**
 * Says which agent works alone in each step of `steps: { agent }`. It chooses suspects and typical agents by the rates in earlier
 * decisions.
 */
export class TurnWatch {
  readonly #stages: Plan['stages']
  /** Sequences of the iterations from which suspects are chosen. */
  readonly #compared: ReadonlySet<number>
  /** By sequence: the operations per second of each agent that worked. */
  readonly #rates = new Map<number, ReadonlyMap<string, number>>()
  /** By sequence: the agents that began the iteration. */
  readonly #members = new Map<number, readonly string[]>()

  constructor(stages: Plan['stages'] = []) {
    this.#stages = stages
    this.#compared = new Set(stages.flatMap(({ choice }) => choice?.among ?? []))
  }

  /**
   * Records the members of the next iteration, and the agents' rates if suspects are chosen from them. Call it for the start and for each
   * release, in order.
   */
  note(decision: StartDecision | ReleaseDecision): void {
    const { sequence, members } = decision
    this.#members.set(sequence + 1, members.map(({ name }) => name).sort())
    if (decision.kind === 'start' || !this.isCompared(sequence)) return
    const rates = decision.reports.flatMap((report): [string, number][] => {
      const load = report.sequence === sequence ? loadIn(report.payload) : undefined
      return load === undefined || load.seconds === 0 ? [] : [[report.name, load.ops / load.seconds]]
    })
    this.#rates.set(sequence, new Map(rates))
  }

  isCompared(sequence: number): boolean {
    return this.#compared.has(sequence)
  }

  /** The one agent that works. Null while it isn't chosen, or if nobody is; undefined if all work. */
  agentIn(sequence: number): string | null | undefined {
    const { turn, choice } = this.#stages[sequence - 1] ?? {}
    return choice === undefined ? turn : (this.#chosen(choice)?.get(turn ?? '') ?? null)
  }

  /**
   * Returns why an iteration is left out: no agent is chosen for it, or its agent isn't in the run. Undefined if it runs, or if that isn't
   * known yet.
   */
  reasonToSkip(sequence: number): string | undefined {
    const { choice } = this.#stages[sequence - 1] ?? {}
    const agent = this.agentIn(sequence)
    if (agent == null) return choice && this.#members.has(choice.from) ? 'no further agent is suspected' : undefined
    return this.#members.get(sequence)?.includes(agent) === false ? `${agent} isn't in the run` : undefined
  }

  /** Agents by the values of the steps. Undefined until the iteration before the stage is decided. */
  #chosen({ from, among, needsSuspect }: Choice): Map<string, string> | undefined {
    const members = this.#members.get(from)
    if (members === undefined) return undefined
    const ratesIn = (sequence: number) => this.#rates.get(sequence) ?? new Map<string, number>()
    const { alone = [], together = [] } = Object.groupBy(among, (one) =>
      this.#stages[one - 1]?.turn === undefined ? 'together' : 'alone',
    )
    const comparisons = [...together.map(ratesIn), new Map(alone.flatMap((one) => [...ratesIn(one)]))]
    const { suspects, typical } = chooseSuspects(members, comparisons)
    if (needsSuspect && suspects.length === 0) return new Map()
    return new Map([
      ...typical.map((name, at) => [TYPICAL_TURNS[at] ?? '', name] as const),
      ...suspects.map((name, at) => [`suspect${at + 1}`, name] as const),
    ])
  }
}
