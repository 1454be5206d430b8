/** A run has one list of events. events.compute.test.ts has weeks, 1,000 agents, and the false alarms. */

import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { overviewOf, renderTable } from '../../../src/report/mod.ts'
import { eventsSoFar, type Happening, readSummary, trendsSoFar } from '../../../src/results/mod.ts'
import { EVENTS_MAX, EventFinder } from '../../../src/results/timeline/events/finder.ts'
import { sum } from '../../../src/shared/numbers.ts'
import { type Failing, FailureLog } from '../../../src/work/results/failing.ts'
import { PauseDetector } from '../../../src/work/results/pauses.ts'
import { EMPTY_SAMPLE, NO_OPERATIONS } from '../../../src/work/results/rows.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { histogramOf } from '../../work/results/histogram-of.ts'
import { sampleOf } from '../figures/generated-loads.ts'
import type { HistorySketch } from '../histories.ts'
import { MS, planOf, summaryOf } from '../runs.ts'
import { STARTED_AT, statsOf, type Work } from '../samples.ts'
import { expectPlanted, folderOfHistory, summaryOfHistory, trendsOf } from './planted.ts'

/** `[100, 12], [20, 3]`: 100 operations in each of 12 seconds, and then 20 in each of 3. */
function countsOf(...levels: readonly (readonly [rate: number, seconds: number])[]): number[] {
  return levels.flatMap(([rate, seconds]) => Array<number>(seconds).fill(rate))
}

/** Rows of 1 s, in which 4 lanes do these operations. */
function rowsOf(counts: readonly number[]) {
  return counts.map((ops, from) => {
    const one = histogramOf(ops === 0 ? [] : [4e9 / ops])
    const get = { ...NO_OPERATIONS, ops, bytes: 4096 * ops, meanNs: 4e9 / ops }
    return { ...EMPTY_SAMPLE, ...get, get, from, second: from + 1, histogram: one && { ...one, counts: [ops] } }
  })
}

function eventsIn(counts: readonly number[], known: readonly Happening[] = []) {
  return eventsSoFar({ sequence: 1, startAt: STARTED_AT, rows: rowsOf(counts), known })
}

/** Each event as "kinds from+length", in seconds. */
function timesOf(events: RunSummary['events'] | ReturnType<typeof eventsIn> = []): string[] {
  return events.map(({ kinds, fromMs, ms }) => `${kinds.join(',')} ${fromMs / 1000}+${ms / 1000}`)
}

function at(kind: Happening['kind'], from: number, seconds: number, more: Partial<Happening> = {}): Happening {
  return { kind, fromMs: 1000 * from, ms: 1000 * seconds, agents: ['a'], ...more }
}

function loadOf(counts: readonly number[], more: Partial<StageResult> = {}): Work {
  const stats = [statsOf('get', Array(sum(counts)).fill(MS))]
  const perf = counts.map((ops, second) => sampleOf(second + 1, ops))
  return { seconds: counts.length, result: { stats, perf, pauses: [], ...more } }
}

function runOf(work: Work, keys = ''): RunSummary {
  return summaryOf(planOf(`name: get, type: execute, duration: ${work.seconds}s${keys && `, ${keys}`}`), [work])
}

