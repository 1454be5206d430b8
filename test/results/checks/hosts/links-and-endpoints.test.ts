/** Full links, slow and failing endpoints, and the rate while all agents were working. */

import { describe, expect, it } from 'vitest'
import type { StageSummary } from '../../../../src/criteria/mod.ts'
import { NO_OUTLINE, sentenceOf } from '../../../../src/criteria/mod.ts'
import { hostCausesIn } from '../../../../src/results/checks/hosts/causes.ts'
import { type Sampled, whileAllWorked } from '../../../../src/results/figures/all-working.ts'
import { spreadsEvenly } from '../../../../src/work/lanes/lane-plan.ts'
import { EMPTY_SAMPLE } from '../../../../src/work/results/rows.ts'

const stageOf = (agents: readonly object[], classes: readonly string[] = []) =>
  ({
    sequence: 1,
    skipped: '',
    actions: [],
    seconds: 10,
    counted: agents.map((_, at) => `host${at + 1}`),
    agents: agents.map((one, at) => ({
      name: `host${at + 1}`,
      seconds: 10,
      ops: [{ op: 'get', count: 0, errors: 0, opsPerSecond: 0 }],
      ...one,
    })),
    failures: [{ classes }],
  }) as unknown as StageSummary

const causesIn = (stage: StageSummary) => hostCausesIn({ outline: NO_OUTLINE, stages: [stage] }).get(1) ?? []

describe('an endpoint', () => {
  const endpointAt = (uri: string, ms: number, more: object = {}) => {
    const times = { minUs: 600 * ms, meanUs: 1100 * ms, p50Us: 1000 * ms, p90Us: 1500 * ms, p99Us: 3000 * ms }
    return { uri, ops: 200, bytes: 200_000, errors: 0, ...times, ...more }
  }
  const seeing = (...endpoints: object[]) => ({ endpoints, hasEndpointsAlike: true })
  const withThird = (ms: number, more: object = {}) =>
    seeing(endpointAt('gw1', 5), endpointAt('gw2', 6), endpointAt('gw3', ms, more))
  const told = (agents: readonly object[], classes?: string[]) =>
    causesIn(stageOf(agents, classes)).map((cause) => sentenceOf(cause).text)
  const dead = { ops: 0, bytes: 0, errors: 6 }

  it('is named if it is much slower for most agents', () => {
    expect(told([withThird(100), withThird(100), withThird(7)])).toEqual([
      'gw3 was slower than the other endpoints: its p50 was 100 ms instead of 6 ms',
    ])
    expect(told([withThird(100), withThird(7)])).toEqual([
      'Only for host1, gw3 was slower than the other endpoints: its p50 was 100 ms instead of 6 ms',
    ])
    expect(told([withThird(12)])).toEqual([])
  })

  it('is not blamed for a queue that may have wandered there, while all gateways were full', () => {
    const full = (more: object = {}) => ({ minUs: 5000, p99Us: 2e6, ...more })
    const withQueue = (more?: object, others: object = {}) =>
      seeing(endpointAt('gw1', 300, full(others)), endpointAt('gw2', 2500, full(more)))

    expect(told([withQueue()])).toEqual([])
    // Even its first request was slow, unless that had to wait behind the warm-up.
    expect(told([withQueue({ minUs: 1e6 })])).toHaveLength(1)
    expect(told([{ ...withQueue({ minUs: 1e6 }), warmup: { ops: 9 } }])).toEqual([])
    // The other gateway never had such a queue, or was mostly idle.
    expect(told([withQueue({}, { p99Us: 6e5 })])).toHaveLength(1)
    expect(told([withQueue({}, { meanUs: 20_000 })])).toHaveLength(1)
  })

  it('is not blamed for the slow host that uses it', () => {
    expect(
      told([seeing(endpointAt('gw1', 5), endpointAt('gw2', 5)), seeing(endpointAt('gw3', 90), endpointAt('gw4', 90))]),
    ).toEqual([])
  })

  it('is not blamed for other work, more work, few samples, or the scheduler', () => {
    expect(told([{ ...withThird(100), hasEndpointsAlike: undefined }])).toEqual([])
    expect(told([withThird(100, { bytes: 2e6 })])).toEqual([])
    expect(told([withThird(100, { ops: 400 })])).toEqual([])
    expect(told([withThird(100, { ops: 19, bytes: 19_000 })])).toEqual([])
    expect(told([withThird(16)])).toHaveLength(1)
    expect(told([{ ...withThird(16), room: { busy: 1 } }])).toEqual([])
  })

  it('is named if it fails while the others work, but not for missing objects', () => {
    expect(told([withThird(0, dead)], ['unreachable'])).toEqual([
      '100 % of the attempts at gw3 failed while other endpoints worked',
    ])
    expect(told([withThird(0, dead)], ['missing'])).toEqual([])
    expect(told([seeing(endpointAt('gw1', 0, dead), endpointAt('gw2', 0, dead))], ['unreachable'])).toEqual([])
    expect(
      told([seeing(endpointAt('gw1', 5, { errors: 60 }), endpointAt('gw2', 5, { errors: 90 }))], ['busy']),
    ).toEqual([])
  })

  it('may be an address of a name, whose requests are compared by their kind', () => {
    const at = (address: string, request: string, ms: number, more: object = {}) =>
      endpointAt('http://gw', ms, { address, request, ...more })
    const usual = [at('192.0.2.1', 'get', 5), at('192.0.2.2', 'put', 80), at('192.0.2.1', 'connect', 0, dead)]
    expect(told([{ addresses: usual }])).toEqual([])
    expect(told([{ addresses: [...usual, at('192.0.2.3', 'get', 50), at('192.0.2.4', 'connect', 0, dead)] }])).toEqual([
      '100 % of the attempts at 192.0.2.4 of http://gw failed while other endpoints worked',
      '192.0.2.3 of http://gw was slower than the other endpoints: its p50 was 50 ms instead of 5 ms',
    ])
  })

  it('gets other work than the rest if an entry of the workload leaves it out', () => {
    const work = (...ops: string[][]) =>
      ({ type: 'execute', endpoints: ['s3://a/b', 's3://c/b'], ops: ops.map((uris) => ({ uris })) }) as never
    expect(spreadsEvenly(work(['s3://a/b/x/*', 's3://c/b/x/*']))).toBe(true)
    expect(spreadsEvenly(work(['s3://a/b/x/*'], ['s3://c/b/x/*']))).toBe(false)
  })
})

