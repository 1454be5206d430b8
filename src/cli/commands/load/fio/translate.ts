/**
 * Translates a fio job into a line of `paceline load`. Each function below handles one side of the load, and returns its words of the line,
 * with notes on where the two loads still differ.
 *
 * `job` has fio's options: `last` tells whether one was given, `typed` quotes it for a message, and `wrong` makes an error about it.
 * `noLineFor` makes the error for a job that no line can express. Pure.
 */

import { formatCount } from '../../../../shared/format.ts'
import { sum } from '../../../../shared/numbers.ts'
import { durationText, shortSizeText } from '../../../../shared/quantities.ts'
import { fileLanesLimit } from '../../../../work/lanes/file-lanes-limit.ts'
import { blockSizeText, bytesIn } from '../../../arguments/block-sizes.ts'
import { USUAL_DURATION_MS } from '../load-keys.ts'
import { meanBytesOf } from './block-sizes.ts'
import { type FioJob, LONG_UNIT, noLineFor } from './job.ts'
import { hasOwnBlocks, layoutOf } from './layout.ts'
import { newFilesOf, notesOnRace, writesNewFiles } from './new-files.ts'
import { BATCHES, TUNINGS } from './options.ts'
import type { FioPlace } from './place.ts'
import { REPEAT_MAX, type Requests, requestsOf, type Translated } from './requests.ts'

/** The C library performs the requests of posixaio on one file one after another. */
const BLOCKING_ENGINES = ['sync', 'psync', 'vsync', 'pvsync', 'pvsync2', 'posixaio']
const QUEUEING_ENGINES = ['libaio', 'aio', 'io_uring', 'windowsaio', 'solarisaio']
const SECTOR_BYTES = 512
/** From this size on, the direct I/O of our jobs uses huge pages. */
const LARGE_BLOCK_BYTES = 64 * 1024
const NOTHING: Translated = { words: [], notes: [] }

/** Returns the words that follow "paceline load", and the notes. Throws PacelineError USAGE. */
export function translateJob(job: FioJob, place: FioPlace): Translated {
  const requests = requestsOf(job)
  const parts = [
    targetOf(place, requests),
    phaseOf(job, requests),
    layoutOf(job, place, requests),
    blocksOf(job, place, requests),
    queueOf(job, place, requests),
    endOf(job, place, requests),
    rateOf(job, place, requests),
    syncOf(job, requests),
    newFilesOf(job, place, requests),
    orderOf(job, place, requests),
    cacheOf(job, place, requests),
    pagesOf(job, place, requests),
    notesOnStart(job),
    tuningsOf(job),
    notesOnTargets(job, place),
    notesOnUnits(job),
    notesOnRace(job, place),
  ]
  return { words: parts.flatMap(({ words }) => words), notes: parts.flatMap(({ notes }) => notes) }
}

function targetOf({ kind, targets }: FioPlace, { isDirect }: Requests): Translated {
  if (isDirect) return { words: targets, notes: [] }
  if (kind === 'files') return { words: targets.map((target) => `file://${target}`), notes: [] }
  return {
    words: targets,
    notes: ['Without --direct=1, fio uses the page cache. On a device, we only use direct I/O.'],
  }
}

function notesOnTargets(job: FioJob, { targets, jobs, spread }: FioPlace): Translated {
  if (spread > 1) {
    const note = `Each job of fio takes turns among the ${spread} targets, so a slow one holds the others back. Here each has its own jobs.`
    return { words: [], notes: [note] }
  }

  const isUneven = job.sections().length === 1 && jobs * targets.length !== job.count('numjobs')
  const note = `fio gives some directories fewer of its ${job.typed('numjobs')}. Here each gets ${jobs}.`
  return { words: [], notes: isUneven ? [note] : [] }
}

function notesOnUnits(job: FioJob): Translated {
  const misread = ['runtime', 'ramp_time'].filter((name) => LONG_UNIT.test(job.text(name) ?? ''))
  const noteOn = (name: string): string =>
    `fio doesn't know the unit in ${job.typed(name)}, and takes it for microseconds. Write s or m for fio.`
  return { words: [], notes: misread.map(noteOn) }
}

