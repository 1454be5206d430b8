/** The judge of generated networks accepts a doubt with its cause, and finds one without. */

import { describe, expect, it } from 'vitest'
import { CODES_WITH_RULES, type Doubt } from '../hosts/bad-networks/evidence.ts'
import { faultsOf, mustPass } from '../hosts/bad-networks/judge.ts'
import { madeUp, STAGE, type Truth } from '../hosts/bad-networks/made-up.ts'
import { type Request, repeatsIn, requestsIn, type Segment } from '../hosts/bad-networks/packets.ts'
import { type Story, storyOf } from '../hosts/bad-networks/story.ts'
import { tally } from '../hosts/bad-networks/tally.ts'

const STORIES = Array.from({ length: 50 }, (_, at) => ({ ...storyOf(at + 1), pacedStages: [STAGE] }))
const HARMLESS: Story = { ...storyOf(1), pacedStages: [STAGE] }
const EVEN: Story = { ...HARMLESS, isHarmless: false }
const LOSSY: Story = { ...EVEN, lossShare: 0.05 }

interface Case extends Omit<Doubt, 'stage'> {
  /** Each of these explains the doubt on a lossy network. */
  readonly causes: Readonly<Record<string, Truth>>
  /** None of these does. */
  readonly others: Readonly<Record<string, Truth>>
}

const agent = 'h2'
const starved = (from: number, until: number, name = agent): Truth => ({ starved: { name, from, until } })
const hang = (from: number, until: number, name = agent): Truth => ({ hang: { agent: name, from, until } })
const oneHang = (from: number, until: number): Truth => ({ hang: { agent, from, until, isOne: true } })
const idle = (from: number, until: number): Truth => ({ idle: { agent, from, until } })
const cut = (from: number, until: number, host = agent): Truth => ({ cut: { host, from, until } })
const lost = (from: number, until: number, receiver = agent): Truth => ({
  repeat: { sender: 'h1', receiver, from, until },
})
const beside = (...requests: Request[]): Truth => ({ other: { agent, requests } })
const absent: Truth = { late: { agent, ms: 3000, isAbsent: true } }
const behind: Truth = { late: { agent, ms: 1500, isAbsent: false } }

const missedRate = (code: string): Case => ({
  code,
  agents: [agent],
  values: { reached: 14, planned: 20 },
  causes: {
    'requests that hang at the end': hang(4000, 6500),
    'starvation at the end': { ...idle(4000, 6000), ...starved(4000, 6000) },
  },
  others: {
    'an agent that sends too little by itself': idle(4000, 6000),
    'a hang that is worked off': hang(1000, 3000),
    'starvation that is worked off': { ...idle(1000, 3000), ...starved(1000, 3000) },
    'starvation at the end that has held up nothing': starved(4000, 6000),
    'too little starvation': { ...idle(4000, 6000), ...starved(4000, 4300) },
    'requests of another agent that hang': { ...idle(4000, 6000), ...hang(4000, 6500, 'h3') },
    'starvation of another agent': { ...idle(4000, 6000), ...starved(4000, 6000, 'h3') },
  },
})

