/** Sets up lanes and records their work, in the worker thread that imports this file. It runs the jobs of one stage after another. */

import module from 'node:module'
import { parentPort } from 'node:worker_threads'
import { codeOf, type IoErrorCode, isIoErrorCode, messageOf } from '../shared/io-errors.ts'
import { clockOrigin } from '../shared/system/clock.ts'
import type { LaneWork } from '../work/lanes/lane-plan.ts'
import { hasJobs, isWorkload } from '../work/lanes/lane-plan.ts'
import { Ownership } from '../work/objects/ownership.ts'
import { deadServerMs, limitsOfUnmeasuredWork } from '../work/progress.ts'
import { Random } from '../work/random.ts'
import { type AgentCause, causeOf } from '../work/results/causes.ts'
import type { CleanupWork, ExecuteWork, Works } from '../work/types.ts'
import { ContentPools } from './contents/content.ts'
import { deleteByName, namesakesLeft } from './kinds/cleanup/by-name.ts'
import { removeFolders } from './kinds/cleanup/empty-folders.ts'
import { finishCleanup } from './kinds/cleanup/hidden-objects.ts'
import { CleanupLane, describeCleanup } from './kinds/cleanup/lane.ts'
import { rollOf } from './kinds/cleanup/roll.ts'
import { ExecuteLane } from './kinds/execute/lane.ts'
import { describePrepare, PrepareLane } from './kinds/prepare/lane.ts'
import { persistenceFor } from './lanes/bulk-work.ts'
import { untilBeat } from './lanes/counters/beats.ts'
import { type Board, CONTROL, GIVE_UP, HEAD, openBoard, Recorder } from './lanes/counters/board.ts'
import { AddressCounts, EndpointCounts, FirstBytes } from './lanes/counters/details.ts'
import { ErrorCounter } from './lanes/counters/error-counts.ts'
import { NewsClock } from './lanes/counters/news.ts'
import { OpRows } from './lanes/counters/op-rows.ts'
import { helpThrough } from './lanes/engine-questions.ts'
import { FileLane } from './lanes/file-lane.ts'
import { hasHugeBuffers } from './lanes/huge-pages.ts'
import type { FromThread, Job, LaneAssignment, ThreadFacts, Timing, ToThread } from './lanes/jobs.ts'
import { beat, type LaneContext, type Script } from './lanes/lane.ts'
import { blockUntilLeased, lacksLease, untilRenewal } from './lanes/lane-lease.ts'
import type { LoadEntry } from './lanes/load/load.ts'
import { fitsInMemory, LoadMemory } from './lanes/load/load-memory.ts'
import { laneSeed } from './lanes/load/parts.ts'
import { RunningLoad } from './lanes/load/running-load.ts'
import { describeWorkload } from './lanes/load/workload-load.ts'
import { prepareWaits, runObjectLane } from './lanes/object-lane.ts'
import { SharedWalks } from './lanes/shared-walk.ts'
import { spunMs } from './lanes/spinning.ts'
import { noteStop } from './lanes/stop-time.ts'
import { profileOfLane } from './lanes/tenants.ts'
import { Stores } from './stores/mod.ts'
import { openRemote, type Remote } from './stores/remote.ts'
import { now, sleep } from './system/clock.ts'
import { measureThread } from './system/cpu.ts'
import { native, nativeFill, openLanes } from './system/native.ts'
import type { LaneThreads } from './system/queue.ts'

if (parentPort === null) throw new Error('Only a worker thread can import this file')
const port = parentPort
const engineHelp = helpThrough(port)
// Later threads use the code that the first one has compiled.
if ('flushCompileCache' in module) module.flushCompileCache()

const BEAT_MS = 200
/** How often a thread that waits for its start lets its timers run, ms. */
const TIMERS_MS = 200

const SIGNS = {
  answered: CONTROL.ANSWERED,
  waited: CONTROL.WAITED,
  'given up': CONTROL.GIVEN_UP,
  alive: CONTROL.ALIVE,
} as const

function send(message: FromThread): void {
  port.postMessage(message)
}

