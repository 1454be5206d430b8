/**
 * When agents were out of touch. An agent reports its own outages once they are over, and the leader lists the silences that it has
 * seen. Neither knows all: a suspended agent notices nothing, and a leader doesn't know of its own silence. Pure.
 */

import { type Cause, causeOf, type StageSummary } from '../../criteria/mod.ts'
import { formatTimeOfDay } from '../../shared/format.ts'
import type { StageRecord } from '../reports/plan-record.ts'
import { processesOf } from '../reports/processes.ts'

type Periods = Pick<StageSummary, 'outages' | 'silences'>
type Period = Periods['outages'][number]

/** Returns the periods in which agents were cut off from their peers, as they reported themselves, in ms on the leader's clock. */
export function outagesOf({ agents }: StageRecord): Period[] {
  return agents
    .flatMap(processesOf)
    .flatMap(({ agent, offsetMs, outages = [] }) =>
      outages.map(({ from, until }) => ({ agent, from: from + offsetMs, until: until + offsetMs })),
    )
}

/** Returns the field `silences`: the periods in which the leader heard nothing from an agent, as the iteration's decision lists them. */
export function silencesOf({ decision }: StageRecord): Pick<Periods, 'silences'> {
  const silences = decision?.silences?.map(({ name, from, until }) => ({ agent: name, from, until }))
  return silences === undefined ? {} : { silences }
}

/**
 * Returns one cause for each period in which an agent was out of touch with its peers. It leaves out an outage at a barrier, which is a
 * silence of the iteration `before` already, and is only reported after it.
 */
export function silenceCauses({ outages, silences = [] }: Periods, before: StageRecord | undefined): Cause[] {
  const told = (before && silencesOf(before).silences) ?? []
  const cutOff = outages.filter((one) => !overlaps(one, told))
  const silent = silences.filter((one) => !overlaps(one, cutOff))

  return [
    ...cutOff.map(({ agent, from, until }) => {
      const times = { from: formatTimeOfDay(from), until: formatTimeOfDay(until) }
      return causeOf('AGENT_CUT_OFF', times, { agents: [agent] })
    }),
    ...silent.map(({ agent, from, until }) => {
      const times = { from: formatTimeOfDay(from), seconds: Math.round((until - from) / 1000) }
      return causeOf('AGENT_SILENT', times, { agents: [agent] })
    }),
  ]
}

function overlaps({ agent, from, until }: Period, others: readonly Period[]): boolean {
  return others.some((other) => other.agent === agent && other.from < until && from < other.until)
}
