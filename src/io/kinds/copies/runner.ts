/** Runs a replay in a folder of its own. Each step has three phases: it creates the log's objects, plays the log, and removes the objects. */

import { IoError } from '../../../shared/io-errors.ts'
import { isRemote } from '../../../shared/uri.ts'
import { copiesFolder, PHASES } from '../../../work/kinds/replay/data.ts'
import type { CopiesStageWork } from '../../../work/kinds/replay/effects.ts'
import { patienceOf } from '../../../work/progress.ts'
import { withCauses } from '../../../work/results/causes.ts'
import type { PutCheck } from '../../../work/results/put-check.ts'
import { plainResult, type Removed, withRemoved } from '../../../work/results/result.ts'
import type { StageContext, StageResult, StoreOptions } from '../../../work/types.ts'
import { dropForWorkload } from '../../engine/arming/drop-cache.ts'
import { onLanes } from '../../engine/arming/lane-stage.ts'
import { watchListing } from '../../engine/plan/kept-listings.ts'
import type { KindState, ListedFolders, PlanRuntime, Runner, Stage } from '../../engine/plan/runtime.ts'
import type { Scripted } from '../../engine/scripts/scripts.ts'
import { inThread } from '../../engine/tasks/run-task.ts'
import { settingsFor } from '../../stores/remote.ts'
import { announceStart, resultSince, runStage } from '../../system/begin.ts'
import { checkAllowed } from '../../system/containment.ts'
import type { Lease } from '../../system/lease.ts'
import { runWorkload } from '../execute/runner.ts'
import { ReplayLogs } from '../replay/log-cache.ts'
import { checkCourse, scriptToCreate, scriptToPlay, withPlayed } from './scripts.ts'
import { Step } from './step.ts'

type Work = CopiesStageWork

interface StageFolder {
  readonly bases: readonly string[]
  readonly store?: StoreOptions
  readonly folder: string
  readonly opTimeoutMs: number
}

/** Deletes folders with all that is in them. */
type RemoveFolders = (folders: readonly StageFolder[], runtime: PlanRuntime, signal: AbortSignal) => Promise<Removed>

/** One phase on one agent. */
interface Phase extends Stage<Work> {
  readonly removeFolders: RemoveFolders
  readonly work: Work
}

/** Keeps the steps that this process has begun. A cleanup deletes what is left in their folders: old versions, and the objects of lost agents. */
class Steps implements KindState {
  /** By the sequence of their first phase. `step` is dropped when its removal begins, to free its memory. */
  readonly begun = new Map<number, { readonly phase: Phase; readonly folder: string; step: Step | null }>()
  readonly #runtime: PlanRuntime

  constructor(runtime: PlanRuntime) {
    this.#runtime = runtime
  }

