/** The work of an agent's lanes in a step of a replay: first the puts of what the log expects, and then the log. */

import { formatCount, plural } from '../../../shared/format.ts'
import { IoError } from '../../../shared/io-errors.ts'
import type { CopiesStageWork } from '../../../work/kinds/replay/effects.ts'
import { LANES_MAX } from '../../../work/limits.ts'
import { OPERATIONS, OPS } from '../../../work/operations.ts'
import { limitsOfUnmeasuredWork } from '../../../work/progress.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import type { ExecuteWork, RetrySpec, StageResult, WorkloadOp } from '../../../work/types.ts'
import { opOf, type Scripted } from '../../engine/scripts/scripts.ts'
import type { LogPart } from '../../lanes/jobs.ts'
import { laneLimit } from '../../lanes/lane-limit.ts'
import { moduleAdvice, native } from '../../system/native.ts'
import { openFilesMax } from '../../system/open-files.ts'
import type { Course } from '../replay/course.ts'
import type { Step } from './step.ts'

/** A server's log gets lanes for requests that take this long, s, but this many for each copy, and within this limit. */
const SLOW_REQUEST_SECONDS = 0.25
const LANES_OF_COPY = 16
const OWN_LANES_MAX = 1024
/** The lanes of an agent take their operations from a counter of 32 bits. */
const OPERATIONS_MAX = 2e9
/** The log needs each of its objects, so the set-up outlasts a busy storage. */
const SET_UP_RETRIES: RetrySpec = { max: 5, firstMs: 200, factor: 2, longestMs: 5000, jitter: 0.5 }

/** Throws IoError BAD_WORK if an agent can't play its share of the copies. `agents`: the number of all. */
export function checkCourse({ log, openFiles }: Course, work: CopiesStageWork, agents: number): void {
  const { base, count } = work.replayed
  const rounds = Math.ceil(count / agents)
  const refuse = (what: string, advice = 'Use fewer copies, or more agents'): never => {
    throw new IoError('BAD_WORK', `${work.replayed.log} ${what}. ${advice}`)
  }
  if (rounds * log.count > OPERATIONS_MAX) refuse(`would give an agent over ${formatCount(OPERATIONS_MAX)} operations`)
  if (log.calls === undefined) return

  if (!/^(file|direct):/.test(base)) refuse("has a program's calls on files", 'Give it a folder as its target')
  if (native() === null) refuse('needs the C module', `To load it, ${moduleAdvice()}`)

  const lanes = rounds * log.calls.firsts.length
  const ofLanes = { ...work, ops: [opOf('stat', [base], log)] }
  const { most, reason } = laneLimit(ofLanes, undefined, openFilesMax() - rounds * openFiles, agents)
  const needs = `${plural(lanes, 'lane')} and ${plural(rounds * openFiles, 'open file')}`
  if (lanes > most || rounds * openFiles > openFilesMax() / 2) {
    const limit = lanes > LANES_MAX ? reason : `ulimit -n is ${formatCount(openFilesMax())}`
    refuse(`needs ${needs} on an agent with ${formatCount(count)} copies, but ${limit}`)
  }
}

/** Returns the puts of what the log expects. Null if this agent has none. */
export function scriptToCreate(work: CopiesStageWork, step: Step): Scripted | null {
  const part = step.partToCreate()
  if (part.count === 0) return null

  const own = {
    ...{ ...work, ...limitsOfUnmeasuredWork(work), opTimeoutMs: undefined },
    ...{ ops: opsOf(part), syncsScripted: isBuffered(step), errorShareMax: 0, retries: SET_UP_RETRIES },
  }
  return { work: own, log: part.log, part, cached: [], isBurst: true, measure: (result) => result }
}

/** Returns this agent's operations of the log. Null if it has none. */
export function scriptToPlay(work: CopiesStageWork, step: Step): Scripted | null {
  const part = step.partToPlay()
  if (part.count === 0) return null

  const { log } = part
  const { recordedMs } = step.course
  const isCaptured = log.calls !== undefined
  const keepsTimes = !isCaptured && work.replayed.speed !== null
  const opsPerSecond = keepsTimes ? (1000 * part.count) / Math.max(1, recordedMs?.lower ?? 0) : null
  const own: ExecuteWork = {
    ...work,
    ops: opsOf(part),
    concurrency: lanesOf(work, step, opsPerSecond),
    rate: { ...work.rate, opsPerSecond },
    // A call that is repeated would find other files than the program did.
    ...(isCaptured ? { retries: null } : { syncsScripted: isBuffered(step), dropsCache: isBuffered(step) }),
  }

  const warnings = step.notDirect === null ? [] : [causeOf('DIRECT_NOT_USED', step.notDirect)]
  return {
    work: own,
    log,
    part,
    cached: step.notDirect === null ? [] : step.createdFiles(),
    // The lanes of a captured log also wait for each other.
    ...(isCaptured && { isBurst: true }),
    measure: (result) => withPlayed(withCauses(result, warnings), work, step),
  }
}

/** Adds to the result of a play how many copies it had, and how long the log took. */
export function withPlayed(
  result: StageResult,
  { replayed }: CopiesStageWork,
  { course, division }: Step,
): StageResult {
  const { recordedMs } = course
  const recordedSeconds = recordedMs && { lower: recordedMs.lower / 1000, upper: recordedMs.upper / 1000 }
  return { ...result, replayed: { copies: replayed.count, agents: division.agents, recordedSeconds } }
}

/** Whether Paceline has chosen the page cache. It then syncs what it puts, and the play begins with an empty cache. */
function isBuffered({ notDirect, course }: Step): boolean {
  return notDirect !== null || course.log.calls !== undefined
}

function lanesOf(
  { replayed, concurrency }: CopiesStageWork,
  { course, rounds }: Step,
  perSecond: number | null,
): number {
  const { calls } = course.log
  if (calls !== undefined) return calls.firsts.length * rounds.copiesOf(0)
  if (replayed.hasLanes) return concurrency

  const wanted = Math.max(LANES_OF_COPY * rounds.count, Math.ceil((perSecond ?? 0) * SLOW_REQUEST_SECONDS))
  return Math.min(OWN_LANES_MAX, wanted)
}

/** Returns an entry for each kind of operation in the log. That of reads and writes says how large the lanes' buffers must be. */
function opsOf({ log }: LogPart): WorkloadOp[] {
  const bytes = new Float64Array(log.bytes)
  const largest = new Map<number, number>()
  for (const [at, op] of new Uint8Array(log.ops).entries())
    largest.set(op, Math.max(largest.get(op) ?? 1, bytes[at] ?? 0))

  return OPS.flatMap((op, at) => {
    const blockBytes = largest.get(at)
    if (blockBytes === undefined) return []
    return { ...opOf(op, log.names.bases, log), ...(OPERATIONS[op].isOnBlocks && { blockBytes }) }
  })
}
