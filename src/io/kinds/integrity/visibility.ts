/** Says which agents can read each other's objects, and so which agent audits which writer. Pure. */

import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import { agentOfWriter } from '../../../work/writers.ts'

type Side = Pick<Ledger, 'writer' | 'home' | 'seen'>

/**
 * Tells whether two agents may have written to different storage: true if the IDs of their storage (`home`) differ. False if one is
 * missing, as in ledgers of releases before 0.4.
 */
export function mayBeApart(one: Ledger['home'], other: Ledger['home']): boolean {
  return one !== undefined && other !== undefined && one.id !== other.id
}

/** Tells whether a ledger was written by this agent, in any of its processes. The writers of one agent follow each other on one host. */
export function isOfAgent({ writer }: Pick<Side, 'writer'>, agent: string): boolean {
  return agentOfWriter(writer) === agentOfWriter(agent)
}

/**
 * Tells whether two writers use separate storage: they belong to different agents, the IDs of their storage differ, and neither has ever
 * found an object of the other. The IDs aren't enough, because different paths or addresses may lead to the same storage.
 */
export function isApart(one: Side, other: Side): boolean {
  if (isOfAgent(one, other.writer)) return false
  return mayBeApart(one.home, other.home) && !one.seen.includes(other.writer) && !other.seen.includes(one.writer)
}

/**
 * Tells whether this writer's storage is separate from that of every other agent (see `isApart`). Without other agents, it tells whether
 * the storage is a local disk. `all`: the ledgers of its load.
 */
export function isOnOwnStorage(ledger: Side, all: readonly Side[]): boolean {
  const others = all.filter((other) => !isOfAgent(other, ledger.writer))
  return others.length === 0 ? ledger.home?.disk !== undefined : others.every((other) => isApart(ledger, other))
}

/**
 * Tells whether an agent can read the objects of a ledger's writer: it is that writer, the writer's storage is unknown, or its own ledger
 * in `all` (those of that load) doesn't show separate storage. An agent without a ledger took no part in the load, so nothing shows that it
 * has the writer's storage.
 */
export function canRead(agent: string, ledger: Side, all: readonly Side[]): boolean {
  if (isOfAgent(ledger, agent) || ledger.home === undefined) return true
  return all.some((own) => isOfAgent(own, agent) && !isApart(own, ledger))
}

/**
 * Returns the agent that audits a writer: the next agent that reaches its objects, or else the writer itself. Writers that have gone are
 * dealt out in turn. If no agent reaches one of them, the agent that gets it only reports it as unchecked. `agents`: those of the audit.
 * `writers`: those that began the load.
 */
export function auditorOf(
  ledger: Side,
  all: readonly Side[],
  agents: readonly string[],
  writers: readonly string[],
): string | undefined {
  const at = agents.indexOf(agentOfWriter(ledger.writer))
  const able = [...agents.slice(at + 1), ...agents.slice(0, at + 1)].filter((agent) => canRead(agent, ledger, all))
  if (at >= 0) return able[0]
  const ticket = writers.filter((writer) => !agents.includes(writer)).indexOf(agentOfWriter(ledger.writer))
  return able[ticket % able.length] ?? agents[ticket % agents.length]
}

/** Returns a sentence that says why the objects of a writer with its own storage are unchecked, with the command that checks them. */
export function whyUnreadable({ writer, home }: Side): string {
  const host = home?.disk?.host || 'HOST'
  return `${writer} has storage of its own, which only its host can check: paceline verify RESULTS --hosts ${host}`
}
