/** The last screen names a step of the work that took most of a row's time. */

import { expect, it } from 'vitest'
import { renderLastScreen } from '../../src/report/last-screen.ts'
import { plainResult } from '../../src/work/results/result.ts'
import type { StageResult } from '../../src/work/types.ts'
import { planOf, summaryOf } from '../results/runs.ts'
import { statsOf } from '../results/samples.ts'

const MS = 1e6

interface Row {
  readonly op?: 'get' | 'put'
  readonly bytes?: number
  readonly firstByteMs?: number
  readonly syncMs?: number
  readonly openingMs?: number
}

/** One lane is busy for 8 s: with 8 operations, and with its last sync. */
function linesOf({ op = 'get', bytes = 2 ** 20, firstByteMs, ...times }: Row): string[] {
  const ms = (8000 - (times.syncMs ?? 0)) / 8
  const { totalNs, histogram } = statsOf(op, Array(8).fill((firstByteMs ?? 0) * MS))
  const result: Partial<StageResult> = {
    stats: [{ ...statsOf(op, Array(8).fill(ms * MS)), bytes: 8 * bytes }],
    measuring: { ...plainResult({ startedAt: 0, endedAt: 1 }).measuring, lanes: 1, busyShare: 1, ...times },
    ...(firstByteMs !== undefined && { firstByte: [{ op, totalNs, histogram }] }),
  }
  const summary = summaryOf(planOf('type: execute'), [{ seconds: 8, result }])
  return renderLastScreen(summary, { tellsKills: false }, {}).match(/Most of the time.*/g) ?? []
}

it.each<[Row, string]>([
  [{ op: 'put', syncMs: 7000 }, 'the last sync (7.00 s, 88 %)'],
  [{ openingMs: 6000 }, 'opening files (750 ms of each operation, 75 %)'],
  [{ firstByteMs: 900 }, 'waiting for the first byte (900 ms of each operation, 90 %)'],
])('names the step that took most of the time: %j', (row, words) => {
  expect(linesOf(row)).toEqual([`Most of the time: ${words}.`])
})

it.each<Row>([
  { op: 'put', syncMs: 3000 },
  { openingMs: 3000 },
  { firstByteMs: 400 },
  { firstByteMs: 990, bytes: 4096 },
  { op: 'put', firstByteMs: 990 },
])('says nothing of a short step, or of an answer that comes all at once: %j', (row) => {
  expect(linesOf(row)).toEqual([])
})