port.on('message', (message: ToThread) => {
  if (message.kind === 'ping') send({ kind: 'pong' })
  if (message.kind === 'job') void runJob(message)
  if (message.kind === 'stop' && running?.job.id === message.id) running.stores.cancel()
})

/** The current job. Messages only reach it if it waits for S3; otherwise lanes check `control`. */
let running: JobState | null = null

interface Outcome {
  failure: { code: IoErrorCode; message: string } | null
  readonly diagnostics: AgentCause[]
  hasHugeBuffers?: boolean
  /** See `busy` in `ThreadFacts`. */
  busy(): number | null
}

type Common =
  'job' | 'control' | 'cursors' | 'walks' | 'timing' | 'rows' | 'endpoints' | 'firstBytes' | 'pools' | 'putNotes'

/** What the lanes of a job share on this thread. */
interface JobState extends Pick<LaneContext, Common> {
  entries: readonly LoadEntry[]
  load: RunningLoad | null
  /** One for each lane. */
  readonly boards: readonly Board[]
  readonly outcome: Outcome
  readonly stores: Stores
  readonly errors: ErrorCounter[]
}

interface CreatedLane {
  readonly lane: LaneContext
  readonly script: Script
}

/** What the lanes of one kind of stage do. The rest of each kind is in src/io/kinds. */
interface LaneKind<Work extends LaneWork = LaneWork> {
  describe(job: Job, work: Work): LoadEntry[]
  script(lane: LaneContext, work: Work): Script
  /** Called when the `lanes` of this thread have ended. */
  end?(lane: LaneContext, work: Work, lanes: number, notes: AgentCause[]): Promise<void>
}

const workload: LaneKind<ExecuteWork> = {
  // Replays have no load: their log says what to do.
  describe: (job, work) => (job.logPart === null ? describeWorkload(job, work) : []),
  script: (lane, work) => new ExecuteLane(lane, work),
}

const KINDS: { readonly [Type in LaneWork['type']]: LaneKind<Works[Type]> } = {
  prepare: { describe: describePrepare, script: (lane, work) => new PrepareLane(lane, work) },
  cleanup: { describe: describeCleanup, script: (lane, work) => new CleanupLane(lane, work), end: endCleanup },
  execute: workload,
  hybrid: workload,
}

const kindOf = ({ work }: Job): LaneKind => KINDS[work.type]

async function runJob(job: Job): Promise<void> {
  const addresses = new AddressCounts()
  const remote = await remoteFor(job, addresses)
  const onListing = (): void => {
    Atomics.add(control, CONTROL.FOLDER_READS, 1)
    blockUntilLeased(state)
  }
  const state = openJob(job, new Stores(job.containment, remote, job.kept.folders, onListing))
  const { outcome, control } = state
  let threads: LaneThreads | null = null
  // Lanes on files block the thread, and beat by themselves.
  const beats = setInterval(() => beat(state), BEAT_MS)
  const news = new NewsClock(state.timing, () =>
    send({ kind: 'news', id: job.id, ...factsOf(state, addresses, false) }),
  )
  running = state
  try {
    state.entries = kindOf(job).describe(job, job.work)
    const lanes = job.assignments.map((assignment, at) => createLane(state, assignment, state.boards[at] as Board))
    if (job.usesQueues) {
      state.load = startLoad(state)
      const rings = state.load === null ? [] : job.kept.rings
      // Without a load, lanes can't borrow files from their jobs.
      const files = state.load !== null && hasJobs(job.work) ? 1 : job.kept.files
      const schedules = job.assignments.map(({ schedule }) => schedule)
      threads = openLanes({ lanes: lanes.length, ...job.kept, rings, files, schedules })
    }
    // With thousands of lanes, this would delay the start.
    const fileLanes = job.remote === null && threads !== null ? fileLanesOf(state, lanes, threads) : null
    if (fileLanes === null) await prepareWaits(job)
    const unknownName = await remote?.lookUp()
    // In a load, these errors would look like an outage of the storage. Other work retries its requests.
    if (unknownName != null && isWorkload(job.work)) throw unknownName
    if (isWorkload(job.work) && job.work.connectsAhead === true) await remote?.connect(lanes.length)
    send({ kind: 'ready', id: job.id })
    if (remote !== null) await renewUntilStart(state, remote)
    Atomics.wait(control, CONTROL.GO, 0)
    if (Atomics.load(control, CONTROL.GO) === 1) await runLanes(state, { lanes, fileLanes, threads }, news)
  } catch (error) {
    stopAll(control)
    outcome.failure ??= { code: failureCode(error), message: messageOf(error) }
  } finally {
    clearInterval(beats)
    news.stop()
    running = null
    // The C module may have a load even if its lanes could not be started.
    ;(threads ?? native())?.close()
    state.walks.close()
    state.stores.close()
    state.rows?.flush()
  }
  send({ kind: 'done', id: job.id, ...factsOf(state, addresses, true) })
}

