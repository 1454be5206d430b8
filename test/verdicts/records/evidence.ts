/** Claims whose evidence may lack the load, the fault or the range that they name. */

import { statsOfReported } from '../../../src/io/engine/commands/reported.ts'
import type { Report } from '../../../src/work/kinds/consistency/data.ts'
import { diagnosedWith } from '../../../src/work/results/causes.ts'
import { perfOf, type Work } from '../../results/samples.ts'
import type { Prng } from '../../sim/prng.ts'
import { type Claim, faultAt, heldIf, type Results, verdictOf } from './claim.ts'

/** A load of 12 s at 100 ops/s, which the storage may slow to 20 before and after a pause of 3 s. */
export function ofMissedRate(random: Prng): Claim {
  const faultSecond = random.pick([0, 3, 3])
  const isAskedFor = random.chance(0.8)
  const isSlowBefore = faultSecond > 0 && random.chance(0.3)
  const isSlowAfter = random.chance(0.3)
  const { during, actions } = faultAt(1000 * faultSecond)

  const opsIn = (second: number): number => {
    if (second < faultSecond) return isSlowBefore ? 20 : 100
    if (second < faultSecond + 3) return 0
    return isSlowAfter ? 20 : 100
  }
  const result = {
    perf: perfOf(12, 100).map((sample, at) => ({ ...sample, ops: opsIn(at) })),
    pauses: [{ op: 'get', fromMs: 1000 * faultSecond, ms: 3000 }],
    ...(isAskedFor && { actions }),
    ...diagnosedWith([{ code: 'INTEGRITY_RATE_MISSED', values: { reached: 75, planned: 100 } }]),
  }
  const checks: Results = { pause_below: isAskedFor && !isSlowBefore && !isSlowAfter ? 'held' : 'unchecked' }

  return {
    facts: { faultSecond, isSlowBefore, isSlowAfter },
    // The cause carries the rule, so this stage needs no made-up ledgers and audit.
    stage: {
      type: 'execute',
      duration: 12,
      io_rate: 100,
      ...(isAskedFor && { during }),
      expect: { pause_below: '10s' },
    },
    works: [[{ seconds: 12, latenciesNs: Array(900).fill(1e6), result }]],
    checks,
    verdict: verdictOf(checks),
  }
}

/** Two agents on two mounts. Each kind of round has plenty before the pause, which ends at second 4. */
export function ofRounds(random: Prng): Claim {
  const agents = ['a', 'b']
  const { during, actions } = faultAt(1000)
  const kinds = (['new_name', 'early_look'] as const).map((kind) => ({
    kind,
    after: agents.map(() => random.pick([1, 9, 10, 10, 20])),
  }))
  const timesOf = (after = 0): number[] => Array.from({ length: 20 }, (_, at) => (at < 20 - after ? 3000 : 9000))

  const works = agents.map((agent, at): Work => {
    const tally = {
      promise: 'list_after_write',
      ...{ rounds: 200, contested: 200, across: 100, broken: 0, undecided: 0, examples: [], error: '', refusal: '' },
      latestMs: { contested: 9000, across: 9000 },
      kinds: kinds.map(({ kind, after }) => ({
        kind,
        contested: 100,
        across: 50,
        lastMs: { contested: timesOf(20), across: timesOf(after[at]) },
      })),
    } as const
    const ways = [{ base: `file:///${agent}/`, host: 'h', through: agent, fileSystem: 'ceph' }]
    const report: Report = {
      agent,
      run: '0123456789ab',
      serial: 1,
      isFinal: true,
      areNamed: true,
      ways,
      tallies: [tally],
    }
    const pauses = [{ op: 'get', fromMs: 1000, ms: 3000 }]

    return {
      seconds: 10,
      latenciesNs: Array(100).fill(1e6),
      result: { consistency: [report], pauses, ...(at === 0 && { actions }) },
    }
  })
  const areEnough = kinds.every(({ after }) => after.reduce((sum, count) => sum + count) >= 20)
  const checks: Results = { list_after_write: areEnough ? 'held' : 'unchecked' }

  return {
    facts: kinds,
    stage: { type: 'consistency', duration: 10, promises: ['list_after_write'], during },
    agents,
    works: [works],
    checks,
    verdict: verdictOf(checks),
  }
}

/** In each run, all operations take 10 minutes, or five hours. */
export function ofLongLatencies(random: Prng): Claim {
  const minutes = Array.from({ length: random.int(1, 3) }, () => random.pick([10, 300]))
  const metric = random.pick(['p50', 'p99', 'mean', 'max'])
  const limit = random.pick([20, 45, 120, 400])
  const scope = random.pick(['get', 'each_agent'])

  const sorted = minutes.toSorted((a, b) => a - b)
  const middle = sorted.length === 3 ? sorted.slice(1, 2) : sorted
  const counted = metric === 'max' ? sorted.slice(-1) : middle
  const isCapped = metric.startsWith('p') && counted.includes(300)
  const known = counted.reduce((sum, one) => sum + (isCapped ? Math.min(60, one) : one), 0) / counted.length
  const checks: Results = {
    [`${scope}.${metric}_below`]: isCapped && known < limit ? 'unchecked' : heldIf(known < limit),
  }

  return {
    facts: minutes,
    stage: {
      type: 'custom',
      command: './restore.sh',
      ...(minutes.length > 1 && { repeat: minutes.length }),
      expect: { [scope]: { [`${metric}_below`]: `${limit}m` } },
    },
    works: minutes.map((own) => {
      const stats = statsOfReported({
        op: 'get',
        count: 100,
        bytes: 4096,
        errors: 0,
        latency_ns: { [own * 60e9]: 100 },
      })
      return [{ seconds: 1, result: { stats: [stats] } }]
    }),
    checks,
    verdict: verdictOf(checks),
  }
}