const CASES: readonly Case[] = [
  {
    code: 'STALLED',
    agents: [agent],
    values: { seconds: 2.5 },
    causes: { starvation: starved(1000, 3500) },
    others: {
      'too little starvation': starved(1000, 2600),
      'starvation of another agent': starved(1000, 3500, 'h3'),
      'starvation before the load': starved(-4000, -1500),
      'busy CPUs': { busy: { from: 0, until: 6000 } },
    },
  },
  {
    code: 'CLIENT_SATURATED',
    agents: [agent],
    values: {},
    causes: { 'busy CPUs': { busy: { from: 0, until: 6000 } } },
    others: {
      'CPUs that are busy for half of the load': { busy: { from: 0, until: 3000 } },
      'CPUs that are busy before the load': { busy: { from: -9000, until: 0 } },
    },
  },
  missedRate('RATE_NOT_REACHED'),
  missedRate('RATE_LAGGED'),
  missedRate('INTEGRITY_RATE_MISSED'),
  {
    code: 'PAUSED',
    agents: [agent],
    values: { from: 2, seconds: 2 },
    causes: {
      'requests that hang': hang(2000, 4000),
      'starvation during a request': { ...idle(2000, 4000), ...starved(2000, 4000) },
    },
    others: {
      'one request that hangs': oneHang(2000, 4000),
      'a shorter hang': hang(2000, 3100),
      'a hang at another time': hang(0, 2000),
      'a hang of another agent': hang(2000, 4000, 'h3'),
      'an agent that sends nothing': idle(2000, 4000),
    },
  },
  {
    code: 'OUTAGE',
    agents: [agent],
    values: { from: 2, seconds: 2 },
    causes: { 'a request that hangs': oneHang(2000, 4000) },
    others: { 'a shorter hang': oneHang(2000, 3100), 'a hang at another time': oneHang(0, 2000) },
  },
  {
    code: 'PAUSE_UNSURE',
    agents: [agent],
    values: { seconds: 2 },
    causes: {
      'a hang, and then starvation': { ...hang(2000, 3000), ...starved(3000, 4000) },
    },
    others: { 'a shorter hang': hang(2000, 3000), 'starvation of another agent': starved(2000, 4000, 'h3') },
  },
  {
    code: 'SLOW_OPERATIONS',
    agents: [agent],
    values: { operations: '2 gets took 2 to 4 s' },
    causes: { 'a request that hangs beyond the end': oneHang(5000, 9000) },
    others: { 'a shorter hang': oneHang(5000, 7000), 'a hang that ends in time': oneHang(1000, 5000) },
  },
  {
    code: 'START_MISSED',
    agents: [agent],
    values: { seconds: 3 },
    causes: {
      'an outage over the start': { ...absent, ...cut(-100, 2000) },
      'an outage of the leader over the start': { ...absent, ...cut(-100, 2000, 'h1') },
      'lost packets': { ...absent, ...lost(-100, 2800) },
      starvation: { ...absent, ...starved(-100, 2800) },
    },
    others: {
      'an agent that is late by itself': absent,
      'an outage of an agent that has started in time': cut(-100, 2000),
      'an outage of another agent': { ...absent, ...cut(-100, 2000, 'h3') },
      'an outage that was there to be noticed': { ...absent, ...cut(-8000, 2000), ...lost(-8000, 2800) },
      'an outage of a leader that was replaced at once': { ...absent, ...cut(-2900, 9000, 'h1'), successorAt: 200 },
      'an outage that had ended': { ...absent, ...cut(-2900, -1500) },
      'an outage after the start': { ...absent, ...cut(1000, 9000) },
      'too few lost packets': { ...absent, ...lost(-100, 400) },
      'lost packets of another agent': { ...absent, ...lost(-100, 2800, 'h3') },
    },
  },
  {
    code: 'STARTS_APART',
    agents: [],
    values: { apart: 1.5, seconds: 6 },
    causes: {
      'lost packets': { ...behind, ...lost(-100, 1400) },
      starvation: { ...behind, ...starved(-100, 1500) },
    },
    others: {
      'an agent that is late by itself': behind,
      'lost packets of an agent that has started in time': lost(-100, 1400),
      'starvation of another agent': { ...behind, ...starved(-100, 1500, 'h3') },
    },
  },
]

it('has a case for each code that the judge can accept', () => {
  expect(CASES.map(({ code }) => code).sort()).toEqual(CODES_WITH_RULES.toSorted())
})

describe.each(CASES)('$code', ({ causes, others, ...doubt }) => {
  it.each(Object.entries(causes))('is explained by %s', (_, truth) => {
    expect(faultsOf(LOSSY, madeUp(truth, [doubt]))).toEqual([])
  })

  it.each(Object.entries(others))('is not explained by %s', (_, truth) => {
    expect(faultsOf(LOSSY, madeUp(truth, [doubt]))).toEqual([expect.stringContaining('lacks evidence')])
  })

  it('is wrong in all 50 stories if Paceline always says it', () => {
    const played = madeUp({}, [doubt])
    expect(STORIES.filter((story) => faultsOf(story, played).length === 0)).toEqual([])
  })
})

describe('any doubt', () => {
  const pause = { code: 'PAUSED', agents: [agent], values: { from: 2, seconds: 2 } }

  it('needs evidence for each agent that it names', () => {
    const faults = faultsOf(LOSSY, madeUp(hang(2000, 4000), [{ ...pause, agents: [agent, 'h3'] }]))
    expect(faults).toEqual([expect.stringContaining('lacks evidence: h3')])
  })

  it('may be explained by a request that began before the load, but only for the time after the start', () => {
    const atStart = { ...pause, values: { from: 0, seconds: 2 } }
    const faultsWith = (request: Request) =>
      faultsOf(LOSSY, madeUp({ ...idle(0, 2000), ...beside(request) }, [atStart]))
    expect(faultsWith({ from: -200, until: 2000 })).toEqual([])
    expect(faultsWith({ from: -2000, until: 500 })).toHaveLength(1)
    expect(faultsWith({ from: -200, until: 2000, isOfLock: true })).toHaveLength(1)
  })

  it("doesn't take a request about the lock for a part of the load", () => {
    const missed = { code: 'START_MISSED', agents: [agent], values: { seconds: 3 } }
    const faultsWith = (request: Request) =>
      faultsOf(LOSSY, madeUp({ ...absent, ...starved(0, 3000), ...beside(request) }, [missed]))
    expect(faultsWith({ from: 500, until: 520, isOfLock: true })).toEqual([])
    expect(faultsWith({ from: 500, until: 520 })).toEqual([expect.stringContaining('sent 1 requests before then')])
  })

  it('can only blame an even network if the bucket was starved', () => {
    expect(faultsOf(EVEN, madeUp(hang(2000, 4000), [pause]))).toHaveLength(1)
    expect(faultsOf(EVEN, madeUp({ ...hang(2000, 4000), ...starved(2000, 4000, 'bucket') }, [pause]))).toEqual([])
  })

  it.each(['TOO_SHORT_FOR_CPU', 'AGENT_LOST'])('is wrong with a code that no story has, such as %s', (code) => {
    const played = madeUp({ busy: { from: 0, until: 6000 } }, [{ code, agents: [agent], values: {} }])
    expect(faultsOf(LOSSY, played)).toHaveLength(1)
  })

  it('must agree with the verdict', () => {
    expect(STORIES.flatMap((story) => faultsOf(story, madeUp({}, [])))).toEqual([])
    expect(faultsOf(LOSSY, madeUp({}, [], 'doubtful'))).toEqual(['the verdict is doubtful with 0 doubts'])
    expect(faultsOf(LOSSY, madeUp(hang(2000, 4000), [pause], 'passed'))).toHaveLength(1)
  })
})