function factsOf(state: JobState, addresses: AddressCounts, isDone: boolean): ThreadFacts {
  const { diagnostics, failure, busy } = state.outcome
  return {
    errors: state.errors.flatMap((counter) => counter.totals()),
    diagnostics: [...diagnostics, ...addresses.lateNames.values().map((host) => causeOf('NAME_SERVER_LATE', { host }))],
    busy: busy(),
    endpoints: state.endpoints?.totals() ?? [],
    addresses: addresses.totals({ hasTimes: isDone }),
    connections: [...addresses.connections.values()],
    tls: addresses.tls,
    hasHugeBuffers: state.outcome.hasHugeBuffers === true,
    firstByte: state.firstBytes?.totals() ?? [],
    ...(isDone && { putNotes: state.putNotes }),
    failure,
  }
}

/**
 * A stage may be armed hours before its start, and must begin with fresh credentials. A thread that blocks starts most exactly, but runs
 * no timer. So it blocks for short times, and not at all during a renewal.
 */
async function renewUntilStart({ job, control }: JobState, remote: Remote): Promise<void> {
  while (Atomics.wait(control, CONTROL.GO, 0, remote.isRenewing() ? 0 : TIMERS_MS) === 'timed-out') await sleep(0)

  const [startAt = 0] = new Float64Array(job.clock)
  while (startAt - now() > 3 * TIMERS_MS && Atomics.load(control, CONTROL.STOP) === 0) await sleep(TIMERS_MS)
}

function openJob(job: Job, stores: Stores): JobState {
  const timing: Timing = { startAt: 0, toEngineClock: 0 }
  const sendRows = (text: string): void => send({ kind: 'rows', id: job.id, text })
  const boards = job.assignments.map((assignment) => openBoard(assignment, job.slots))
  return {
    job,
    entries: [],
    load: null,
    boards,
    cursors: new Int32Array(job.cursors),
    control: new Int32Array(job.control),
    outcome: { failure: null, diagnostics: [], busy: () => 0 },
    stores,
    errors: [],
    walks: new SharedWalks(),
    timing,
    rows: job.opLog === null ? null : new OpRows(job, job.opLog, timing, sendRows),
    endpoints: isWorkload(job.work) && job.work.endpoints !== undefined ? new EndpointCounts(job.work.endpoints) : null,
    firstBytes: job.remote === null ? null : new FirstBytes(),
    pools: new ContentPools(nativeFill()),
    putNotes: { suspects: [], reads: [], foundByName: 0, unlisted: 0, hasListedAll: false },
  }
}

/** Ends a prepare or a cleanup in which no request succeeds any more. */
function giveUp({ message }: Error): void {
  if (running === null) return
  const { job, outcome, control } = running

  stopAll(control)
  if (!('mode' in job.work))
    outcome.failure = { code: 'PREPARE_INCOMPLETE', message: `The prepare gave up: ${message}` }
  else if (job.work.mode !== 'best_effort')
    outcome.failure = { code: 'CLEANUP_INCOMPLETE', message: `The cleanup gave up: ${message}` }
  else outcome.diagnostics.push(causeOf('OBJECTS_NOT_DELETED', { objects: `the remaining objects: ${message}` }))
}