describe('a made-up history', () => {
  const sketch: HistorySketch = {
    seed: 1,
    agents: 3,
    seconds: 600,
    plants: [
      { kind: 'stall', from: 100.5, until: 108 },
      { kind: 'errors', from: 200, until: 206, share: 0.5 },
      { kind: 'dip', from: 300.4, until: 303.4, share: 0.3 },
      { kind: 'dip', from: 350, until: 370, share: 0.1, agents: [1] },
      { kind: 'stall', from: 420, until: 424, agents: [2] },
      { kind: 'latency', from: 480, until: 600, factor: 2 },
    ],
  }

  it('has one event for each fault, in summary.json, events.tsv and the terminal', async () => {
    const dir = await folderOfHistory(sketch)
    const summary = await readSummary(dir)
    expectPlanted(summary.events, sketch, 1)
    expect(summary.events?.map(({ agents }) => agents.join()).slice(3)).toEqual(['host-2', 'host-3'])
    expect(trendsOf(summary)).toEqual([expect.stringMatching(/^p50 rose from 2\d ms to [34]\d ms at \d\d:\d\d UTC$/)])

    const [head = [], ...rows] = (await readFile(path.join(dir, 'events.tsv'), 'utf8'))
      .split('\n', 6)
      .map((line) => line.split('\t'))
    const column = (name: string) => rows.map((cells) => cells[head.indexOf(name)])
    expect(column('timestamp_epoch_ms')).toEqual(summary.events?.map((one) => String(one.at)))
    expect([column('during_iops')[0], column('during_p99_us')[0]]).toEqual(['0', ''])

    const text = renderTable(summary)
    expect(text).toMatch(
      /The 3 longest of 5 events\n.*time \(UTC\).*\n.* 7\.5 s +pause +all .*\n.* 6 s +throttling.*\n.* (19|20) s +dip +host-2 /,
    )
    expect(text.match(/No get succeeded.*/g)).toEqual([
      expect.stringMatching(/ for 7\.5 s.*The list of events has the other pauses and outages$/),
    ])
  })

  it('tells the trend of each load by itself', async () => {
    const loads = [
      { name: 'small', latencyMs: 2, opsPerSecond: 200 },
      { name: 'large', latencyMs: 200, opsPerSecond: 200 },
    ]
    const plants = [{ kind: 'latency', from: 40, until: 80, factor: 3 }] as const

    expect(trendsOf(await summaryOfHistory({ seed: 2, agents: 1, seconds: 80, loads, plants }))).toEqual([
      expect.stringMatching(/^small: p50 rose from [12](\.\d)? ms to [56](\.\d)? ms after 40 s$/),
      expect.stringMatching(/^large: p50 rose from [12]\d0 ms to [56]\d0 ms after 40 s$/),
    ])
  })
})

it('a latency that rises as an agent is lost gets its sentence, and one that falls then gets none', () => {
  const trendsWith = (laterMs: number): string[] => {
    const workOf = (seconds: number): Work => {
      const perf = countsOf([100, seconds]).map((ops, second) => {
        const { first = 0 } = histogramOf([MS * (second < 30 ? 20 : laterMs)]) ?? {}
        return { ...sampleOf(second + 1, ops), histogram: { first, counts: [ops] }, maxNs: 1000 * MS }
      })
      return loadOf(countsOf([100, seconds]), { perf })
    }
    const excluded = [{ name: 'b', reason: 'dead' as const, lostAt: STARTED_AT + 30_000 }]
    const lost = [['b', { ...workOf(30), soFar: { at: STARTED_AT + 30_000 } }] as const]
    const last = { works: { a: workOf(60) }, lost, excluded }
    const yaml = planOf('name: get, type: execute, duration: 60s, barrier: { type: best_effort }')
    return trendsOf(summaryOf(yaml, [workOf(60)], { agents: ['a', 'b'], last }))
  }

  expect(trendsWith(60)).toEqual([expect.stringMatching(/^p50 rose from 20 ms to \d\d ms after 30 s$/)])
  expect(trendsWith(5)).toEqual([])
})

