/** The advice to add jobs needs evidence against the other reasons for a low depth. */

import { expect, it } from 'vitest'
import { describeCause } from '../../../../src/criteria/mod.ts'
import { jobNotes } from '../../../../src/io/engine/meters/job-depth.ts'
import { HEAD, newBoard, newCounts, openBoard } from '../../../../src/io/lanes/counters/board.ts'
import type { Launched } from '../../../../src/io/lanes/launched.ts'
import { jobPositions } from '../../../../src/work/lanes/job-positions.ts'
import { plainResult } from '../../../../src/work/results/result.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import { execute, op } from '../../helpers.ts'

const LANES = 8
const [STARTED_AT, ENDED_AT] = [1000, 11_000]

/** The sentences and limits for 8 lanes that spent a quarter of 10 s in operations. `workedMs`: how long all lanes but one had work. */
function sentencesOf({ jobs = 1, cpu = 0.3, workedMs = 10_000 }): string[] {
  const assignments = jobPositions(LANES, jobs).map((inJob) => ({ inJob, ops: [0] }))
  const boards = assignments.map((_, lane) => {
    const board = openBoard({ board: newBoard(1), counts: newCounts(1) }, 1)
    board.head[HEAD.IN_RING] = 1
    board.head[HEAD.MEASURED_AT] = STARTED_AT
    board.head[HEAD.ENDED_AT] = lane === 0 ? ENDED_AT : STARTED_AT + workedMs
    return board
  })

  const plain = plainResult({ startedAt: STARTED_AT, endedAt: ENDED_AT })
  const result = {
    ...plain,
    seconds: 10,
    stats: [{ op: 'read', count: 1000, bytes: 4096, errors: 0 }],
    cpu: { ...plain.cpu, host: cpu },
    measuring: { ...plain.measuring, lanes: LANES, busyShare: 0.25 },
  } as unknown as StageResult
  const work = execute([op('read', 'direct:///data/*')], { jobs, concurrency: LANES, durationMs: null, isEpoch: true })

  return jobNotes(work, { assignments, boards } as unknown as Launched, result).flatMap((note) =>
    note === null ? [] : `${describeCause({ ...note, agents: [] })}, limit: ${note.values.limit ?? 'unknown'}`,
  )
}

const FIGURES = 'the depth was not reached: only 2 of 8 operations were in flight on average'

it('blames the jobs if lanes with work wait for the thread that they share', () => {
  expect(sentencesOf({})).toEqual([`${FIGURES}, limit: jobs`])
})

it.each([
  ['the CPUs were saturated', { cpu: 1 }],
  ['each lane has a thread already', { jobs: LANES }],
  ['the lanes ran out of work', { workedMs: 2000 }],
])('only states the figures if %s', (_, scene) => {
  expect(sentencesOf(scene)).toEqual([`${FIGURES}, limit: unknown`])
})
