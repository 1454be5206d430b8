/**
 * Writes the description of a load (load.ts) into the memory that the C module reads (native/load.h).
 *
 * That memory has records and tables, which point to each other by their offsets in bytes; 0 stands for none. Fields that end in `At` hold
 * such offsets. A private method that returns `Values` gives the fields of a record, and one that returns a number writes something and
 * gives its offset. All fields of records have 8 bytes.
 */

import { sum } from '../../../shared/numbers.ts'
import { supports } from '../../../shared/schemes.ts'
import { asFolder, endpointIndex, parseUri } from '../../../shared/uri.ts'
import { formOf } from '../../../work/contents/form.ts'
import { UNKNOWN_VARIANT } from '../../../work/contents/variants.ts'
import type { WrittenBlocks } from '../../../work/inventory/blocks/block-runs.ts'
import type { JobPosition } from '../../../work/lanes/job-positions.ts'
import { hasJobs, isWorkload } from '../../../work/lanes/lane-plan.ts'
import { flatLayout, laneTag, renameTag, stageTag } from '../../../work/objects/collections.ts'
import { DRAWN_SIZES, drawnSize, sizeSeedOf } from '../../../work/objects/put-sizes.ts'
import { choicesOf, rangesOf } from '../../../work/objects/sizes.ts'
import type { Skew } from '../../../work/objects/skew.ts'
import { patienceOf } from '../../../work/progress.ts'
import type { SizeDistribution, SizeSpec } from '../../../work/types.ts'
import { flagsOf, kindOf } from '../../stores/file.ts'
import { encodeName } from '../../system/names.ts'
import { FLAG, UPPER_HALF } from '../../system/queue-layout.ts'
import { Schedule } from '../../system/schedule.ts'
import type { Allowance } from '../counters/allowances.ts'
import type { Job, LaneAssignment } from '../jobs.ts'
import { basesOf, itemsOf, type LoadEntry, type LoadPart, type Naming, regionOf, sharedCursorOf } from './load.ts'
import { ARRIVALS, CACHE_LINE, LAYOUT, LoadWriter, NAMINGS, ORDERS, offsetOf, type Values } from './load-layout.ts'
import { laneSeed } from './parts.ts'
import { rewritesOf } from './rewrites.ts'

/** Sizes that differ are passed as a table. With more objects than this, JavaScript chooses the operations. */
const SIZES_MAX = 20_000_000
/** The C module has one bit for each form. */
const FORMS_MAX = 64

/** Lanes in C take whole weights, so fractions are multiplied by this. */
const WEIGHT_SCALE = 2 ** 20

const NOT_PERFORMED: Values<'Progress'> = {}

/** Tells whether the load is small enough to pass to the C module: no collection with differing sizes has more than SIZES_MAX objects. */
export function fitsInMemory(entries: readonly LoadEntry[]): boolean {
  return entries
    .flatMap(({ parts }) => parts)
    .every(
      ({ naming }) =>
        naming.kind !== 'numbered' || naming.collection.size.kind === 'fixed' || naming.collection.count <= SIZES_MAX,
    )
}

/** Writes a load into the memory that the C module reads, and reads the lanes' cursors and progress back from there. */
export class LoadMemory {
  readonly entries: readonly LoadEntry[]
  /** Of all entries, as the C module numbers them. */
  readonly parts: readonly LoadPart[]
  /** Folder URIs whose operations are counted separately. The C module counts the others after them. */
  readonly endpoints: readonly string[]
  readonly #job: Job
  readonly #writer = new LoadWriter()
  readonly #entriesAt: number
  readonly #partsAt: number
  /** By lane. */
  readonly #progressAt: readonly number[]
  /** Where the C module has each schedule. */
  readonly #schedules: { readonly at: number; readonly copy: Schedule }[] = []
  readonly #allowancesAt = new Map<Allowance, number>()
  /** Where the entries with piles have their counts. */
  readonly #pileCountsAt = new Map<LoadEntry, number>()
  /** Where the shared cursors of stretches are, by their entry and number. */
  readonly #cursorsAt = new Map<string, number>()
  /** Where the last job has its open files. */
  #jobFilesAt = 0
  readonly #words: BigInt64Array