function phaseOf(job: FioJob, requests: Requests): Translated {
  const { shares, isRandom, blockSize } = requests
  const ops = shares.map(({ direction }) => (isRandom ? `rand${direction}` : direction))
  if (ops.length === 1) return { words: ops, notes: [] }

  const mixOf = (percents: readonly number[]): string => ops.map((op, at) => `${op}:${percents[at]}`).join(',')
  const rates = ratesOf(job, requests)
  if (rates === null) return { words: [mixOf(shares.map(({ percent }) => percent))], notes: [] }

  // Our shares are those of the operations, so rates in bytes must be converted.
  const iops = rates.map((rate, at) =>
    job.last('rate') ? rate / meanBytesOf(blockSize, shares[at]?.direction ?? 'read') : rate,
  )
  const percents = iops.map((rate) => Math.max(0.001, Number(((100 * rate) / sum(iops)).toFixed(3))))
  const note =
    "fio limits reads and writes separately, so their rates set the shares. If the storage can't keep up, fio's shares differ."
  return { words: [mixOf(percents)], notes: [note] }
}

function blocksOf(job: FioJob, { kind }: FioPlace, requests: Requests): Translated {
  const { blockSize, isDirect, writes } = requests
  const odd = bytesIn([blockSize]).find((bytes) => bytes % SECTOR_BYTES !== 0)
  if ((isDirect || kind === 'device') && odd !== undefined) {
    const why = `${formatCount(odd)} bytes, but direct I/O needs a multiple of ${SECTOR_BYTES}, such as 4k`
    throw job.last('bssplit') ? job.wrong('bssplit', `has a size of ${why}`) : job.wrong('bs', `is ${why}`)
  }

  const zeros = writes && job.isOn('zero_buffers') ? ['--set', 'fill=zero'] : []
  return {
    words: ['--block-size', blockSizeText(blockSize), ...zeros],
    notes: [...notesOnWeights(job, requests), ...(writes ? notesOnContents(job) : [])],
  }
}

function notesOnWeights(job: FioJob, { hasWeights }: Requests): string[] {
  if (!hasWeights) return []

  const aligned = 'fio aligns all requests to its smallest block size. Each of ours is aligned to its own size.'
  const shortened =
    'Without --norandommap, fio shortens a request that would reach a block it has used, so its large requests get rare during a pass. Ours keep their shares.'
  return job.isOn('norandommap') || job.text('random_generator') === 'lfsr' ? [aligned] : [aligned, shortened]
}

/** fio fills its buffers once, and by default changes a few bytes before each write, unless they are zeros. */
function notesOnContents(job: FioJob): string[] {
  const typed = job.typed('scramble_buffers')
  if (job.isOn('refill_buffers')) return []
  if (job.isOn('zero_buffers')) {
    return job.isOn('scramble_buffers')
      ? [`With ${typed}, fio changes a few bytes of each block. Ours are all zeros.`]
      : []
  }
  if (job.number('scramble_buffers') !== 0) return []
  return [`With ${typed}, fio writes the same data again and again, which favors deduplication. Our blocks all differ.`]
}

function queueOf(job: FioJob, place: FioPlace, { isDirect, writes }: Requests): Translated {
  const { kind, sharedFiles, targets } = place
  const engine = job.text('ioengine') ?? 'psync'
  const isBlocking = BLOCKING_ENGINES.includes(engine)
  if (!isBlocking && !QUEUEING_ENGINES.includes(engine)) throw noLineFor(job.typed('ioengine'))

  const { most: lanesMax } = fileLanesLimit(isDirect || kind === 'device')
  // There are four depths: the one that was typed, the one that fio reaches, the one that matches it with whole jobs (`matchingDepth`),
  // and ours, which must also fit into the lanes of an agent.
  const typedDepth = job.count('iodepth')
  const fioDepth = isBlocking || !isDirect ? 1 : typedDepth
  const { jobs, depth: matchingDepth } = queueOfTarget(place.jobs, fioDepth)
  const allJobs = jobs * targets.length
  if (allJobs > lanesMax) throw noLineFor(`more than ${formatCount(lanesMax)} jobs: ${job.typed('numjobs')}`)

  const depth = Math.min(matchingDepth, Math.floor(lanesMax / allJobs))
  const fioInFlight = Math.round(place.jobs * targets.length * fioDepth)
  const notes: string[] = []

  if (fioDepth < typedDepth) notes.push(`The depth is 1 despite ${job.typed('iodepth')}: ${whyNoDepth(engine)}.`)
  if (allJobs * depth !== fioInFlight) {
    const ours =
      depth < matchingDepth
        ? `one agent can have at most ${formatCount(lanesMax)}`
        : `equal shares for the targets give ${formatCount(allJobs * depth)}`
    notes.push(`fio has ${formatCount(fioInFlight)} requests in flight, but ${ours}.`)
  }
  if (isBlocking && isDirect && writes && jobs > 1 && kind === 'files' && sharedFiles > 0) {
    notes.push("On FUSE, fio's blocking writes to one file may wait for each other. Ours overlap, as with libaio.")
  }
  if (depth > 1 && BATCHES.some((name) => (job.number(name) ?? 1) !== 1)) {
    notes.push('fio sends or collects its requests in batches, so its queue may be less full than ours.')
  }
  return { words: ['--jobs', String(jobs), '--depth', String(depth)], notes }
}

