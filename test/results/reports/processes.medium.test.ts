/** The work of lost processes in the figures and limits of a stage of 100 s. Each agent does 10 gets a second. */

import { describe, expect, it } from 'vitest'
import type { Decision, Exclusion } from '../../../src/barrier/mod.ts'
import type { RunSummary } from '../../../src/cli/mod.ts'
import { besideVerdict, verdictWords } from '../../../src/criteria/mod.ts'
import { reportOf } from '../../../src/report/data.ts'
import { sum } from '../../../src/shared/numbers.ts'
import { intervalOf } from '../../../src/work/results/measuring.ts'
import type { Quota } from '../../../src/work/results/so-far.ts'
import type { Pause } from '../../../src/work/results/spans.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { messagesOf } from '../messages.ts'
import { ResultsSoFar } from '../outlined.ts'
import { MS, planOf, summaryOf } from '../runs.ts'
import { madeUpRun, STARTED_AT, type StageSketch, statsOf, type Work } from '../samples.ts'

const LIMITS =
  'p99_below: 400ms, max_below: 5s, pause_below: 5s, errors_below: 1%, ops_above: 15, each_agent: { ops_above: 9 }'
const END = { status: 'completed', ending: null, unilateral: false } as const
const WRONG = { op: 'get', code: 'CORRUPT', class: 'wrong_data', reason: 'odd', origin: 'written', count: 1 } as const

/** A process that works between these seconds of the stage. */
function worked(from: number, until: number, more: Partial<StageResult> = {}, ms = 1): Work {
  const seconds = until - from
  const sample = (second: number, ops: number) => ({
    ...intervalOf([]),
    second,
    ops,
    warm: false,
    cpu: null,
  })
  const perf = Array.from({ length: seconds }, (_, at) => sample(from + at + 1, 10))
  const stats = [statsOf('get', Array(10 * seconds).fill(ms * MS))]
  const late = from > 0 && { lateByMs: 1000 * from, perf: [sample(from, 0), ...perf] }
  return { seconds: until, result: { seconds, stats, perf, pauses: [], partialOutages: [], ...late, ...more } }
}

function restart(name: string, second: number): Omit<Exclusion, 'peer'> {
  const lostAt = STARTED_AT + 1000 * second
  return { name, reason: 'dead', lostAt, backAt: lostAt + 9000, dueAt: lostAt + 60_000 }
}

function sketchOf(sketch: Partial<StageSketch>, keys = `expect: { ${LIMITS} }`) {
  const { start, decisions } = madeUpRun({
    agents: ['a', 'b', 'c'],
    yaml: planOf(`name: x, type: execute, duration: 100s, barrier: { type: majority }, ${keys}`),
    stages: [{ name: 'x', leader: 'c', term: 1, works: {}, ...sketch }],
  })
  const results = new ResultsSoFar('made-up', start)
  results.add(start, false, 0)
  return { results, decision: decisions[1] as Exclude<Decision, { kind: 'start' }> }
}

function resultsOf(sketch: Partial<StageSketch>, keys?: string): ResultsSoFar {
  const { results, decision } = sketchOf(sketch, keys)
  results.add(decision, false, 0)
  return results
}

/** The limits that didn't hold: "!" if broken, "?" if unchecked. */
function unmet({ checks }: RunSummary): string {
  const own = checks.filter(({ name, result }) => /_(above|below)$/.test(name) && result !== 'held')
  const marked = own.map(({ name, result }) => name.replace(/_(above|below)$/, result === 'broken' ? '!' : '?'))
  return marked.sort().join(' ')
}

const pause = (from: number, until: number): Pause => ({ op: 'get', fromMs: 1000 * from, ms: 1000 * (until - from) })
const inPause = worked(0, 20, { pauses: [{ ...pause(18, 20), isOpen: true }] })
const ALL_BUT_RATE = 'each_agent.ops? errors? max? p99? pause?'

