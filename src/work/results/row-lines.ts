/** Which operations of a stage are shown apart: each of its loads, and the reads and the writes of a mix. Pure. */

import { GROUPS, type OpGroup } from '../operations.ts'
import type { LoadSample } from './load-samples.ts'
import { loadsOf, type PerfSample } from './rows.ts'
import { type SummedWork, sumOfWork } from './work-sum.ts'

const KIND_NAMES: Readonly<Record<OpGroup, string>> = { get: 'reads', put: 'writes', meta: 'other operations' }

/** Some operations of a stage. */
export interface Line {
  /** "shop", "reads", "shop: reads". */
  readonly name: string
  /** The name of their load; empty if the stage has only one. Default: any. */
  readonly load?: string
  /** Default: any. */
  readonly kind?: OpGroup
}

/** Returns a line for each load of a stage that has several. `whole`: the sum of its rows. */
export function loadLinesOf(whole: PerfSample): Line[] {
  const { loads = [] } = whole
  if (loads.some((load) => load.name === '' && hasLatencies(load))) return []
  return [...new Set(loads.map(({ name }) => name))].flatMap((name) => (name === '' ? [] : { name, load: name }))
}

/** Returns a line for each kind of operation in a load, or in a stage with only one. None unless it is a mix whose kinds are all known. */
export function kindLinesOf(whole: PerfSample, load = ''): Line[] {
  const own = (whole.loads ?? []).filter(({ name }) => name === load)
  const kinds = GROUPS.filter((kind) => own.some((one) => one.kind === kind))
  if (kinds.length < 2 || own.some((one) => one.kind === undefined && hasLatencies(one))) return []
  return kinds.map((kind) => ({ name: load === '' ? KIND_NAMES[kind] : `${load}: ${KIND_NAMES[kind]}`, load, kind }))
}

/** Returns the finest lines of a stage, which share no operation. None if it has one load with one kind of operation. */
export function linesOf(whole: PerfSample): Line[] {
  const loads = loadLinesOf(whole)
  if (loads.length === 0) return whole.loads?.every(({ name }) => name === '') ? kindLinesOf(whole) : []

  return loads.flatMap((line) => {
    const kinds = kindLinesOf(whole, line.load)
    return kinds.length === 0 ? line : kinds
  })
}

export function isInLine({ name, kind }: Pick<LoadSample, 'name' | 'kind'>, line: Omit<Line, 'name'>): boolean {
  return name === (line.load ?? name) && kind === (line.kind ?? kind)
}

/** Returns what one line has done in a row. */
export function workIn(row: PerfSample, line: Omit<Line, 'name'>): SummedWork {
  return sumOfWork(loadsOf(row).filter((load) => isInLine(load, line)))
}

function hasLatencies({ histogram }: LoadSample): boolean {
  return histogram !== undefined
}
