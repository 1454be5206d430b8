/** Finds figures of writes that describe the page cache. A run may want those, so `reached_storage` only judges synced writes. Pure. */

import { type Cause, causeOf, type MetricExpectation, metricOf, type StageSummary } from '../../criteria/mod.ts'
import { fileProtocolOf } from '../../shared/file-systems.ts'
import { transferOf } from '../../work/operations.ts'
import { type CacheEvidence, REACHED_MIN, type WriteMode } from '../../work/results/evidence.ts'
import { mostToDevice } from '../figures/device-shares.ts'

/** Returns a cause if unsynced writes into the page cache may have improved the figure of this limit; null if nothing suggests that. */
export function doubtAboutWrites(iteration: StageSummary, limit: MetricExpectation): Cause | null {
  const toDevice = mostToDevice(iteration)
  const writers = iteration.agents.filter(({ ops }) => ops.some(({ op, bytes }) => isWrite(op) && bytes > 0))
  const evidence = writers.flatMap(({ reach }) => reach ?? [])
  const syncs = evidence.filter((one) => !isFlushedOnClose(one, iteration)).flatMap(syncsOfBufferedWrites)

  // Counters can't clear this: in a short stage, the disk may still be receiving what the prepare wrote.
  if (syncs.includes('never')) return causeOf('WRITES_NOT_SYNCED', {})

  // A load may overwrite 1 MiB a thousand times before its sync. Format 3 has only the counters.
  const mayBeMerged = syncs.includes('later') || evidence.length < writers.length
  if (mayBeMerged && toDevice !== null && toDevice < REACHED_MIN) {
    return causeOf('WRITES_STAYED_IN_CACHE', { percent: Math.round(100 * toDevice) })
  }

  // The time of the stage includes a later sync, so its rates are true.
  if (syncs.includes('later') && isLatencyOfWritesAlone(limit, iteration)) return causeOf('LATENCY_WITHOUT_SYNC', {})

  return null
}

function isWrite(op: string): boolean {
  return transferOf(op) === 'put'
}

function syncsOfBufferedWrites({ on, writes, syncs }: CacheEvidence): WriteMode['sync'][] {
  if (on !== 'files') return []
  if (writes !== undefined) return writes.filter(({ isDirect }) => !isDirect).map(({ sync }) => sync)

  // Formats 4 and 5 have one value for the whole load.
  return [({ each: 'each', some: 'later', none: 'never' } as const)[syncs]]
}

/** The latency of a put includes its close, at which NFS and SMB send its data. A write of a block leaves its file open. */
function isFlushedOnClose({ fileSystems }: CacheEvidence, iteration: StageSummary): boolean {
  const toDevice = mostToDevice(iteration)
  const isOnServer = fileSystems.length > 0 && fileSystems.every((name) => fileProtocolOf(name) !== null)
  const closesEachFile = iteration.ops.every(({ op }) => op === 'put' || !isWrite(op))
  return isOnServer && closesEachFile && toDevice !== null && toDevice >= REACHED_MIN
}

/** If syncs have figures of their own, a limit for all operations applies to them too. */
function isLatencyOfWritesAlone({ metric, op, entry }: MetricExpectation, iteration: StageSummary): boolean {
  if (metricOf(metric)?.unit !== 'us') return false

  const { ops } = iteration.jobs.find(({ name }) => name === entry) ?? iteration
  const limited = op === null ? ops.map((one) => one.op) : [op]
  return limited.some(isWrite) && !limited.includes('sync')
}