describe('happenings', () => {
  it('are one event if they overlap, with the exact times of the stall', () => {
    const known = [
      at('command', 10, 0.2, { name: 'restart' }),
      at('pause', 10.5, 5, { op: 'get' }),
      at('errors', 15, 0.5, { failed: 7 }),
    ]
    const [event, ...others] = eventsIn(countsOf([100, 10], [50, 1], [0, 4], [50, 1], [100, 20]), known)

    expect(others).toEqual([])
    expect(event).toMatchObject({ kinds: ['command', 'pause', 'errors'], at: STARTED_AT + 10_000, ms: 5500 })
    expect(event).toMatchObject({ commands: ['restart'], ops: ['get'], stallMs: 5000, failed: 7 })
    expect(event?.before?.p99Us).toBeCloseTo(40_000, -3.5)
  })

  it('are not swallowed by errors that go on for an hour, or by an agent that stays away', () => {
    const stall = at('pause', 100, 2)

    expect(timesOf(eventsIn([], [at('errors', 0, 3600), stall]))).toEqual(['errors 0+3600', 'pause 100+2'])
    expect(timesOf(eventsIn([], [at('loss', 20, 100, { isOpen: true }), stall]))).toEqual([
      'loss 20+100',
      'pause 100+2',
    ])
  })

  it('have an unknown rate if their row is far longer, and an unknown p99 without histograms', () => {
    const rows = [0, 60, 120].map((from) => ({
      ...EMPTY_SAMPLE,
      from,
      second: from + 60,
      ops: 6000,
      bytes: 0,
      errors: 0,
    }))
    const [event] = eventsSoFar({ sequence: 1, startAt: 0, rows, known: [at('outage', 130, 4)] })

    expect([event?.before, event?.during]).toEqual([{ opsPerSecond: 100, mibPerSecond: 0, p99Us: null }, null])
  })

  it('include the errors of the rows, if no others are known', () => {
    const rows = rowsOf(countsOf([100, 30])).map((row) => ({
      ...row,
      errors: row.from % 20 >= 5 && row.from % 20 < 10 ? 2 : 0,
    }))
    const events = eventsSoFar({ sequence: 1, startAt: 0, rows, known: [] })

    expect(timesOf(events)).toEqual(['errors 5+5', 'errors 25+5'])
    expect(events.map(({ failed, during }) => [failed, during?.opsPerSecond])).toEqual([
      [10, 100],
      [10, 100],
    ])
  })

  it('are counted if there are too many, and the longest stay', () => {
    const known = Array.from({ length: EVENTS_MAX + 7 }, (_, index) => at('pause', 10 * index, index < 7 ? 1 : 2))
    const { events, leftOut } = new EventFinder({ sequence: 1, startAt: 0, known, evenTimes: [] }).finish()

    expect([events.length, leftOut, events[0]?.fromMs]).toEqual([EVENTS_MAX, 7, 70_000])
  })
})