describe('the load that an absent agent leaves out', () => {
  const P99 = 'expect: { p99_below: 1s }'

  /** Agent a is away between these seconds. At second 0, it has no edition yet. */
  function awayRun(from: number, until: number, stage: string, agents = 3): RunSummary {
    const others = Array.from({ length: agents - 1 }, (_, at) => `b${at}`)
    const isFio = stage.includes('type: fio')
    const own = isFio ? { parts: [] } : {}
    const last: Partial<StageSketch> = {
      leader: 'b0',
      lost: from === 0 ? [] : [['a', worked(0, from, own)]],
      works: {
        ...Object.fromEntries(others.map((name) => [name, worked(0, 100)])),
        ...(until < 100 && { a: worked(until, 100, own) }),
      },
      excluded: [{ ...restart('a', from), backAt: STARTED_AT + 1000 * until, dueAt: STARTED_AT + 600_000 }],
      returned: ['a'],
    }
    // A fio job lays out its files first.
    const works = Array(isFio ? 2 : 1).fill(worked(0, 100))
    return summaryOf(planOf(stage), works, { agents: ['a', ...others], last })
  }

  it.each([
    [20, 72, P99, 'passed'],
    [20, 73, P99, 'doubtful'],
    [0, 80, P99, 'doubtful'],
    [20, 90, 'expect: { each_agent: { ops_above: 5 } }', 'doubtful'],
    [20, 90, 'expect: { pause_below: 5s, errors_below: 1%, ops_above: 5 }', 'passed'],
    [0, 100, 'steps: { io_rate: [10] }', 'doubtful'],
  ])('from second %i to %i with "%s" is %s', (from, until, keys, verdict) => {
    const run = awayRun(from, until, `type: execute, duration: 100s, ${keys}`)
    expect([run.verdict, run.checks[0]?.causes[0]?.code]).toEqual([
      verdict,
      verdict === 'passed' ? 'PLAN_COMPLETED' : 'LOAD_MISSING',
    ])
  })

  it('is never made up for in a replay', () => {
    const { verdict, checks } = awayRun(80, 100, 'type: replay, log: /log')
    expect([verdict, checks[0]?.text]).toEqual(['doubtful', expect.stringContaining('for 18 % of the time')])
  })

  it.each([
    [20, 40, 'time_based', false],
    [20, 90, 'time_based', true],
    [80, 100, 'time_based', false],
    [20, 100, 'time_based', true],
    [80, 100, 'loops=9', true],
  ])('from second %i to %i of a fio job with %s is too much: %s', (from, until, option, isMissing) => {
    const job = JSON.stringify(`[reader]\nfilename=/data/file\nsize=1m\n${option}\nruntime=100\n`)
    const { checks } = awayRun(from, until, `type: fio, job: ${job}, ${P99}`)

    expect(checks.flatMap(({ causes }) => causes).some(({ code }) => code === 'LOAD_MISSING')).toBe(isMissing)
  })

  it.each([
    [10, 'doubtful'],
    [11, 'passed'],
  ])('among %i agents is %s', (agents, verdict) => {
    expect(awayRun(20, 90, `type: execute, duration: 100s, ${P99}`, agents).verdict).toBe(verdict)
  })
})

describe('a loss only touches the limits that are about its work', () => {
  const dead = [{ name: 'a', reason: 'dead' }] as const

  function runOf(yaml: string, ...sketches: readonly Partial<StageSketch>[]): RunSummary {
    const stages = sketches.map((sketch, at) => ({ name: `x${at}`, leader: 'c', term: 1, works: {}, ...sketch }))
    const { start, decisions } = madeUpRun({ agents: ['a', 'b', 'c'], yaml, stages })
    const results = new ResultsSoFar('made-up', start)
    for (const decision of decisions) results.add(decision, false, 0)
    return results.summary(END)
  }

  it('in the first of two runs, it leaves that of an entry like that of the total', () => {
    const work = worked(0, 100, { stats: [{ ...statsOf('get', [MS]), job: 'log', seconds: 100 }] })
    const limits = 'p99_below: 1s, entries: { log: { p99_below: 1s } }, each_agent: { p99_below: 1s }'
    const yaml = planOf(`type: execute, repeat: 2, workload: [{ name: log, op: get, path: x }], expect: { ${limits} }`)
    const works = { b: work, c: work }

    expect(unmet(runOf(yaml, { works, lost: [['a', work]], excluded: dead }, { works }))).toBe('each_agent.p99?')
  })

  it('in an audit, it leaves those of the load alone', () => {
    const yaml = 'target: /x\nstages: [{ type: integrity, duration: 100s, expect: { pause_below: 5s, lost_below: 1 } }]'
    const load = { works: { a: worked(0, 100), b: worked(0, 100), c: worked(0, 100) } }
    const failed: Work = { seconds: 1, result: { status: 'failed', code: 'TIMED_OUT', reason: 'no answer' } }

    expect(unmet(runOf(yaml, load, { works: { b: failed, c: { seconds: 1 } }, excluded: dead }))).toBe('lost?')
  })

  it('it leaves open whether an NFS server sent holes', () => {
    const clean = { inMemory: null, missingMount: null, hollowFile: null }
    const work = worked(0, 100, {
      reach: { on: 'files', reads: 'direct', syncs: 'none', fileSystems: ['nfs4'], ...clean },
      traffic: { devices: [{ id: 'server', read: 1e12, written: 0 }], ownRead: null },
    })
    const { checks } = runOf(planOf('type: execute'), {
      works: { b: work, c: work },
      lost: [['a', { ...work, soFar: { unknown: ['holes'] } }]],
      excluded: dead,
    })

    expect(checks.find(({ name }) => name === 'reached_storage')?.causes).toMatchObject([{ code: 'HOLES_UNKNOWN' }])
  })
})

