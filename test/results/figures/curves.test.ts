/** The answer of a load curve: its best step within the limit, its knee, how it scales, and its slow hosts. */

import { describe, expect, it } from 'vitest'
import { causeOf, withCauses } from '../../../src/work/results/causes.ts'
import { gets, MS, planOf, summaryOf } from '../runs.ts'
import { statsOf, type Work } from '../samples.ts'

const READ = 'name: read, type: execute'
const LIMITED = planOf(
  `${READ}, steps: { io_rate: [100, 200, 400] }, stop_when: { p99_above: 5ms }, expect: { p99_below: 5ms }`,
)
const told = (...found: Parameters<typeof withCauses>[1]) => withCauses({ warnings: [], limits: [] }, found)
const BEHIND = causeOf('RATE_NOT_REACHED', { reached: 300, planned: 400 })
const failing = (reason: string): Work => ({
  seconds: 1,
  latenciesNs: Array(300).fill(MS),
  failures: { [reason]: 100 },
})

describe('a search', () => {
  const SEARCH = planOf(`${READ}, steps: { io_rate: auto }, stop_when: { p99_above: 5ms }`)
  const step = (ioRate: number, ms = 1): Work => ({ ...gets(ioRate, ms), ioRate })
  const allSteps = (outside: number): Work[] => [step(200), step(outside, 9), ...Array(22).fill(step(200))]
  const ANSWER = 'The highest rate with p99 below 5 ms is 200 ops/s, at io_rate 200 per agent'

  it('has its answer if it needed all of its steps', () => {
    expect(summaryOf(SEARCH, allSteps(210)).answers[0]?.text).toBe(ANSWER)
  })

  it('says so if a wide gap remains', () => {
    const gap = 'The limit may be higher: the next step outside it had io_rate 250'
    expect(summaryOf(SEARCH, allSteps(250)).answers[0]?.text).toBe(`${ANSWER}. ${gap}`)
  })

  it('gives a lower bound if it was cut short', () => {
    const { answers } = summaryOf(SEARCH, [step(200), step(400, 9)], { status: 'aborted' })
    expect(answers[0]?.text).toContain('is at least 200 ops/s')
  })
})