describe('a dip', () => {
  it('needs three rows', () => {
    expect(timesOf(eventsIn(countsOf([100, 20], [30, 2], [100, 20], [30, 3], [100, 20])))).toEqual(['dip 42+3'])
  })

  it('is found below a level that has fallen for good, which is no dip itself', () => {
    expect(timesOf(eventsIn(countsOf([900, 20], [300, 40], [60, 4], [300, 40])))).toEqual(['dip 60+4'])
  })

  it('may last longer than the time before it, or until the end', () => {
    expect(timesOf(eventsIn(countsOf([180, 60], [64, 900], [180, 60])))).toEqual(['dip 60+900'])
    expect(eventsIn(countsOf([180, 60], [64, 5]))).toMatchObject([{ kinds: ['dip'], isOpen: true }])
  })

  it('is found after the rate has risen, and after a command also among lows that come all the time', () => {
    const rough = Array.from({ length: 8 }, () => countsOf([40, 4], [20, 1])).flat()
    const counts = [...countsOf([40, 8], [10, 8]), ...rough]

    expect(timesOf(eventsIn(countsOf([150, 20], [180, 48], [64, 12], [180, 20])))).toEqual(['dip 68+12'])
    expect(timesOf(eventsIn(counts, [at('slow', 8, 48, { rowMs: 1000, isOpen: true })]))).toEqual(['dip 8+8'])
  })

  it('is not the return to normal after a fixed rate has caught up', () => {
    expect(eventsIn(countsOf([100, 900], [200, 120], [100, 60]))).toEqual([])
  })

  it('gives its command the rate during it, and the trend no blended level', () => {
    const action = { name: 'rebuild', atMs: 20_000, ms: 5, exitCode: 0, reason: '' }
    const counts = countsOf([180, 20], [64, 16], [180, 24])
    const run = runOf(loadOf(counts, { actions: [action] }), 'during: [{ at: 20s, name: rebuild, command: x, on: a }]')

    expect(run.stages[0]?.actions[0]?.dip).toEqual({ fromMs: 20_000, ms: 16_000, opsPerSecond: 64, p99Us: null })
    expect(timesOf(run.events)).toEqual(['command,dip 20+16'])
    expect(renderTable(run)).toMatch(/in dip +mean after.*\n.* 180 +64 +134 /)
    expect(trendsSoFar({ startAt: 0, rows: rowsOf(countsOf([180, 200], [64, 120], [180, 40])) })).toEqual([])
  })

  it('is its own event, also if the load never recovers from a command before it', () => {
    const action = { name: 'rebuild', atMs: 20_000, ms: 5, exitCode: 0, reason: '' }
    const counts = countsOf([180, 25], [64, 10], [180, 20], [30, 4], [180, 10], [90, 40])
    const run = runOf(loadOf(counts, { actions: [action] }), 'during: [{ at: 20s, name: rebuild, command: x, on: a }]')

    expect(run.stages[0]?.recoveries).toMatchObject([{ isOpen: true }])
    expect(timesOf(run.events)).toEqual(['command 20+0.005', 'dip 25+10', 'dip 55+4'])
    expect(run.stages[0]?.actions[0]?.dip).toMatchObject({ fromMs: 25_000, opsPerSecond: 64 })
  })

  it('changes no verdict, and is not looked for in a set-up, a checkpoint or a load with its own pace', () => {
    const work = loadOf(countsOf([100, 20], [20, 5], [100, 20]))
    const [run, steady] = [runOf(work), runOf(loadOf(countsOf([100, 45])))]

    expect([timesOf(run.events), run.verdict, run.disturbances]).toEqual([['dip 20+5'], steady.verdict, []])
    expect(runOf(work, 'setup: true').events).toEqual([])

    const counted = (keys: string, more: Partial<StageResult> = {}) => {
      const result = { ...work.result, firstLaneDoneSeconds: 45, ...more }
      const { events, stages } = summaryOf(planOf(`name: own, ${keys}`), [{ ...work, result }])
      expect(stages[0]?.ops).toHaveLength(1)
      return timesOf(events)
    }
    const checkpoint = { op: 'put', ranks: 1, slowest: { rank: 0, seconds: 45 } } as const
    expect(counted('type: execute, duration: 45s')).toEqual(['dip 20+5'])
    expect(counted('type: replay, log: /logs/ops.tsv')).toEqual([])
    expect(counted('type: checkpoint, size: 4KiB, ranks: 1', { checkpoint })).toEqual([])
  })
})

