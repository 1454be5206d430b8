/** The figures of a part of a run: whose work and which time they contain, and what older or damaged folders give. */

import { readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { windowsInCsv, windowsInTerminal } from '../../../src/report/window/views.ts'
import { outlineOfPlan, readSummary } from '../../../src/results/folder/reader.ts'
import { openResults } from '../../../src/results/mod.ts'
import { sum } from '../../../src/shared/numbers.ts'
import { tempFolder } from '../../io/helpers.ts'
import { History, type HistorySketch } from '../../results/histories.ts'
import { madeUpRun, type RunSketch, STARTED_AT, type Work } from '../../results/samples.ts'
import { expectNear, expectTruth, windowsOf } from './reading.ts'

const dateAt = (second: number): string => new Date(STARTED_AT + 1000 * second).toISOString()

/** About 100 operations a second. */
function workOf(seconds: number, more: Partial<HistorySketch> = {}): Work {
  return { seconds, result: new History({ seed: 1, agents: 1, seconds, ...more }).resultOf(0) }
}

async function folderOf(sketch: RunSketch, status: 'completed' | 'running' = 'completed'): Promise<string> {
  const stages = sketch.stages.map(({ name }) => `{ name: ${name}, type: execute, duration: 60s }`)
  const yaml = `target: s3://bench/\nworkload: [{ op: get, path: 'data/*' }]\nstages: [${stages}]\n`
  const { start, decisions } = madeUpRun({ ...sketch, yaml })
  const outline = await outlineOfPlan(yaml, sketch.agents)

  const results = await openResults({ out: tempFolder(), runId: 'soak', start, outline })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })
  await results.finish({ status, ending: null, unilateral: false })
  return results.dir
}

describe('a window of one stage', async () => {
  const loads = [
    { name: '=reader', latencyMs: 2, opsPerSecond: 200 },
    { name: 'writer', latencyMs: 80, opsPerSecond: 20 },
  ]
  const plants = [{ kind: 'errors', from: 30, until: 40, share: 0.5 }] as const
  const history = new History({ seed: 1, agents: 2, seconds: 100, warmupSeconds: 10, shape: 'bursty', loads, plants })
  const folder = (): Promise<string> => history.writeFolder(tempFolder())

  it('has the figures of its rows, for all loads and for each', async () => {
    const [byDuration, byDate] = await windowsOf(await folder(), '20..50', `${dateAt(20)}..${dateAt(50)}`)
    const [part] = byDuration?.parts ?? []

    expect(part).toMatchObject({ isWidened: false, agents: history.names, gaps: [], notes: [] })
    expectTruth(part?.window, history.truth(20, 50), 30)
    expectTruth(part?.whole, history.truth(10, 100), 90)
    expect(part?.loads).toHaveLength(2)
    for (const { name, window, whole } of part?.loads ?? []) {
      expectTruth(window, history.truth(20, 50, { load: name }), 30)
      expectTruth(whole, history.truth(10, 100, { load: name }), 90)
    }
    expect(byDate?.parts).toEqual(byDuration?.parts)
  })

  it('is widened to whole rows, and says so', async () => {
    const [window] = await windowsOf(await folder(), '20.4..20.6')
    expect(window?.parts).toMatchObject([{ from: STARTED_AT + 20_000, until: STARTED_AT + 21_000, isWidened: true }])
    expect(window?.parts[0]?.notes).toEqual(['The window was widened to whole rows.'])
  })

  it('keeps the warm-up apart', async () => {
    const [across, within] = await windowsOf(await folder(), '..15', '2..5')
    expect(across?.parts.map(({ isWarmup }) => isWarmup)).toEqual([true, false])
    expectTruth(across?.parts[0]?.window, history.truth(0, 10), 10)
    expectTruth(across?.parts[1]?.window, history.truth(10, 15), 5)
    expect(within?.parts.map(({ isWarmup }) => isWarmup)).toEqual([true])
  })

  it('agrees with the whole stage, and two halves add up to it', async () => {
    const dir = await folder()
    const [all, ...halves] = await windowsOf(dir, '10..', '10..60', '60..')
    const { count, opsPerSecond, p50Us, p99Us } = (await readSummary(dir)).stages[0]?.ops[0] ?? expect.unreachable()

    expect(all?.parts[0]?.window).toMatchObject({ ops: count, p50Us, p99Us })
    expectNear(all?.parts[0]?.window?.opsPerSecond, opsPerSecond, 1e-4, 'rate')
    expect(sum(halves, ({ parts }) => parts[0]?.window?.ops ?? 0)).toBe(count)
  })

  it('is refused outside the run, with the times of the run', async () => {
    const dir = await folder()
    for (const text of ['2h..', '100..101', `..${dateAt(-1)}`, `${dateAt(50)}..20`]) {
      await expect(windowsOf(dir, text)).rejects.toMatchObject({
        exitCode: 2,
        message: expect.stringContaining('measured for 1m 40s: 2027-01-15T08:00:00..2027-01-15T08:01:40 UTC'),
      })
    }
  })

  it('has a line for each load in the terminal and in CSV, where names stay text', async () => {
    const windows = { run: 'long', origin: STARTED_AT, windows: await windowsOf(await folder(), '20..50') }
    const [titles = [], ...rows] = windowsInCsv(windows)
      .trim()
      .split('\r\n')
      .map((line) => line.split(','))
    const column = (title: string): unknown[] => rows.map((row) => row[titles.indexOf(title)])

    expect(column('load')).toEqual(['', "'=reader", 'writer'])
    expect(column('errors')[0]).toBe(String(history.truth(20, 50).errors))
    expect(column('stage_ops')[2]).toBe(String(history.truth(10, 100, { load: 'writer' }).ops))
    expect(windowsInTerminal(windows, {})).toMatch(
      /30 s, 2 agents\n.*\n {3}window .*\n {3}whole stage .*\n {3}=reader: window /,
    )
  })

  it.each([
    ['perf_log_all.tsv', 'cut'],
    ['perf_log_all.tsv', 'removed'],
    ['summary.json', 'cut'],
    ['summary.json', 'removed'],
  ])('is refused if %s is %s', async (name, how) => {
    const dir = await folder()
    const file = path.join(dir, name)
    if (how === 'removed') rmSync(file)
    else truncateSync(file, Math.floor(statSync(file).size / 2))

    await expect(windowsOf(dir, '20..30')).rejects.toMatchObject({
      exitCode: 1,
      message: expect.stringContaining(`"paceline report ${dir}" restores`),
    })
  })
})

