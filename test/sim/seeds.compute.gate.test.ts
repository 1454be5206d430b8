/** Histories that once failed. */

import { describe, expect, it } from 'vitest'
import { runHistory } from './fuzz.ts'
import { runPathHistory } from './paths.ts'

/** Each seed, and the bug that it found. */
const found: readonly (readonly [number, string])[] = [
  [11, 'a restart after the repair changed the members of the last plan'],
  [80, 'a clock that jumped announced a start seconds ahead'],
  [107, 'a leaving leader kept asking itself for a new ballot'],
  [123, 'a peer that continued alone, and led idle peers, waited for ever at an all_or_nothing barrier'],
  [132, 'a leader whose members had given up kept its place without a majority'],
  [157, 'a restarted member counted as alive because it kept its peer ID'],
  [228, 'a peer without power counted as present, so a plan began without it'],
  [260, 'a peer refused a start that it had accepted, and the start was dropped'],
  [402, 'a copy of a refused submission came late and blocked the next one'],
  [776, 'a submission that was answered "busy" started a plan later'],
  [1331, 'two peers that continued alone followed each other'],
  [1513, 'two starts for the same peers replaced each other endlessly'],
  [1678, 'a restarted leader was taken for its old process'],
  [4482, 'a policy timer kept firing while an abort was being decided'],
  [4970, 'a start refused by a majority kept its leader bound for ever'],
  [9703, 'a restarted leader gave a plan a number that had been used'],
  [11881, 'a leader waited minutes for an answer because its clock had jumped'],
  [16661, 'a peer that asked the wrong leader for decisions asked others more and more rarely'],
  [79068, "a peer followed a leader that wasn't in its plan"],
  [82037, 'a peer that had given up a decided start counted as present'],
  [96202, 'the same, after a start that was given up'],
  [120892, 'members waited for a leader that they had excluded'],
  [1052570, 'a rival replaced a leader that had just been elected'],
  [1142770, 'a peer outside the plan deposed its leader with promises from idle peers'],
]

describe('histories that once failed', () => {
  it.each(found)('seed %i: %s', (seed) => {
    expect(runHistory(seed, { loads: false }).simulatedMs).toBeGreaterThan(0)
  })
})

it('seed 12757 with restarts: the wait for a lost member begins when a new leader notices the loss', () => {
  expect(runHistory(12757, { restarts: true, loads: false }).simulatedMs).toBeGreaterThan(0)
})

it('seed 1753 with editions: a leader that was suspended while it collected asks again', () => {
  expect(runHistory(1753, { restarts: true, editions: true }).simulatedMs).toBeGreaterThan(0)
})

it('seed 1455 with editions: a member that has not heard of a make-up still waits at its barrier', () => {
  expect(runHistory(1455, { editions: true }).simulatedMs).toBeGreaterThan(0)
})

it('seed 1800148 with editions: a leader may yield after the last release', () => {
  expect(runHistory(1800148, { restarts: true, editions: true }).simulatedMs).toBeGreaterThan(0)
})

it('seed 8480814 with restarts: a restarted member knows a peer only from a make-up before its return', () => {
  expect(runHistory(8480814, { restarts: true, editions: true }).simulatedMs).toBeGreaterThan(0)
})

it('seed 88 with silences: a member that fell silent during the start gets the wait of the first barrier', () => {
  expect(runHistory(88, { editions: true, silences: true }).simulatedMs).toBeGreaterThan(0)
})

it('seed 1157 with silences: a leader proposes a large abort while no member is connected', () => {
  expect(runHistory(1157, { editions: true, silences: true }).simulatedMs).toBeGreaterThan(0)
})

it.each([
  [51, 'copies of a report kept a barrier open for ever'],
  [95, 'a member that was receiving a slow release had lost its leader, and counted as silent'],
  [124, "a proposal waited in the leader's queue behind spare copies"],
])('seed %i with a faulty path: %s', (seed) => {
  expect(runPathHistory(seed).simulatedMs).toBeGreaterThan(0)
})

it('a seed always gives the same history', () => {
  for (const seed of [3, 260, 4482]) {
    const traces = [0, 1].map(() => {
      const lines: string[] = []
      runHistory(seed, { trace: (line) => lines.push(line) })
      return lines.join('\n')
    })
    expect(traces[0]).toBe(traces[1])
    expect(traces[0]?.length).toBeGreaterThan(1000)
  }
})

it("seed 1479 with ends: a peer that stops alone doesn't take a firewall's refusal for the other's stop", () => {
  expect(runHistory(1479, { ends: true, editions: true }).simulatedMs).toBeGreaterThan(0)
})
