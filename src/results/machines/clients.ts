/** What the clients' hosts did, from the agents' rows over time. Agents on one host count it once. Pure. */

import type { RunSummary } from '../../criteria/mod.ts'
import { shareOfSample } from '../../work/machines/join.ts'
import type { MachineRow, MachineSample } from '../../work/machines/sample.ts'
import type { PerfRow } from '../tables/perf-log.ts'

type Hosts = Pick<RunSummary, 'machines'>
type AgentRow = Pick<PerfRow, 'agent' | 'at' | 'machine'>

/** The name of an agent's machine: that of its host, or its own if the runtime hides that. */
export const clientName = (agent: string, host: string | undefined): string => host || agent

/** Turns a stream of the agents' rows into one row for each host and time. The rows of a host must come in order of time. */
export class ClientRows {
  readonly #hosts: ReadonlyMap<string, string>
  /** By host: its last row, to which other agents may still add. */
  readonly #open = new Map<string, { readonly agent: string; readonly row: MachineRow }>()

  constructor({ machines }: Hosts) {
    this.#hosts = new Map(machines.map(({ name, host }) => [name, host]))
  }

  /** Takes an agent's row. Returns the row of its host that is now complete, if any. */
  add({ agent, at, machine }: AgentRow): MachineRow | undefined {
    if (machine === undefined || !saysAnything(machine)) return undefined

    const name = clientName(agent, this.#hosts.get(agent))
    const last = this.#open.get(name)
    const newMs = last === undefined || last.agent === agent ? Number.POSITIVE_INFINITY : at - last.row.endedAt
    const ms = 1000 * machine.seconds
    if (last !== undefined && newMs < ms / 2) {
      this.#open.set(name, { ...last, row: { ...last.row, sample: withPartsOf(last.row.sample, machine) } })
      return undefined
    }

    // Another agent may have told the beginning of this time already.
    const sample = newMs < ms ? shareOfSample(machine, newMs / ms) : machine
    this.#open.set(name, { agent, row: { name, endedAt: at, sample } })
    return last?.row
  }

  /** Returns the last row of each host. */
  finish(): MachineRow[] {
    const rows = [...this.#open.values()].map(({ row }) => row)
    this.#open.clear()
    return rows
  }
}

/** Returns the rows of the clients' hosts in order of time. Their times are those of `perf`: on the clock of each stage's leader. */
export function clientRowsOf(summary: Hosts, perf: readonly AgentRow[]): MachineRow[] {
  const clients = new ClientRows(summary)
  const rows = perf.toSorted((a, b) => a.at - b.at).flatMap((row) => clients.add(row) ?? [])
  return [...rows, ...clients.finish()].sort((a, b) => a.endedAt - b.endedAt)
}

/** False for a sample from a system without these counters. */
export function saysAnything({ cpu, links, tcp, disks, nfs }: MachineSample): boolean {
  return (cpu ?? links ?? tcp ?? disks ?? nfs) !== undefined
}

/** Adds the parts that only another agent of the host has seen, because its target is elsewhere. */
function withPartsOf(own: MachineSample, other: MachineSample): MachineSample {
  const scaled = shareOfSample(other, own.seconds / other.seconds)
  const [links, disks] = [united(own.links, scaled.links), united(own.disks, scaled.disks)]
  return { ...scaled, ...own, ...(links && { links }), ...(disks && { disks }) }
}

function united<Device extends { readonly name: string }>(
  own: readonly Device[] | undefined,
  others: readonly Device[] | undefined,
): readonly Device[] | undefined {
  if (own === undefined || others === undefined) return own ?? others
  return [...own, ...others.filter(({ name }) => !own.some((device) => device.name === name))]
}