describe('a window across stages', () => {
  const works = { a: workOf(60), b: workOf(60) }
  const stages = [
    { name: 'one', leader: 'b', term: 1, works },
    { name: 'two', leader: 'b', term: 1, works },
  ]

  it('has a part for each, and the wait is in no figure', async () => {
    const dir = await folderOf({ agents: ['a', 'b'], stages })
    const [across, waiting] = await windowsOf(dir, '50..70.25', '60.05..60.2')

    expect(across?.parts).toMatchObject([
      { stage: 'one', window: { seconds: 10 } },
      { stage: 'two', window: { seconds: 10 } },
    ])
    expect(waiting?.parts).toEqual([])
    expect(waiting?.notes.join(' ')).toContain('waited between the stages one and two')
  })

  it('has the same rows if the clocks differ, and a new leader has another one', async () => {
    const plain = await windowsOf(await folderOf({ agents: ['a', 'b'], stages }), '50..70.25')
    const changed = [{ ...stages[0], leader: 'a' }, ...stages].map((stage, at) => ({ ...stage, name: `s${at}`, works }))
    const skewed = { agents: ['a', 'b'], stages: changed as RunSketch['stages'], skewMs: { b: 3_600_000 } }
    const [window] = await windowsOf(await folderOf(skewed), '110.25..130.5')

    expect(window?.parts.map((part) => part.window)).toEqual(plain[0]?.parts.map((part) => part.window))
    expect(window?.parts[1]?.notes.join()).toContain('1h 00m ahead')
  })

  it("says if the run hadn't ended", async () => {
    const [window] = await windowsOf(await folderOf({ agents: ['a', 'b'], stages }, 'running'), '70..')
    expect(window?.notes.join()).toContain("hadn't ended")
  })
})

it("has the right rate if the agents' rows have different lengths and edges", async () => {
  const works = { a: workOf(64), b: { ...workOf(64, { intervalSeconds: 8 }), lateStartMs: 300 } }
  const dir = await folderOf({ agents: ['a', 'b'], stages: [{ name: 'read', leader: 'a', term: 1, works }] })
  const [window] = await windowsOf(dir, '11..29')
  expectNear(window?.parts[0]?.window?.opsPerSecond, 200, 0.05, 'rate')
})

