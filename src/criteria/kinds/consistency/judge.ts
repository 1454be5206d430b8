/**
 * Says of each promise whether it held, is broken or is unchecked. Pure.
 *
 * One round breaks a promise. To hold, it needs enough rounds of each kind in all runs together, and as many after the last
 * fault of each run.
 */

import {
  countedRounds,
  countedRoundsAfter,
  neededIn,
  ROUNDS_NEEDED,
} from '../../../work/kinds/consistency/enough-rounds.ts'
import type { Cause, StageFacts, StageWith } from '../../findings.ts'
import { causeOf } from './causes.ts'
import type { Consistency, Example, Own, Tested } from './fields.ts'
import { joinRuns, runsOnOneStorage } from './join.ts'
import { knownLimitOf, type LimitValues, type MountFacts } from './known-limits.ts'
import type { Breach, Counts, Shortfall } from './sentences.ts'

/** In formats 4 and 5, every fourth round of `read_after_write` had an early look. This many rounds had enough of them. */
const FORMER_ROUNDS_FOR_MISSES = 100

/** What decides how much an unchecked promise weighs. */
interface Circumstances {
  readonly isAborted: boolean
  readonly areNamed: boolean
  /** Some other promise has a result. */
  readonly hasAnswer: boolean
}

/** All runs of a stage together. */
interface AllRuns extends Circumstances, Pick<Consistency, 'ways' | 'isOnFiles'> {
  readonly mounts: readonly MountFacts[]
}

/**
 * Judges each promise of a consistency stage over all its runs, and returns the causes that say whether it held, is broken or is unchecked.
 */
export function judgePromises(iterations: readonly StageWith<Own>[], { type, isCutShort }: StageFacts): Cause[] {
  const runs = runsOnOneStorage(iterations)
  const endpoints = Math.min(...runs.map((run) => run.ways))
  const isOnFiles = runs.some((run) => run.isOnFiles)
  const tried = joinRuns(runs).filter((promise) => wasTried(promise, endpoints))

  const all: AllRuns = {
    ways: endpoints,
    isOnFiles,
    // The known limits are between clients, so they explain nothing within one mount.
    mounts: runs.flatMap(({ ways: endpoints, mounts = [] }) => (endpoints > 1 ? mounts : [])),
    isAborted: isCutShort || iterations.some(({ outcome }) => outcome === 'aborted'),
    areNamed: runs.some((run) => run.areNamed),
    hasAnswer: tried.some((promise) => promise.broken > 0 || shortfallOf(promise, endpoints) === undefined),
  }

  const notOffered = tried.filter(isNotOffered).map(({ name }) => name)

  return [
    ...tried.map((promise) => (promise.broken > 0 ? judgeBroken(promise, all) : judgeUnbroken(promise, all))),
    ...iterations.flatMap((iteration) => gapsOfRun(iteration, type, notOffered)),
  ]
}

/** Tells whether a run of a consistency stage has tested at least one promise, on a storage that its agents shared. */
export function hasTriedAny({ apart, promises, ways: endpoints }: Consistency): boolean {
  return apart === undefined && promises.some((promise) => wasTried(promise, endpoints))
}

function wasTried(promise: Tested, endpoints: number): boolean {
  return promise.broken > 0 || (promise.contested > 0 && countedRounds(promise, endpoints) > 0)
}

/**
 * Undefined if the promise has enough rounds. `afterMs`: only later rounds count. Formats 4 and 5 don't count kinds, so they keep the
 * results that they were released with.
 */
function shortfallOf({ kinds = [] }: Tested, endpoints: number, afterMs?: number): Shortfall | undefined {
  return neededIn(kinds)
    .map((count) => ({
      kind: count.kind,
      counted: afterMs === undefined ? countedRounds(count, endpoints) : countedRoundsAfter(count, endpoints, afterMs),
      needed: ROUNDS_NEEDED,
    }))
    .sort((a, b) => a.counted - b.counted)
    .find(({ counted, needed }) => counted < needed)
}

function judgeBroken({ name, broken, rounds, visible, examples }: Tested, { mounts }: AllRuns): Cause {
  const { longestMs = 0, never = 0 } = visible ?? {}
  const { example, known } = explain(name, examples, mounts)
  const { uri, at, requestId } = example?.calls.at(-1) ?? {}
  const values: Breach = {
    name,
    broken,
    rounds,
    longestMs,
    never,
    example: example?.what,
    uri,
    at,
    requestId,
    ...known,
  }

  const figure =
    longestMs === 0 ? { value: broken, unit: 'count' as const } : { value: longestMs / 1000, unit: 's' as const }
  return causeOf('PROMISE_BROKEN', values, { check: name, ...figure, ...(never > 0 && { isLowerBound: true }) })
}