describe('a rolling restart', () => {
  const rolling = ({ a = worked(0, 20), b = worked(0, 40), next = worked(30, 100) } = {}): Partial<StageSketch> => ({
    lost: Object.entries({ a, b, c: worked(0, 60) }),
    works: { a: next, b: worked(50, 100), c: worked(70, 100) },
    excluded: [restart('a', 20), restart('b', 40), restart('c', 60)],
    returned: ['a', 'b', 'c'],
  })

  it("divides the total by the stage's time, and an agent's work by its own", () => {
    const folder = resultsOf(rolling()).folder(END)
    const own = { seconds: 90, partial: false, ops: [{ count: 900, opsPerSecond: 10 }] }
    expect(folder.summary).toMatchObject({
      verdict: 'passed',
      stages: [
        { seconds: 100, ops: [{ count: 2700, opsPerSecond: 27 }], agents: [own, own, own], replaced: { ops: [] } },
      ],
    })
    expect(sum(folder.perf, ({ ops }) => ops)).toBe(2700)

    const { series, agents } = reportOf(folder, { madeBy: '1' })
    expect([19, 20, 29, 30].map((at) => series[0]?.agents[0]?.opsPerSecond[at])).toEqual([10, 0, 0, 10])
    expect(agents[0]?.spans.map(({ kind, from }) => `${kind} ${from}`).join()).toBe('work 0,away 20,work 30,wait 100')
  })

  it('has its whole time if no successor works', () => {
    const [stage] = resultsOf({ ...rolling(), works: {} }).summary(END).stages
    expect(stage).toMatchObject({ seconds: 100, ops: [{ opsPerSecond: 12 }] })
  })

  it("doesn't pass if no process has reached the end", () => {
    const { verdict, checks } = resultsOf({ ...rolling(), works: {} }, 'expect: { p99_below: 1s }').summary(END)
    expect(verdict).toBe('doubtful')
    expect(checks.find(({ name }) => name === 'complete')?.causes).toMatchObject([{ code: 'LOAD_MISSING' }])
  })

  it.each([
    [20, 'doubtful'],
    [90, 'passed'],
  ])('whose successor only waits after a loss at second %d is %s', (second, verdict) => {
    const sketch: Partial<StageSketch> = {
      lost: [['a', worked(0, second)]],
      works: { b: worked(0, 100), c: worked(0, 100) },
      excluded: [restart('a', second)],
      returned: ['a'],
    }
    expect(resultsOf(sketch).summary(END).verdict).toBe(verdict)
  })

  it('makes a curve doubtful if it hits the step of the answer', () => {
    const { checks } = resultsOf(rolling(), 'steps: { io_rate: [10] }').summary(END)
    expect(checks.find(({ name }) => name === 'complete')?.causes).toMatchObject([{ code: 'LOAD_MISSING' }])
  })

  it('leaves the warm-up out of that time', () => {
    const lost = Object.entries({ a: worked(0, 20, { seconds: 5 }), b: worked(0, 40, { seconds: 25 }) })
    expect(resultsOf({ ...rolling(), lost }).summary(END).stages[0]?.seconds).toBe(85)
  })

  it("doesn't take an absence for a slow storage", () => {
    const actions = [{ name: 'fault', atMs: 19_000, ms: 1, exitCode: 0, reason: '' }]
    const keys = 'during: [{ at: 19s, name: fault, command: x, on: b }], expect: { recovery_below: 3s }'
    expect(resultsOf(rolling({ b: worked(0, 40, { actions }) }), keys).summary(END).verdict).toBe('passed')
  })

  const sawEnd = worked(0, 40, { pauses: [pause(18, 22)] })
  const inFlight = { stats: [{ ...statsOf('get', Array(204).fill(MS), 1), count: 200, unanswered: 4 }] }
  it.each<[string, Parameters<typeof rolling>[0], string]>([
    ['was slow', { a: worked(0, 20, {}, 600) }, 'p99!'],
    ['saw a long pause', { a: worked(0, 20, { pauses: [pause(2, 9)] }) }, 'pause!'],
    [
      'had an error, and short operations in flight',
      { a: { ...worked(0, 20, inFlight), soFar: { waitingMs: 3 } } },
      '',
    ],
    ['had begun to wait', { a: { ...worked(0, 20), soFar: { waitingMs: 800 } } }, 'max? pause?'],
    ['was in a pause', { a: inPause }, 'max? pause?'],
    ['was in a pause that another agent saw end', { a: inPause, b: sawEnd }, ''],
    [
      'left its pause to its successor',
      { a: inPause, b: sawEnd, next: worked(30, 100, { pauses: [pause(30, 32)] }) },
      'max? pause?',
    ],
    ['had no report of fio for 3 s', { a: { ...worked(0, 20), soFar: { ageMs: 3000 } } }, ALL_BUT_RATE],
    ['lived on for 10 s after its last edition', { a: worked(0, 10) }, ALL_BUT_RATE],
    ['had rounded latencies at the limit', { a: { ...worked(0, 20, {}, 404), soFar: { roundedShare: 0.03 } } }, 'p99?'],
  ])('judges each limit if a lost process %s', (_, story, expected) => {
    expect(unmet(resultsOf(rolling(story)).summary(END))).toBe(expected)
  })
})