describe('a window with lost agents', () => {
  const edition = { ...workOf(20), soFar: { at: STARTED_AT + 20_000, ageMs: 0 } }
  const lostAt = STARTED_AT + 20_500
  const stage = { name: 'read', leader: 'a', term: 1, works: { a: workOf(60) }, lost: [['b', edition]] as const }

  it.each([
    [false, 'b was away in 2027-01-15T08:00:20..2027-01-15T08:00:40 UTC.'],
    [true, 'The work of b in 2027-01-15T08:00:20..2027-01-15T08:00:40 UTC is unknown, so the figures lack it.'],
  ])('says whose work it has (silent: %s)', async (isSilent, note) => {
    const excluded = [{ name: 'b', reason: 'dead', lostAt, ...(isSilent && { isSilent }) }] as const
    const dir = await folderOf({ agents: ['a', 'b'], stages: [{ ...stage, excluded }] })
    const [before, across, after] = (await windowsOf(dir, '..10', '10..40', '30..40')).map(({ parts }) => parts[0])

    expect(before).toMatchObject({ agents: ['a', 'b'], gaps: [], notes: [] })
    expect(across).toMatchObject({ agents: ['a', 'b'], notes: [note] })
    expect(after).toMatchObject({ agents: ['a'], gaps: [{ agent: 'b', isUnknown: isSilent }] })
  })

  it('names an agent that never reported', async () => {
    const excluded = [{ name: 'b', reason: 'dead', lostAt }] as const
    const dir = await folderOf({ agents: ['a', 'b'], stages: [{ ...stage, lost: [], excluded }] })
    const [window] = await windowsOf(dir, '..10')
    expect(window?.parts[0]?.notes).toEqual(['The work of b in this time is unknown, so the figures lack it.'])
  })

  it('has no figures, instead of zeros, for a time that nobody saw', async () => {
    const excluded = [{ name: 'b', reason: 'dead', lostAt, isSilent: true }] as const
    const works = { a: { seconds: 60, result: { seconds: 0 } } }
    const [window] = await windowsOf(
      await folderOf({ agents: ['a', 'b'], stages: [{ ...stage, works, excluded }] }),
      '30..40',
    )
    expect(window?.parts).toMatchObject([{ window: null, agents: [] }])
  })
})

describe('the folders of older formats', () => {
  const formats = path.join(import.meta.dirname ?? 'test/report/window', '../../released/formats')
  const summaries = readdirSync(formats, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /^([1-9]|10)\/[^/]+\/summary\.json$/.test(name),
  )

  it.each(summaries.map((name) => path.dirname(name)))(
    '%s gives upper limits, and the figures of whole stages',
    async (name) => {
      const dir = path.join(formats, name)
      const { stages } = await readSummary(dir)
      const [all, some] = await windowsOf(dir, '..', '0.3..0.6')

      for (const { sequence, window } of all?.parts.filter(({ isWarmup }) => !isWarmup) ?? []) {
        const [only, other] = stages.find((stage) => stage.sequence === sequence)?.ops ?? []
        if (other === undefined && only?.count) expect(window).toMatchObject({ ops: only.count, p99Us: only.p99Us })
      }
      for (const { window, whole } of some?.parts ?? []) {
        if (window !== whole && window !== null) expect(window).toMatchObject({ p50Us: null, p99Us: null })
      }
    },
  )

  it('add up the rows of agents if they have no total', async () => {
    const dir = path.join(formats, '1/majority')
    const [window] = await windowsOf(dir, '1..2.5')
    const part = window?.parts[0] ?? expect.unreachable()
    const [titles = [], ...rows] = readFileSync(path.join(dir, 'perf_log.tsv'), 'utf8')
      .split('\n')
      .map((line) => line.split('\t'))
    const own = rows.filter(([agent = '', , , stage]) => stage === part.stage && part.agents.includes(agent))
    const highest = Math.max(...own.map((row) => Number(row[titles.indexOf('p99_us')])))

    expect(part.agents).toHaveLength(2)
    expect(part.window?.p99AtMostUs).toBeLessThanOrEqual(highest)
    expect(part.window?.maxUs).toBeNull()
    expect(windowsInTerminal({ run: '', origin: 0, windows: window ? [window] : [] }, {})).toMatch(
      /≤ .*≤ .*upper limits/s,
    )
  })
})
