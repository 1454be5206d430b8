/** What checkpoints, trainings and KV caches found, as text for the terminal and the page. Pure. */

import type { PlanStage } from '../plan/mod.ts'
import { medianOf, type StageSummary } from '../results/mod.ts'
import { formatGibibytes, formatNanoseconds, formatRate, formatShare, plural } from '../shared/format.ts'
import type { Finding } from './types.ts'

type Run = StageSummary & { readonly value: string }
type Found = Pick<Finding, 'result' | 'isBad' | 'table'>

/** One for each stage as the plan names it. `planned`: all stages of the plan, in order. */
export function findingsOf(
  stages: readonly StageSummary[],
  planned: readonly Partial<Pick<PlanStage, 'step'>>[],
): Finding[] {
  const stepOf = ({ sequence }: StageSummary) => planned[sequence - 1]?.step
  return [...Map.groupBy(stages, (stage) => stepOf(stage)?.curve ?? stage)].flatMap(([key, own]) => {
    const runs = own.map((stage) => ({ ...stage, value: stepOf(stage)?.value ?? '1' }))
    const found = ofCheckpoints(runs) ?? ofTraining(runs, 'setting' in key ? key.setting : '') ?? ofKvCache(own[0])
    return found === null ? [] : { name: key.name, sequences: own.map(({ sequence }) => sequence), ...found }
  })
}

const time = (seconds: number): string => formatNanoseconds(seconds * 1e9)
const speed = (gibPerSecond: number): string => gibPerSecond.toFixed(gibPerSecond < 0.1 ? 3 : 2)

function ofCheckpoints(runs: readonly Run[]): Found | null {
  const all = runs.flatMap(({ value, checkpoint }) => (checkpoint === undefined ? [] : { value, ...checkpoint }))
  if (all.length === 0) return null
  const whole = all.filter(({ isComplete }) => isComplete)
  const sentences = whole.slice(0, 1).map(({ op, bytes, ranks }) => {
    const seconds = medianOf(whole.map((one) => one.seconds))
    const what = `${formatGibibytes(bytes)} ${op === 'put' ? 'saved' : 'read'} by ${plural(ranks, 'rank')}`
    const median = whole.length > 1 ? ` (median of ${whole.length})` : ''
    return `${what}: ${time(seconds)} per checkpoint${median}, ${speed(bytes / 2 ** 30 / seconds)} GiB/s`
  })
  const isBad = whole.length < all.length
  if (isBad) sentences.push(`${all.length - whole.length} of ${plural(all.length, 'checkpoint')} incomplete`)
  const rows = all.map(({ value, seconds, gibPerSecond, slowest, parts, ranks, isComplete }) => [
    value,
    time(seconds),
    speed(gibPerSecond),
    slowest === null ? '-' : `rank ${slowest.rank} on ${slowest.agent}`,
    isComplete ? String(parts) : `${parts} of ${ranks}, incomplete`,
  ])
  return {
    result: sentences.join('. '),
    isBad,
    table: [['checkpoint', 'time', 'GiB/s', 'slowest rank', 'parts'], ...rows],
  }
}

/** `setting`: what differs between the runs. */
function ofTraining(runs: readonly Run[], setting: string): Found | null {
  const all = runs.flatMap((run) => (run.accelerators === undefined ? [] : { ...run, ...run.accelerators }))
  const known = all.flatMap((run) => (run.busy === null ? [] : { ...run, busy: run.busy }))
  const [worst] = known.toSorted((a, b) => a.busy - b.busy)
  if (worst === undefined) return null
  const rows = all.map(({ name, count, busy, isFed, ops: [get] }) => [
    name,
    String(count),
    busy === null ? '-' : busyShare(busy),
    busy === null ? '-' : isFed ? 'yes' : 'no',
    formatRate(get?.opsPerSecond ?? 0),
    formatRate(get?.mibPerSecond ?? 0),
    formatNanoseconds(1000 * (get?.p99Us ?? 0)),
    String(get?.errors ?? 0),
  ])
  const table =
    setting === '' ? [] : [['stage', 'accelerators', 'busy', 'enough', 'samples/s', 'MiB/s', 'p99', 'errors'], ...rows]
  const busyOf = ({ busy, needed }: typeof worst): string =>
    `accelerators busy ${busyShare(busy)} (needed: ${formatShare(needed)})`
  const starved = Math.min(...known.filter(({ isFed }) => !isFed).map(({ count }) => count))
  const hasLimit = Number.isFinite(starved)
  if (setting !== 'accelerators') {
    const where = known.length > 1 ? ` in the slowest of ${known.length} stages` : ''
    const failed = known.some(({ failures }) => failures.length > 0) ? ', but reads failed' : ''
    return { result: busyOf(worst) + where + failed, isBad: hasLimit, table }
  }
  const [most] = known.filter(({ count }) => count < starved).sort((a, b) => b.count - a.count || a.busy - b.busy)
  if (most === undefined)
    return { result: `the storage can't feed ${plural(starved, 'accelerator')}`, isBad: true, table }
  const more = hasLimit ? `but not ${starved}` : 'and maybe more'
  return {
    result: `the storage feeds ${plural(most.count, 'accelerator')}, ${more}: ${busyOf(most)}`,
    isBad: false,
    table,
  }
}

/** Rounded down, so that 89.99 % doesn't look like enough. */
function busyShare(share: number): string {
  return formatShare(Math.floor(share * 1000 + 1e-6) / 1000)
}

function ofKvCache(stage: StageSummary | undefined): Found | null {
  if (stage?.kvCache === undefined) return null
  const { requests, blocks, hitShare, memoryHitShare, storageHitShare, prefixes } = stage.kvCache
  const [all, memory, storage] = [hitShare, memoryHitShare, storageHitShare].map(
    (share) => `${(100 * share).toFixed(1)} %`,
  )
  const hits =
    memoryHitShare === 0
      ? `${all} hits, none of them in memory`
      : `${memory} hits in memory, ${storage} from the storage, ${all} in all`
  const sentences = [`${plural(requests, 'request')}, ${plural(blocks, 'block')}: ${hits}`]
  if (prefixes.count > 0) {
    const mean = formatGibibytes((stage.ops.find(({ op }) => op === 'get')?.bytes ?? 0) / prefixes.count)
    sentences.push(
      `Time to load a prefix (${mean} on average): p50 ${time(prefixes.p50Us / 1e6)}, p99 ${time(prefixes.p99Us / 1e6)}`,
    )
  }
  return { result: sentences.join('. '), isBad: false, table: [] }
}