describe('an agent that is lost for good', () => {
  const losing = (edition: Work | null, how: Partial<Exclusion> = {}): Partial<StageSketch> => ({
    lost: edition === null ? [] : [['a', edition]],
    works: { b: worked(0, 100), c: worked(0, 100) },
    excluded: [{ name: 'a', reason: 'dead', ...how }],
  })

  it.each<[string, Partial<StageSketch>, string]>([
    ['was killed', losing(worked(0, 20)), ''],
    ['was killed in a pause', losing(inPause), 'max? pause?'],
    ['left no edition', losing(null), ALL_BUT_RATE],
    ['died before its first edition', losing(null, { heardForMs: 700 }), 'each_agent.ops?'],
    ['outlived its witnesses', losing(worked(0, 20), { heardForMs: 80_000 }), ALL_BUT_RATE],
    ['began its load late', losing({ ...worked(0, 20), soFar: { ranMs: 30_000 } }, { heardForMs: 30_500 }), ''],
    ['missed the start, and was killed', losing(worked(5, 20), { heardForMs: 20_500 }), ''],
    ['fell silent', losing(worked(0, 20), { isSilent: true }), ALL_BUT_RATE],
    [
      'ran a command',
      losing({ seconds: 20, soFar: { unknown: ['figures'] } }),
      ALL_BUT_RATE.replace('p99', 'ops? p99'),
    ],
  ])('judges each limit if it %s', (_, sketch, expected) => {
    const summary = resultsOf(sketch).summary(END)
    expect([summary.verdict, unmet(summary)]).toEqual([expected === '' ? 'doubtful' : 'not_met', expected])
  })

  describe('in silence, with a fixed rate or count', () => {
    const KEYS =
      'expect: { p50_below: 1s, p90_below: 1s, p99_below: 1s, mean_below: 1s, errors_below: 5%, each_agent: { p50_below: 1s } }'
    const ALL = 'each_agent.p50? errors? mean? p50? p90? p99?'
    const paced = { ops: ['get'], perSecond: 10 }

    function silentRun(second: number, quota: Quota, keys = KEYS, slowMs = 1): RunSummary {
      const sketch = losing(second === 0 ? null : worked(0, second, { quota }), { isSilent: true })
      const works = { b: worked(0, 100, { quota }), c: worked(0, 100, { quota }, slowMs) }
      return resultsOf({ ...sketch, works }, keys).summary(END)
    }

    it.each<[number, Quota, number | undefined, string]>([
      [98, { groups: [paced] }, 21, 'mean?'],
      [98, { groups: [{ ...paced, isRandom: true }] }, 49, 'mean? p99?'],
      [80, { groups: [paced] }, 201, 'errors? mean? p99?'],
      [40, { groups: [paced] }, 601, 'each_agent.p50? errors? mean? p90? p99?'],
      [0, { groups: [paced] }, 1001, 'each_agent.p50? errors? mean? p90? p99?'],
      [98, { groups: [paced, { ops: ['put'] }] }, undefined, 'errors? mean? p50? p90? p99?'],
      [97, { tasks: 1000 }, 30, 'mean?'],
      [97, { share: 1001 }, 31, 'mean? p99?'],
      [0, { share: 1000 }, undefined, ALL],
    ])('from second %i on, %j leaves %s operations open', (second, quota, atMostOps, expected) => {
      const summary = silentRun(second, quota)
      expect([summary.stages[0]?.unseen?.[0]?.atMostOps, unmet(summary)]).toEqual([atMostOps, expected])
    })

    it('counts the slow operations that are known together with the unseen ones', () => {
      const judged = [60, 40].map((second) => silentRun(second, { groups: [paced] }, 'expect: { p50_below: 5ms }', 9))
      expect(judged.map(unmet)).toEqual(['', 'p50?'])
    })

    it('says beside the verdict if limits are only unchecked', () => {
      const open = silentRun(98, { groups: [paced] })
      const broken = silentRun(98, { groups: [paced] }, 'expect: { mean_below: 1s, p99_below: 5ms }', 9)

      expect(verdictWords(open)).toBe('completed with problems, but 1 limit is unchecked, none is broken')
      expect(besideVerdict(open, 'report.html')).toBe('1 limit is unchecked, none is broken   report.html')
      expect([broken.verdict, besideVerdict(broken, 'report.html')]).toEqual(['not_met', 'report.html'])
    })
  })

  it('misses a rate only if all its work is known', () => {
    const judged = [worked(0, 20), null].map((one) => resultsOf(losing(one), 'expect: { ops_above: 25 }').summary(END))
    expect(judged.map(unmet)).toEqual(['ops!', 'ops?'])
  })

  it('counts the edition of the decision once, and only the wrong data of a newer one', () => {
    const results = resultsOf(losing(worked(0, 20)))
    for (const one of [worked(0, 19), worked(0, 21, { failures: [WRONG] }), worked(0, 20)])
      for (const report of sketchOf(losing(one)).decision.reports) results.addUndelivered(report)

    expect(results.summary(END)).toMatchObject({
      verdict: 'data_lost',
      stages: [{ ops: [{ count: 2200 }], agents: [{ ops: [{ count: 200 }] }, {}, {}] }],
      disturbances: [{ kind: 'absence', agents: ['a'], fromMs: 20_000, ms: 80_000 }],
    })
  })
})

