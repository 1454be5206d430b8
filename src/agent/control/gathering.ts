/** Which agents a submitted plan is still waiting for, according to the peer that received it. */

import { z } from 'zod'
import { barrierLimits, type PlanSpec, someOf } from '../../barrier/mod.ts'
import type { Mesh } from '../../mesh/mod.ts'

const names = z.array(z.string().max(256)).max(barrierLimits.membersMax)

export const gatheringSchema = z.object({
  present: names,
  /** Agents that the plan names, and that aren't connected. */
  missing: names,
  /** How many more the plan needs, if it only gives a number. */
  more: z.number().int().min(0),
  /** The first problem that the peer has with the network. */
  problem: z.string().max(2000).exactOptional(),
})

export type Gathering = z.infer<typeof gatheringSchema>

/** Compares the agents that a plan wants with those that are connected, and returns which are present and which are missing. */
export function gatheringOf(
  { wanted }: Pick<PlanSpec, 'wanted'>,
  mesh: Pick<Mesh, 'peers' | 'networkProblems'>,
): Gathering {
  const here = mesh.peers().filter(({ role, connected }) => role === 'agent' && connected)
  const present = here.map(({ name }) => name).sort()
  const missing = wanted.kind === 'names' ? wanted.names.filter((name) => !present.includes(name)) : []
  const more = wanted.kind === 'count' ? Math.max(0, wanted.count - present.length) : 0

  const [problem] = mesh.networkProblems()
  if (problem === undefined) return { present, missing, more }
  const [self] = mesh.peers()
  return { present, missing, more, problem: `${self?.name} reports: ${problem}` }
}

/**
 * Says which agents a plan waits for: "waiting for b (connected: a)", and any network problem. Null if nothing is in the way: the plan is
 * about to start. `started`: names of all agents, if they are known.
 */
export function describeGathering(
  { present, missing, more, problem }: Gathering,
  started: readonly string[] = [],
): string | null {
  if (missing.length === 0 && more === 0) return problem ?? null
  const names = missing.length > 0 ? missing : started.filter((name) => !present.includes(name))
  const wanted = names.length > 0 ? someOf(names) : `${more} more ${more === 1 ? 'agent' : 'agents'}`
  const waiting = `waiting for ${wanted} (connected: ${someOf(present)})`
  return problem === undefined ? waiting : `${waiting}. ${problem}`
}