describe('what agents report', () => {
  it('has the times of throttling, and rare errors each have their own', () => {
    const log = new FailureLog()
    for (const failed of [1, 2, 3]) log.read(100_000 * failed, [{ succeeded: 1000 * failed, failed }])
    const throttling = [20, 22, 50].map((second) => ({ fromMs: 1000 * second, ms: 500, count: 4 }))
    const run = runOf(loadOf(countsOf([10, 400]), { failing: log.failing() as Failing, throttling }))

    expect(run.disturbances).toHaveLength(1)
    expect(timesOf(run.events)).toEqual([
      'throttling 20+2.5',
      'throttling 50+0.5',
      'errors 100+0',
      'errors 200+0',
      'errors 300+0',
    ])
    expect(run.events?.[0]?.throttled).toBe(8)
  })

  it('tells a lost agent once, and takes the lower rate after a loss for no dip', () => {
    const excluded = [{ name: 'b', reason: 'dead' as const, lostAt: STARTED_AT + 30_000 }]
    const lost = [['b', { ...loadOf(countsOf([100, 30])), soFar: { at: STARTED_AT + 30_000 } }] as const]
    const work = loadOf(countsOf([100, 36]))
    const yaml = planOf('name: get, type: execute, duration: 36s, barrier: { type: best_effort }')
    const run = summaryOf(yaml, [work], { agents: ['a', 'b'], last: { works: { a: work }, lost, excluded } })

    expect(run.events).toMatchObject([{ kinds: ['loss'], fromMs: 30_000, isOpen: true, agents: ['b'] }])
    expect([run.events?.[0]?.before?.opsPerSecond, run.events?.[0]?.during?.opsPerSecond]).toEqual([200, 100])
  })

  it.each([
    { times: 1, seconds: 60, leftOut: 0 },
    { times: 250, seconds: 3, leftOut: 50 },
  ])('counts $times queues in which every operation hangs as that many events', ({ times, seconds, leftOut }) => {
    const detector = new PauseDetector(0, 100)
    const [calmMs, periodMs] = [10_000, 10_000 + 1000 * seconds]
    for (let at = 100; at < times * periodMs + calmMs; at += 100) {
      const queuedMs = Math.max(0, (at % periodMs) - calmMs)
      const oldestAt = at - Math.min(1400, 20 + 0.75 * queuedMs)
      detector.read(at, [{ op: 'get', succeeded: at, failed: 0, bytes: 0, waiting: 4, oldestAt }])
    }

    expect(detector.leftOut(() => 0)).toBe(leftOut)
  })

  it('counts the pauses that an agent had no room for', () => {
    const detector = new PauseDetector(0, 100)
    let succeeded = 0
    // In each 4 s, the storage works for 2 s.
    for (let at = 100; at < 450 * 4000 + 1000; at += 100) {
      if (at % 4000 <= 2000) succeeded += 100
      detector.read(at, [
        { op: 'get', succeeded, failed: 0, bytes: 0, waiting: 1, oldestAt: Math.min(at, at - (at % 4000) + 2000) },
      ])
    }
    const spansLeftOut = detector.leftOut(() => 0)
    const run = runOf(loadOf(countsOf([10, 1801]), { pauses: detector.pauses(), spansLeftOut }))

    expect([run.events?.length, run.eventsLeftOut, overviewOf(run).events.title]).toEqual([
      200,
      250,
      'The 200 longest of 450 events',
    ])
  })
})

describe('the reasons for the verdict', () => {
  const pauses = [5, 12, 19, 26, 33, 40, 47].map((second) => ({
    op: 'get',
    fromMs: 1000 * second,
    ms: second === 40 ? 4000 : 2000,
  }))

  it('have one line for all pauses, which tells the longest', () => {
    const { checks, remarks, events } = overviewOf(runOf(loadOf(countsOf([100, 60]), { pauses })))

    expect([...checks.map(({ text }) => text), ...remarks].filter((text) => /pause|succeeded/.test(text))).toEqual([
      expect.stringMatching(/for 4 s, from second 40 .*The list of events has the other pauses and outages$/),
    ])
    expect(events.table.rows).toHaveLength(7)
  })

  it('take at most five lines, the weightiest first', () => {
    const limits = 'ops_above: 1, p50_below: 1s, p90_below: 1s, p99_below: 1s, max_below: 1s, pause_below: 3s'
    const { checks, reasons } = overviewOf(runOf(loadOf(countsOf([100, 60]), { pauses }), `expect: { ${limits} }`))

    expect(reasons.map(({ mark }) => mark).slice(0, 2)).toEqual(['✗', '!'])
    expect(reasons.slice(4)).toMatchObject([
      { isRest: true, text: expect.stringContaining(`${checks.length - 4} more`) },
    ])
  })

  it('name the checks whose findings have no line', () => {
    const limits = 'ops_above: 1000, p50_below: 1us, p90_below: 1us, p99_below: 1us, max_below: 1us, pause_below: 3s'
    const { reasons } = overviewOf(runOf(loadOf(countsOf([100, 60]), { pauses }), `expect: { ${limits} }`))

    expect(reasons.at(-1)?.text).toMatch(/^\d more findings, from the checks "[^"]+", "/)
  })

  it('come with events in a summary of an older release too, whose rates are unknown', () => {
    const { events: _, ...old } = runOf(loadOf(countsOf([100, 60]), { pauses }))

    expect(overviewOf(old).events.table.rows.map(({ cells }) => cells.at(-3)?.text)).toEqual(Array(7).fill('unknown'))
  })
})