it.each([
  ['unfinished', []],
  ['unfinished', [{ ...WRONG, origin: 'unknown' } as const]],
  ['data_lost', [WRONG]],
])('a stage without a decision is %s, and says until when each agent is known', (verdict, failures) => {
  const lost = Object.entries({ a: worked(0, 20, { failures }), b: worked(0, 19) })
  const { results, decision } = sketchOf(
    { lost },
    'during: [{ at: 50s, command: x, on: b }], expect: { p99_below: 1s }',
  )
  for (const report of decision.reports) results.addUndelivered(report)

  const summary = results.summary({ ...END, status: 'running' })
  expect(summary).toMatchObject({ verdict, disturbances: [], stages: [{ seconds: 20, ops: [{ count: 390 }] }] })
  expect(messagesOf(summary.stages[0])).toContain('The results have the work of b up to second 19')
  expect(summary.checks.filter(({ result }) => result === 'held')).toEqual([])
})

it('calls only the lost agent absent after an abort', () => {
  const excluded = [
    { name: 'a', reason: 'dead' },
    { name: 'b', reason: 'straggler' },
  ] as const
  const lost = Object.entries({ a: worked(0, 19), b: worked(0, 20) })
  const summary = resultsOf({ lost, excluded, aborted: 'a was lost' }).summary({ ...END, status: 'aborted' })
  expect(summary.disturbances).toMatchObject([{ agents: ['a'], fromMs: 19_000, ms: 1000 }])
})

it("a stage without a decision doesn't call the work of its editions missing", () => {
  const { results, decision } = sketchOf({ lost: ['a', 'b', 'c'].map((name) => [name, worked(0, 20)]) })
  for (const report of decision.reports) results.addUndelivered(report)
  const { checks } = results.summary({ ...END, status: 'quorum_lost' })
  expect(checks.find(({ name }) => name === 'each_agent.ops_above')?.causes).toMatchObject([
    { code: 'LIMIT_CUT_SHORT' },
  ])
})
