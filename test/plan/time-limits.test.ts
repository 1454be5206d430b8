import { expect, it } from 'vitest'
import { planOfProfile } from '../../src/cli/commands/profile/plan.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { givenTimeoutMs } from '../../src/work/progress.ts'
import type { ExecuteWork } from '../../src/work/types.ts'

function checkpointIn(plan: object, stage: object) {
  const stages = [{ name: 'save', order: 1, type: 'checkpoint', size: '1TiB', ...stage }]
  const last = parsePlan(JSON.stringify({ target: 'file:///mnt/x/', ...plan, distributed: { stages } })).stages.at(-1)
  return { timeoutMs: last?.timeoutMs, ...last?.workFor('a') }
}

it.each([
  [{}, {}, { timeoutMs: null, opTimeoutMs: 60_000, silenceMs: 60_000 }],
  [{ op_timeout: '1s' }, {}, { timeoutMs: null, opTimeoutMs: 60_000, silenceMs: 60_000 }],
  [{ op_timeout: '5m' }, {}, { timeoutMs: null, opTimeoutMs: 300_000, silenceMs: 300_000 }],
  [{}, { timeout_secs: 90 }, { timeoutMs: 90_000, opTimeoutMs: 90_000 }],
])('only timeout_secs limits the length of a checkpoint: %j, %j', (plan, stage, limits) => {
  expect(checkpointIn(plan, stage)).toMatchObject(limits)
})

it('the large files of a profile fit its time', () => {
  expect(planOfProfile({ target: 'direct:///mnt/x/', timeMs: 600_000, bytes: 2 ** 41, files: null }).text).toContain(
    'size: 1800MiB',
  )
})

it('programs read opTimeoutMs as a number, which only limits length if the plan or the program sets it', () => {
  const workOf = (keys: string) =>
    parsePlan(`{ target: 'null://x/', workload: [{ op: put, path: a/, size: 1 }], ${keys} }`)
      .stages.at(-1)
      ?.workFor('a') as ExecuteWork
  const usual = workOf('')
  expect(usual.opTimeoutMs / 1000).toBe(60)
  expect(givenTimeoutMs(usual)).toBeUndefined()
  expect(givenTimeoutMs({ ...usual, opTimeoutMs: 500 })).toBe(500)
  expect(givenTimeoutMs({ ...usual, opTimeoutMs: 60_000, silenceMs: undefined })).toBe(60_000)
  expect(givenTimeoutMs(workOf('op_timeout: 60s'))).toBe(60_000)
})
