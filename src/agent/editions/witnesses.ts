/** Which members keep the editions of an agent, and how large an edition may be. Pure. */

import type { Member, PeerId } from '../../barrier/mod.ts'

/** Up to this many agents are all witnesses of each other. */
const ALL_WITNESS_MAX = 12
const WITNESSES = 3

/** An agent may send 100 KB a second. With 12 agents, progress and heartbeats take up to 20 KB of that. */
const BYTES_PER_SECOND = 80_000
/** The key and one sample, which travel with each copy. */
const HEAD_BYTES = 700

/**
 * Returns the agents that keep `agent`'s partial results in case it dies: all others that are present, or three of them in a plan with more
 * than 12 agents.
 * `roster`: the names at the start of the plan. Neighbours in it often share a rack, so the three are a quarter, a half and three quarters
 * of the way round: of 32 agents, number 1 has 9, 17 and 25. If 9 is lost, 10 takes its place.
 */
export function witnessesOf(agent: string, roster: readonly string[], isPresent: (name: string) => boolean): string[] {
  const at = roster.indexOf(agent)
  const others = [...roster.slice(at + 1), ...roster.slice(0, at)]
  if (roster.length <= ALL_WITNESS_MAX) return others.filter(isPresent)

  const chosen: string[] = []
  for (let number = 1; number <= WITNESSES; number++) {
    const first = Math.round((number * roster.length) / (WITNESSES + 1)) - 1
    const candidates = [...others.slice(first), ...others.slice(0, first)]
    const witness = candidates.find((name) => isPresent(name) && !chosen.includes(name))
    if (witness !== undefined) chosen.push(witness)
  }
  return chosen
}

/** Returns the peers that keep `agent`'s partial results at the start of a plan, when no member is lost yet. */
export function firstWitnesses(agent: string, members: readonly Member[]): PeerId[] {
  const roster = members.map(({ name }) => name)
  const names = witnessesOf(agent, roster, () => true)
  return members.flatMap(({ name, peer }) => (names.includes(name) ? peer : []))
}

/**
 * Returns the most bytes that an agent's partial results (an edition, sent every second) may have in a plan with this many agents. It
 * divides a fixed bandwidth among the copies that the busiest agent sends: its own to each peer that keeps a backup, and all that it holds
 * to the submitter.
 */
export function editionBytesMax(agents: number): number {
  const witnesses = agents <= ALL_WITNESS_MAX ? agents - 1 : WITNESSES
  return Math.floor(BYTES_PER_SECOND / (2 * witnesses + 1)) - HEAD_BYTES
}
