/** What the lanes of one job share on one thread. */

import { IoError, type IoErrorCode } from '../../shared/io-errors.ts'
import { isWorkload } from '../../work/lanes/lane-plan.ts'
import { deadServerMs, limitsOfUnmeasuredWork } from '../../work/progress.ts'
import { Random } from '../../work/random.ts'
import { type AgentCause, causeOf } from '../../work/results/causes.ts'
import { ContentPools } from '../contents/content.ts'
import { Stores } from '../stores/mod.ts'
import { openRemote, type Remote } from '../stores/remote.ts'
import { nativeFill } from '../system/native.ts'
import { persistenceFor } from './bulk-work.ts'
import { CONTROL, HEAD, openBoard, STOPPED } from './counters/board.ts'
import { AddressCounts, EndpointCounts, FirstBytes } from './counters/details.ts'
import { ErrorCounter } from './counters/error-counts.ts'
import { OpRows } from './counters/op-rows.ts'
import { Recorder } from './counters/recorder.ts'
import type { EngineLine, Job, PutNotes, ThreadFacts, Timing } from './jobs.ts'
import type { LaneContext } from './lane.ts'
import { blockUntilLeased, lacksLease } from './lane-lease.ts'
import type { LoadEntry } from './load/load.ts'
import { laneSeed } from './load/parts.ts'
import { SharedWalks } from './shared-walk.ts'
import { noteStop } from './stop-time.ts'
import { profileOfLane } from './tenants.ts'

const SIGNS = {
  answered: CONTROL.ANSWERED,
  waited: CONTROL.WAITED,
  'given up': CONTROL.GIVEN_UP,
  alive: CONTROL.ALIVE,
} as const

/** Creates the lanes of a job on this thread, and collects what they find beside their counters. See `LaneContext` for the fields. */
export class JobOnThread {
  readonly job: Job
  readonly control: Int32Array
  readonly cursors: Int32Array
  readonly timing: Timing = { startAt: 0, toEngineClock: 0 }
  readonly walks = new SharedWalks()
  readonly rows: OpRows | null
  readonly warnings: AgentCause[] = []
  hasHugeBuffers = false
  /** Reads `ThreadFacts.busy`. */
  busy: () => number | null = () => 0
  readonly #engine: EngineLine
  readonly #errors: ErrorCounter[] = []
  readonly #addresses = new AddressCounts()
  readonly #endpoints: EndpointCounts | null
  readonly #firstBytes: FirstBytes | null
  readonly #putNotes: PutNotes = { suspects: [], reads: [], foundByName: 0, unlisted: 0, hasListedAll: false }
  #failure: ThreadFacts['failure'] = null

  constructor(job: Job, engine: EngineLine) {
    const { id, work, opLog } = job
    this.job = job
    this.control = new Int32Array(job.control)
    this.cursors = new Int32Array(job.cursors)
    this.rows = opLog === null ? null : new OpRows(job, opLog, this.timing, (text) => engine.tell('onRows', id, text))
    this.#engine = engine
    this.#endpoints = isWorkload(work) && work.endpoints !== undefined ? new EndpointCounts(work.endpoints) : null
    this.#firstBytes = job.remote === null ? null : new FirstBytes()
  }

