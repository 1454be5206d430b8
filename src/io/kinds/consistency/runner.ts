/** Runs consistency stages. Each agent removes the names of its own rounds; a cleanup removes the evidence, and what lost agents left. */

import { IoError } from '../../../shared/io-errors.ts'
import { attemptOf } from '../../../work/attempts.ts'
import type { ConsistencyWork, Report } from '../../../work/kinds/consistency/data.ts'
import { folderOf, runOf } from '../../../work/kinds/consistency/folder.ts'
import { brokenTopic } from '../../../work/kinds/consistency/topic.ts'
import { putNames } from '../../../work/objects/collections.ts'
import { type AgentCause, withCauses } from '../../../work/results/causes.ts'
import { withSoFar } from '../../../work/results/editions.ts'
import { failResult, type Removed } from '../../../work/results/result.ts'
import { mayFill } from '../../../work/safeguards.ts'
import type { Containment, RunOptions, StageContext, StageResult } from '../../../work/types.ts'
import { writerNumber } from '../../../work/writers.ts'
import { CallMeter, failForNoWrite, UNCOUNTED } from '../../engine/meters/call-meter.ts'
import type { PlanRuntime, Runner, Stage } from '../../engine/plan/runtime.ts'
import { AFTER_SAMPLE_MS } from '../../engine/running/editor.ts'
import { forTimeLeft } from '../../engine/running/late-start.ts'
import { checkSpaceIn } from '../../engine/tasks/space.ts'
import { connectionWarnings } from '../../stores/remote.ts'
import { isAnswering } from '../../system/answering.ts'
import { runStage } from '../../system/begin.ts'
import { now, sleep, within } from '../../system/clock.ts'
import { closing } from '../../system/disposables.ts'
import type { Access, Outcome } from './access/access.ts'
import { Caller, type CallerOptions } from './caller.ts'
import { Leader, OVERTIME_MS } from './leader.ts'
import { Peers, RETURNED } from './peers.ts'
import { faultOfSharedMount } from './shared-mount.ts'
import { openEndpoints, removeFolders, removeThrough } from './stage-folder.ts'

const clock = { now, sleep }
/** The removal of the rounds' names gets this long. */
const ENDING_MS = 5000
/** A cancelled stage must end within a second. */
const CANCELLED_MS = 600

export const consistency: Runner<ConsistencyWork> = {
  losses: () => [],
  check: (work, _, { containment }) => checkRoomForRounds(work, containment),
  takeUp: forTimeLeft,
  timeLeft: forTimeLeft,
  recall: ({ work, context }, runtime) => runtime.stateOf(ConsistencyStages).recall(work, context),
  noteInterrupted: (work, context, runtime) => runtime.stateOf(ConsistencyStages).recall(work, context),
  run: (work, stage) => stage.runtime.stateOf(ConsistencyStages).run(work, stage),
}

/** The rounds write files of a few KiB, and delete them again. This is enough for all that exist at one time. */
const ROUND_BYTES = 2 ** 20

/** Throws IoError NO_SPACE if the rounds would take the reserve of their file system. */
function checkRoomForRounds({ bases }: ConsistencyWork, { safeguards }: Containment): void {
  if (!mayFill(safeguards)) checkSpaceIn(bases, ROUND_BYTES, safeguards)
}

interface Running {
  readonly work: ConsistencyWork
  readonly context: StageContext
  readonly run: string
  readonly accesses: readonly Access[]
  readonly peers: Peers
  readonly warnings: readonly AgentCause[]
}

class ConsistencyStages {
  readonly #runtime: PlanRuntime
  /** By the ID of a run. */
  readonly #removable = new Map<string, ConsistencyWork>()

  constructor(runtime: PlanRuntime) {
    this.#runtime = runtime
  }

  recall(work: ConsistencyWork, context: StageContext): void {
    this.#removable.set(runOf(attemptOf(context)?.id ?? this.#runtime.channel.id, context.sequence), work)
  }

