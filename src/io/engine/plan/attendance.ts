/** Records which agents have taken part in each stage. */

import type { StageContext } from '../../../work/types.ts'

/** Records which agents began each stage, and which of them finished it. */
export class Attendance {
  /** Members of each stage, by sequence. */
  readonly #members = new Map<number, readonly string[]>()
  /** Members of each stage that had finished the one before, by sequence. */
  readonly #finished = new Map<number, readonly string[]>()
  readonly #incarnations = new Map<number, StageContext['incarnations']>()

  /**
   * Records the members of a stage. Call it whenever a stage is armed. A stage is armed again if its members change; then the last call
   * counts.
   */
  enter({ sequence, agents, unfinished = [], incarnations }: StageContext): void {
    this.#incarnations.set(sequence, incarnations)
    this.#members.set(sequence, agents)
    this.#finished.set(
      sequence,
      agents.filter((agent) => !unfinished.includes(agent)),
    )
  }

  /** The agents that began a stage, and those that had finished it when the next one began. A new process may have done nothing in it. */
  membersOf(sequence: number): { readonly began: readonly string[]; readonly finished: readonly string[] } {
    const [before, after] = [this.#incarnations.get(sequence), this.#incarnations.get(sequence + 1)]
    const finished = this.#finished
      .get(sequence + 1)
      ?.filter((agent) => (before?.[agent] ?? 0) === (after?.[agent] ?? 0))
    return { began: this.#members.get(sequence) ?? [], finished: finished ?? [] }
  }
}
