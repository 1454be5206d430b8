/** Cuts an agent off from the others, but not from the storage. The same history without the cut shows what nobody saw. */

import type { RunSummary } from '../../src/criteria/mod.ts'
import { Prng } from '../sim/prng.ts'
import type { History } from './history.ts'

export interface CutOff {
  readonly agent: string
  /** From the start of the load. Infinite: its final report arrives. */
  readonly atMs: number
  readonly expect: object
}

/** One run on three agents. Often only the one that is cut off meets the faults, and only after the cut. */
export function withCutOff(history: History): History {
  const random = new Prng(history.seed).fork().fork()
  const agents = ['a', 'b', 'c'].map((name, at) => history.agents[at] ?? { name, lateMs: 0 })
  const isHidden = random.chance(0.6)
  const runs = history.runs.slice(history.eventful, history.eventful + 1).map((run) => ({
    ...run,
    faults: run.faults.map((fault) => (isHidden ? { ...fault, agent: 'c', share: 1 } : fault)),
  }))

  const anyMs = random.int(0, history.durationMs)
  const atMs = isHidden ? (runs[0]?.faults[0]?.fromMs ?? anyMs) : anyMs
  const limits = { p50_below: '1s', p90_below: '1s', p99_below: '1s', errors_below: `${random.int(1, 40)}%` }
  const expect = { ...limits, mean_below: '1s', max_below: '1s', each_agent: limits }

  const plain = { eventful: 0, takesTurns: false, commandAtMs: null, repairAtMs: null, limits: {}, verifies: false }
  return { ...history, ...plain, agents, runs, cutOff: { agent: 'c', atMs, expect } }
}

/** `whole`: the results without the cut. Null if those with it are right. */
export function mistakeAfterCut({ isFixed, runs }: History, cut: RunSummary, whole: RunSummary): string | null {
  const resultOf = ({ checks }: RunSummary, name: string) => checks.find((check) => check.name === name)?.result
  const limits = cut.checks.filter(({ name }) => name.endsWith('_below'))
  const wrong = limits.find(({ name, result }) => result === 'held' && resultOf(whole, name) === 'broken')
  if (wrong !== undefined) return `${wrong.name} is met, but the unseen operations break it`

  const endedIn = ({ stages }: RunSummary): number =>
    stages.at(-1)?.ops.reduce((sum, { count, errors }) => sum + count + errors, 0) ?? 0
  const unseen = endedIn(whole) - endedIn(cut)
  const bound = cut.stages.at(-1)?.unseen?.find((one) => one.atMostOps !== undefined)?.atMostOps
  if (bound !== undefined && bound < unseen)
    return `at most ${bound} operations are said to be unseen, but ${unseen} are`

  // Two agents of three are enough for the median.
  const isHealthy = runs.every(({ faults }) => faults.length === 0)
  return isFixed && isHealthy && resultOf(cut, 'p50_below') !== 'held' ? 'p50_below is not met, but must be' : null
}
