/** Runs the lanes of one job in a worker thread: it sets them up, says that they are ready, waits for the start, and runs them to their end. */

import { codeOf, isIoErrorCode, messageOf } from '../shared/io-errors.ts'
import { clockOrigin } from '../shared/system/clock.ts'
import { isWorkload, type LaneWork } from '../work/lanes/lane-plan.ts'
import type { AgentCause } from '../work/results/causes.ts'
import type { ExecuteWork, Works } from '../work/types.ts'
import { endCleanup } from './kinds/cleanup/hidden-objects.ts'
import { CleanupLane, describeCleanup } from './kinds/cleanup/lane.ts'
import { ExecuteLane } from './kinds/execute/lane.ts'
import { describePrepare, PrepareLane } from './kinds/prepare/lane.ts'
import { CONTROL, GIVE_UP, GO, NOT_STOPPED } from './lanes/counters/board.ts'
import { NewsClock } from './lanes/counters/news.ts'
import { driveFileLanes, driveRequestLanes } from './lanes/drivers.ts'
import { hasHugeBuffers } from './lanes/huge-pages.ts'
import { JobOnThread } from './lanes/job-on-thread.ts'
import type { EngineLine, Job, ThreadFacts } from './lanes/jobs.ts'
import { beat, type LaneContext, type Script } from './lanes/lane.ts'
import type { LoadEntry } from './lanes/load/load.ts'
import { describeWorkload } from './lanes/load/workload-load.ts'
import type { Stores } from './stores/mod.ts'
import type { Remote } from './stores/remote.ts'
import { now, sleep } from './system/clock.ts'
import { native } from './system/native.ts'

const BEAT_MS = 200
/** How often a thread that waits for its start lets its timers run, ms. */
const TIMERS_MS = 200
/** So close to its start, a thread takes no further sleep, which might end late. */
const NEAR_START_MS = 3 * TIMERS_MS

/** What the lanes of one kind of stage do. The rest of each kind is in src/io/kinds. */
interface LaneKind<Work extends LaneWork = LaneWork> {
  describe(job: Job, work: Work): LoadEntry[]
  script(lane: LaneContext, work: Work): Script
  /** Called when the `lanes` of this thread have ended. Returns warnings. */
  end?(lane: LaneContext, work: Work, lanes: number): Promise<AgentCause[]>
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

/** The stores of the running job, by its ID. */
const storesOfJob = new Map<number, Stores>()

/** Cancels a job's requests to object storage. Lanes on files block the thread, so they learn of a stop through `Job.control`. */
export function stopJob(id: number): void {
  storesOfJob.get(id)?.cancel()
}

/** Runs this thread's lanes of a job. Returns what only this thread knows about them, and why they have failed if they have. */
export async function runJob(job: Job, engine: EngineLine): Promise<ThreadFacts> {
  const thread = new JobOnThread(job, engine)
  try {
    await runLanes(thread, engine)
  } catch (error) {
    const code = codeOf(error)
    thread.fail(isIoErrorCode(code) ? code : 'FAILED', messageOf(error))
    thread.stopAllLanes()
  }
  thread.rows?.flush()
  return thread.facts({ isDone: true })
}

async function runLanes(thread: JobOnThread, engine: EngineLine): Promise<void> {
  const { job, control, timing } = thread
  const { id, work } = job
  const kind: LaneKind = KINDS[work.type]

  // The client for object storage, or null if the job uses none.
  const remote = await thread.openRemote()
  using stores = thread.openStores(remote)
  using held = new DisposableStack()
  storesOfJob.set(id, stores)
  held.defer(() => storesOfJob.delete(id))
  held.use(thread.walks)
  // The C module may have a load even if its lanes can't be started.
  held.defer(() => native()?.close())
  // Lanes on files block the thread, and beat by themselves.
  using _beats = setInterval(() => beat(thread), BEAT_MS)

  const entries = kind.describe(job, work)
  const lanes = thread.newLanes(entries, stores).map((lane) => ({ lane, script: kind.script(lane, work) }))
  using news = new NewsClock(timing, () => engine.tell('onNews', id, thread.facts({ isDone: false })))
  // Lanes on files block this thread in the C module. If the job also uses object storage, or only that, they run on its event loop.
  const isAllOnFiles = job.usesQueues && remote === null
  const run = isAllOnFiles ? driveFileLanes(thread, lanes, news, held) : await driveRequestLanes(thread, lanes, held)
  if (remote !== null) await connect(remote, job)

  engine.tell('onReady', id)
  if (remote !== null) await renewUntilStart(thread, remote)
  const [first] = lanes
  if (waitForStart(thread) === 'dropped' || first === undefined) return

  // Each thread has a clock of its own.
  timing.toEngineClock = clockOrigin()
  timing.startAt = startOf(job) - timing.toEngineClock
  news.keepSending()
  await run()
  const isGivenUp = Atomics.load(control, CONTROL.STOP) === GIVE_UP
  if (isGivenUp) return

  thread.hasHugeBuffers = hasHugeBuffers(job)
  for (const { script } of lanes) script.tidy?.()
  thread.warnings.push(...((await kind.end?.(first.lane, work, lanes.length)) ?? []))
}

/** Looks up the servers, and opens connections if the workload asks for that. */
async function connect(remote: Remote, { work, assignments }: Job): Promise<void> {
  const unknownName = await remote.lookUp()
  if (!isWorkload(work)) return

  // In a load, these errors would look like an outage of the storage. Other work retries its requests.
  if (unknownName !== null) throw unknownName
  if (work.connectsAhead === true) await remote.connect(assignments.length)
}

/** Blocks until the engine has set the time of the start, or has dropped the job. It says so in shared memory. */
function waitForStart({ control }: JobOnThread): 'start' | 'dropped' {
  Atomics.wait(control, CONTROL.GO, GO.WAIT)
  return Atomics.load(control, CONTROL.GO) === GO.START ? 'start' : 'dropped'
}

/**
 * Lets the timers that renew credentials run, until just before the start: a stage may be armed hours before that. A thread that blocks
 * starts most exactly, but runs no timer. So it blocks for short times, and not at all during a renewal.
 */
async function renewUntilStart({ job, control }: JobOnThread, remote: Remote): Promise<void> {
  const isStartUnknown = (): boolean =>
    Atomics.wait(control, CONTROL.GO, GO.WAIT, remote.isRenewing() ? 0 : TIMERS_MS) === 'timed-out'
  while (isStartUnknown()) await sleep(0)

  const isStartFar = (): boolean => startOf(job) - now() > NEAR_START_MS
  while (isStartFar() && Atomics.load(control, CONTROL.STOP) === NOT_STOPPED) await sleep(TIMERS_MS)
}

/** Returns the start of a job by the engine's clock, ms. */
function startOf({ clock }: Job): number {
  return new Float64Array(clock)[0] ?? 0
}
