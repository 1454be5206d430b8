/**
 * Reads every object that a ledger names through every endpoint. audited.ts says what the reads amount to.
 *
 * An object (`Item`) has a `View` for each endpoint, which is read again and again while it is `open`. One right read closes it as `right`.
 * Damage that no write explains closes it as `corrupt` at once. Any other wrong data must last for `settleMs`, because it may only be
 * stale: then old or missing data is `lost`, and the rest `corrupt`. A view that is still open when the time is up counts as unchecked.
 */

import { describeReason } from '../../../shared/io-errors.ts'
import { Scope } from '../../../shared/system/scope.ts'
import {
  type Audited,
  DAMAGED_MAX,
  type Disk,
  type Finding,
  type Ledger,
  type Wrong,
} from '../../../work/kinds/integrity/data.ts'
import { folderOf } from '../../../work/kinds/integrity/folder.ts'
import { type Acknowledged, recordsOf } from '../../../work/kinds/integrity/ledger.ts'
import { findingOf, type Item, unreadView, type View, verdictOf } from '../../../work/kinds/integrity/load-findings.ts'
import type { LeaveOut } from '../../engine/meters/call-meter.ts'
import type { Clock } from '../../system/clock.ts'
import type { Access, Place } from './access.ts'
import { type AuditResult, type Evidence, resultOf } from './audited.ts'
import { judge, type Returned } from './judge.ts'
import { type Measure, RETRY_MS } from './load-state.ts'
import { isOvertaken } from './overtaken.ts'
import type { Version } from './sectors.ts'

export interface AuditOptions extends Evidence {
  /** The writers to audit. */
  readonly ledgers: readonly Ledger[]
  /** More writers, of earlier runs. There may be thousands, so their objects are read in batches, and right ones are forgotten. */
  readonly earlier?: readonly Ledger[]
  /** Chooses among their objects. `index` counts those of one ledger. Default: all. */
  includes?(ledger: Ledger, object: Acknowledged, index: number): boolean
  /** The folder that contains the folders of the runs, through each endpoint. */
  readonly bases: readonly string[]
  /** Indexes of the bases that never answered during the load. The audit waits for them only for `settleMs`. */
  readonly dead?: readonly number[]
  /** The latest run. If its folder is there, the missing folder of an earlier run is a loss. */
  readonly run?: string
  /** The writer's disk, if this is its host. If that disk is mounted, a missing folder is a loss. */
  diskOf?(ledger: Ledger): Disk | undefined
  /** It needs at least one lane for each base. */
  readonly place: Pick<Place, 'isAtomic' | 'lanes'>
  /** How long an endpoint may give no answer. */
  readonly patienceMs: number
  /** After this time, only objects that were old are read again, until they have had `settleMs`. Default: no limit. */
  readonly limitMs?: number | undefined
  readonly settleMs: number
  readonly clock: Clock
  readonly measure: Measure
  readonly signal: AbortSignal
  /** Called at once. Whether a missing object is lost only shows in `results`. */
  onWrong?(run: string, name: string, finding: Finding): void
  /** Called when the first object is wrong or missing for good. */
  readonly onFirstWrong?: (() => void) | undefined
}

/** Time between two reads of an object that is still old. */
const AGAIN_MS = 200
/** A batch of earlier ledgers ends with the one that passes this many objects. */
const BATCH_OBJECTS = 10_000

/** The reads through one endpoint. */
interface Sweep {
  readonly base: string
  /** The index of `base`, and of its view in each item. */
  readonly via: number
  readonly lanes: readonly Access[]
  readonly patienceMs: number
  /** The objects that it still has to read. */
  open: readonly (readonly [Item, View])[]
  answeredAt: number
  /** A read has failed since `answeredAt`. */
  hasFailed: boolean
}

/** After any other end than `done`, an endpoint gets no more batches. */
type SweepEnd = 'done' | 'out_of_time' | 'stopped'

/** Returns when an endpoint last answered or sent bytes. Bytes don't count while reads fail: such reads could go on for ever. */
function lastSignOf({ answeredAt, hasFailed, lanes }: Sweep): number {
  if (hasFailed) return answeredAt

  return Math.max(answeredAt, ...lanes.map((lane) => lane.movedAt?.() ?? 0))
}

