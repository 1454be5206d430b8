/** Records which agents began each stage, and which of them finished it. */

import type { StageContext } from '../../../work/types.ts'

export class Attendance {
  /** By sequence. */
  readonly #members = new Map<number, Required<Pick<StageContext, 'agents' | 'unfinished' | 'incarnations'>>>()

  /**
   * Records the members of a stage. Call it whenever a stage is armed. A stage is armed again if its members change; then the last call
   * counts.
   */
  enter({ sequence, agents, unfinished = [], incarnations = {} }: StageContext): void {
    this.#members.set(sequence, { agents, unfinished, incarnations })
  }

  /** The agents that began a stage, and those that had finished it when the next one began. A new process may have done nothing in it. */
  membersOf(sequence: number): { readonly began: readonly string[]; readonly finished: readonly string[] } {
    const stage = this.#members.get(sequence)
    const next = this.#members.get(sequence + 1)
    const isSameProcess = (agent: string): boolean =>
      (stage?.incarnations[agent] ?? 0) === (next?.incarnations[agent] ?? 0)
    const finished = next?.agents.filter((agent) => !next.unfinished.includes(agent) && isSameProcess(agent))
    return { began: stage?.agents ?? [], finished: finished ?? [] }
  }
}
