/** Integrity stages overwrite objects with rising versions, read them between agents, and audit them at the end. */

import { loadFrom } from '../../../criteria/mod.ts'
import { formatBytes, formatCount, plural } from '../../../shared/format.ts'
import { shortSizeText } from '../../../shared/quantities.ts'
import { devicePath, withoutDeviceSlash } from '../../../shared/system/paths.ts'
import { isRemote } from '../../../shared/uri.ts'
import { INTEGRITY_LANES_MAX, type IntegrityWork } from '../../../work/kinds/integrity/data.ts'
import { integrityFolder } from '../../../work/kinds/integrity/folder.ts'
import { hotLanes } from '../../../work/kinds/integrity/ledger.ts'
import { contentThreads, SECTOR_BYTES } from '../../../work/kinds/integrity/sector.ts'
import { isFixedRate, opsPerSecondAt } from '../../../work/rates.ts'
import { checkUploads, requestKeys } from '../../language/object-storage.ts'
import { ioRate } from '../../language/schema-storage.ts'
import { count, duration, flag, size } from '../../language/schema-values.ts'
import { depthsOfUploads } from '../execute/depths.ts'
import { expectOf, length, repeat, turns } from '../keys.ts'
import { type Reading, type Scene, type StagePart, stageKind, type Written } from '../kind.ts'
import { slowSeconds } from '../slow-storage.ts'
import { isStored, opIn, storeOf, urisOf } from '../work.ts'

const objectsMax = 100_000
const sizeMax = 64 * 2 ** 20
/** Direct writes need whole blocks, and no device has larger ones. */
const directBytes = 4096
const patienceMs = 120_000
/** Both iterations end by their own rules. `timeout_secs` limits the audit, which then still reports. */
const noLimitMs = 365 * 24 * 3600_000
/** Bytes, measured and rounded up. A lane on files has a thread. Each agent has the ledgers of all, with hot and cold objects. */
const memory = { garbage: 96 * 2 ** 20, thread: 40 * 2 ** 20, request: 1.5 * 2 ** 20, ledgerEntry: 400 }
/** A lane holds its object several times: as it is written, read and expected, and as garbage. */
const objectCopies = 6

const keys = {
  duration: length.optional().describe('How long to write and read. Default: that of the plan.'),
  objects: count(1, objectsMax)
    .prefault(1000)
    .describe(
      'Number of objects that each agent keeps overwriting. Before the load, each agent also writes an equal number of objects that it never overwrites.',
    ),
  size: size(SECTOR_BYTES)
    .refine((bytes) => bytes % SECTOR_BYTES === 0 && bytes <= sizeMax, 'must be a multiple of 512 bytes, up to 64MiB')
    .prefault('16KiB')
    .describe('Size of each object.'),
  part_size: requestKeys.part_size.describe(
    'Object storage: upload objects in parts of this size. Default: that of the plan.',
  ),
  concurrency: count(2, INTEGRITY_LANES_MAX).prefault(4).describe('Lanes per agent: half of them write, half read.'),
  io_rate: ioRate
    .optional()
    .describe('Rate limit per agent for writes and reads together, evenly spaced. Default: that of the plan.'),
  sync: flag()
    .prefault(true)
    .describe('On files, a write is acknowledged after fsync. With false, it is acknowledged after the write call.'),
  settle: duration()
    .prefault('10s')
    .describe(
      'How long the audit waits for an outdated or missing object. An object that is still outdated or missing after this time counts as lost.',
    ),
  ...turns,
  ...repeat,
  ...expectOf(['read', 'write']),
}

export const integrity = stageKind({
  about:
    "Checks that the storage keeps acknowledged writes through a failure; see failover.md. A final audit reads the objects back. timeout_secs limits the audit. Without that key, the audit gives up if the storage doesn't answer for 120 s.",
  keys,
  completion: 'duration',
  ends: 'after its duration and its audit',
  read(written, at) {
    checkTargets(written, at)
    checkParts(written, at)
    noteFewWriters(written, at)
    const durationMs = written.duration ?? at.plan.durationMs
    // An agent whose storage hangs ends late, and the audit needs its ledger.
    const part = (phase: IntegrityWork['phase']): StagePart<IntegrityWork> => ({
      isUneven: true,
      timeoutMs: () => noLimitMs,
      work: (on) => ({ ...workOf(on, written, at), phase, durationMs: phase === 'load' ? durationMs : 0 }),
    })
    const load = { ...part('load'), isDelayed: true, time: { durationMs, warmupMs: 0 } }
    return {
      promises: ['no_loss', 'no_corruption'],
      metrics: ['lost', 'pause', 'stale', 'ops', 'p99'],
      parts: [load, { ...part('audit'), name: `${at.name}-audit` }],
    }
  },
  memoryBytes({ concurrency, bases, objects, size, store }, agents) {
    const own = bases.every(isRemote) ? memory.request * (store?.partConcurrency ?? 1) : memory.thread
    // The audit has a lane for each endpoint.
    const lanes = Math.max(concurrency, bases.length)
    const threads = bases.some(isRemote) ? contentThreads(size, lanes) * memory.thread : 0
    return memory.garbage + threads + lanes * (own + objectCopies * size) + agents * objects * memory.ledgerEntry
  },
  load: ({ size, concurrency, opsPerSecond, throughput, syncs }) =>
    loadFrom({
      size: shortSizeText(size),
      concurrency,
      io_rate: throughput === undefined ? opsPerSecond : `${throughput.amount}${throughput.unit}`,
      sync: syncs,
    }),
  depths: (work) => (work.phase === 'load' ? depthsOfUploads(work, work.bases, work.size) : []),
  describe({ phase, objects, size, opsPerSecond, patienceMs, limitMs }) {
    const wait =
      limitMs === undefined ? `waits up to ${patienceMs / 1000} s for the storage` : `takes up to ${limitMs / 1000} s`
    if (phase === 'audit') return `reads every object back, on another agent if one reaches it; ${wait}`
    const rate = opsPerSecond === null ? '' : `, ${formatCount(opsPerSecond)} ops/s`
    return `overwrites and reads ${plural(objects, 'object')} of ${formatBytes(size)} per agent${rate}; reads as many cold ones`
  },
  needs: ({ phase, bases }) => (phase === 'audit' ? {} : { folders: bases.map(withoutDeviceSlash) }),
  isUnrepeatable: true,
  leaves: {
    what: 'Objects of the integrity stage',
    places: ({ phase, bases, device }) => (phase === 'load' && device === undefined ? bases : []),
    folder: integrityFolder,
    causes: ['EVIDENCE_KEPT', 'AUDITOR_LOST'],
    isEvidence: true,
  },
  estimate({ objects, size, concurrency, bases, limitMs }, agents) {
    if (limitMs !== undefined) return limitMs / 1000

    // An audit reads the hot and the cold objects through each endpoint, and may read them a second time.
    const ops = 2 * objects * (bases.length + 1)
    return slowSeconds({ ops, bytes: ops * size }, concurrency, agents)
  },
  effects({ iterations, isCleaned }) {
    const all = iterations.flat().filter(({ work }) => work.phase === 'load')
    const loads = all.filter(({ work }) => work.device === undefined)
    const onDevices = new Set(all.flatMap(({ work }) => deviceEffect(work) ?? []))
    const writes = loads.map(({ work, agents }) => {
      return {
        amount: { objects: 2 * agents * work.objects, bytes: 2 * agents * work.objects * work.size },
        places: work.bases,
      }
    })
    const more =
      'An integrity stage overwrites half of its objects again and again, and adds one for each write that fails.'
    const cleanup =
      ' The cleanup deletes them with all their versions, except those that are lost, corrupt, diverged or unchecked.'
    return { writes, sentences: [...(loads.length === 0 ? [] : [more + (isCleaned ? cleanup : '')]), ...onDevices] }
  },
})

