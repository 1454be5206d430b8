/** Findings of a replay: how long its copies took, and how many of them the storage keeps up with. Pure. */

import { z } from 'zod'
import { formatCount, formatMicroseconds, formatMilliseconds, formatSeconds } from '../../../shared/format.ts'
import { recordedSeconds } from '../../../work/kinds/replay/data.ts'
import type { StageResult } from '../../../work/types.ts'
import {
  type AgentResult,
  type Bounds,
  describeBounds,
  type Findings,
  ofWholeStage,
  type StageWith,
  type ValuesIn,
} from '../../findings.ts'

/** The storage keeps up if the replay takes at most this many times as long as the recording. */
const SLOWER_MAX = 1.1
/** The last screen names this many kinds of operations. The report has all. */
const NAMED_OPS = 3
const TYPES = ['replay', 'replay_copies']

const number = z.number()

const fields = {
  replayed: z
    .object({ copies: number, seconds: number, recordedSeconds, keepsUp: z.boolean().nullable() })
    .optional()
    .describe(
      'how many [copies of a log](../guide/replays.md#how-many-copies) were played, how long that took, the bounds of the recorded time, and whether the storage kept up; null if that is unknown',
    ),
}

type Own = ValuesIn<typeof fields>
type Replayed = NonNullable<Own['replayed']>
type ReplayStage = StageWith<Own>

export const replay = {
  fields,
  join,
  metrics: {
    copies: {
      title: 'copies kept up',
      description: 'number of copies of a log, or 0 if they had errors or took over 1.1 times as long as recorded',
      unit: 'count',
      better: 'higher',
      isRate: true,
      takesWorst: true,
      isSecondary: true,
      ofStage: ofWholeStage(({ replayed: all }) => (all?.keepsUp == null ? null : all.keepsUp ? all.copies : 0)),
    },
    took: {
      title: 'took',
      description: 'time until all copies of a log were played',
      unit: 's',
      better: 'lower',
      isRate: true,
      ofStage: ofWholeStage(({ replayed }) => replayed?.seconds),
      cells,
    },
  },
  answer,
  inputOf: (type) => (TYPES.includes(type) ? 'log' : undefined),
  // A log decides how many operations there are in each second, and on each agent.
  setsOwnPace: (_, type) => TYPES.includes(type),
  fellBehind: ({ replayed }) => replayed?.keepsUp === false,
  isUneven: ({ replayed }) => replayed !== undefined,
} as const satisfies Findings<Own>

/** The slowest agent gives the replay its time. Empty for other stages. */
function join(agents: readonly AgentResult[]): Own {
  const results = agents.map(({ result }) => result)
  const first = results.find(({ replayed }) => replayed !== undefined)?.replayed
  if (first === undefined) return {}

  const { copies, recordedSeconds } = first
  const seconds = Math.max(...results.map((result) => result.seconds))
  const keepsUp = recordedSeconds && hasKeptUp(results, first.agents, seconds, recordedSeconds)
  return { replayed: { copies, seconds, recordedSeconds, keepsUp } }
}

/** Null if that is unknown. `agents`: how many have divided the copies. */
function hasKeptUp(results: readonly StageResult[], agents: number, seconds: number, recorded: Bounds): boolean | null {
  // An operation that fails may be quick, but does no work.
  if (results.some(({ stats }) => stats.some(({ errors }) => errors > 0))) return false
  if (seconds > SLOWER_MAX * recorded.upper) return false

  const finished = results.filter(({ status, soFar }) => status === 'ok' && soFar === undefined)
  return finished.length >= agents && seconds <= SLOWER_MAX * recorded.lower ? true : null
}

function cells({ replayed }: ReplayStage): Record<string, string> {
  return replayed?.recordedSeconds == null ? {} : { recorded: describeBounds(replayed.recordedSeconds, timeText) }
}

/** Compares the time with that of the recording, and names the kinds of operations that took the most time in all. */
function answerOfOne({ replayed, ops }: ReplayStage): string {
  const { copies = 1, seconds = 0, recordedSeconds = null } = replayed ?? {}
  const subject = copies === 1 ? 'The replay' : `The replay of ${copiesText(copies)}`
  const times =
    recordedSeconds === null
      ? []
      : [
          `${subject} took ${timeText(seconds)}, against ${describeBounds(recordedSeconds, timeText)} when it was recorded`,
        ]

  const slowest = ops.toSorted((a, b) => b.count * b.meanUs - a.count * a.meanUs).slice(0, NAMED_OPS)
  const texts = slowest.map(({ op, count, meanUs }) => `${op} (${formatCount(count)} x ${formatMicroseconds(meanUs)})`)
  const parts = texts.length < 2 ? [] : [`Most of the storage's time went to ${texts.join(', ')}`]
  return [...times, ...parts].join('. ')
}

/** A captured program may take less than a millisecond. */
function timeText(seconds: number): string {
  return seconds < 1 ? formatMilliseconds(1000 * seconds) : formatSeconds(seconds)
}

/** Says up to which number of copies the storage keeps up. */
function answer(iterations: readonly ReplayStage[]): string {
  const whole = iterations.filter(({ replayed, outcome }) => replayed !== undefined && outcome === 'complete')
  if (whole[0] !== undefined && whole.length === 1) return answerOfOne(whole[0])

  const played = whole.flatMap(({ replayed }) => (replayed?.recordedSeconds == null ? [] : replayed))
  if (played.length === 0) return ''

  // With `repeat`, a step has several runs, and the worst one counts.
  const steps = [...Map.groupBy(played, ({ copies }) => copies).values()].flatMap(worstRun)
  const most = Math.max(0, ...steps.filter(({ keepsUp }) => keepsUp).map(({ copies }) => copies))
  const higher = steps.filter(({ copies }) => copies > most).toSorted((a, b) => a.copies - b.copies)
  const [next] = higher
  const keptUp = `The storage keeps up with ${copiesText(most)}`
  if (next === undefined) return `${keptUp}, the most that were tried`

  const isClientBusy = (step: Replayed): boolean =>
    whole.some(
      ({ replayed, causes }) => replayed === step && causes.some(({ code }) => code.startsWith('CPU_SATURATED')),
    )
  const tooMany = higher.find((step) => step.keepsUp === false && !isClientBusy(step))
  if (tooMany === next && most > 0) return `${keptUp}, but not with ${formatCount(next.copies)}`

  const doubt = isClientBusy(next) ? 'the client was too busy' : whyUnknown(next)
  const sentences = [
    ...(most > 0 ? [keptUp] : []),
    ...(tooMany === next ? [] : [`With ${copiesText(next.copies)}, ${doubt} to tell`]),
    ...(tooMany === undefined ? [] : [`The storage doesn't keep up with ${copiesText(tooMany.copies)}`]),
  ]
  return sentences.join('. ')
}

/** Returns a run that fell behind, else one of which that is unknown, else the first. */
function worstRun(runs: readonly Replayed[]): Replayed | [] {
  return runs.find(({ keepsUp }) => keepsUp === false) ?? runs.find(({ keepsUp }) => keepsUp === null) ?? runs[0] ?? []
}

/** A step that was quick enough is only unknown if an agent hasn't finished it. */
function whyUnknown({ seconds, recordedSeconds }: Replayed): string {
  const wasQuickEnough = seconds <= SLOWER_MAX * (recordedSeconds?.lower ?? 0)
  return wasQuickEnough ? 'too much work is missing' : 'the recorded time is too inexact'
}

function copiesText(count: number): string {
  return `${formatCount(count)} ${count === 1 ? 'copy' : 'copies'}`
}
