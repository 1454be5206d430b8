/** Shows that no code reads a sentence: it makes the same results again, with other words in all tables. */

import { deepStrictEqual } from 'node:assert'
import process from 'node:process'
import { CAUSES, CHECKS, type RunSummary } from '../../src/criteria/mod.ts'
import { overviewOf } from '../../src/report/mod.ts'
import { warningTopics } from '../../src/report/warnings.ts'
import { conclude } from '../../src/results/verdict/conclude.ts'
import { IO_CAUSES } from '../../src/work/results/causes.ts'

/** Whether every made-up run is checked, and not only the samples. vitest.config.ts turns that off for `npm test`, to save its time. */
export const IS_REWORDING = process.env.PACELINE_TEST_REWORD !== 'samples'

const WORDED = ['text', 'advice', 'when', 'claim']

/** The nonsense has the marks at which sentences are joined, and each one contains all shorter ones. */
const WORDINGS: Readonly<Record<string, (at: number) => string>> = {
  nonsense: (at) => `${'zorp; and 2 more. a-1: '.repeat(at % 4)}blix ${at}`,
  'one sentence for all': () => 'Something happened',
}

/** Calls `make` while all sentences of the tables of causes and checks are replaced. */
function reworded<Made>(wordsAt: (at: number) => string, make: () => Made): Made {
  const tables = [CAUSES, IO_CAUSES, CHECKS]
  const rows = [...new Set(tables.flatMap((table) => Object.values<Record<string, unknown>>(table as never)))]
  const originals = rows.map((row) => ({ ...row }))
  for (const [at, row] of rows.entries()) for (const key of WORDED) if (key in row) row[key] = wordsAt(at)
  try {
    return make()
  } finally {
    for (const [at, row] of rows.entries()) Object.assign(row, originals[at])
  }
}

/** All that is decided or grouped, without the words. */
function decidedIn(summary: RunSummary) {
  const shown = [false, true].map((isLive) => {
    const { verdict, checks, remarks, headlines } = overviewOf(summary, isLive)
    const lines = checks.map(({ text: _, ...line }) => line)
    return [
      verdict,
      lines,
      warningTopics(summary).size,
      remarks.length,
      headlines.map((one) => [one.isStated, one.notes.length]),
    ]
  })
  return {
    verdict: summary.verdict,
    answers: summary.answers.map(({ verdict, metrics }) => [verdict, metrics]),
    checks: summary.checks.map(({ text: _, ...check }) => check),
    stages: summary.stages.map(({ outcome, causes }) => [outcome, causes.map(({ code }) => code)]),
    shown,
  }
}

/** Throws if the views of a summary change what is concluded from it, or what is shown. */
function sameWithOtherViews(summary: RunSummary): void {
  const invented = { code: 'DATA_LOST', severity: 'error' as const, agents: [], values: {}, text: 'zorp', advice: '' }
  const stages = summary.stages.map((stage) => ({
    ...stage,
    diagnostics: [invented],
    agents: stage.agents.map((agent) => ({ ...agent, warnings: ['zorp'], limits: ['zorp'] })),
  }))

  deepStrictEqual(decidedIn(conclude({ ...summary, stages })), decidedIn(summary))
}

/** Returns what `make` returns. Throws if other sentences change a verdict, a cause, or which causes share a line. */
export function sameInOtherWords(make: () => RunSummary): RunSummary {
  const summary = make()
  sameWithOtherViews(summary)

  const decided = decidedIn(summary)
  for (const wordsAt of Object.values(WORDINGS)) {
    reworded(wordsAt, () => {
      const other = make()
      deepStrictEqual(decidedIn(other), decided)
      // Otherwise the sentences would come from somewhere else, and this would prove nothing.
      const unchanged = other.checks.filter(({ text }, at) => text === summary.checks[at]?.text)
      deepStrictEqual(unchanged, [])
    })
  }
  return summary
}