function deviceEffect({ bases: [base = ''], device }: IntegrityWork): string | null {
  if (device === undefined) return null
  const { offset, bytes, endMax } = device
  const rest = endMax === undefined ? 'all' : `up to ${formatBytes(endMax - offset)}`
  const amount = bytes === null ? rest : formatBytes(bytes)
  const from = offset === 0 && bytes === null ? '' : ` from byte ${formatCount(offset)} on`
  return `An integrity stage overwrites blocks throughout ${amount} of the raw device ${devicePath(base)}${from}, which destroys its data.`
}

function workOf(
  { plan, place, number, steps }: Scene,
  written: Written<typeof keys>,
  at: Reading,
): Omit<IntegrityWork, 'phase' | 'durationMs'> {
  const rate = written.io_rate ?? plan.settings.rate
  const { part_size: partBytes, repeat: runs = 1 } = written
  // A later fault may destroy the objects of an earlier run or step, so the last audit covers them all.
  const lists = Object.entries(written.steps ?? {})
  const isLast = number === runs && lists.every(([setting, values]) => steps[setting] === values.at(-1))
  const earlierRuns = lists.reduce((product, [, values]) => product * values.length, runs) - 1
  return {
    type: 'integrity',
    ...storeOf(plan),
    ...(partBytes === undefined ? {} : { store: { ...plan.settings.store, partBytes } }),
    ...(devicePath(place.target ?? '') === null
      ? { bases: urisOf([{ ...opIn('', 'put', 0), path: '' }], place) }
      : { bases: [`${place.target}/`], device: plan.region }),
    objects: written.objects,
    size: written.size,
    concurrency: written.concurrency,
    opsPerSecond: isFixedRate(rate) ? opsPerSecondAt(rate, written.size) : null,
    ...(rate.throughput && { throughput: rate.throughput }),
    syncs: written.sync,
    opTimeoutMs: plan.settings.opTimeoutMs,
    patienceMs: at.timeoutMs ?? patienceMs,
    ...(at.timeoutMs === null ? {} : { limitMs: at.timeoutMs }),
    ...(isLast && earlierRuns > 0 ? { earlierRuns } : {}),
    settleMs: written.settle,
  }
}

function checkParts({ part_size, size }: Written<typeof keys>, { source, keys: own }: Reading): void {
  if (part_size === undefined) return
  // It refuses parts that are too small for the service.
  checkUploads(source, { part_size }, own)
  if (part_size >= size) source.refuse([...own, 'part_size'], 'has no effect: make size larger than part_size')
}

function noteFewWriters({ objects, concurrency }: Written<typeof keys>, { source, keys: own }: Reading): void {
  const writers = hotLanes(objects, concurrency)
  if (writers >= Math.ceil(concurrency / 2)) return

  const what = `each writing lane needs its own object, so only ${writers} of the ${concurrency} lanes will write, not half`
  source.notice([...own, 'objects'], `: ${what}`)
}

function checkTargets(written: Written<typeof keys>, { source, plan, name, path, keys: own }: Reading): void {
  const targets = [plan, ...plan.agents].flatMap(({ target, endpoints }) => endpoints ?? target ?? [])
  if (targets.length === 0 || !targets.every(isStored)) {
    source.problem(
      path,
      `: stage "${name}" needs a target that stores data, such as file:///mnt/test/ or s3://bucket/test/`,
    )
  }
  if (written.size % directBytes !== 0 && targets.some((uri) => uri.startsWith('direct:'))) {
    source.problem(
      [...own, 'size'],
      'must be a multiple of 4KiB on direct://, and with a path or a raw device as target. For other sizes, use file://',
    )
  }
}
