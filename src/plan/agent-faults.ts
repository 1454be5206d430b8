/** What a value of `--kill`, `--slow`, `--freeze` or `--cut` means in a plan. Commands and agents read it in the same way. Pure. */

import type { Outline } from '../criteria/mod.ts'
import { FAULT_KINDS, type FaultFlags, type FaultKind } from '../shared/deeds.ts'
import { parseDuration } from '../shared/quantities.ts'
import { curveName } from './stages/iterations.ts'

/** A fault that the user plans for an agent at a barrier. */
export interface AgentFault {
  readonly kind: FaultKind
  /** As it was typed: WHO@STAGE, and except for a kill =TIME. */
  readonly flag: string
  /** `leader` is the agent that leads when the stage begins. */
  readonly who: 'leader' | 'random' | { readonly name: string }
  /** STAGE, as it was typed. */
  readonly stage: string
  /** The sequence of its barrier; null if the plan has no such stage. */
  readonly at: number | 'every' | null
  /** How long it lasts; 0 for a kill. */
  readonly ms: number
}

type Stages = Pick<Outline, 'stages'>

/** Reads all flags for faults. The order is the same everywhere, because random agents are drawn in it. */
export function readFaults(flags: Partial<FaultFlags>, outline: Stages, agents: readonly string[]): AgentFault[] {
  return FAULT_KINDS.flatMap((kind) => (flags[kind] ?? []).map((flag) => readFault(kind, flag, outline, agents)))
}

/**
 * Reads one value into the agent that gets the fault, and the barrier at which it gets it. A stage stands for its first iteration; for an
 * unknown stage, `at` is null. If an agent is called "random" or a stage "every", that name wins over the keyword.
 */
export function readFault(kind: FaultKind, flag: string, { stages }: Stages, agents: readonly string[]): AgentFault {
  const stageEnd = kind === 'kill' ? flag.length : flag.lastIndexOf('=')
  const name = flag.slice(0, flag.indexOf('@'))
  const stage = flag.slice(name.length + 1, stageEnd)
  const ms = kind === 'kill' ? 0 : (parseDuration(flag.slice(stageEnd + 1)) ?? 0)
  const who = name === 'leader' || (name === 'random' && !agents.includes(name)) ? name : { name }

  // The name of a stage, or of one of its curves, stands for its first iteration.
  const iterations = stages.flatMap((one) => one.iterations)
  const found =
    iterations.find((one) => one.name === stage) ??
    iterations.find((one) => curveName(one) === stage) ??
    stages.find((one) => one.name === stage)?.iterations[0] ??
    iterations.find(({ sequence }) => `${sequence}` === stage)
  return { kind, flag, who, stage, ms, at: found?.sequence ?? (stage === 'every' ? 'every' : null) }
}

/** Tells whether a fault happens at the barrier with this sequence number. */
export function isDueAt({ at }: Pick<AgentFault, 'at'>, sequence: number): boolean {
  return at === 'every' || at === sequence
}
