/** Reads what a diagnosis has measured from its summary. Pure. */

import { LOADS, type LoadName, type RunSummary } from '../../criteria/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { type HostSample, type LoadIteration, loadsIn } from '../checks/hosts/load-iterations.ts'

/** One load in all iterations. Only hosts that stayed to the end are in it. */
export interface Trial {
  readonly load: LoadName
  readonly iterations: readonly LoadIteration[]
  /** The first and the last iteration. */
  readonly together: readonly [readonly HostSample[], readonly HostSample[]]
  /** By the short name of an endpoint: all hosts through it. Empty with one endpoint. */
  readonly through: ReadonlyMap<string, readonly HostSample[]>
  /** By host: its one or two turns. Of many hosts, only some have any. */
  readonly alone: ReadonlyMap<string, readonly HostSample[]>
}

export type Speed = Pick<HostSample, 'rate' | 'mibPerSecond'>

type Measured = Pick<RunSummary, 'outline' | 'stages'>

/** Agents that were lost or excluded before the last measurement had ended. */
export function lostIn({ stages }: Measured): string[] {
  const last = stages.findLastIndex(({ name }) => LOADS.some((load) => name.startsWith(load)))
  return [...new Set(stages.slice(0, last + 1).flatMap(({ excluded }) => excluded.map(({ name }) => name)))]
}

/** Returns the measurements of each load of a diagnosis that ran to its end. Empty if the plan isn't a diagnosis. */
export function trialsIn(run: Measured): Trial[] {
  if (run.outline.madeBy !== 'diagnose') return []

  const loads = loadsIn(run)
  const lost = lostIn(run)

  return LOADS.flatMap((load): Trial[] => {
    const iterations = (loads.get(load) ?? [])
      .filter(({ stage }) => stage.outcome !== 'aborted')
      .map((iteration) => ({ ...iteration, samples: iteration.samples.filter(({ name }) => !lost.includes(name)) }))
    const { together = [], through = [], alone = [] } = Object.groupBy(iterations, ({ kind }) => kind)

    const [first, ...later] = together
    const last = later.at(-1)
    if (first === undefined || last === undefined) return []

    const samplesAlone = alone.flatMap(({ samples }) => samples)
    return [
      {
        load,
        iterations,
        together: [first.samples, last.samples],
        through: new Map(through.map(({ endpoint, samples }) => [endpoint, samples])),
        alone: Map.groupBy(samplesAlone, ({ name }) => name),
      },
    ]
  })
}

export function totalSpeed(all: readonly Speed[]): Speed {
  return { rate: sum(all, ({ rate }) => rate), mibPerSecond: sum(all, ({ mibPerSecond }) => mibPerSecond) }
}

export function medianSpeed(all: readonly Speed[]): Speed {
  return {
    rate: medianOf(all.map(({ rate }) => rate)),
    mibPerSecond: medianOf(all.map(({ mibPerSecond }) => mibPerSecond)),
  }
}

/**
 * Returns the speed with the highest rate, or zeros for an empty list. Disturbances only slow down, so the best of several measurements
 * says most.
 */
export function bestSpeed(all: readonly Speed[]): Speed {
  return all.reduce((best, one) => (one.rate > best.rate ? one : best), { rate: 0, mibPerSecond: 0 })
}
