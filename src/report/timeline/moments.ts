/** When things happened, in seconds after the start of the first stage, on the first leader's clock. Pure. */

import type { Observation, ResultFolder } from '../../results/mod.ts'

export interface Moments {
  /** Name of the agent whose clock it is. */
  readonly reference: string
  /** Leaders and agents whose clock offset is unknown. */
  readonly unknown: readonly string[]
  /** Second 0: UTC, ms. */
  readonly origin: number
  /** Agreed start of a stage: the release of the barrier before it. */
  startOf(sequence: number): number
  /** When the barrier was released, or the plan aborted there. */
  endOf(sequence: number): number
  /** A time in the decision of this barrier, which is by its leader's clock, ms. */
  decided(sequence: number, ms: number): number
  /** When an agent ran the stage; undefined without a report. */
  workOf(sequence: number, agent: string): { readonly from: number; readonly to: number } | undefined
  /** What peers saw, in order of time: `at` is in seconds here. */
  readonly observed: readonly Observation[]
}

/** If the first stage begins later than this, as after a listing, the wait is part of the plan's time. */
const ARMING_MS = 3000

/**
 * Puts the times of a run on one clock, the first leader's, and returns when its stages and each agent's work began and ended, in seconds
 * after the start.
 */
export function momentsOf({
  summary,
  decisions,
  observed,
}: Pick<ResultFolder, 'summary' | 'decisions' | 'observed'>): Moments {
  const clockOf = new Map(decisions.map(({ sequence, leader, clock = leader }) => [sequence, clock]))
  const reference = clockOf.get(0) ?? summary.stages[0]?.leader ?? ''
  // Agents report their offset to the clock of the decision that started the stage. If that is another agent's clock, as it may be after
  // a resume, that agent's own offset links it to the first.
  const offsets = new Map([[reference, 0]])
  const inStage = new Map<string, number>()
  for (const { sequence, agents } of summary.stages) {
    const base = offsets.get(clockOf.get(sequence - 1) ?? '')
    if (base === undefined) continue
    for (const { name, offsetMs } of agents) {
      inStage.set(`${sequence} ${name}`, base + offsetMs)
      if (!offsets.has(name)) offsets.set(name, base + offsetMs)
    }
  }
  const offsetOf = (name: string, sequence = 0) => inStage.get(`${sequence} ${name}`) ?? offsets.get(name) ?? 0
  const ms = new Map(
    decisions.flatMap(({ sequence, startAt, leader, clock = leader }) =>
      startAt === null ? [] : [[sequence, startAt + offsetOf(clock)]],
    ),
  )
  const firstWork = summary.stages[0]?.agents.map(({ name, startedAt }) => startedAt + offsetOf(name, 1)) ?? []
  // The start decision's time is only an announcement: a later start may have replaced it.
  const announcedAt = ms.get(0) ?? 0
  const workedAt = Math.min(...firstWork)
  const hasArmedLong = ms.has(0) && workedAt - announcedAt > ARMING_MS
  const origin = firstWork.length === 0 || hasArmedLong ? announcedAt : workedAt
  const seconds = (time: number) => Math.round((time - origin) * 10) / 10_000
  const seen = observed.map((one) => ({ ...one, at: seconds(one.at + offsetOf(one.by)) })).sort((a, b) => a.at - b.at)
  const abortedAt = seen.find(({ event }) => event === 'barrier.aborted')?.at ?? 0
  const works = new Map<string, { from: number; to: number }>()
  const ends = new Map<number, number>([[0, 0]])
  for (const { sequence, agents } of summary.stages) {
    for (const { name, startedAt, endedAt } of agents) {
      const time = (own: number) => seconds(own + offsetOf(name, sequence))
      works.set(`${sequence} ${name}`, { from: time(startedAt), to: time(endedAt) })
    }
    const released = ms.get(sequence)
    // An aborted stage has no release: it ends when a peer saw the abort, or with the last report.
    const known = agents.map(({ name }) => works.get(`${sequence} ${name}`)?.to ?? 0)
    const last = Math.max(ends.get(sequence - 1) ?? 0, abortedAt, ...known)
    ends.set(sequence, released === undefined ? last : seconds(released))
  }

  // A resumed stage began long after the release before it.
  const resumedAt = new Map<number, number>()
  for (const { sequence } of summary.resumed ?? []) {
    const starts = summary.agents.flatMap((name) => works.get(`${sequence} ${name}`)?.from ?? [])
    if (starts.length > 0) resumedAt.set(sequence, Math.min(...starts))
  }

  const everybody = new Set([...clockOf.values(), ...summary.stages.flatMap(({ counted }) => counted)])
  return {
    reference,
    unknown: [...everybody].filter((name) => !offsets.has(name)),
    origin,
    startOf: (sequence) => resumedAt.get(sequence) ?? ends.get(sequence - 1) ?? 0,
    endOf: (sequence) => ends.get(sequence) ?? 0,
    decided: (sequence, time) => seconds(time + offsetOf(clockOf.get(sequence) ?? '', sequence)),
    workOf: (sequence, agent) => works.get(`${sequence} ${agent}`),
    observed: seen,
  }
}
