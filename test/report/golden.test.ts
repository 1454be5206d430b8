/** What a run prints at its end, at 80 columns. After a change, rewrite the files with --update and read the difference. */

import { expect, it } from 'vitest'
import { PROFILE_STAGES } from '../../src/cli/arguments/planless-commands.ts'
import { planOfProfile } from '../../src/cli/commands/profile/plan.ts'
import { verdictLine } from '../../src/cli/terminal/say.ts'
import type { RunSummary } from '../../src/criteria/mod.ts'
import { overviewOf, renderOverview } from '../../src/report/mod.ts'
import { conclude } from '../../src/results/verdict/conclude.ts'
import { plainResult } from '../../src/work/results/result.ts'
import { type Load, resultOfLoads } from '../results/loads.ts'
import { sameInOtherWords } from '../results/reworded.ts'
import { planOf, summaryOf } from '../results/runs.ts'
import type { Work } from '../results/samples.ts'
import { abortedRun, madeUpFolder, stagedRun } from './made-up-reports.ts'

const [KIB, MIB] = [2 ** 10, 2 ** 20]

function work(lanes: number, load: Load): Work {
  const result = resultOfLoads(10, [load])
  return {
    seconds: 10,
    result: { ...result, measuring: { ...plainResult({ startedAt: 0, endedAt: 1 }).measuring, lanes } },
  }
}

function profile(): RunSummary {
  const only = PROFILE_STAGES.slice(0, 7)
  const plan = planOfProfile({
    target: 'direct:///mnt/bench/',
    timeMs: 80_000,
    bytes: 4096 * MIB,
    files: null,
    only,
  }).text
  return summaryOf(plan, [
    { seconds: 0.1 },
    work(4, { op: 'put', perSecond: 16.4, medianUs: 230_000, bytes: 16 * MIB }),
    work(4, { op: 'read', perSecond: 1200, medianUs: 3100, bytes: MIB }),
    work(32, { op: 'write', perSecond: 8400, medianUs: 3500, bytes: 4 * KIB }),
    work(32, { op: 'read', perSecond: 12_700, medianUs: 2400, bytes: 4 * KIB }),
    work(1, { op: 'read', perSecond: 2650, medianUs: 350, bytes: 4 * KIB }),
    work(1, { op: 'write', perSecond: 154, medianUs: 6100, bytes: 4 * KIB }),
    work(16, { op: 'put', perSecond: 1900, medianUs: 8000, bytes: 4 * KIB }),
    { seconds: 1 },
  ])
}

function acceptance(): RunSummary {
  const plan = planOf(
    'name: backup, type: execute, expect: { throughput_above: 500MiB/s }',
    'name: database, type: execute, expect: { p99_below: 2ms, ops_above: 10000 }',
  )
  const works = [
    work(4, { op: 'get', perSecond: 300, medianUs: 13_000, bytes: MIB }),
    work(16, { op: 'get', perSecond: 9000, medianUs: 1700, bytes: 8 * KIB }),
  ]
  return summaryOf(plan, works, { agents: ['a', 'b', 'c'] })
}

function failover(): RunSummary {
  const plan =
    'target: s3://bucket/test/\nstages: [{ name: failover, type: integrity, duration: 10s, expect: { pause_below: 5s } }]'
  const load = work(4, { op: 'write', perSecond: 400, medianUs: 2000, bytes: 4 * KIB })
  const run = summaryOf(plan, [load, { seconds: 1 }])
  const counts = { acknowledged: 4000, unknown: 0, lost: 0, corrupt: 0, stale: 0, staleMsMax: 0, unchecked: 0 }
  const pause = { name: 'pause', op: null, value: 0, unit: 's' } as const
  const recovered = { code: 'RECOVERED', agents: [], values: { seconds: 2, name: 'restart' } }
  const [first, audit] = run.stages
  if (first === undefined || audit === undefined) throw new Error('An integrity stage has two iterations')
  const stages = [
    {
      ...first,
      causes: [...first.causes, recovered],
      watchesPauses: true,
      longestOutageMs: 0,
      metrics: [...first.metrics.filter(({ name }) => name !== 'pause'), pause],
    },
    {
      ...audit,
      integrity: {
        ...counts,
        reason: '',
        examples: [],
        unfinished: [],
        lostWrites: 0,
        lostFrom: null,
        lostUntil: null,
        diverged: 0,
        endpoints: 1,
      },
    },
  ]
  return conclude({ ...run, stages })
}

function curve(): RunSummary {
  const steps = [900, 1800, 3400, 3500].map((perSecond, at) => ({
    perSecond,
    medianUs: [900, 950, 1100, 2300][at] ?? 0,
  }))
  return stagedRun('steps: { concurrency: [1, 2, 4, 8] }, stop_when: { p99_above: 5ms }', steps).summary
}

function scaling(): RunSummary {
  const steps = [['a'], ['a', 'b'], ['a', 'b', 'c', 'd']].map((agents, at) =>
    ['a', 'b', 'c', 'd'].map((name) =>
      agents.includes(name)
        ? work(8, { op: 'get', perSecond: 1000 - 150 * at, medianUs: 7e6 / (1000 - 150 * at), bytes: MIB })
        : { seconds: 0 },
    ),
  )
  return summaryOf(planOf('name: read, type: execute, steps: { agents: [1, 2, 4] }'), steps, { agents: [...'abcd'] })
}

const RUNS: Readonly<Record<string, readonly [make: () => RunSummary | Promise<RunSummary>, answer: RegExp]>> = {
  profile: [profile, /sequential-write +16 MiB x 4 +262 MiB\/s[\s\S]*latency +4 KiB x 1 +mean /],
  acceptance: [
    acceptance,
    /database .* p99 6.12 ms +27,000 ops\/s[\s\S]*✗ database: expected p99 below 2 ms, got .*\n\nNOT MET /,
  ],
  failover: [failover, /4,000 acknowledged writes: none lost[\s\S]*\n {5}Recovery took 2 s/],
  curve: [curve, /The highest rate with p99 below 5 ms is /],
  scaling: [scaling, /speed-up 2.80 with 4 agents, efficiency 70 %/],
  'slow-host': [async () => (await madeUpFolder(4, { speeds: [1, 1, 0.6] })).summary, /host-3 was .* slower/],
  failed: [async () => (await abortedRun()).summary, /✗ Stage read failed on host-2: [\s\S]*\nFAILED /],
}

it.each(Object.entries(RUNS))('the last 15 lines have the answer: %s', async (name, [make, answer]) => {
  const summary = await make()
  sameInOtherWords(() => conclude(structuredClone(summary)))
  const results = renderOverview(overviewOf(summary), { width: 80 }, name === 'profile')
  const text = `${results}\n\n${verdictLine(summary.verdict, 'results/run-1/report.html')}\n`
  await expect(text).toMatchFileSnapshot(`golden/${name}.txt`)
  const lines = text.trimEnd().split('\n')
  expect(lines.slice(-15).join('\n')).toMatch(answer)
  expect(lines.filter(({ length }) => length > 80)).toEqual([])
})
