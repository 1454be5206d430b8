/** What a value of `--kill`, WHO@STAGE, means in a plan. Commands and agents read it in the same way. Pure. */

import type { Outline } from '../criteria/mod.ts'
import { curveName } from './stages/iterations.ts'

export interface Kill {
  /** As it was typed. */
  readonly flag: string
  /** `leader` is the agent that leads when the stage begins. */
  readonly who: 'leader' | 'random' | { readonly name: string }
  /** The sequence of its barrier; null if the plan has no such stage. */
  readonly at: number | 'every' | null
}

/**
 * Parses a value of `--kill`, WHO@STAGE, into the agent to kill and the barrier at which to kill it. A stage stands for its first
 * iteration; for an unknown stage, `at` is null. If an agent is called "random" or a stage "every", that name wins over the keyword.
 */
export function readFault(flag: string, { stages }: Pick<Outline, 'stages'>, agents: readonly string[]): Kill {
  const cut = flag.indexOf('@')
  const [name, stage] = [flag.slice(0, cut), flag.slice(cut + 1)]
  const who = name === 'leader' || (name === 'random' && !agents.includes(name)) ? name : { name }

  // The name of a stage, or of one of its curves, stands for its first iteration.
  const iterations = stages.flatMap((one) => one.iterations)
  const found =
    iterations.find((one) => one.name === stage) ??
    iterations.find((one) => curveName(one) === stage) ??
    stages.find((one) => one.name === stage)?.iterations[0] ??
    iterations.find(({ sequence }) => `${sequence}` === stage)
  return { flag, who, at: found?.sequence ?? (stage === 'every' ? 'every' : null) }
}

/** Tells whether a kill happens at the barrier with this sequence number. */
export function isDueAt({ at }: Pick<Kill, 'at'>, sequence: number): boolean {
  return at === 'every' || at === sequence
}