/** The client is only loaded if it is needed. */
async function remoteFor(job: Job, addresses: AddressCounts): Promise<Remote | null> {
  const { remote, assignments, slots, work } = job
  const [first] = assignments
  if (remote === null || first === undefined) return null
  const recorder = new Recorder(openBoard(first, slots), slots)
  const signs = new Int32Array(job.control)
  const countAnswer = (isThrottle: boolean): void => {
    recorder.add(HEAD.ANSWERS, 1)
    if (isThrottle) recorder.add(HEAD.THROTTLED_ANSWERS, 1)
  }

  return await openRemote(remote, {
    ...engineHelp,
    persistence: isWorkload(work)
      ? undefined
      : persistenceFor(job, giveUp, () => running !== null && lacksLease(running)),
    addresses,
    timeoutMs: isWorkload(work) ? (work.opTimeoutMs ?? null) : null,
    limits: limitsOfUnmeasuredWork(work),
    deadMs: isWorkload(work) ? null : deadServerMs(work),
    onSign: (sign) => Atomics.add(signs, SIGNS[sign], 1),
    onAnswer: isWorkload(work) && work.throttling !== undefined ? countAnswer : undefined,
    onRepeat: (isThrottle) => {
      recorder.add(HEAD.REPEATED, 1)
      if (isThrottle) recorder.add(HEAD.THROTTLED, 1)
    },
  })
}

/** `fileLanes`: null if some lanes use object storage. `threads`: null if all do. */
interface ArmedLanes {
  readonly lanes: readonly CreatedLane[]
  readonly fileLanes: readonly FileLane[] | null
  readonly threads: LaneThreads | null
}

async function runLanes(state: JobState, { lanes, fileLanes, threads }: ArmedLanes, news: NewsClock): Promise<void> {
  const { job, timing } = state
  const [startAt = 0] = new Float64Array(job.clock)
  timing.toEngineClock = clockOrigin()
  timing.startAt = startAt - timing.toEngineClock
  const [first] = lanes
  if (first === undefined) return
  news.keepSending()
  if (fileLanes !== null && threads !== null) runFileLanes(state, fileLanes, threads, news)
  else await runTogether(state, lanes, threads)
  if (Atomics.load(state.control, CONTROL.STOP) === GIVE_UP) return
  state.outcome.hasHugeBuffers = hasHugeBuffers(job)
  for (const { script } of lanes) script.tidy?.()
  await kindOf(job).end?.(first.lane, job.work, lanes.length, state.outcome.diagnostics)
}

function fileLanesOf({ load }: JobState, created: readonly CreatedLane[], { queues }: LaneThreads): FileLane[] {
  return created.flatMap(({ lane, script }, at) => {
    const queue = queues[at]
    lane.recorder.set(HEAD.IN_RING, Number(queue?.isInRing === true))
    return queue === undefined ? [] : [new FileLane(lane, script, queue, load)]
  })
}

/** Looks after the threads that work on files until all lanes are done. */
function runFileLanes(state: JobState, all: readonly FileLane[], threads: LaneThreads, news: NewsClock): void {
  const { control, cursors, timing, job, load } = state
  let open = all
  for (const lane of open) lane.begin()
  // On a busy host, lanes would run out of operations while this thread waits for a CPU.
  native()?.urgency(2)
  native()?.urgency(1)
  let isFlowing = false
  while (open.length > 0 && Atomics.load(control, CONTROL.STOP) !== GIVE_UP) {
    let ms = Math.min(untilBeat(performance.now() - timing.startAt, job.work, isFlowing), untilRenewal(state))
    for (const { pollInMs } of open) ms = Math.min(ms, pollInMs)
    threads.poll(ms)
    load?.memory.copySchedules(performance.now() - timing.startAt)
    beat(state)
    const seenAt = performance.now() + timing.toEngineClock
    open = open.filter((lane) => lane.serve())
    // They may have waited for operations that have just been recorded.
    open = open.filter((lane) => !lane.isHeld || lane.serve())
    if (Atomics.load(control, CONTROL.DONE) !== 0) for (const { lane } of open) lane.recorder.noteFirstDone()
    if (load !== null && all[0] !== undefined) isFlowing = load.collectLatencies(all[0].lane)
    for (const { lane } of open) lane.recorder.set(HEAD.SEEN_AT, seenAt)
    if (news.sendIfDue()) for (const lane of open) lane.noteThreadTimes()
    if (load === null || !isWorkload(job.work)) continue
    load.memory.copyAllowances()
    for (const position of state.entries.keys()) cursors[position] = load.memory.cursorOf(position)
  }
  native()?.urgency(0)
}

