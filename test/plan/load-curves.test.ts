/** Load curves: a stage becomes one stage for each value of a setting, and a rule may leave out the last ones. */

import { describe, expect, it } from 'vitest'
import { StepWatch } from '../../src/agent/step-watch.ts'
import type { ReleaseDecision } from '../../src/barrier/mod.ts'
import { describePlan, type Plan, PlanError, parsePlan } from '../../src/plan/mod.ts'
import { reasonToStop, stepLoadOf, stepRateOf } from '../../src/results/mod.ts'
import { encodeReport } from '../../src/results/reports/stage-report.ts'
import { plainResult } from '../../src/work/results/result.ts'
import { statsOf } from '../results/samples.ts'

function planWith(stage: string, more = ''): Plan {
  return parsePlan(`
target: null://x/
concurrency: 7
io_rate: { iops: 50, distribution: fixed }
workload: [{ op: get, path: 'd/*' }]
distributed:
  agents: [{ id: a }, { id: b, concurrency_override: 3, env: { QD: 9, DISK: sdb } }]
  stages:
    - { name: curve, order: 1, ${stage} }
    ${more}
`)
}

function problemOf(stage: string): string {
  try {
    planWith(stage)
  } catch (error) {
    if (error instanceof PlanError) return error.message
  }
  return ''
}

describe('steps', () => {
  it('of lanes set them on every agent, whatever its own setting', () => {
    const { stages } = planWith("type: execute, steps: { concurrency: [1, '1,000'] }")
    expect(stages.map(({ name }) => name)).toEqual(['curve-1', 'curve-1000'])
    for (const agent of ['a', 'b']) {
      expect(stages.map((stage) => stage.workFor(agent))).toMatchObject([{ concurrency: 1 }, { concurrency: 1000 }])
    }
  })

  it('of a rate keep how operations arrive', () => {
    const { stages } = planWith('type: execute, steps: { io_rate: [10, 20] }')
    expect(stages.map((stage) => stage.workFor('a'))).toMatchObject([
      { concurrency: 7, rate: { opsPerSecond: 10, arrivals: 'fixed' } },
      { concurrency: 7, rate: { opsPerSecond: 20, arrivals: 'fixed' } },
    ])
  })

  it('of a variable set it in both phases of a fio job, and keep the others of an agent', () => {
    const job = String.raw`[r]\nsize=1m\niodepth=\${QD}\nfilename=\${DISK}`.replaceAll('\\$', '$')
    const { stages } = planWith(`type: fio, job: "${job}", steps: { env.QD: [1, 8] }`)
    expect(stages.map(({ name }) => name)).toEqual(['curve-1-layout', 'curve-1', 'curve-8-layout', 'curve-8'])
    expect(stages[3]?.workFor('b')).toMatchObject({ env: { QD: '8', DISK: 'sdb' } })
  })

  it('can be those of a plan without stages', () => {
    const plan = parsePlan(
      'target: null://x/\nworkload: [{ op: put, path: n/, size: 1 }]\nsteps: { io_rate: [10, 20] }',
    )
    expect(plan.stages.map(({ name }) => name)).toEqual(['validation', 'execute-10', 'execute-20'])
    const { notices } = planWith('type: execute', '\n  barrier_sync: { type: majority }\nsteps: { io_rate: [10] }')
    expect(notices.map(({ message }) => message)).toEqual([
      expect.stringContaining('steps has no effect: put it into a stage'),
    ])
  })

  it('can double the lanes until that gains nothing', () => {
    const plan = planWith('type: execute, steps: { concurrency: auto }')
    const values = plan.outline.stages[0]?.iterations.map(({ steps }) => steps[0]?.value)
    expect(values).toEqual(['1', '2', '4', '8', '16', '32', '64', '128', '256'])
    expect(describePlan(plan).curves).toEqual([
      'curve: concurrency 1, 2, 4, 8, 16, 32, 64, 128, 256, until the rate grows by less than 5 % in 2 steps',
    ])
  })

  it.each([
    ['type: execute, steps: { concurency: [1] }', 'must be concurrency, io_rate, block_size, agents or env.NAME'],
    ['type: execute, steps: { concurrency: 4 }', 'must be a list of values, not 4'],
    ['type: execute, steps: { concurrency: [4, x] }', 'must be a whole number from 1 to 65536, not "x"'],
    ['type: execute, steps: { concurrency: [4, 4] }', '4 is in the list twice'],
    ['type: execute, steps: { concurrency: [1], io_rate: [1], agents: [1] }', 'must have one or two settings'],
    ['type: execute, steps: { agents: auto }', 'only concurrency and io_rate can be auto'],
    ['type: execute, steps: { io_rate: auto }', 'auto needs a limit to search for'],
    ['type: execute, steps: { env.QD: [1] }', 'has no effect on stages of type execute: use concurrency, io_rate'],
    ['type: execute, stop_when: { gain_below: 5% }', 'needs steps'],
    [
      'type: execute, steps: { concurrency: [1] }, stop_when: { gain_below: 5 }',
      'must be a percentage such as 5%, not 5',
    ],
  ])('are refused where they make no sense: %s', (stage, message) => {
    expect(problemOf(stage)).toContain(message)
  })
})

