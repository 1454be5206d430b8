/** The figures of each target and block size of a line with several, and which targets are clearly slower. Pure. */

import { countBehind, readingIn, readingsOfOps, sumOfFigures } from '../../criteria/mod.ts'
import { joinReadings, type Measurement } from '../../results/mod.ts'
import { formatMeasured } from '../../shared/format.ts'
import { compareNames } from '../../shared/names.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { shortSizeText } from '../../shared/quantities.ts'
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

/** What some named entries of a measurement have done together. */
export interface Share extends Pick<Measurement, 'results' | 'metrics'> {
  readonly name: string
}

/** Returns the figures of each target (a device or folder) of a load that has several. */
export function targetsIn(point: Measurement): Share[] {
  const entries = (point.planned?.entries ?? []).flatMap(({ name, target }) => (target ? { name, row: target } : []))
  return sharesOf(point, entries).sort((a, b) => compareNames(a.name, b.name))
}

/** Returns the figures of each size of a weighted `--block-size`, over all targets: reads first, and small blocks first. */
export function blockSizesIn(point: Measurement): Share[] {
  const entries = (point.planned?.entries ?? [])
    .flatMap(({ name, block }) => (block ? { name, ...block, row: `${block.op} ${shortSizeText(block.bytes)}` } : []))
    .sort((a, b) => a.op.localeCompare(b.op) || a.bytes - b.bytes)
  return sharesOf(point, entries)
}

/** Joins the entries with the same `row`, and leaves out those that the results lack. */
function sharesOf(point: Measurement, entries: readonly { readonly name: string; readonly row: string }[]): Share[] {
  const ran = entries.filter(({ name }) => point.results.some(({ jobs }) => jobs.some((job) => job.name === name)))

  return [...Map.groupBy(ran, ({ row }) => row)].map(([row, own]) => {
    const results = point.results.map((stage) => {
      const jobs = stage.jobs.filter((job) => own.some(({ name }) => name === job.name))
      const ops = jobs.flatMap((job) => job.ops).filter(({ op }) => countsInTotals(op))
      return { ...stage, loads: undefined, ops, metrics: readingsOfOps([], sumOfFigures(ops) ?? ops[0] ?? null) }
    })
    return { name: row, results, metrics: joinReadings(results) }
  })
}

function valueIn({ metrics }: Share, metric: string): number | undefined {
  return readingIn(metrics, metric)?.value
}

/**
 * Returns a warning for each target that is clearly slower than the median of the others: it has less than 75 % of their rate, or at a
 * fixed rate more than twice their mean latency. There is none if the others typically did fewer than 30 operations.
 */
export function notesOnSlower(targets: readonly Share[], isFixedRate: boolean): TonedText[] {
  return targets.flatMap((target) => {
    const others = targets.filter((one) => one !== target)
    if (medianOf(others.map(({ results }) => countBehind('ops', results, null) / results.length)) < OPS_MIN) return []

    const usual = (metric: string): number => medianOf(others.flatMap((one) => valueIn(one, metric) ?? []))
    const whose = others.length === 1 ? others[0]?.name : 'the others'
    const note = (own: string, theirs: string): TonedText => ({
      text: `${target.name} is clearly slower: ${own}, against ${theirs} for ${whose}`,
      tone: 'warning',
    })

    const rate = valueIn(target, 'ops') ?? 0
    if (rate < RATE_SHARE_MIN * usual('ops')) {
      return note(`${formatMeasured(rate, 'ops/s')} ops/s`, formatMeasured(usual('ops'), 'ops/s'))
    }

    const mean = valueIn(target, 'mean') ?? 0
    const takesLonger = isFixedRate && mean > LATENCY_FACTOR_MAX * usual('mean')
    return takesLonger ? note(`a mean of ${formatMeasured(mean, 'us')}`, formatMeasured(usual('mean'), 'us')) : []
  })
}

/**
 * Returns a note if the rates of the targets add up to clearly more than `total`, ops/s. That happens with --once: a fast target ends
 * early, and its rate only counts its own time.
 */
export function noteOnEnds(targets: readonly Share[], total: number): TonedText[] {
  const addsUp = sum(targets, (one) => valueIn(one, 'ops') ?? 0) <= SUM_FACTOR_MAX * total
  return addsUp
    ? []
    : [{ text: 'the targets ended at different times; the total is all work in the time of the slowest' }]
}
