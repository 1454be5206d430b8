/** The figures of each target and block size of a line with several, and which targets are clearly slower. Pure. */

import { metricOf, type StageSummary } from '../../criteria/mod.ts'
import { areTooFew } from '../../shared/few-operations.ts'
import { formatMeasured } from '../../shared/format.ts'
import { compareNames } from '../../shared/names.ts'
import { meanOfAll, medianOf, sum } from '../../shared/numbers.ts'
import { parseSize } from '../../shared/quantities.ts'
import { countsInTotals } from '../../work/operations.ts'
import type { TonedText } from '../shown.ts'

/** A target is clearly slower below this share of the others' rate. Drives of one model differ by about a tenth. */
const RATE_SHARE_MIN = 0.75
/** At a fixed rate, a slower target only shows in its latency. */
const LATENCY_FACTOR_MAX = 2
/** With fewer operations on a usual target, one slow operation would decide. */
const OPS_MIN = 30
/** Up to this factor, the rates of the targets add up to their total. */
const SUM_FACTOR_MAX = 1.1
/** If a mix has both kinds of an operation or several sizes, each is an entry of its own: "/dev/sdb randread", "/dev/sdb randread 4KiB". */
const OP_IN_NAME = / ((rand)?(read|write)( \d+\w*B)?|(multi_)?delete)$/
const SIZE_IN_NAME = /(?<=^| )(rand(?:read|write)) (\d+\w*B)$/

type Figures = StageSummary['ops'][number]

export interface TargetFigures {
  readonly name: string
  /** The mean of the runs. */
  readonly count: number
  /** The median of the runs. Undefined if one of them lacks it. */
  figure(metric: string): number | undefined
}

/**
 * Returns the figures of each target (a device or folder) of a load that has several. Each figure is the median over `results`, the repeats
 * of that load.
 */
export function targetsIn(results: readonly StageSummary[]): TargetFigures[] {
  return entriesBy(results, (name) => name.replace(OP_IN_NAME, '')).sort((a, b) => compareNames(a.name, b.name))
}

/** Returns the figures of each size of a weighted `--block-size`, over all targets: reads first, and small blocks first. */
export function blockSizesIn(results: readonly StageSummary[]): TargetFigures[] {
  const partsOf = ({ name }: TargetFigures): { op: string; bytes: number } => {
    const [, op = '', size = ''] = SIZE_IN_NAME.exec(name) ?? []
    return { op, bytes: parseSize(size) ?? 0 }
  }
  return entriesBy(results, (name) => SIZE_IN_NAME.exec(name)?.[0]).sort(
    (a, b) => partsOf(a).op.localeCompare(partsOf(b).op) || partsOf(a).bytes - partsOf(b).bytes,
  )
}

/** Joins the named entries for whose names `rowOf` returns the same row, and leaves out those without one. */
function entriesBy(results: readonly StageSummary[], rowOf: (name: string) => string | undefined): TargetFigures[] {
  const ofRuns = results.map(({ jobs }) => Map.groupBy(jobs, ({ name }) => rowOf(name)))
  const names = [...new Set(ofRuns.flatMap((byRow) => [...byRow.keys()]))].filter((name) => name !== undefined)

  return names.map((name) => {
    const runs = ofRuns.map((byRow) =>
      (byRow.get(name) ?? []).flatMap(({ ops }) => ops).filter(({ op }) => countsInTotals(op)),
    )
    return {
      name,
      count: sum(runs.flat(), ({ count }) => count) / runs.length,
      figure(metric) {
        const values = runs.map((ops) => joinedValue(metric, ops))
        return values.every((value) => value !== null) && !areTooFew(metric, runs.flat()) ? medianOf(values) : undefined
      },
    }
  })
}

/** Results have the percentiles of an entry for each operation, so those of a mix are unknown. */
function joinedValue(name: string, ops: readonly Figures[]): number | null {
  const metric = metricOf(name)
  const values = ops.map((one) => metric?.ofOp?.(one) ?? null)
  if (metric?.isRate) return values.some((value) => value !== null) ? sum(values, (value) => value ?? 0) : null
  if (values.length === 1) return values[0] ?? null

  const timed = ops.filter(({ count }) => count > 0)
  const weights = timed.map(({ count }) => count)
  return name === 'mean'
    ? meanOfAll(
        timed.map(({ meanUs }) => meanUs),
        weights,
      )
    : null
}

/**
 * Returns a warning for each target that is clearly slower than the median of the others: it has less than 75 % of their rate, or at a
 * fixed rate more than twice their mean latency. There is none if the others typically did fewer than 30 operations.
 */
export function notesOnSlower(targets: readonly TargetFigures[], isFixedRate: boolean): TonedText[] {
  return targets.flatMap((target) => {
    const others = targets.filter((one) => one !== target)
    if (medianOf(others.map(({ count }) => count)) < OPS_MIN) return []

    const usual = (metric: string): number => medianOf(others.flatMap(({ figure }) => figure(metric) ?? []))
    const whose = others.length === 1 ? others[0]?.name : 'the others'
    const note = (own: string, theirs: string): TonedText => ({
      text: `${target.name} is clearly slower: ${own}, against ${theirs} for ${whose}`,
      tone: 'warning',
    })

    const rate = target.figure('ops') ?? 0
    if (rate < RATE_SHARE_MIN * usual('ops')) {
      return note(`${formatMeasured(rate, 'ops/s')} ops/s`, formatMeasured(usual('ops'), 'ops/s'))
    }

    const mean = target.figure('mean') ?? 0
    const takesLonger = isFixedRate && mean > LATENCY_FACTOR_MAX * usual('mean')
    return takesLonger ? note(`a mean of ${formatMeasured(mean, 'us')}`, formatMeasured(usual('mean'), 'us')) : []
  })
}

/**
 * Returns a note if the rates of the targets add up to clearly more than `total`, ops/s. That happens with --once: a fast target ends
 * early, and its rate only counts its own time.
 */
export function noteOnEnds(targets: readonly TargetFigures[], total: number): TonedText[] {
  const addsUp = sum(targets, ({ figure }) => figure('ops') ?? 0) <= SUM_FACTOR_MAX * total
  return addsUp
    ? []
    : [{ text: 'the targets ended at different times; the total is all work in the time of the slowest' }]
}
