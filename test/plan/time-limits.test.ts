import { expect, it } from 'vitest'
import { planOfProfile } from '../../src/cli/commands/profile/plan.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import type { ExecuteWork } from '../../src/work/types.ts'

function checkpointIn(plan: object, stage: object) {
  const stages = [{ name: 'save', order: 1, type: 'checkpoint', size: '1TiB', ...stage }]
  const last = parsePlan(JSON.stringify({ target: 'file:///mnt/x/', ...plan, distributed: { stages } })).stages.at(-1)
  return { timeoutMs: last?.timeoutMs, ...last?.workFor('a') }
}

it.each([
  [{}, {}, { timeoutMs: null, opTimeoutMs: undefined, silenceMs: 60_000 }],
  [{ op_timeout: '1s' }, {}, { timeoutMs: null, opTimeoutMs: undefined, silenceMs: 60_000 }],
  [{ op_timeout: '5m' }, {}, { timeoutMs: null, opTimeoutMs: undefined, silenceMs: 300_000 }],
  [{}, { timeout_secs: 90 }, { timeoutMs: 90_000, opTimeoutMs: 90_000 }],
  // As long as the default limit of silence.
  [{}, { timeout_secs: 60 }, { timeoutMs: 60_000, opTimeoutMs: 60_000 }],
])('only timeout_secs limits the length of a checkpoint: %j, %j', (plan, stage, limits) => {
  expect(checkpointIn(plan, stage)).toMatchObject(limits)
})

it('the large files of a profile fit its time', () => {
  expect(planOfProfile({ target: 'direct:///mnt/x/', timeMs: 600_000, bytes: 2 ** 41, files: null }).text).toContain(
    'size: 1800MiB',
  )
})

it('only op_timeout limits the length of an operation', () => {
  const workOf = (keys: string) =>
    parsePlan(`{ target: 'null://x/', workload: [{ op: put, path: a/, size: 1 }], ${keys} }`)
      .stages.at(-1)
      ?.workFor('a') as ExecuteWork
  expect(workOf('').opTimeoutMs).toBeUndefined()
  expect(workOf('op_timeout: 60s').opTimeoutMs).toBe(60_000)
})