  async run(work: ConsistencyWork, { context, runtime, gate }: Stage<ConsistencyWork>): Promise<StageResult> {
    const { channel } = runtime
    const run = runOf(channel.id, context.sequence)
    if (context.lateByMs === undefined && (await isAnswering(work.bases))) checkRoomForRounds(work, runtime.containment)
    const warnings = await connectionWarnings(work.bases, runtime, work.store)
    using held = new DisposableStack()
    const accesses = await openEndpoints({ ...work, folder: folderOf(run) }, runtime, held)

    const endpoints = accesses.map(({ endpoint }) => endpoint)
    const fault = work.refusesOneMount ? await faultOfSharedMount(endpoints, run, context, channel) : null
    if (fault !== null) throw new IoError('ONE_MOUNT_ONLY', `The check was refused: ${fault}`)

    const own = { agent: context.agent, agents: context.agents, writerNumber: writerNumber(context) }
    const peers = new Peers({ ...own, channel, run, clock, soon: setImmediate, accesses })
    held.use(closing(peers.asking))

    const options = await gate.start()
    const running = { work: options.shortened ?? work, context, run, accesses, peers, warnings }
    return await runStage(options, (startedAt) => this.#play(running, options, startedAt))
  }

  async #play(running: Running, options: RunOptions, startedAt: number): Promise<StageResult> {
    const { work, context, run, accesses, peers, warnings } = running
    const { agent, agents, lateByMs } = context
    const { channel } = this.#runtime
    const { signal, draft } = options
    // Nobody knows how much of the extra time the rounds will need.
    const done = (seconds: number): number | null =>
      leader.extendedMs > 0 ? null : Math.min(1, (1000 * seconds) / work.durationMs)
    const meter = new CallMeter({
      timeoutMs: work.opTimeoutMs,
      ...options,
      startedAt,
      size: 0,
      lanes: work.promises.length,
      agents: agents.length,
      uris: work.bases,
      done,
    })
    const tag = putNames(context, agent).runTag
    // A round has up to 6 steps while it holds a lock.
    const caller = new Caller({ accesses, clock, tag, holdMs: 6 * work.opTimeoutMs, measure: measureWith(meter, run) })
    const tell = (report: Report): void => {
      draft?.urge()
      channel.spread(brokenTopic, report)
      // Gossip takes its time, and this agent may not have it.
      channel.send(brokenTopic, report, peers.others().slice(0, 3))
    }
    const heard = (): Report[] => channel.snapshot(brokenTopic)
    const onRoundsEnd = (): void => meter.endLoad()
    const own = { tag, agent, agents, lateByMs, caller, clock, tell, heard, onRoundsEnd }
    const leader: Leader = new Leader({ ...options, ...running, ...own })
    this.#removable.set(run, work)
    const complete = (measured: StageResult, report: Report): StageResult => {
      const consistency = [report, ...othersBeside(report, heard())]
      const { extendedMs } = leader
      return withCauses({ ...measured, consistency, ...(extendedMs > 0 && { extendedMs }) }, warnings)
    }
    draft?.show(() => complete(meter.soFar(), leader.report()), startedAt + AFTER_SAMPLE_MS)

    const rounds = leader.run().then(
      () => null,
      (error: unknown) => error,
    )
    const defect = await within(work.durationMs + (work.extraMs ?? 0) + OVERTIME_MS, rounds, signal).catch(() => null)
    const { report, evidence } = leader.finish()
    const measured = meter.finish()
    draft?.show(() => withSoFar(complete(measured, report), { isOver: true }))
    // Other agents may still judge the names in their folders.
    const others = [...agents.keys()].map(String).filter((folder) => folder !== peers.own.folder)
    const kept = new Set([...evidence, ...others, RETURNED])
    const removal = removeThrough(accesses, kept)
    await within(ENDING_MS, removal, signal).catch(() =>
      within(signal.aborted ? CANCELLED_MS : 0, removal).catch(() => {}),
    )
    const result = complete(measured, report)
    if (defect !== null) return failResult(result, defect)
    if (caller.hasWritten) return result
    return failForNoWrite(result)
  }

  onlyListed(): ConsistencyWork[] {
    return [...this.#removable.values()]
  }

  remove(signal: AbortSignal): Promise<Removed> {
    const folders = [...this.#removable].map(([run, work]) => ({ ...work, folder: folderOf(run) }))
    this.#removable.clear()
    return removeFolders(folders, this.#runtime, signal)
  }
}

/** Only a call without an answer counts as failed: a lost race is the storage at work. A conflict or a refusal must not hide a pause. */
function measureWith(meter: CallMeter, run: string): CallerOptions['measure'] {
  return async (op, name, { endpoint }, call) => {
    const outcome = call()
    const perform = async (): Promise<unknown> => {
      const answer: Outcome<unknown> = await outcome
      if (answer.is === 'unknown' && answer.hasTimedOut) throw new IoError('TIMED_OUT', answer.reason)
      if (answer.is === 'unknown' && !answer.isConflict) throw new Error(answer.reason)
      return 'reason' in answer ? UNCOUNTED : undefined
    }
    await meter.measure(op, name, perform, endpoint.base + folderOf(run)).catch(() => {})
    return await outcome
  }
}

/** As few reports of others as show every promise that was seen broken. */
function othersBeside(own: Report, heard: readonly Report[]): Report[] {
  const brokenIn = ({ tallies }: Report) => tallies.flatMap(({ promise, broken }) => (broken > 0 ? promise : []))
  const shown = new Set(brokenIn(own))
  return heard.filter((report) => {
    const before = shown.size
    if (report.run === own.run) for (const promise of brokenIn(report)) shown.add(promise)
    return shown.size > before
  })
}