  /** `allocate`: returns empty memory that the lanes will read. */
  constructor(job: Job, entries: readonly LoadEntry[], allocate: (bytes: number) => ArrayBuffer) {
    const { work, containment, assignments } = job
    const workload = isWorkload(work) ? work : null
    this.#job = job
    this.entries = entries
    this.parts = entries.flatMap(({ parts }) => parts)
    this.endpoints = workload?.endpoints?.map(asFolder) ?? []
    const writer = this.#writer
    this.#entriesAt = writer.records(
      'Entry',
      entries.map((entry) => this.#entry(entry)),
    )
    this.#progressAt = assignments.map((assignment) => this.#progress(assignment))
    this.#partsAt = writer.records(
      'Part',
      this.parts.map((part) => this.#part(part)),
    )
    const roots = containment.allow.filter((uri) => uri.startsWith('file://')).map((uri) => uri.slice('file://'.length))
    const memory = writer.finish(allocate, {
      owners: 1,
      entries: this.#entriesAt,
      entry_count: entries.length,
      parts: this.#partsAt,
      assignments: writer.records(
        'LaneAssignment',
        assignments.map((assignment) => this.#assignment(assignment)),
      ),
      lanes: assignments.length,
      allowed: this.#texts(roots),
      allowed_count: roots.length,
      endpoints: this.endpoints.length + 1,
      tells_all: Number(job.opLog !== null),
      held_folders: job.kept.laneFolders,
      slow_ms: workload ? patienceOf(workload).silenceMs : Number.POSITIVE_INFINITY,
    })
    this.#words = new BigInt64Array(memory)
  }

  /** Shows other threads how far the lanes are in their schedules. `atMs`: now, after the start of the stage. */
  copySchedules(atMs: number): void {
    for (const { at, copy } of this.#schedules) {
      copy.copyFrom(
        this.#read(at + offsetOf('Schedule', 'ticks')),
        this.#read(at + offsetOf('Schedule', 'drawn')),
        atMs,
      )
    }
  }

  /** Shows other threads how many operations count against the stage's limit. */
  copyAllowances(): void {
    for (const [{ taken }, at] of this.#allowancesAt) {
      Atomics.store(taken, 0, BigInt(this.#read(at + offsetOf('Allowance', 'taken'))))
    }
  }

  /** Items that the lanes have taken from an entry's cursor. */
  cursorOf(entry: number): number {
    return this.#read(this.#entriesAt + 8 * entry * LAYOUT.Entry.length + offsetOf('Entry', 'cursor'))
  }

  /** Returns the C module's counts for the piles of an entry: see `pileCounts` in piles.ts. Null if the entry has no piles. */
  pileCountsOf(entry: LoadEntry): Int32Array | null {
    const at = this.#pileCountsAt.get(entry)
    return at === undefined ? null : new Int32Array(this.#words.buffer, at, this.#job.lanes)
  }

  /** Returns one field of a lane's progress, with a value for each entry. Call it only after the lane's load has ended. */
  progressOf(lane: number, field: 'made' | 'removed' | 'ran_out'): number[] {
    const at = (this.#progressAt[lane] ?? 0) + offsetOf('Progress', field)
    return this.entries.map((_, entry) => this.#read(at + 8 * entry * LAYOUT.Progress.length))
  }

  /** The objects of one of `parts` that the lanes of a prepare have kept since the last call. */
  takeKept(part: number): number {
    const at = this.#partsAt + 8 * part * LAYOUT.Part.length + offsetOf('Part', 'kept')
    return Number(Atomics.exchange(this.#words, at / 8, 0n))
  }

  #read(at: number): number {
    return Number(this.#words[at / 8])
  }

  #text(text: string): number {
    return this.#writer.table(Buffer.concat([encodeName(text), Buffer.of(0)]))
  }

  #texts(texts: readonly string[]): number {
    return this.#writer.integers(texts.map((text) => this.#text(text)))
  }

  #entry(entry: LoadEntry): Values<'Entry'> {
    const { spec, parts, makers, step, block, batch, shuffle, limit, op } = entry
    const callBytes = spec?.callBytes ?? 0
    const options = { verifies: entry.verifies, keeps: entry.keepsExisting, syncs: spec?.syncs ?? false, callBytes }
    if (parts.some(({ hasPiles }) => hasPiles)) {
      this.#pileCountsAt.set(entry, this.#writer.table(new Int32Array(this.#job.lanes)))
    }

    return {
      kind: kindOf(step, block),
      flags: flagsOf(options) | this.#adviceFor(entry),
      call_bytes: callBytes,
      order: ORDERS.indexOf(entry.order),
      skew: entry.skew === null ? 0 : this.#skew(entry.skew),
      is_epoch: Number(entry.isEpoch),
      pile_counts: this.#pileCountsAt.get(entry) ?? 0,
      first_part: parts[0] === undefined ? 0 : this.parts.indexOf(parts[0]),
      part_count: parts.length,
      items: itemsOf(entry),
      ...{ op: spec === null ? -1 : op, batch, shuffle, limit, block },
      own: this.#writer.integers(makers),
      own_count: makers.length,
      ...this.#putSizes(spec?.size ?? null),
      tag: this.#text(renameTag(this.#job.context)),
    }
  }

  /** A job tells the page cache its pattern, and which pages to drop, as fio does. */
  #adviceFor({ spec }: LoadEntry): number {
    const { work } = this.#job
    if (!hasJobs(work)) return 0

    const drops = isWorkload(work) && work.dropsEachPass === true ? FLAG.DROPS : 0
    if (spec?.order === 'interleaved') return drops
    return drops | (spec?.order === 'sequential' ? FLAG.IN_ORDER : FLAG.AT_RANDOM)
  }

  #skew(skew: Skew): number {
    const values = {
      count: skew.count,
      stride: skew.stride,
      hot_ranks: skew.hotRanks,
      hot_share: skew.hotShare,
      exponent: skew.exponent,
      low_area: skew.lowArea,
      high_area: skew.highArea,
      sure_distance: skew.sureDistance,
    }
    return this.#writer.records('Skew', [values])
  }

  #putSizes(size: SizeSpec | null): Values<'Entry'> {
    if (size === null) return {}

    const choices = choicesOf(size).map((choice) => ({ share: choice.share, ...this.#distribution(choice.size) }))
    return { size_choices: this.#writer.records('SizeChoice', choices), size_choice_count: choices.length }
  }

  #distribution(size: SizeDistribution): Values<'SizeChoice'> {
    if (size.kind === 'fixed') return { least: size.bytes, most: size.bytes }
    if (size.kind === 'uniform') return { least: size.min, most: size.max }

    const sizes = Float64Array.from({ length: DRAWN_SIZES }, (_, index) => drawnSize(size, index))
    return { sizes: this.#writer.table(sizes), size_count: DRAWN_SIZES }
  }

  #part(part: LoadPart): Values<'Part'> {
    const { naming, items, first, step, count, low, end, run, foreign, shuffle, all, blocks, numbers } = part
    const writer = this.#writer
    const forms = part.forms.slice(0, FORMS_MAX).map(formOf)
    const bases = basesOf(naming).map((uri, at) => this.#base(uri, prefixOf(naming, at, this.#job)))
    const region = regionOf(naming)
    const sizeRanges = rangesOf(part.possibleSizes ?? [])
    const isExact = part.variant !== UNKNOWN_VARIANT
    return {
      naming: NAMINGS.indexOf(naming.kind),
      bases: writer.records('Base', bases),
      base_count: bases.length,
      size: -1,
      ...this.#names(naming),
      size_ranges: writer.integers(sizeRanges.flat()),
      size_range_count: sizeRanges.length,
      forms: writer.integers(forms.map(({ copies, filled }) => copies + filled * 2 ** UPPER_HALF)),
      form_count: forms.length,
      flags: sparseFlagsOf(part) | (region === null ? 0 : FLAG.DEVICE) | (isExact ? FLAG.EXACT : 0),
      variant: isExact ? part.variant : 0,
      origin: region?.offset ?? 0,
      key: region?.key ?? 0,
      ...{ items, first, step, count, low, end, run, foreign, shuffle, all, blocks },
      has_piles: Number(part.hasPiles),
      starts: writer.table(part.starts),
      ...(part.written && this.#runs(part.written)),
      number_first: numbers?.first ?? 0,
      number_step: numbers?.step ?? 1,
      pages: numbers?.table?.stored.length ?? 0,
      page_before: writer.table(numbers?.table?.before ?? null),
      page_stored: writer.table(numbers?.table?.stored ?? null),
      page_words: writer.table(numbers?.table?.words ?? null),
    }
  }

  #runs({ runs, starts, share }: WrittenBlocks): Values<'Part'> {
    return {
      starts: this.#writer.table(starts),
      runs: this.#writer.table(runs),
      run_count: starts.length,
      run_first: share.first,
      run_step: share.step,
    }
  }

  #base(uri: string, prefix: string): Values<'Base'> {
    const base = asFolder(uri)
    const { scheme, path } = parseUri(base)
    const endpoint = endpointIndex(base, this.endpoints)
    return {
      path: scheme === 'null' ? 0 : this.#text(asFolder(path)),
      uri: this.#text(base),
      prefix: this.#text(prefix),
      flags: supports(base, 'direct') ? FLAG.DIRECT : 0,
      endpoint: endpoint < 0 ? this.endpoints.length : endpoint,
    }
  }

  #names(naming: Naming): Values<'Part'> {
    const writer = this.#writer
    if (naming.kind === 'folders') return {}
    if (naming.kind === 'listed') {
      const { text, offsets, baseOf, sizes = null } = naming.listing
      const tables = { text: writer.table(text), offsets: writer.table(offsets), base_of: writer.table(baseOf) }
      return { ...tables, sizes: writer.table(sizes) }
    }
    const layout = naming.kind === 'new' ? flatLayout('', '', 0, naming.shards) : naming.collection.layout
    const names = {
      suffix: this.#text(layout.suffix),
      digits: layout.digits,
      padding: layout.padding.charCodeAt(0),
      per_folder: layout.perFolder,
      width: layout.width,
      depth: layout.depth,
      top_level: layout.topLevel,
      folder_count: layout.folders,
      dirs: this.#texts(layout.folderNames()),
    }
    if (naming.kind === 'new') return { ...names, maker: naming.maker, has_lane_folders: Number(naming.hasLaneFolders) }
    const { collection, isSized } = naming
    if (!isSized) return names
    if (collection.size.kind === 'fixed') return { ...names, size: collection.size.bytes }
    const sizes = new Float64Array(collection.count).map((_, number) => collection.sizeOf(number))
    return { ...names, sizes: writer.table(sizes) }
  }

  /** Writes a lane's state for each entry: its weight, its share of the items, and room for how far it has come. */
  #progress(assignment: LaneAssignment): number {
    const { ops, peers, inJob } = assignment
    const all = this.entries.map((entry, position): Values<'Progress'> => {
      if (entry.spec !== null && !ops.includes(position)) return NOT_PERFORMED

      const { context } = this.#job
      const laneNumber = assignment.index * this.entries.length + position
      return {
        weight: entry.spec?.weight ?? 1,
        pile: peers.index,
        piles: peers.count,
        ...entry.stretchOf(inJob.index, inJob.count),
        cursor: this.#cursor(position, sharedCursorOf(entry, inJob)),
        ...rewritesOf(entry, this.#job, assignment),
        size_seed: entry.spec?.size == null ? 0 : sizeSeedOf(context, laneTag(context, laneNumber)),
      }
    })
    const scale = all.every(({ weight = 0 }) => Number.isInteger(weight)) ? 1 : WEIGHT_SCALE
    const scaled = scale === 1 ? all : all.map((one) => ({ ...one, weight: Math.ceil((one.weight ?? 0) * scale) }))
    return this.#writer.records('Progress', scaled)
  }

  /** Writes the cursor with this number for the entry at `position`, unless another lane has done so. It has a cache line to itself. */
  #cursor(position: number, number: number | null): number {
    if (number === null) return 0

    const key = `${position} ${number}`
    return this.#cursorsAt.getOrInsertComputed(key, () => this.#writer.table(new ArrayBuffer(CACHE_LINE), CACHE_LINE))
  }

  /** Writes the empty hash table of a job's open files: its record, and right behind that its buckets. */
  #jobFiles({ depth }: JobPosition): number {
    const { kept, lanes } = this.#job
    const keptMax = Math.ceil((kept.filesOfJobs * depth) / lanes)
    const files = sum(this.parts, ({ count }) => count)
    const buckets = 2 ** Math.ceil(Math.log2(Math.min(keptMax, files) + 1))

    const at = this.#writer.records('JobFiles', [{ kept_max: keptMax, buckets }])
    this.#writer.table(new BigInt64Array(buckets))
    return at
  }

  #allowance(allowance: Allowance): number {
    return this.#allowancesAt.getOrInsertComputed(allowance, () =>
      this.#writer.records('Allowance', [{ most: allowance.most }]),
    )
  }

