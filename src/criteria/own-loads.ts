/** Takes an iteration with several loads apart. A neighbour is one of its loads, which the stage's own metrics leave out. Pure. */

import { sum } from '../shared/numbers.ts'
import type { StageSummary } from './summary-schema.ts'

/** Tells whether a load of these iterations had a path as its target, but couldn't use direct I/O on some agent. */
export function wasBuffered(results: readonly Pick<StageSummary, 'causes'>[]): boolean {
  return results.some(({ causes }) => causes.some(({ code }) => code === 'DIRECT_NOT_USED'))
}

/** Returns an iteration with only the operations, lanes, jobs and causes of these loads. Its `seconds` and `metrics` stay as they are. */
export function ofLoads(stage: StageSummary, loads: NonNullable<StageSummary['loads']>): StageSummary {
  const isKept = (name: unknown): boolean => loads.some((load) => load.name === name)

  const agents = stage.agents.map((agent): StageSummary['agents'][number] => {
    const own = agent.loads?.filter(({ name }) => isKept(name))
    if (own === undefined) return agent

    return {
      ...agent,
      loads: own,
      ops: own.length === 0 ? [] : agent.ops,
      lanes: sum(own, ({ lanes }) => lanes),
      jobs: sum(own, ({ jobs = 0 }) => jobs) || undefined,
      latencyFrom: own.some(({ latencyFrom }) => latencyFrom === 'intended_start') ? 'intended_start' : 'start',
    }
  })

  const causes = stage.causes.filter(({ code, values }) => {
    if (code === 'NEIGHBOUR_BELOW_RATE') return loads.some(({ isNeighbour }) => isNeighbour)
    return code !== 'DIRECT_NOT_USED' || values.load === undefined || isKept(values.load)
  })
  const jobs = stage.jobs.filter(({ name }) => loads.some(({ entries }) => entries.includes(name)))
  return {
    ...stage,
    loads: loads.length > 1 ? loads : undefined,
    ops: loads.flatMap(({ ops }) => ops),
    agents,
    jobs,
    causes,
  }
}

/** Returns an iteration with only the loads that its metrics are about. Without a neighbour, it stays as it is. */
export function ofMainLoad(stage: StageSummary): StageSummary {
  const { loads = [] } = stage
  const main = loads.filter(({ isNeighbour }) => !isNeighbour)
  return main.length === loads.length ? stage : ofLoads(stage, main)
}