/** Hands the load to the C module. Null if JavaScript has to choose each operation. */
function startLoad({ job, entries }: JobState): RunningLoad | null {
  const library = native()
  if (library === null || job.remote !== null || job.accelerators !== null) return null
  if (entries.length === 0 || !fitsInMemory(entries)) return null
  return new RunningLoad(new LoadMemory(job, entries, (bytes) => library.newLoad(bytes)), library)
}

async function runTogether(state: JobState, lanes: readonly CreatedLane[], threads: LaneThreads | null): Promise<void> {
  const { control, timing, outcome } = state
  waitFor(timing.startAt, control)
  if (Atomics.load(control, CONTROL.STOP) !== 0) return
  outcome.busy = measureThread(spunMs)
  await Promise.all(
    lanes.map(({ lane, script }, at) => {
      script.begin()
      const queue = threads?.queues[at]
      return runObjectLane(lane, script, queue === undefined ? null : { queue, wake: () => threads?.poll(0) })
    }),
  )
  const share = outcome.busy()
  outcome.busy = () => share
}

/** Removes folders if this is the last thread: until then, others may still delete files in them. */
async function endCleanup(lane: LaneContext, work: CleanupWork, lanes: number, notes: AgentCause[]): Promise<void> {
  if (Atomics.add(lane.control, CONTROL.ENDED_LANES, lanes) + lanes !== lane.job.lanes) return

  const owned = new Ownership([work], lane.job.context)
  await rollOf(lane)?.deleteUnlisted(owned)
  await deleteByName(lane, namesakesLeft(lane, work))
  removeFolders(lane, work, owned)
  notes.push(...(await finishCleanup(lane, work, owned)))
}

function createLane(state: JobState, assignment: LaneAssignment, board: Board): CreatedLane {
  const { job, control, outcome, stores } = state
  const { work, context, slots } = job
  const counter = new ErrorCounter((error) => send({ kind: 'error', id: job.id, lane: assignment.index, error }))
  state.errors.push(counter)
  const lane: LaneContext = {
    job,
    assignment,
    entries: state.entries,
    board,
    recorder: new Recorder(board, slots),
    control,
    cursors: state.cursors,
    errors: counter,
    random: new Random(laneSeed(context, assignment.index)),
    pools: state.pools,
    walks: state.walks,
    rows: state.rows,
    endpoints: state.endpoints,
    firstBytes: state.firstBytes,
    timing: state.timing,
    putNotes: state.putNotes,
    openStore: (base) => stores.open(base, profileOfLane(job, assignment, base)),
    alternativesTo: (store) => stores.alternativesTo(store),
    warn: (found) => outcome.diagnostics.push(found),
    fail: (code, message, stop) => {
      outcome.failure ??= { code, message }
      if (!stop) return
      noteStop(job, performance.now() + state.timing.toEngineClock)
      stopAll(control)
    },
  }
  return { lane, script: kindOf(job).script(lane, work) }
}

/** Blocks the thread until the common start, or until a stop. */
function waitFor(startAt: number, control: Int32Array): void {
  const library = native()
  library?.urgency(2)
  for (let left = startAt - performance.now(); left > 0; left = startAt - performance.now()) {
    if (Atomics.wait(control, CONTROL.STOP, 0, left) === 'not-equal') break
  }
  library?.urgency(0)
}

function stopAll(control: Int32Array): void {
  Atomics.store(control, CONTROL.STOP, 1)
  Atomics.notify(control, CONTROL.STOP)
}

function failureCode(error: unknown): IoErrorCode {
  const code = codeOf(error)
  return isIoErrorCode(code) ? code : 'FAILED'
}