  /** Opens the clients for object storage. Null if the job needs none: their code isn't even loaded then. */
  async openRemote(): Promise<Remote | null> {
    const { remote, assignments, slots, work } = this.job
    const [first] = assignments
    if (remote === null || first === undefined) return null

    // The lanes share their clients, so answers and repeats count on the first lane's board.
    const recorder = new Recorder(openBoard(first, slots), slots)
    const countAnswer = (isThrottle: boolean): void => {
      recorder.add(HEAD.ANSWERS, 1)
      if (isThrottle) recorder.add(HEAD.THROTTLED_ANSWERS, 1)
    }
    const giveUp = (error: Error): void => this.#giveUp(error)
    const limits = isWorkload(work)
      ? { timeoutMs: work.opTimeoutMs ?? null, deadMs: null, onAnswer: work.throttling && countAnswer }
      : { deadMs: deadServerMs(work), persistence: persistenceFor(this.job, giveUp, () => lacksLease(this)) }

    return await openRemote(remote, {
      ...limits,
      limits: limitsOfUnmeasuredWork(work),
      addresses: this.#addresses,
      resolver: (host) => this.#engine.call('lookUp', host),
      renew: (identity) =>
        this.#engine.call('renewAccess', identity).catch(() => {
          throw new IoError('NO_CREDENTIALS', 'The credentials could not be renewed')
        }),
      onSign: (sign) => Atomics.add(this.control, SIGNS[sign], 1),
      onRepeat: (isThrottle) => {
        recorder.add(HEAD.REPEATED, 1)
        if (isThrottle) recorder.add(HEAD.THROTTLED, 1)
      },
    })
  }

  openStores(remote: Remote | null): Stores {
    return new Stores(this.job.containment, remote, this.job.kept.folders, () => {
      Atomics.add(this.control, CONTROL.FOLDER_READS, 1)
      blockUntilLeased(this)
    })
  }

  newLanes(entries: readonly LoadEntry[], stores: Stores): LaneContext[] {
    const { job, timing } = this
    const pools = new ContentPools(nativeFill())

    return job.assignments.map((assignment) => {
      const board = openBoard(assignment, job.slots)
      const errors = new ErrorCounter((error) => this.#engine.tell('onError', job.id, error))
      this.#errors.push(errors)
      return {
        job,
        assignment,
        entries,
        board,
        recorder: new Recorder(board, job.slots),
        control: this.control,
        cursors: this.cursors,
        errors,
        random: new Random(laneSeed(job.context, assignment.index)),
        pools,
        walks: this.walks,
        rows: this.rows,
        endpoints: this.#endpoints,
        firstBytes: this.#firstBytes,
        timing,
        putNotes: this.#putNotes,
        openStore: (base) => stores.open(base, profileOfLane(job, assignment, base)),
        alternativesTo: (store) => stores.alternativesTo(store),
        warn: (found) => this.warnings.push(found),
        fail: (code, message, stop) => {
          this.fail(code, message)
          if (!stop) return
          noteStop(job, performance.now() + timing.toEngineClock)
          this.stopAllLanes()
        },
      }
    })
  }

  /** Makes the stage fail, with the first reason given. */
  fail(code: IoErrorCode, message: string): void {
    this.#failure ??= { code, message }
  }

  /** Stops the lanes of all threads. */
  stopAllLanes(): void {
    Atomics.store(this.control, CONTROL.STOP, STOPPED)
    Atomics.notify(this.control, CONTROL.STOP)
  }

  facts({ isDone }: { readonly isDone: boolean }): ThreadFacts {
    const addresses = this.#addresses
    const lateNames = addresses.lateNames.values().map((host) => causeOf('NAME_SERVER_LATE', { host }))
    return {
      errors: this.#errors.flatMap((counter) => counter.totals()),
      diagnostics: [...this.warnings, ...lateNames],
      busy: this.busy(),
      endpoints: this.#endpoints?.totals() ?? [],
      addresses: addresses.totals({ hasTimes: isDone }),
      connections: [...addresses.connections.values()],
      tls: addresses.tls,
      hasHugeBuffers: this.hasHugeBuffers,
      firstByte: this.#firstBytes?.totals() ?? [],
      ...(isDone && { putNotes: this.#putNotes }),
      failure: this.#failure,
    }
  }

  /** Ends a prepare or a cleanup in which no request succeeds any more. That is the reason, whatever has failed before. */
  #giveUp({ message }: Error): void {
    const { work } = this.job
    this.stopAllLanes()
    const isCleanup = 'mode' in work
    if (!isCleanup) this.#failure = { code: 'PREPARE_INCOMPLETE', message: `The prepare gave up: ${message}` }
    else if (work.mode !== 'best_effort')
      this.#failure = { code: 'CLEANUP_INCOMPLETE', message: `The cleanup gave up: ${message}` }
    else this.warnings.push(causeOf('OBJECTS_NOT_DELETED', { objects: `the remaining objects: ${message}` }))
  }
}