  async remove(signal: AbortSignal): Promise<Removed> {
    const stored = [...this.begun.values()].filter(({ phase }) => !phase.work.replayed.base.startsWith('null:'))
    this.begun.clear()
    const folders = stored.map(({ phase, folder }) => stageFolder(phase.work, folder))
    return (await stored[0]?.phase.removeFolders(folders, this.#runtime, signal)) ?? { deleted: 0 }
  }

  onlyListed(): ListedFolders[] {
    const { attendance } = this.#runtime
    const hasLostAgent = (first: number): boolean =>
      attendance.membersOf(first + PHASES.length - 1).finished.length < attendance.membersOf(first).began.length
    return [...this.begun].flatMap(([first, { phase, folder }]) =>
      hasLostAgent(first) ? stageFolder(phase.work, folder) : [],
    )
  }
}

/** Returns the runner. It gets `removeFolders` from the kind that also removes the folders of earlier runs. */
export const copiesWith = (removeFolders: RemoveFolders): Runner<Work> => ({
  ...onLanes,
  needsAnswer: (work) => ({ uris: [work.replayed.base], ms: patienceOf(work).silenceMs }),
  async check(work, { agents }, runtime) {
    if (work.replayed.phase !== 'play') return
    checkCourse(await runtime.stateOf(ReplayLogs).course(work, runtime.containment), work, agents.length)
  },
  run(work, stage) {
    const run = { create: runCreation, play: runPlay, remove: runRemoval }[work.replayed.phase]
    return run({ ...stage, removeFolders, work })
  },
})

async function runCreation(phase: Phase): Promise<StageResult> {
  const { work, context, runtime } = phase
  const { sequence, agentIndex, agents } = context
  checkAllowed(work.replayed.base, runtime.containment)
  const course = await runtime.stateOf(ReplayLogs).course(work, runtime.containment)
  checkCourse(course, work, agents.length)

  const folder = copiesFolder(runtime.channel.id, sequence)
  const step = new Step(course, work.replayed, folder, {
    count: work.replayed.count,
    agentIndex,
    agents: agents.length,
  })
  runtime.stateOf(Steps).begun.set(sequence, { phase, folder, step })

  if (step.isOnFiles) {
    // Nobody renews the lease between two stages.
    const { watched, access } = await watchOf(phase, "The creation of the log's folders", runtime.closing, null)
    await inThread(runtime.pool, watched, 'makeFolders', step.uri, step.ownFolders(), course.folders, access)
  }
  return await runScript(phase, scriptToCreate(work, step))
}

async function runPlay(phase: Phase): Promise<StageResult> {
  const step = stepOf(phase)
  const { work, runtime } = phase
  // A program begins with an empty cache, and then uses it as it likes.
  const cached = step.course.log.calls === undefined ? [] : step.createdFiles()
  const notDropped = cached.length === 0 ? null : await dropForWorkload(cached, work, runtime.closing)

  const result = await runScript(phase, scriptToPlay(work, step))
  if (result.status === 'ok') step.state = 'played'
  return withPlayed(withCauses(result, [notDropped]), work, step)
}

/** Runs this agent's operations of a phase. An agent without any only takes part in the start. */
async function runScript(phase: Phase, script: Scripted | null): Promise<StageResult> {
  if (script !== null) return await runWorkload(script.work, phase, script)

  const startedAt = await announceStart(await phase.gate.start())
  return plainResult({ startedAt, endedAt: startedAt })
}

/** Checks the objects, and removes them. The check comes before the start, when all agents have ended their play and none deletes yet. */
async function runRemoval(phase: Phase): Promise<StageResult> {
  const step = stepOf(phase)
  const { signal } = await phase.gate.released()
  const putCheck = await checkPuts(phase, step, signal)

  const options = await phase.gate.start()
  return await runStage(options, async (startedAt) => {
    const removed = await remove(phase, step, options.signal)
    const result = withRemoved(resultSince(startedAt), removed)
    if (putCheck === null) return result
    // Agents that began earlier may have deleted its files.
    return { ...result, putCheck: options.hasMissedStart === true ? { doubt: 'agent' } : putCheck }
  })
}

/** Null if nothing is to be checked. */
async function checkPuts(phase: Phase, step: Step, signal: AbortSignal): Promise<PutCheck | null> {
  const { work, runtime } = phase
  if (work.checksPuts === false || step.base.startsWith('null:')) return null
  if (step.state !== 'played') return { doubt: 'agent' }

  const { watched, access } = await watchOf(phase, 'The check of the puts', signal, runtime.lease)
  return await inThread(runtime.pool, watched, 'checkKept', step.keptObjects(), access)
}

async function remove(phase: Phase, step: Step, signal: AbortSignal): Promise<Removed> {
  const { work, context, runtime } = phase
  const begun = runtime.stateOf(Steps).begun.get(firstSequenceOf(work, context))
  if (begun !== undefined) begun.step = null

  if (step.isOnFiles) return await phase.removeFolders([stageFolder(work, step.folder)], runtime, signal)
  if (!isRemote(step.base)) return { deleted: 0 }

  const { watched, access } = await watchOf(phase, 'The removal of the objects', signal, runtime.lease)
  return await inThread(runtime.pool, watched, 'deleteObjects', step.possibleObjects(), access)
}

function firstSequenceOf({ replayed }: Work, { sequence }: StageContext): number {
  return sequence - PHASES.indexOf(replayed.phase)
}

/** Throws IoError BAD_WORK if this process hasn't begun the step. */
function stepOf({ work, context, runtime }: Phase): Step {
  const step = runtime.stateOf(Steps).begun.get(firstSequenceOf(work, context))?.step
  if (step != null) return step
  throw new IoError('BAD_WORK', 'This agent has come back after the objects of the replay were created. Repeat the run')
}

function stageFolder(work: Work, folder: string): StageFolder {
  const { store, replayed } = work
  return { bases: [replayed.base], folder, opTimeoutMs: patienceOf(work).silenceMs, ...(store && { store }) }
}

/** Returns what a task on the stage's storage needs. `what` names the task in messages. */
async function watchOf({ work, runtime }: Phase, what: string, signal: AbortSignal, lease: Lease | null) {
  const { base } = work.replayed
  const remote = isRemote(base) ? await settingsFor([base], runtime, work.store) : null
  const { watched, access } = watchListing([base], { work, containment: runtime.containment, remote }, signal, lease)
  return { watched: { ...watched, what }, access }
}