/** Returns whole jobs with about the requests of `share` jobs of fio: a third of 4 jobs at depth 24 is 2 jobs at depth 16. */
function queueOfTarget(share: number, depth: number): { jobs: number; depth: number } {
  const inFlight = Math.max(1, Math.round(share * depth))
  let jobs = Math.min(inFlight, Math.ceil(share))
  while (inFlight % jobs !== 0) jobs--
  return { jobs, depth: inFlight / jobs }
}

function whyNoDepth(engine: string): string {
  if (BLOCKING_ENGINES.includes(engine)) return `fio's engine ${engine} performs one request at a time`
  if (engine === 'io_uring')
    return 'our buffered requests block, whereas io_uring may overlap those that miss the cache'
  return 'without --direct=1, each request blocks. So do those of fio, except on a FUSE mount with direct_io'
}

function endOf(job: FioJob, place: FioPlace, requests: Requests): Translated {
  const runtime = job.ms('runtime')
  const ramp = job.ms('ramp_time')
  if (!needsDuration(requests)) return passesOf(job, place, requests)

  const words = ['--duration', durationText(runtime ?? USUAL_DURATION_MS)]
  const notes: string[] = []
  if (ramp !== undefined) words.push('--warmup', durationText(ramp))
  if (!requests.isTimed) notes.push('fio ends when it has moved its size. Our mix runs for the whole duration.')
  if (requests.isTimed && !job.isOn('time_based')) {
    notes.push(`fio ends early if it completes ${job.typed('loops')}. This line runs for the whole duration.`)
  }
  return { words, notes }
}

/** Tells whether our line must run for a time: fio's job does, or it is a mix of operations or sizes, which has no single pass here. */
function needsDuration({ isTimed, reads, writes, hasWeights }: Requests): boolean {
  return isTimed || (reads && writes) || hasWeights
}

/**
 * Matches the order of random requests. By default, fio uses each block once before it repeats any (`coversBlocks`). Our single pass does
 * that too, and a timed line only with `shift=0`.
 */
function orderOf(job: FioJob, place: FioPlace, requests: Requests): Translated {
  const { isRandom, coversBlocks, reads, writes, hasWeights } = requests
  if (!isRandom) return NOTHING
  if (!needsDuration(requests)) {
    const note =
      'With --norandommap, a pass of fio repeats some blocks, and misses about a third. Ours uses each block once.'
    return { words: [], notes: coversBlocks ? [] : [note] }
  }
  if (!coversBlocks) return NOTHING

  // A mix can't have `shift`: its reads and writes, or its sizes, would go through the blocks in the same order.
  if (hasOwnBlocks(job, place) && !(reads && writes) && !hasWeights) return { words: ['--set', 'shift=0'], notes: [] }
  const note = 'fio uses each block once before it repeats any. Our choices are independent, as with --norandommap.'
  return { words: [], notes: [note] }
}

function passesOf(job: FioJob, place: FioPlace, requests: Requests): Translated {
  const runtime = job.ms('runtime')
  const loops = job.count('loops')
  const words = ['--once']
  const notes: string[] = []

  if (runtime !== undefined) words.push('--duration', durationText(runtime))
  if (job.ms('ramp_time') !== undefined)
    notes.push(`A single pass has no warm-up, so ${job.typed('ramp_time')} is left out.`)
  if (loops === 1) return { words, notes }

  words.push('--repeat', String(Math.min(loops, REPEAT_MAX)))
  if (loops > REPEAT_MAX) notes.push(`A line can have ${REPEAT_MAX} passes, fewer than ${job.typed('loops')}.`)
  if (runtime !== undefined) notes.push("fio's runtime limits all loops together, and our duration each of them.")
  if (writesNewFiles(job, place, requests))
    notes.push("fio's loops overwrite the same files. Each of our passes writes new ones.")
  return { words, notes }
}

/** The limit of one job for each of its directions, in the unit of the option. Null if it has none. */
function ratesOf(job: FioJob, { shares }: Requests): number[] | null {
  if (job.last('rate') && job.last('rate_iops')) throw job.wrong('rate', "can't be combined with --rate_iops")

  const name = job.last('rate') ? 'rate' : 'rate_iops'
  const rates = shares.map(({ direction }) => job.numberFor(name, direction) ?? 0)
  if (sum(rates) === 0) return null
  if (rates.includes(0)) throw noLineFor(`a mix that limits only one direction: ${job.typed(name)}`)
  return rates
}

