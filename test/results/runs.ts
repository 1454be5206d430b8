/** Summaries of made-up runs of real plans. */

import type { RunSummary } from '../../src/criteria/mod.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { endingOfOldReason } from '../../src/results/folder/migrations/end-of-plan.ts'
import type { ResultsEnd } from '../../src/results/mod.ts'
import type { StageResult } from '../../src/work/types.ts'
import { ResultsSoFar } from './outlined.ts'
import { IS_REWORDING, sameInOtherWords } from './reworded.ts'
import { madeUpRun, type StageSketch, statsOf, type Work } from './samples.ts'

export const MS = 1e6

/** A plan with these stages, whose workload is gets. */
export function planOf(...stages: readonly string[]): string {
  const listed = stages.map((keys, at) => `{ order: ${at + 1}, ${keys} }`).join(', ')
  return `target: null://x/\nworkload: [{ op: get, path: object }]\ndistributed: { stages: [${listed}] }\n`
}

/** One second with this many gets. */
export function gets(count: number, ms = 1, more: Partial<StageResult> = {}): Work {
  return { seconds: 1, result: { stats: [statsOf('get', Array(count).fill(ms * MS))], ...more } }
}

export interface Changes extends Partial<Omit<ResultsEnd, 'ending'>> {
  /** The words of the ending. */
  readonly reason?: string
  readonly agents?: readonly string[]
  readonly last?: Partial<StageSketch>
}

/** `works`: for each iteration, what every agent did, or what each one did. */
export function sketchOf(
  yaml: string,
  works: readonly (Work | readonly Work[])[],
  { agents = ['a'], last }: Changes = {},
) {
  const names = parsePlan(yaml).stages.map(({ name }) => name)
  const stages = works.map((work, at) => ({
    name: names[at] ?? '',
    leader: agents[0] ?? '',
    term: 1,
    works: Object.fromEntries(agents.map((name, own) => [name, Array.isArray(work) ? work[own] : work])),
    ...(at === works.length - 1 ? last : {}),
  }))
  return madeUpRun({ agents, yaml, stages })
}

/** With IS_REWORDING, it also checks that no verdict and no line of this run depends on a sentence. */
export function summaryOf(yaml: string, works: readonly (Work | readonly Work[])[], changes: Changes = {}): RunSummary {
  const { start, decisions } = sketchOf(yaml, works, changes)
  const { status = 'completed', reason = '', unilateral = false } = changes
  const summarize = (): RunSummary => {
    const results = new ResultsSoFar('made-up', start)
    for (const decision of decisions) results.add(decision, false, 0)
    return results.summary({ status, ending: reason === '' ? null : endingOfOldReason(reason), unilateral })
  }
  return IS_REWORDING ? sameInOtherWords(summarize) : summarize()
}
