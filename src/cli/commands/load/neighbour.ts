/** `--beside`: the neighbour as a line of its own, and the stages in which it works beside a phase. Pure. */

import { NEIGHBOUR_NAME } from '../../../work/lanes/neighbour.ts'
import type { Neighbour } from '../../arguments/neighbour.ts'
import type { Keys } from '../own-plan.ts'
import { LOAD_FLAGS } from './data-set.ts'
import {
  combinationsOf,
  type LoadLine,
  listsOf,
  opsIn,
  removes,
  type Site,
  suffixOf,
  USUAL_DEPTH,
  withoutFlags,
  withTargets,
  wordsOfCombination,
} from './line.ts'
import type { Pass } from './load-keys.ts'
import { SetupLanes } from './setup-lanes.ts'
import { type Shelf, StageWriter, type TranslatedStage } from './stages.ts'

/** A neighbour as if it were the only load of a line. */
export interface NeighbourLoad {
  readonly line: LoadLine
  readonly site: Site
}

/** Returns the neighbour of a line, or null if it has none. Of the line's load, it only shares the times. */
export function neighbourOf(line: LoadLine, site: Site): NeighbourLoad | null {
  if (line.beside === null || site.neighbour === undefined) return null
  return { line: lineOfNeighbour(line, line.beside), site: site.neighbour }
}

/** Returns the line that would run only this neighbour, on the hosts of `line`. */
export function lineOfNeighbour(line: LoadLine, { target, phase, ...flags }: Neighbour): LoadLine {
  const { duration, warmup } = line
  return {
    ...line,
    ...withoutFlags(LOAD_FLAGS),
    ...withTargets([target ?? line.target]),
    ...flags,
    phases: [phase],
    duration,
    warmup,
    agents: null,
    data: null,
    set: [],
  }
}

/**
 * Returns the stages of a line with a neighbour: each phase alone, and then beside each of the neighbour's combinations. `neighbour` has
 * its defaults. Its data is prepared before the phase runs alone, so that no prepare comes between the measurements that are compared.
 */
export function stagesWithNeighbour(
  passes: readonly Pass[],
  site: Site,
  lanes: SetupLanes,
  neighbour: NeighbourLoad,
): TranslatedStage[] {
  const shelf: Shelf = new Map()
  const neighbourShelf: Shelf = new Map()
  const neighbourLanes = new SetupLanes(neighbour.line, neighbour.site)
  const sharesData = !listsOf(neighbour.line).includes('size') && !opsIn(...neighbour.line.phases).some(removes)

  return passes.flatMap((pass) => {
    const writer = new StageWriter(pass, site, lanes, shelf)
    const values = combinationsOf(neighbour.line).map((line) => {
      const suffix = suffixOf(wordsOfCombination(line, listsOf(neighbour.line)))
      const own = { line, suffix: `-${NEIGHBOUR_NAME}${sharesData ? '' : suffix}${pass.suffix}`, hasSpareFiles: false }
      return { line, suffix, writer: new StageWriter(own, neighbour.site, neighbourLanes, neighbourShelf) }
    })

    return pass.line.phases.flatMap((_, at) => {
      const alone = writer.addPhase(at)
      const { name, sweep = name } = alone.measured.keys

      const besides = values.map((value) => {
        const own = value.writer.addPhase(0)
        const again = writer.addPhase(at, { name: `${name}-beside${value.suffix}`, sweep })
        return {
          ofNeighbour: own.prepares.map((stage): TranslatedStage => ({ ...stage, isOfNeighbour: true })),
          stages: [...again.prepares, withNeighbour(again.measured, own.measured, value.line)],
        }
      })
      return [
        ...alone.prepares,
        ...besides.flatMap(({ ofNeighbour }) => ofNeighbour),
        asAlone(alone.measured, besides[0]?.stages.at(-1)),
        ...besides.flatMap(({ stages }) => stages),
      ]
    })
  })
}

/** Only a stage can drop the cache. If it does for the neighbour, the phase alone must too, or it would count as another load. */
function asAlone(stage: TranslatedStage, beside: TranslatedStage | undefined): TranslatedStage {
  const cache = beside?.keys.cache
  return cache === undefined ? stage : { ...stage, keys: { ...stage.keys, cache } }
}

/** `own`: the stage in which the neighbour would work alone. Its lanes and its rate move into its entries. */
function withNeighbour(stage: TranslatedStage, own: TranslatedStage, line: LoadLine): TranslatedStage {
  const { workload = [], io_rate: rate, cache } = own.keys
  const lanes: Keys = {
    concurrency: line.concurrency?.[0] ?? USUAL_DEPTH,
    ...(rate !== undefined && { io_rate: rate }),
  }

  return {
    ...stage,
    keys: { ...stage.keys, ...(cache !== undefined && { cache }) },
    neighbour: workload.map(({ name: _, ...entry }) => ({ neighbour: true, ...entry, ...lanes })),
  }
}
