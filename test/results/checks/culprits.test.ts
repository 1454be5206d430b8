/** Whom a run names as slow or failing, from its plan and its reports to the lines that people see. */

import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { overviewOf } from '../../../src/report/mod.ts'
import { lossOf } from '../../../src/results/diagnosis/host-evidence.ts'
import { causeOf, withCauses } from '../../../src/work/results/causes.ts'
import { diagnose, namedInRun } from '../diagnosis/model.ts'
import { gets, MS, planOf, summaryOf } from '../runs.ts'
import { statsOf, type Work } from '../samples.ts'

const THREE = { agents: ['h1', 'h2', 'h3'] }

function linesOf(summary: RunSummary): string {
  const { checks, remarks } = overviewOf(summary)
  return [...checks.map(({ text }) => text), ...remarks].join('\n')
}

describe('a host that did less', () => {
  const uneven = [gets(100), gets(100), gets(30)]

  it('is named, also if most hosts did', () => {
    const lines = linesOf(summaryOf(planOf('type: execute'), [[gets(100), gets(30), gets(30)]], THREE))
    expect(lines).toContain('h2, h3 were 70 % slower than the median agent among the fast ones')
  })

  it('is only compared with hosts that have the same entries', () => {
    const linesWith = (first: string, second: string): string => {
      const entries = `{ op: get, path: "a/*", agents: [${first}] }, { op: get, path: "b/*", agents: [${second}] }`
      return linesOf(summaryOf(planOf(`type: execute, workload: [${entries}]`), [uneven], THREE))
    }
    expect(linesWith('h1, h2', 'h3')).not.toContain('slower')
    expect(linesWith('h1', 'h2, h3')).toContain('h3 was 54 % slower')
  })

  it('is cleared by a run in which it kept up, but not by one in which all were slow', () => {
    const plan = planOf('type: execute, repeat: 3')
    expect(linesOf(summaryOf(plan, [uneven, gets(100), uneven], THREE))).not.toContain('slower')
    expect(linesOf(summaryOf(plan, [uneven, gets(20), uneven], THREE))).toContain('h3 was 70 % slower')
  })

  it('is cleared by its turn in another stage with the same workload', () => {
    const stages = '{ name: all, type: execute }, { name: each, type: execute, steps: { agent: each } }'
    expect(namedInRun({ noise: 0, odd: { h2: { times: 4, slowIn: 'all' } } }, 1, stages)).toEqual([])
    expect(namedInRun({ noise: 0, odd: { h2: { times: 4 } } }, 1, stages)).toEqual(['h2'])
  })
})

describe('a failing gateway', () => {
  function work(atFirst: number, atSecond: number): Work {
    const endpoints = [
      { uri: 'gw1', ops: 500, bytes: 0, errors: atFirst },
      { uri: 'gw2', ops: 500, bytes: 0, errors: atSecond, retries: 125 - atSecond },
    ]
    const retried = withCauses({ warnings: [], limits: [] }, [causeOf('RETRIED', { count: 125 })])
    const stats = [{ ...statsOf('get', Array(1000).fill(MS), 4096), errors: atFirst + atSecond }]
    return gets(1000, 1, { ...retried, stats, endpoints, hasEndpointsAlike: true })
  }

  it('is named in place of its hosts, and the verdict stays', () => {
    const summary = summaryOf(planOf('type: execute'), [[work(0, 4), work(0, 0), work(0, 0)]], THREE)

    expect(linesOf(summary)).toContain('20 % of the attempts at gw2 failed')
    expect(linesOf(summary)).toContain('4 of 3,004 gets failed')
    expect(linesOf(summary)).not.toMatch(/h[123]|repeated/)
    expect(summary.verdict).toBe('doubtful')
  })

  it('hides no errors at other gateways', () => {
    const summary = summaryOf(planOf('type: execute'), [[work(2, 4), work(0, 0), work(0, 0)]], THREE)
    expect(linesOf(summary)).toContain('all on h1')
  })

  it('hides no slow host from a diagnosis', () => {
    expect(diagnose({ failing: { gw2: 0.5 }, odd: { h1: { times: 4 } } }, 1)).toMatchObject([
      { cause: 'endpoint', endpoints: ['gw2:9000'], text: expect.stringContaining('worked: 500 InternalError') },
      { cause: 'link', agents: ['h1'] },
    ])
  })
})

it('the share of lost packets counts TCP segments, which an older folder estimates from its bytes', () => {
  const network = { sentPackets: 1000, sentBytes: 20_000 * 1514, retransmitted: 20 }

  expect(lossOf({ ...network, sentSegments: 4000 } as never)).toBe(0.005)
  expect(lossOf(network as never)).toBe(0.001)
  expect(lossOf({ ...network, receivedPackets: 9000, receivedSegments: 500, outOfOrder: 10 } as never)).toBe(0.02)
})