/** The example to show, and its known limit. A limit is only named if known limits explain all examples. */
function explain(
  name: Tested['name'],
  examples: readonly Example[],
  mounts: readonly MountFacts[],
): { example: Example | undefined; known: LimitValues } {
  const limitOf = (example: Example | undefined): LimitValues => {
    const { isMiss = false, isOfDeleted = false } = example?.calls.at(-1) ?? {}
    // A client that still opens a deleted file also does so after the name has been written again.
    return knownLimitOf(isOfDeleted ? 'delete_stays' : name, mounts, isMiss, true)
  }
  if (examples.some((one) => limitOf(one).knownLimit === undefined)) return { example: examples[0], known: {} }

  // Reading a deleted file needs a narrow timing, so any other limit matters more.
  const example = examples.find(({ calls }) => !calls.at(-1)?.isOfDeleted) ?? examples[0]
  return { example, known: limitOf(example) }
}

function judgeUnbroken(promise: Tested, all: AllRuns): Cause {
  const { name, contested } = promise
  const counts = countsOf(promise, all.isOnFiles)
  const shortfall = shortfallOf(promise, all.ways)

  // Most known limits need a narrow timing, which any number of rounds may miss. But every early look shows a cache of missing names.
  const mayMissCache = promise.kinds === undefined ? promise.across < FORMER_ROUNDS_FOR_MISSES : shortfall !== undefined
  const known = knownLimitOf(name, all.mounts, mayMissCache)
  if (known.knownLimit !== undefined) {
    return causeOf(
      all.areNamed ? 'NAMED_PROMISE_UNCHECKED' : 'PROMISE_NOT_MADE',
      { ...counts, ...known },
      { check: name },
    )
  }

  if (shortfall === undefined) return causeOf('PROMISE_HELD', counts, { check: name, value: contested, unit: 'count' })
  return causeOf(codeIfUnchecked(promise, all), { ...counts, ...shortfall }, { check: name })
}

/** What one run leaves unchecked, whatever the other runs have shown. */
function gapsOfRun(
  { consistency: run, name: iteration, outcome, windows = [] }: StageWith<Own>,
  type: string,
  notOffered: readonly string[],
): Cause[] {
  if (run === undefined || run.promises.length === 0) {
    const isSilent = type === 'consistency' && outcome === 'complete'
    return isSilent ? [causeOf('NO_PROMISE_TESTED', { iteration })] : []
  }

  const isAborted = outcome === 'aborted'
  const circumstances = { isAborted, areNamed: run.areNamed, hasAnswer: hasTriedAny(run) }
  const overMs = Math.max(...windows.map(({ untilMs }) => untilMs ?? Number.POSITIVE_INFINITY))
  const last = windows.findLast(({ untilMs }) => untilMs === overMs)

  return run.promises.flatMap((promise) => {
    const { name } = promise
    const where = { check: name, iterations: [iteration] }

    if (run.apart !== undefined) return causeOf(isAborted ? 'PROMISE_STOPPED' : 'STORAGE_NOT_SHARED', run.apart, where)
    if (promise.broken > 0) return []
    if (!wasTried(promise, run.ways))
      return causeOf(codeIfUnchecked(promise, circumstances), countsOf(promise, run.isOnFiles), where)

    // Rounds before a fault say nothing about the storage after it.
    const latestMs = promise.latestMs?.[run.ways === 1 ? 'contested' : 'across'] ?? Number.MAX_VALUE
    const fault = windows.findLast(({ untilMs }) => untilMs === null || untilMs >= latestMs)?.name
    const code = run.areNamed && !isAborted ? 'NAMED_PROMISE_NOT_RETESTED' : 'PROMISE_NOT_RETESTED'
    if (fault !== undefined) return causeOf(code, { name, fault }, where)

    // Formats 5 and 6 only know their last round.
    const hasTimes = promise.kinds?.some(({ lastMs }) => lastMs !== undefined)
    if (last === undefined || !hasTimes || notOffered.includes(name)) return []

    const shortfall = shortfallOf(promise, run.ways, overMs)
    return shortfall === undefined ? [] : causeOf(code, { name, fault: last.name, ...shortfall }, where)
  })
}

/** The cause of an unchecked promise, which gives it its weight. */
function codeIfUnchecked(promise: Tested, { isAborted, areNamed, hasAnswer }: Circumstances) {
  if (isAborted) return 'PROMISE_STOPPED'
  if (areNamed) return 'NAMED_PROMISE_UNCHECKED'
  if (!hasAnswer) return 'ALL_PROMISES_UNCHECKED'
  if (promise.kinds === undefined) return 'PROMISE_UNCHECKED'

  return isNotOffered(promise) ? 'PROMISE_UNCHECKED' : 'PROMISE_LACKS_ROUNDS'
}

/** A refusal doesn't outweigh contested rounds: a server that restarts may refuse locks for a while. */
function isNotOffered({ refusal, kinds = [] }: Tested): boolean {
  return refusal !== '' && neededIn(kinds).some(({ contested }) => contested === 0)
}

function countsOf(
  { name, contested, across, undecided, refusal, error, visible, reach, kinds = [] }: Tested,
  isOnFiles: boolean,
): Counts {
  const way = isOnFiles ? 'mount' : 'endpoint'
  const [inParts, large] = ['in_parts', 'large'].map((extra) => kinds.find(({ kind }) => kind === extra)?.contested)
  const counts = { contested, across, undecided, inParts, large }
  return { name, ...counts, refusal, error, way, reach, longestMs: visible?.longestMs }
}