/** A result with as many gets as there are latencies. */
function resultOf(latenciesNs: readonly number[], seconds = 1) {
  return { ...plainResult({ startedAt: 0, endedAt: 1000 * seconds }), stats: [statsOf('get', latenciesNs)] }
}

describe('the rule that ends a curve', () => {
  const rates = (...perSecond: readonly number[]) => perSecond.map((opsPerSecond) => ({ opsPerSecond, p99Ns: 1e6 }))
  const rule = { p99AboveMs: null, gainBelow: 0.05, gainSteps: 1 }

  it('adds up the work of all agents, and takes the percentile of all operations', () => {
    const loads = [resultOf(Array(99).fill(1000)), resultOf(Array(101).fill(5000), 2)].map(stepLoadOf)
    const rate = stepRateOf(loads.flatMap((load) => load ?? []))
    // 200 operations of 2 agents in 2 s.
    expect(rate?.opsPerSecond).toBe(50)
    expect(Math.abs((rate?.p99Ns ?? 0) / 5000 - 1)).toBeLessThan(0.001)
  })

  it.each([
    [rule, rates(100, 104), 'operations per second grew by 4 %, less than 5 %'],
    [rule, rates(100, 90), 'operations per second fell by 10 %'],
    [rule, rates(100, 106), null],
    [rule, rates(100), null],
    // One slow step doesn't end a curve that needs two.
    [{ ...rule, gainSteps: 2 }, rates(100, 90, 150), null],
    [{ ...rule, gainSteps: 2 }, rates(100, 150, 150, 151), 'operations per second grew by less than 5 % in 2 steps'],
    [{ ...rule, p99AboveMs: 0.9 }, rates(100), 'p99 was 1.00 ms, above 900 µs'],
  ])('%j, %j: %s', (given, steps, reason) => {
    expect(reasonToStop(given, steps)).toBe(reason)
  })

  it('leaves out the rest of its own curve, and nothing else', () => {
    const { stages, outline } = planWith(
      'type: execute, steps: { concurrency: [1, 2, 3, 4] }, stop_when: { gain_below: 5% }',
      '- { name: other, order: 2, type: execute, duration: 1s, steps: { concurrency: [1, 2] } }',
    )
    const watch = new StepWatch({ stages, outline })
    const about = { version: '1', runtime: 'r', host: 'h', system: 's', cores: 1, cpu: null, memoryBytes: null }
    for (const sequence of [1, 2]) {
      const result = resultOf([1000, 1000])
      const payload = encodeReport({ result, offsetMs: 0, about, load: stepLoadOf(result) })
      watch.note({
        sequence,
        reports: [{ sequence, payload }],
        members: [],
        excluded: [],
      } as unknown as ReleaseDecision)
    }
    const reason = 'operations per second grew by 0 %, less than 5 %, at concurrency 2'
    expect(stages.map(({ position }) => watch.reasonToSkip(position))).toEqual([
      ...[undefined, undefined, reason, reason],
      ...[undefined, undefined],
    ])
  })
})