function batchesOf(ledgers: readonly Ledger[]): Ledger[][] {
  let objects = 0
  const batchOf = ({ lanes }: Ledger): number => {
    const before = objects
    for (const { slots, steps } of lanes) objects += Math.min(slots, steps)
    return Math.floor(before / BATCH_OBJECTS)
  }
  return [...Map.groupBy(ledgers, batchOf).values()]
}

export class Audit {
  readonly #options: AuditOptions
  readonly #items = new Map<Ledger, readonly Item[]>()
  /** The first objects that are wrong or missing for good. */
  readonly #wrong = new Set<Item>()
  /** What they amount to. It takes a pass over all objects of a writer, so it is kept until another one is wrong. */
  readonly #soFar = new Map<Ledger, Audited>()
  #limitAt = Number.POSITIVE_INFINITY
  readonly #progress = { batch: 0, batches: 1, views: 0, closed: 0 }

  constructor(options: AuditOptions) {
    this.#options = options
  }

  #itemsOf(ledger: Ledger): readonly Item[] {
    return this.#items.getOrInsertComputed(ledger, () => {
      const { bases, includes = () => true } = this.#options
      const folders = bases.map((base) => base + folderOf(ledger.run))
      const objects = recordsOf(ledger).flatMap((record) => record.objects())
      return objects.flatMap((object, index) =>
        includes(ledger, object, index)
          ? { ledger, object, index, views: folders.map(unreadView), isRightElsewhere: false }
          : [],
      )
    })
  }

  /** The share of the audit that is done, 0..1. */
  get done(): number {
    const { batch, batches, views, closed } = this.#progress
    return (batch + Math.min(1, closed / Math.max(1, views))) / batches
  }

  /** Reads the objects. Ends when all are judged, when the time is up, or at the signal. */
  async run(): Promise<void> {
    const { bases, place, clock, dead = [], patienceMs, settleMs, limitMs = Number.POSITIVE_INFINITY } = this.#options
    this.#limitAt = clock.now() + limitMs
    // Each endpoint has its own lanes, so that one that hangs holds up no other.
    let sweeps = bases.map(
      (base, via): Sweep => ({
        base,
        via,
        lanes: place.lanes.filter((_, lane) => lane % bases.length === via),
        patienceMs: dead.includes(via) ? Math.min(patienceMs, settleMs) : patienceMs,
        open: [],
        answeredAt: 0,
        hasFailed: false,
      }),
    )
    const noted = new Set(this.#options.audits?.flatMap(({ wrong }) => wrong.map(({ name }) => name)))
    // Right objects of earlier runs are forgotten, except for a writer's first one, which shows that its storage was reached.
    const isWorthKeeping = ({ object, views }: Item, at: number): boolean =>
      at === 0 || noted.has(object.name) || views.some(({ state, oldReads }) => state !== 'right' || oldReads > 0)
    const batches = [this.#options.ledgers, ...batchesOf(this.#options.earlier ?? [])]
    for (const [batch, ledgers] of batches.entries()) {
      const items = ledgers.flatMap((ledger) => this.#itemsOf(ledger))
      Object.assign(this.#progress, { batch, batches: batches.length, views: items.length * bases.length, closed: 0 })
      // Objects that stay open are read again with the next batch, so the audit only waits for `settleMs` once.
      for (const sweep of sweeps)
        sweep.open = [...sweep.open, ...items.map((item) => [item, item.views[sweep.via] as View] as const)]
      const ends = await Promise.all(sweeps.map((sweep) => this.#sweep(sweep, batch === batches.length - 1)))
      sweeps = sweeps.filter((_, at) => ends[at] === 'done')
      if (batch > 0) for (const ledger of ledgers) this.#items.set(ledger, this.#itemsOf(ledger).filter(isWorthKeeping))
    }
  }

  /** Indexes of the objects that no endpoint has returned right, and that at least one has returned wrong. */
  suspects(ledger: Ledger): number[] {
    return this.#indexes(ledger, (item) => ['lost', 'corrupt'].includes(verdictOf(item)))
  }

  /** Indexes of the objects that at least one endpoint has returned right. */
  right(ledger: Ledger): number[] {
    return this.#indexes(ledger, ({ views }) => views.some(({ state }) => state === 'right'))
  }

  /** Notes which objects another agent has read right. `indexes`: what `right` returned there. */
  hearRight(ledger: Ledger, indexes: ReadonlySet<number>): void {
    for (const item of this.#items.get(ledger) ?? []) item.isRightElsewhere ||= indexes.has(item.index)
  }

  /** Whether the storage shows that a writer went on long after its last known ledger. Call it after `run`. */
  async isOvertaken(ledger: Ledger): Promise<boolean> {
    const { bases, place, clock, patienceMs, signal } = this.#options
    // Storage that didn't answer the audit isn't waited for again.
    if (this.#indexes(ledger, (item) => verdictOf(item) === 'unchecked').length > 0) return false
    using reading = new Scope(signal)
    const late = clock.sleep(patienceMs, reading.signal).then(() => null)
    late.catch(() => {})
    const read = (expected: Version): Promise<Returned> =>
      Promise.race([place.lanes[0]?.read(bases[0] + folderOf(ledger.run), expected) ?? null, late]).catch(() => null)
    return await isOvertaken(ledger, read)
  }

  /** Returns the findings of the audit, with one entry for each ledger. */
  results(): (AuditResult & { readonly ledger: Ledger })[] {
    const { ledgers, earlier = [] } = this.#options
    return [...earlier, ...ledgers].map((ledger) => ({
      ledger,
      ...resultOf(ledger, this.#itemsOf(ledger), this.#options),
    }))
  }

  /** For an edition: the ledgers with objects that are wrong so far. */
  wrongSoFar(): { readonly ledger: Ledger; readonly audited: Audited }[] {
    return [...Map.groupBy(this.#wrong, ({ ledger }) => ledger)].map(([ledger, wrong]) => {
      const audited = this.#soFar.getOrInsertComputed(ledger, () => this.#partialResult(ledger, wrong))
      return { ledger, audited }
    })
  }

  #partialResult(ledger: Ledger, wrong: readonly Item[]): Audited {
    // One object that exists shows that the writer's storage was reached, so that missing ones are lost.
    const existing = this.#itemsOf(ledger).find(({ views }) => views.some(({ exists }) => exists))
    const { audited } = resultOf(ledger, [...new Set(wrong.concat(existing ?? []))], this.#options)
    if (audited.found === undefined) return audited

    const { lost, corrupt, diverged = 0 } = audited.found
    const unchecked = Math.max(0, audited.objects - lost - corrupt - diverged)
    const reason = `no agent completed the audit of ${ledger.writer}: its auditor was lost or stopped`
    return { ...audited, found: { ...audited.found, unchecked, reason } }
  }

  #noteClosedWrong(item: Item): void {
    if (this.#wrong.size === 0) this.#options.onFirstWrong?.()
    if (this.#wrong.size === DAMAGED_MAX) return

    this.#wrong.add(item)
    this.#soFar.delete(item.ledger)
  }

  #indexes(ledger: Ledger, isWanted: (item: Item) => boolean): number[] {
    return (this.#items.get(ledger) ?? []).filter(isWanted).map(({ index }) => index)
  }

  /** Reads one batch through one endpoint, until that is done or its time is up. */
  async #sweep(sweep: Sweep, isLast: boolean): Promise<SweepEnd> {
    sweep.answeredAt = this.#options.clock.now()
    using reading = new Scope(this.#options.signal)
    const stop = reading.signal
    return await Promise.race([this.#readAll(sweep, isLast, stop), this.#runOutOfTime(sweep, stop)]).catch((error) => {
      if (!stop.aborted) throw error
      return 'stopped' as const
    })
  }

  /** Resolves when the endpoint has been silent for its patience, or when the audit's limit has passed and no object is settling. */
  async #runOutOfTime(sweep: Sweep, stop: AbortSignal): Promise<SweepEnd> {
    const { clock, settleMs } = this.#options
    // The pause between two passes isn't the endpoint's silence.
    const silentAt = (): number => lastSignOf(sweep) + sweep.patienceMs + AGAIN_MS
    const msLeft = (limitAt: number): number => Math.min(silentAt(), limitAt) - clock.now()
    while (msLeft(this.#limitAt) > 0) await clock.sleep(msLeft(this.#limitAt), stop)

    // An object that first read wrong just before the limit needs `settleMs`, then one pause, and as long again for its last read.
    const settledAt = this.#limitAt + settleMs + 2 * AGAIN_MS
    const isSettling = (): boolean => sweep.open.some(([, { state, wrong }]) => state === 'open' && wrong !== null)
    while (msLeft(settledAt) > 0 && isSettling()) await clock.sleep(AGAIN_MS, stop)
    return 'out_of_time'
  }

  /** Reads each open object once. For the last batch, it repeats that until none is open. After the limit, it only reads wrong ones. */
  async #readAll(sweep: Sweep, isLast: boolean, stop: AbortSignal): Promise<SweepEnd> {
    const { clock } = this.#options
    while (sweep.open.length > 0) {
      const queue = sweep.open.values()
      const lanes = sweep.lanes.map(async (access) => {
        for (const [item, view] of queue) {
          if (view.wrong !== null || clock.now() < this.#limitAt) await this.#read(sweep, access, item, view, stop)
        }
      })
      await Promise.all(lanes)
      sweep.open = sweep.open.filter(([, { state }]) => state === 'open')
      if (!isLast) break
      if (sweep.open.length > 0) await clock.sleep(AGAIN_MS, stop)
    }
    return stop.aborted ? 'stopped' : 'done'
  }

  async #read(sweep: Sweep, access: Access, item: Item, view: View, stop: AbortSignal): Promise<void> {
    const { clock, measure, diskOf, run = item.ledger.run } = this.#options
    const { name, version } = item.object
    const expected = { run: item.ledger.run, name, version, size: item.ledger.size }
    // A missing folder only counts as a loss if the latest run's folder or the writer's disk shows that the storage is mounted.
    const latestFolder = run === item.ledger.run ? undefined : sweep.base + folderOf(run)
    const witness = { folder: latestFolder, disk: diskOf?.(item.ledger) }
    const beganAt = clock.now()
    let data: Returned
    try {
      const read = (leaveOut?: LeaveOut): Promise<Returned> => access.read(view.folder, expected, witness, leaveOut)
      data = await measure('read', name, read, view.folder)
    } catch (error) {
      sweep.hasFailed = true
      if (!stop.aborted) view.failure = describeReason(error)
      return await clock.sleep(RETRY_MS, stop)
    }
    stop.throwIfAborted()
    sweep.answeredAt = clock.now()
    sweep.hasFailed = false
    this.#judge(item, view, data, beganAt)
    if (view.state !== 'open') this.#progress.closed++
    if (view.state === 'lost' || view.state === 'corrupt') this.#noteClosedWrong(item)
  }

  /** Judges one read, and closes the view if the rules at the top of this file say so. */
  #judge(item: Item, view: View, data: Returned, beganAt: number): void {
    const { ledger, object } = item
    const { place, settleMs, onWrong } = this.#options
    const { run, size, isFinal, coldFrom = Number.POSITIVE_INFINITY } = ledger
    const isAtRest = isFinal || object.lane >= coldFrom
    const known = { ...object, run, size, isAtomic: place.isAtomic, isOnDevice: ledger.home?.region !== undefined }
    const wrong = judge(data, { ...known, writes: isAtRest && object.attempted === undefined ? 'none' : 'stopped' })
    view.exists ||= data !== null
    if (wrong === null) {
      view.state = 'right'
      return
    }

    this.#noteWrongRead(item, view, wrong, beganAt)
    // A writer that was given up for dead may still be writing to its files.
    const isCertain =
      wrong.kind === 'corrupt' && (isAtRest || judge(data, { ...known, writes: 'running' })?.kind === 'corrupt')
    if (!isCertain && beganAt - view.wrongSince < settleMs) return
    view.state = wrong.kind === 'old' ? 'lost' : 'corrupt'
    if (data !== null) onWrong?.(run, object.name, findingOf(view.state, view.folder, object, wrong))
  }

  /** Keeps a view's last wrong read, since when it has been wrong, and how often and how long it was old. */
  #noteWrongRead({ ledger, object }: Item, view: View, wrong: Wrong, beganAt: number): void {
    if (view.wrong === null) view.wrongSince = beganAt
    view.wrong = wrong
    if (wrong.kind === 'old') {
      const heardAt = this.#options.timesOf?.(ledger, object.lane)?.heardOfNewer(object, wrong.behind ?? 0) ?? beganAt
      view.oldReads++
      view.oldMs = Math.max(view.oldMs, beganAt - Math.min(heardAt, view.wrongSince))
    }
  }
}