describe('harmless stories', () => {
  it('are at least ten, and have no loss, no full link and no outage of an agent', () => {
    const harmless = STORIES.filter(({ isHarmless }) => isHarmless)
    expect(harmless.length).toBeGreaterThanOrEqual(10)
    for (const { lossShare, cables, outages } of harmless) {
      expect(lossShare).toBe(0)
      expect(cables.filter(({ narrow }) => narrow !== null)).toEqual([])
      expect(outages.filter(({ victim }) => victim !== 'submitter')).toEqual([])
    }
  })

  it('must pass only on a calm machine', () => {
    expect(mustPass(HARMLESS, madeUp({}, []))).toBe(true)
    expect(mustPass(HARMLESS, madeUp(starved(-9000, -5000), []))).toBe(true)
    expect(mustPass(HARMLESS, madeUp(starved(1000, 1400), []))).toBe(false)
    expect(mustPass(HARMLESS, madeUp(starved(1000, 1400, 'bucket'), []))).toBe(false)
    expect(mustPass(HARMLESS, madeUp({ busy: { from: 0, until: 6000 } }, []))).toBe(false)
    expect(mustPass(HARMLESS, { ...madeUp({}, []), readings: [] })).toBe(false)
    expect(mustPass(LOSSY, madeUp({}, []))).toBe(false)
  })

  it('may have no doubt there, even with evidence', () => {
    const played = madeUp({ ...behind, ...lost(-100, 1400) }, [
      { code: 'STARTS_APART', agents: [], values: { apart: 1.5 } },
    ])
    expect(faultsOf(HARMLESS, played)).toEqual(['the run is doubtful on a harmless network and a calm machine'])
  })

  it('fail the suite if fewer than five ran calmly', () => {
    const outcomes = (count: number, calm: number) =>
      Array.from({ length: count }, (_, seed) => ({
        seed,
        isRight: true,
        isPassed: true,
        isHarmless: true,
        mustPass: seed < calm,
      }))

    expect(tally(outcomes(13, 5))).toEqual({
      isOk: true,
      line: 'OK: 13 of 13 seeds are right, 13 are PASSED, 5 of 13 harmless ones ran on a calm machine',
    })
    expect(tally(outcomes(13, 4)).isOk).toBe(false)
    expect(tally(outcomes(1, 0)).isOk).toBe(true)
    expect(tally(outcomes(13, 5).map((one) => ({ ...one, isRight: one.seed !== 7 }))).isOk).toBe(false)
  })
})

describe('packets', () => {
  const out = (at: number, sequence: number, bytes: number): Segment => {
    return { at, source: 'host', sourcePort: 1, target: 'server', targetPort: 2, sequence, bytes, namesLock: false }
  }
  const back = (at: number, sequence: number, bytes: number): Segment => {
    return { at, source: 'server', sourcePort: 2, target: 'host', targetPort: 1, sequence, bytes, namesLock: false }
  }

  it('show each request, also with repeats and with sequence numbers that wrap', () => {
    const first = 2 ** 32 - 50
    const handshake = [out(0, first - 1, 0), out(1000, first - 1, 0)]
    const answered = [out(1010, first, 40), back(1020, 0, 10), out(1200, first, 40), back(1220, 0, 10)]
    const next = [out(2000, first + 40, 40), out(2001, 30, 40), back(2020, 10, 10)]

    expect(requestsIn([...handshake, ...answered, ...next], 'server')).toEqual([
      { from: 0, until: 1220 },
      { from: 2000, until: 2020 },
    ])
  })

  it('show which requests are about a lock file', () => {
    const ofLock = [out(0, 0, 0), { ...out(10, 1, 40), namesLock: true }, out(11, 41, 40), back(20, 0, 10)]
    expect(requestsIn([...ofLock, out(100, 81, 40), back(120, 10, 10)], 'server')).toEqual([
      { from: 0, until: 20, isOfLock: true },
      { from: 100, until: 120 },
    ])
  })

  it('show a segment that was sent again, or that was overtaken', () => {
    const segments = [back(0, 0, 10), back(200, 0, 10), back(300, 20, 10), out(400, 0, 10), back(500, 10, 10)]
    expect(repeatsIn(segments, 'server')).toEqual([
      { from: 0, until: 200 },
      { from: 300, until: 500 },
    ])
  })
})