describe('a link', () => {
  const reading = (bytes: number, network: object = {}) => ({
    ops: [{ op: 'get', bytes }],
    network: { interface: 'eth1', id: 'one', speedMbps: 1000, receivedBytes: 1.22e9, sentBytes: 1e6, ...network },
  })
  const told = (...agents: object[]) => causesIn(stageOf(agents)).map((cause) => sentenceOf(cause).text)

  it('is named if the load fills it, once for the agents that share it', () => {
    expect(told(reading(1e8, { id: 'other', receivedBytes: 1e8 }), reading(1.175e9))).toEqual([
      'The link of host2 was full: eth1 (1 Gb/s) carried 112 MiB/s of reads',
    ])
    expect(told(reading(0.5875e9), reading(0.5875e9))).toEqual([
      'The link of host1, host2 was full: eth1 (1 Gb/s) carried 112 MiB/s of reads',
    ])
  })

  it('is named with each of several interfaces that is full, and no other', () => {
    const over = (...bytes: number[]) => {
      const links = bytes.map((receivedBytes, at) => ({ interface: `eth${at}`, speedMbps: 1000, receivedBytes }))
      const all = bytes.reduce((sum, one) => sum + one)
      return reading(0.963 * all, { interface: 'eth0+eth1', speedMbps: 2000, receivedBytes: all, links })
    }
    expect(told(over(1.22e9, 1.22e9))).toEqual([
      'The link of host1 was full: eth0+eth1 (2 Gb/s) carried 224 MiB/s of reads',
    ])
    expect(told(over(0.3e9, 1.22e9))).toEqual(['The link of host1 was full: eth1 (1 Gb/s) carried 112 MiB/s of reads'])
    expect(told(over(0.7e9, 0.7e9))).toEqual([])
  })

  it('is not named if it has room, if its speed is unknown or no limit, or if other programs fill it', () => {
    expect(told(reading(0.7e9, { receivedBytes: 0.7e9 }), reading(0.7e9, { receivedBytes: 0.7e9 }))).toEqual([])
    for (const speedMbps of [null, 100]) expect(told(reading(1.175e9, { speedMbps }))).toEqual([])
    expect(told(reading(1e8))).toEqual([])
    expect(told({})).toEqual([])
  })
})

describe('the rate while all agents were working', () => {
  /** `counts`: the operations of each second. */
  const agent = (seconds: number, counts: readonly number[], warm = 0) =>
    ({
      offsetMs: 0,
      result: {
        ...{ startedAt: 1000, seconds, stats: [{ count: 1 }] },
        perf: counts.map((ops, at) => ({
          ...EMPTY_SAMPLE,
          second: Math.min(at + 1, warm + seconds),
          ops,
          bytes: ops * 2 ** 20,
          warm: at < warm,
        })),
      },
    }) as unknown as Sampled

  it('leaves out the warm-up, and the time in which the last agent had the storage for itself', () => {
    expect(whileAllWorked([agent(2.5, [1, 80, 80, 40], 1), agent(5, [1, 20, 20, 60, 100, 100], 1)])).toEqual({
      allWorking: { seconds: 2.5, opsPerSecond: 100, mibPerSecond: 100 },
    })
  })

  it('begins when the last agent is back', () => {
    const back = { offsetMs: 0, result: { ...agent(5, [0, 0, 0, 30, 30]).result, seconds: 2, lateByMs: 3000 } }
    expect(whileAllWorked([back, agent(5, [9, 9, 9, 20, 20])]).allWorking).toMatchObject({ opsPerSecond: 50 })
  })

  it('is missing if they ended together, for one agent, and without samples', () => {
    expect(whileAllWorked([agent(1.9, [9, 9]), agent(2, [9, 9])])).toEqual({})
    expect(whileAllWorked([agent(2, [9, 9])])).toEqual({})
    expect(whileAllWorked([agent(1, []), agent(2, [9, 9])])).toEqual({})
  })
})
