/** Rates of agents may only be added if their loads overlapped. */

import { expect, it } from 'vitest'
import { describeCause, resultOf, type StageSummary } from '../../../src/criteria/mod.ts'
import { overlapIn } from '../../../src/results/figures/overlap.ts'
import { startSpread, startSpreadError } from '../../../src/results/figures/start-spread.ts'
import { skewText } from '../../../src/shared/start-skew.ts'

type Agent = Partial<StageSummary['agents'][number]>

/** Unless they say otherwise, agents start at 0 and work for 3 s. */
function stageOf(...own: readonly Agent[]): StageSummary {
  const usual = {
    startedAt: 0,
    endedAt: 3000,
    offsetMs: 0,
    seconds: 3,
    exitCode: null,
    late: false,
    ops: [{ count: 1 }],
  }
  const agents = own.map((agent, at) => ({ ...usual, name: `agent-${at}`, ...agent }))
  const startSpreadMs = startSpread(agents.filter(({ late, lateByMs }) => !late && lateByMs === undefined))
  return { agents, counted: agents.map(({ name }) => name), partial: [], startSpreadMs } as unknown as StageSummary
}

function resultIn(stage: StageSummary) {
  const cause = overlapIn(stage)
  return cause === null ? undefined : resultOf(cause)
}

/** A fio job whose sections of 3 s began at these times. */
const sections = (...starts: number[]): Agent => ({
  exitCode: 0,
  seconds: 3 * starts.length,
  parts: starts.map((afterMs, at) => ({ name: `section-${at}`, afterMs, ms: 3000 })),
})

/** It joined a stage of 70 s after `lateByMs`, and needed `startedAt` ms longer than others to set up. */
const successor = (lateByMs: number, startedAt: number): Agent => ({
  lateByMs,
  startedAt,
  seconds: 70 - lateByMs / 1000,
})

it.each<[string, string | undefined, ...Agent[]]>([
  ['starts 12 ms apart', 'held', {}, { startedAt: 12 }],
  ['starts 400 ms apart in a minute', 'held', { seconds: 60 }, { startedAt: 400, seconds: 60 }],
  ['a fixed amount of work that ends at different times', 'held', { seconds: 1 }, { seconds: 30 }],
  ['a short load within a long one', 'held', { seconds: 10 }, { startedAt: 4000 }],
  ['clocks that differ', 'held', {}, { startedAt: 60_000, offsetMs: -60_000 }],
  ['the same delay everywhere', 'held', sections(5000), sections(5010)],
  ['a program whose load filled its time', 'held', { exitCode: 0, endedAt: 3100 }, { exitCode: 0 }],
  [
    'successors that end a little apart',
    'held',
    successor(25_000, 0),
    successor(39_000, 4600),
    successor(51_000, 1700),
  ],
  ['a successor that works after the others', 'broken', { seconds: 70 }, { seconds: 70 }, successor(30_000, 30_000)],
  ['starts 3.4 s apart', 'broken', {}, { startedAt: 3400 }],
  ['an agent that started and ended late', 'broken', {}, { startedAt: 3400, late: true }],
  ['short loads seconds apart', 'broken', { seconds: 0.05 }, { startedAt: 2000, seconds: 0.05 }],
  ['different delays', 'broken', sections(0), sections(4000)],
  ['a section that waited longer on one host', 'broken', sections(0, 3000), sections(0, 7000)],
  ['two agents apart, and an unknown clock', 'broken', {}, { startedAt: 3400 }, { isOffsetUnknown: true }],
  ['loads that are shorter than starts are exact', 'unchecked', { seconds: 0.05 }, { startedAt: 400, seconds: 0.05 }],
  [
    'a round trip of 300 ms in 10 s',
    'held',
    { seconds: 10 },
    { seconds: 10, offsetErrorMs: 150 },
    { seconds: 10, offsetErrorMs: 150 },
  ],
  ['clocks too uncertain for a load of 3 s', 'unchecked', {}, { offsetErrorMs: 200 }, { offsetErrorMs: 200 }],
  ['sections on such clocks', 'unchecked', sections(0, 3000), { ...sections(0, 3000), offsetErrorMs: 200 }],
  ['starts that are apart on uncertain clocks', 'broken', {}, { startedAt: 1000, offsetErrorMs: 2000 }],
  ['an unknown clock', 'unchecked', {}, { isOffsetUnknown: true }],
  ['a program that may have waited', 'unchecked', { exitCode: 0, endedAt: 9000 }, { exitCode: 0 }],
  ['one agent', undefined, {}],
  ['a late agent without work', undefined, {}, { startedAt: 3400, ops: [] }],
])('%s: %s', (_, result, ...agents) => {
  const stage = stageOf(...agents)
  expect(resultIn(stage)).toBe(result)
  expect(overlapIn(stage)?.code === 'STARTS_APART').toBe(result === 'broken')
})

it('the warning says how far apart the agents started', () => {
  const cause = overlapIn(stageOf({}, { startedAt: 3400 }))
  expect(cause && describeCause(cause)).toContain('started up to 3.4 s apart in a stage of 3 s')
})

it('a summary without the clock offsets is unchecked', () => {
  expect(resultIn({ ...stageOf({}, { startedAt: 60_000 }), startSpreadMs: 2 })).toBe('unchecked')
  expect(resultIn({ ...stageOf({}, {}), startSpreadMs: 900 })).toBe('unchecked')
})

it.each([
  ['the two largest errors', [0, 200, 0.5, 30], '10 ms ± 230 ms'],
  ['errors below the skew', [0, 4, 5], '10 ms'],
  ['a clock that was not compared', [0, undefined], '10 ms ± unknown'],
  ['the reports of an older release', [undefined, undefined], '10 ms'],
])('a start skew with %s', (_, errors, text) => {
  const errorMs = startSpreadError(errors.map((offsetErrorMs) => ({ offsetErrorMs })))
  expect(skewText(10, errorMs, (ms) => `${ms} ms`)).toBe(text)
})
