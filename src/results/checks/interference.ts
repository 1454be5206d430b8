/** Finds the iterations that say little about the storage, because something else held the client back. Pure. */

import type { RunSummary, StageSummary } from '../../criteria/mod.ts'
import { formatPercent } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { CPU_FULL, JUDGED_SECONDS_MIN } from '../../work/results/evidence.ts'
import type { PerfRow } from '../tables/perf-log.ts'
import type { Agent } from './by-agent.ts'

/** CPUs that were saturated for a smaller share of the time hardly change a rate. */
const SATURATED_TIME_MIN = 0.1
/** The kernel's work for a load counts as that of other programs. It usually takes a smaller share of saturated CPUs than this. */
const OTHER_PROGRAMS_MIN = 0.2

/**
 * Says, by the sequence of an iteration, how its client was disturbed: an agent was stalled, or its CPUs were saturated and other programs
 * had a part in that. `perf`: the rows of the agents, which show CPUs that were only saturated for a while.
 */
export function interferenceIn({ stages, machines }: RunSummary, perf: readonly PerfRow[]): Map<number, string> {
  const hosts = new Map(machines.map(({ name, host }) => [name, host]))
  const rows = Map.groupBy(perf, ({ sequence }) => sequence)

  return new Map(
    stages.flatMap((stage) => {
      const [text] = [...stallsIn(stage), ...takenCpusIn(stage, hosts, rows.get(stage.sequence) ?? [])]
      return text === undefined ? [] : [[stage.sequence, text]]
    }),
  )
}

function stallsIn({ causes }: StageSummary): string[] {
  return causes.flatMap(({ code, agents, values }) =>
    code === 'STALLED' ? `${agents[0] ?? 'an agent'} was stalled for ${values.seconds} s` : [],
  )
}

/** The agents on one host share its CPUs, and none of them is another program. */
function takenCpusIn({ agents }: StageSummary, hosts: ReadonlyMap<string, string>, perf: readonly PerfRow[]): string[] {
  const rows = Map.groupBy(perf, ({ agent }) => agent)

  return [...Map.groupBy(agents, ({ name }) => hosts.get(name) ?? name).values()].flatMap((onHost) => {
    // Nothing measures the CPU time of fio, so all of it may be the agent's own.
    const ownShare = sum(onHost, ({ cpu }) => cpu.process ?? 1)

    return onHost.flatMap((agent) => {
      const taken = (agent.room?.busy ?? 0) - ownShare
      const saturated = saturatedShareOf(agent, rows.get(agent.name) ?? [])
      const isTaken = saturated >= SATURATED_TIME_MIN && taken >= OTHER_PROGRAMS_MIN * saturated
      return isTaken ? `other programs took ${formatPercent(taken)} of the CPU time of ${agent.name}` : []
    })
  })
}

/** Returns the share of its measured time in which the agent's CPUs were saturated. */
function saturatedShareOf({ room, seconds }: Agent, rows: readonly PerfRow[]): number {
  if (seconds < JUDGED_SECONDS_MIN) return 0
  if ((room?.busy ?? 0) >= CPU_FULL) return 1

  const saturatedSeconds = sum(rows, ({ machine, warm }) => {
    if (warm || machine?.cpu === undefined) return 0
    return machine.cpu.busySeconds >= CPU_FULL * machine.cpu.cores * machine.seconds ? machine.seconds : 0
  })
  return saturatedSeconds / seconds
}