describe('a curve with a limit', () => {
  it.each<readonly [string, Work]>([
    ['p99 was 6.00 ms', gets(400, 6)],
    ['the rate was not reached', gets(300, 1, told(BEHIND))],
    ['25 % of the operations failed', failing('503 SlowDown')],
  ])('passes with the best step within it, if in the next one %s', (outside, last) => {
    const { answers, verdict } = summaryOf(LIMITED, [gets(100), gets(200, 4), last])
    expect(answers[0]?.text).toBe('The highest rate with p99 below 5 ms is 200 ops/s, at io_rate 200 per agent')
    expect(answers[0]?.points).toMatchObject([{ isChosen: false }, { isChosen: true }, { isChosen: false, outside }])
    expect(verdict).toBe('passed')
  })

  it("is doubtful if operations failed for a reason that the load doesn't explain", () => {
    expect(summaryOf(LIMITED, [gets(100), gets(200), failing('no space (ENOSPC)')]).verdict).toBe('doubtful')
  })

  it('is doubtful if a lighter step than the answer got "busy" answers', () => {
    expect(summaryOf(LIMITED, [gets(100), failing('503 SlowDown'), gets(400)]).verdict).toBe('doubtful')
  })

  it.each([
    ['503 SlowDown', 2, 'passed'],
    ['503 SlowDown', 0, 'failed'],
    ['no space (ENOSPC)', 2, 'failed'],
  ])('with too many errors "%s" in step %i has %s', (reason, at, verdict) => {
    const tooMany = { ...failing(reason), result: told(causeOf('ERROR_SHARE_EXCEEDED', { percent: 10 })) }
    expect(summaryOf(LIMITED, [gets(100), gets(200), gets(400)].with(at, tooMany)).verdict).toBe(verdict)
  })

  const busy = (waited: { waitedMs?: number } = {}) => ({
    room: { cpus: 2, hostCpus: 2, busy: 1, quota: null, throttled: 0, ...waited },
  })

  it.each([{}, { waitedMs: 8 }])('is doubtful if the client may have ended it: %j', (waited) => {
    const { checks, verdict } = summaryOf(LIMITED, [gets(100), gets(200), gets(300, 9, busy(waited))])
    expect(checks.find(({ name }) => name === 'client_had_room')?.text).toContain("read-400: The client's CPUs")
    expect(verdict).toBe('doubtful')
  })

  it('is doubtful if the client held back the step after the answer, although a later one had room', () => {
    expect(summaryOf(LIMITED, [gets(100), gets(200, 9, busy()), gets(400, 9)]).verdict).toBe('doubtful')
  })

  it("passes if the client's CPUs were busy in a step that they didn't delay, or that doesn't bound the answer", () => {
    expect(summaryOf(LIMITED, [gets(100), gets(200), gets(400, 9, busy({ waitedMs: 1 }))]).verdict).toBe('passed')
    expect(summaryOf(LIMITED, [gets(100, 9, busy()), gets(200), gets(400, 9)]).verdict).toBe('passed')
  })

  it('gives a lower bound if no step broke it', () => {
    expect(summaryOf(LIMITED, [gets(100), gets(200), gets(400)]).answers[0]?.text).toContain('is at least 400 ops/s')
  })

  it('has no answer and never passes if no step is within it', () => {
    const plan = planOf(`${READ}, steps: { io_rate: [100] }, stop_when: { p99_above: 5ms }`)
    const { answers, checks, verdict } = summaryOf(plan, [gets(100, 6)])
    const text = 'No step had p99 below 5 ms: at io_rate 100 per agent, p99 was 6.00 ms'
    expect(answers).toMatchObject([{ text, metrics: [], points: [{ isChosen: false }] }])
    expect(checks).toContainEqual(expect.objectContaining({ name: 'within_limit', result: 'broken', text }))
    expect(verdict).toBe('not_met')
  })
})

it('the knee is before the step at which p99 rises, even if the mean hardly does', () => {
  const tailed = (count: number, tailMs: number): Work => {
    const latencies = Array.from({ length: count }, (_, at) => (at < count / 50 ? tailMs : 10) * MS)
    return { seconds: 1, result: { stats: [statsOf('get', latencies)] } }
  }
  const plan = planOf(`${READ}, steps: { concurrency: [1, 2, 4, 8] }`)
  const [answer] = summaryOf(plan, [tailed(100, 10), tailed(200, 10), tailed(300, 100), tailed(300, 110)]).answers
  expect(answer?.points.map(({ isKnee }) => isKnee)).toEqual([false, true, false, false])
})

it('steps over agents have their speed-up and efficiency', () => {
  const idle = { seconds: 0 }
  const works = [[gets(100), idle, idle, idle], [gets(90), gets(90), idle, idle], gets(50)]
  const { answers } = summaryOf(planOf(`${READ}, steps: { agents: [1, 2, 4] }`), works, { agents: [...'abcd'] })
  expect(answers[0]?.points.map(({ scaling }) => scaling)).toEqual([
    { speedUp: 1, efficiency: 1 },
    { speedUp: 1.8, efficiency: 0.9 },
    { speedUp: 2, efficiency: 0.5 },
  ])
})

it('a host with the same rate is slow if its latency is higher in most runs', () => {
  const [fast, slow] = [gets(100, 2), gets(100, 9)]
  const runs = [
    [fast, slow, fast],
    [slow, slow, fast],
    [fast, slow, fast],
  ]
  const { answers, stages } = summaryOf(planOf(`${READ}, io_rate: 100, repeat: 3`), runs, { agents: [...'abc'] })
  expect(answers[0]?.points[0]?.slow).toEqual(['b'])
  expect(stages[0]?.diagnostics.map(({ text }) => text)).toEqual([
    expect.stringMatching(/^b was slower than the median agent: the p50 of gets was 9(\.\d+)? ms instead of 2 ms$/),
  ])
})