function rateOf(job: FioJob, { jobs }: FioPlace, requests: Requests): Translated {
  const rates = ratesOf(job, requests)
  if (rates === null) return NOTHING

  const total = Math.max(1, Math.round(sum(rates) * jobs))
  const isInBytes = job.last('rate') !== undefined
  const words = ['--io-rate', isInBytes ? `${shortSizeText(total)}/s` : String(total)]

  if (job.text('rate_process') === 'poisson') words.push('--set', 'io_rate.distribution=exponential')
  return { words, notes: ["Our latency counts from when a request was due, and fio's from when it was sent."] }
}

function syncOf(job: FioJob, requests: Requests): Translated {
  if (!requests.writes) return NOTHING

  const mode = job.text('sync') ?? '0'
  if (!['0', 'none', '1', 'sync', 'dsync'].includes(mode)) throw job.wrong('sync', 'must be 0, 1, sync or dsync')
  const opensForSync = mode !== '0' && mode !== 'none'
  if (opensForSync) {
    return {
      words: ['--sync'],
      notes: ['fio opens its files for synchronous writes. We call fdatasync after each write.'],
    }
  }

  const [call] = ['fsync', 'fdatasync'].filter((name) => job.isOn(name))
  if (call === undefined) return lastSyncOf(job, requests)
  if (job.count(call) > 1) throw noLineFor(`a sync after several writes: ${job.typed(call)}`)

  const notes = ['Our latency of a write includes its sync. fio shows the two separately.']
  if (call === 'fsync') notes.push("We call fdatasync, which doesn't wait for the file's times as fsync does.")
  if (job.count('iodepth') > 1)
    notes.push('With a depth, fio queues its syncs as separate requests. Each of ours waits for its write.')
  return { words: ['--sync'], notes }
}

/** `--sync end` syncs each file once in a phase. fio closes its files after each pass, so a timed job may sync them many times. */
function lastSyncOf(job: FioJob, { isTimed }: Requests): Translated {
  if (!job.isOn('end_fsync') && !job.isOn('fsync_on_close')) return NOTHING

  const note = `With ${job.typed('fsync_on_close')}, fio syncs each file after each pass. This line syncs each file only once, at the end, so it may be much faster.`
  return { words: ['--sync', 'end'], notes: job.isOn('fsync_on_close') && isTimed ? [note] : [] }
}

function cacheOf(job: FioJob, { kind }: FioPlace, requests: Requests): Translated {
  const { reads, isDirect, coversBlocks } = requests
  if (isDirect || kind === 'device') return NOTHING

  if (job.number('invalidate') === 0) {
    const note = `Despite ${job.typed('invalidate')}, fio drops the cache of files that it has just created. Ours stay cached.`
    return reads ? { words: ['--set', 'cache=keep'], notes: [note] } : NOTHING
  }
  // Without a map of its random blocks, fio never gets to the end of a pass.
  return needsDuration(requests) && coversBlocks ? { words: ['--set', 'cache=drop_each_pass'], notes: [] } : NOTHING
}

/** fio's buffers have normal pages, so the kernel may split a large block that it would send whole from a huge page. */
function pagesOf(job: FioJob, { kind }: FioPlace, { isDirect, blockBytes }: Requests): Translated {
  const getsHugePages = (isDirect || kind === 'device') && blockBytes >= LARGE_BLOCK_BYTES
  return getsHugePages && !/huge/.test(job.text('mem') ?? '')
    ? { words: ['--set', 'huge_pages=false'], notes: [] }
    : NOTHING
}

function notesOnStart(job: FioJob): Translated {
  const hasSections = job.sections().length > 1
  if (hasSections && job.isOn('stonewall'))
    throw noLineFor(`jobs that run one after another: ${job.typed('stonewall')}`)

  const isSpread = /[-:]/.test(job.text('startdelay') ?? '') && (hasSections || job.count('numjobs') > 1)
  const note = `With ${job.typed('startdelay')}, fio's jobs start at different times. Ours start together.`
  return { words: [], notes: isSpread ? [note] : [] }
}

function tuningsOf(job: FioJob): Translated {
  const given = TUNINGS.filter((name) => job.last(name) !== undefined).map((name) => job.typed(name))
  const note = `Paceline has no equivalent of ${given.join(', ')}, so this line runs without ${given.length > 1 ? 'them' : 'it'}.`
  return { words: [], notes: given.length === 0 ? [] : [note] }
}