  /**
   * Call it for the lanes in their order. The first lane of a lane group writes the group's schedule, and the first lane of a job writes
   * the table of its files. The lanes that follow point to the ones written last.
   */
  #assignment({ index, schedule, allowance, peers, inJob }: LaneAssignment): Values<'LaneAssignment'> {
    if (hasJobs(this.#job.work) && inJob.lane === 0) this.#jobFilesAt = this.#jobFiles(inJob)
    if (schedule !== undefined && peers.index === 0) {
      const { perSecond, firstMs, arrivals, seed, meanBytes: guess = 0 } = schedule
      const values = { per_second: perSecond, first_ms: firstMs, arrivals: ARRIVALS.indexOf(arrivals), seed, guess }
      this.#schedules.push({ at: this.#writer.records('Schedule', [values]), copy: new Schedule(schedule) })
    }
    return {
      schedule: schedule === undefined ? 0 : (this.#schedules.at(-1)?.at ?? 0),
      seed: laneSeed(this.#job.context, index),
      progress: this.#progressAt[index] ?? 0,
      job_files: this.#jobFilesAt,
      allowance: allowance === undefined ? 0 : this.#allowance(allowance),
    }
  }
}

function sparseFlagsOf({ isSparse, naming }: LoadPart): number {
  if (!isSparse) return 0
  return FLAG.SPARSE | (naming.kind === 'numbered' && naming.collection.isReserved ? FLAG.RESERVE : 0)
}

function prefixOf(naming: Naming, base: number, { context }: Job): string {
  if (naming.kind === 'numbered') return naming.collection.layout.prefix
  return naming.kind === 'new' ? (naming.places[base]?.prefix ?? '') + stageTag(context) : ''
}
