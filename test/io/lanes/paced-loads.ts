/** A program for paced-loads.long.test.ts: runs loads with fixed rates in a folder, and prints how many operations each has accounted for. */

import process from 'node:process'
import { now, resolveContainment } from '../../../src/io/mod.ts'
import type { ExecuteWork, StageWork } from '../../../src/work/types.ts'
import { createTestEngine } from '../test-plan.ts'
import { context, execute, objectSet, op, prepare } from '../works.ts'

const base = `file://${process.argv[2]}/`
const files = `${base}prepared-*`
const engine = createTestEngine(resolveContainment([base], false))
const set = objectSet(base, { count: 10, size: { kind: 'fixed', bytes: 20 * 4096 } })
const equal = (opsPerSecond: number) => ({ opsPerSecond, arrivals: 'fixed' }) as const
let sequence = 0

async function timedIn(work: StageWork): Promise<number> {
  const armed = await engine.arm(work, context({ sequence: ++sequence }))
  const { stats } = await armed.run({ startAt: now(), signal: new AbortController().signal })
  return stats.reduce((sum, { count, unanswered = 0 }) => sum + count + unanswered, 0)
}

function load(more: Partial<ExecuteWork>): Promise<number> {
  return timedIn(
    execute([op('get', files)], { prepared: [set], concurrency: 3, durationMs: 500, rate: equal(200), ...more }),
  )
}

await timedIn(prepare([set]))
const counts = {
  plain: await load({}),
  overloaded: await load({ rate: equal(1e9) }),
  limitedEntry: await load({ ops: [op('get', files, { concurrency: 1 })] }),
  ownRate: await load({ ops: [op('get', files), op('stat', files, { rate: equal(50), concurrency: 1 })] }),
  epoch: await load({ ops: [op('write', files)], rate: equal(1000), isEpoch: true, durationMs: null }),
  hybrid: await load({ type: 'hybrid', opsMax: 30, durationMs: null }),
}
await engine.close()
process.stdout.write(JSON.stringify(counts))
