/** Findings of a consistency stage: which promises held, which are broken, and which couldn't be checked. Pure. */

import { plural } from '../../../shared/format.ts'
import { PROMISES, type PromiseName } from '../../../work/kinds/consistency/data.ts'
import type { CauseRows } from '../../../work/results/cause-row.ts'
import { type Cause, type Findings, ofWholeStage, type StageWith, type Table } from '../../findings.ts'
import { causeOf, causes } from './causes.ts'
import { type Consistency, fields, type Own } from './fields.ts'
import { joinAgents, joinRuns, runsOnOneStorage } from './join.ts'
import { hasTriedAny, judgePromises } from './judge.ts'
import { MEANINGS } from './sentences.ts'

const rowOf = (name: PromiseName) =>
  ({ claim: MEANINGS[name][0], broken: 'not_met', unchecked: 'passed', survivesLoss: true, namesItself: true }) as const

export const consistency = {
  fields,
  join: joinAgents,
  metrics: {
    broken_promises: {
      title: 'broken promises',
      description: 'number of promises that a consistency stage found broken',
      unit: 'count',
      better: 'lower',
      takesWorst: true,
      ofStage: ofWholeStage(({ consistency }) =>
        consistency && hasTriedAny(consistency) ? brokenIn(consistency) : null,
      ),
    },
  },
  checks: Object.fromEntries(PROMISES.map((name) => [name, rowOf(name)])) as Record<
    PromiseName,
    ReturnType<typeof rowOf>
  >,
  causes,
  causesOfStage: judgePromises,
  causesOfIteration,
  answer,
  table: examplesTable,
  isNoMeasurement: ({ consistency }) => consistency !== undefined,
  givesUpOnFiles: ({ consistency }) => consistency !== undefined,
  // Its own checks say what it couldn't test.
  mayBeEmpty: (type) => type === 'consistency',
} as const satisfies Findings<Own>

function brokenIn({ promises }: Consistency): number {
  return promises.filter(({ broken }) => broken > 0).length
}

function causesOfIteration({ consistency: found }: Own): Cause[] {
  return found?.isOnFiles && found.ways === 1 && hasTriedAny(found) ? [causeOf('ONE_MOUNT', {})] : []
}

/** "8 promises: 5 held, 2 broken, 1 unchecked". Empty for other stages. */
function answer(iterations: readonly StageWith<Own>[]): string {
  const rows: CauseRows = causes
  const all = Map.groupBy(judgePromises(iterations, { type: '', isCutShort: false }), ({ check }) => check)
  const results = [...all.values()].map((own) =>
    (['broken', 'unchecked', 'held'] as const).find((worst) => own.some(({ code }) => rows[code]?.result === worst)),
  )
  const counts = (['held', 'broken', 'unchecked'] as const).flatMap((word) => {
    const count = results.filter((result) => result === word).length
    return count === 0 ? [] : `${count} ${word}`
  })
  return all.size === 0 ? '' : `${plural(all.size, 'promise')}: ${counts.join(', ')}`
}

/** The calls of the first example of each broken promise, with all that a vendor needs to look for them in logs. */
function examplesTable(iterations: readonly Own[]): Table {
  const rows = joinRuns(runsOnOneStorage(iterations)).flatMap(({ name, examples }) =>
    (examples[0]?.calls ?? []).map(({ agent, what, at, uri, requestId }) => {
      const texts = [agent, requestId === undefined ? what : `${what} (request ${requestId})`, at, uri]
      return { cells: [{ text: name, tone: 'bad' as const }, ...texts.map((text) => ({ text }))] }
    }),
  )
  const columns = ['promise', 'agent', 'call', 'began', 'object'].map((title) => ({ title, isText: true }))
  return { title: 'Calls that contradict each other', columns, rows, isExact: true }
}
