/** A node that a user starts for one plan may do what this plan names, but not destroy what others have made. */

import { mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { resolveContainment } from '../../../src/io/mod.ts'
import { parsePlan, toPlanSpec } from '../../../src/plan/mod.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { createTestRuntime } from '../../agent/test-runtime.ts'

const member = { peer: 'peer-a', name: 'a', incarnation: '1' }

let folder: string
beforeEach(() => {
  folder = realpathSync(mkdtempSync(path.join(tmpdir(), 'paceline-own-')))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

/** Runs the first stage of a plan on a node that was started for the plan `own`. */
async function firstStage(yaml: string, own = yaml, allow: readonly string[] = []): Promise<StageResult> {
  const plan = { number: 1, uid: '1' }
  const ballot = { term: 1, peer: 'peer-a' }
  const spec = toPlanSpec(parsePlan(yaml), 's')
  const start = { kind: 'start', plan, sequence: 0, ballot, leader: 'a', spec, startAt: 0, armMs: 10_000 } as const
  const containment = resolveContainment(allow, false)
  const runtime = createTestRuntime({
    self: member,
    runId: 'r',
    containment,
    ownPlan: parsePlan(own).hash,
    endpoint: null,
    start: { ...start, members: [member] },
    versionOf: () => undefined,
  })
  try {
    return await (await runtime.armer.arm(1, [member])).run({ startAt: 0, signal: new AbortController().signal })
  } finally {
    await runtime.close()
  }
}

const planOf = (stage: string, more = '') => `
target: file://${folder}/
${more}
distributed: { stages: [{ name: first, order: 1, ${stage} }] }
`
const FILL = 'type: prepare, ensure_objects: [{ base_uri: data/, count: 4, size: 1KiB }]'

it('uses the places that the plan names, and runs its commands', async () => {
  expect(await firstStage(planOf(FILL))).toMatchObject({ status: 'ok', objects: { created: 4 } })
  expect(readdirSync(`${folder}/data`)).toHaveLength(4)
  expect(await firstStage(planOf('type: custom, command: "true"'))).toMatchObject({ status: 'ok', exitCode: 0 })
})

it('gives another plan nothing', async () => {
  const other = planOf(`${FILL}, timeout_secs: 10`)
  expect(await firstStage(other, planOf(FILL))).toMatchObject({ status: 'failed', code: 'NOT_ALLOWED' })
  const command = planOf('type: custom, command: "true"')
  expect(await firstStage(command, planOf(FILL))).toMatchObject({ status: 'failed', code: 'NOT_ALLOWED' })
  expect(readdirSync(folder)).toEqual([])
})

it('keeps to --allow', async () => {
  const result = await firstStage(planOf(FILL), planOf(FILL), [`${folder}/elsewhere`])
  expect(result).toMatchObject({ status: 'failed', code: 'NOT_ALLOWED' })
})

it.each(['type: validation', 'type: execute, duration: 1s'])(
  'deletes what others made only with --allow (%s)',
  async (stage) => {
    mkdirSync(`${folder}/old`)
    writeFileSync(`${folder}/old/precious`, '')
    const yaml = `
target: file://${folder}/
workload: [{ op: delete, path: 'old/*' }]
distributed:
  stages:
    - { name: first, order: 1, ${stage} }
    - { name: second, order: 2, type: execute, duration: 1s }
`
    const refused = await firstStage(yaml)
    expect(refused).toMatchObject({ status: 'failed', code: 'NOT_ALLOWED' })
    expect(refused.reason).toContain(`add --allow file://${folder}/old`)
    expect(readdirSync(`${folder}/old`)).toEqual(['precious'])
    expect(await firstStage(yaml, yaml, [folder])).toMatchObject({ status: 'ok' })
  },
)

it('writes to a device only with --allow', async () => {
  const job = (rw: string) =>
    planOf('type: validation', '').replace(
      '] }',
      `, { name: disk, order: 2, type: fio, job: "[a]\\nfilename=/dev/zero\\nsize=4k\\nrw=${rw}\\n" }] }`,
    )
  const refused = await firstStage(job('randrw'))
  expect(refused.reason).toMatch(/overwrites the device \/dev\/zero.* add --allow file:\/\/\/dev\/zero/)
  expect((await firstStage(job('randread'))).reason).not.toContain('--allow')
  expect((await firstStage(job('randrw'), job('randrw'), ['/dev/zero'])).reason).not.toContain('--allow')
})

it('checks the commands of during before anything runs', async () => {
  const yaml = (on: string) =>
    planOf('type: validation').replace(
      '] }',
      `, { order: 2, type: execute, workload: [{ op: get, path: 'null://x/*' }], during: [{ at: 1s, on: ${on}, command: 'true' }] }] }`,
    )
  expect(await firstStage(yaml('a'))).toMatchObject({ status: 'ok' })
  expect((await firstStage(yaml('b'))).reason).toContain("runs on b, which isn't an agent")
  expect((await firstStage(yaml('a'), planOf(FILL))).reason).toContain('--allow-exec')
})

it('refuses a replay that writes where it was logged, and names the flag, before anything runs', async () => {
  writeFileSync(
    `${folder}/log.tsv`,
    `op\tbytes\tfile\tstart\nPUT\t1\tfile://${folder}/logged/a\t2026-01-01T00:00:00Z\n`,
  )
  const stages = `{ order: 1, type: validation }, { order: 2, type: replay, log: ${folder}/log.tsv }`
  const { reason } = await firstStage(`distributed: { stages: [${stages}] }`)
  expect(reason).toContain(
    `has no target, so it writes or deletes in file://${folder}/logged/. If that is what you want`,
  )
  expect(reason).toContain(`--allow file://${folder}/logged`)
})

it('finds the missing --allow of a later stage before the start, also without a validation', async () => {
  const withLater = (op: string, isOptional = false) => `
target: file://${folder}/
stages:
  - { ${FILL} }
  - { type: execute, duration: 1s, optional: ${isOptional}, workload: [{ op: ${op}, path: "theirs/*" }] }
`
  const refusal = { code: 'NOT_ALLOWED', reason: expect.stringContaining('theirs/') }
  expect(await firstStage(withLater('delete'))).toMatchObject(refusal)
  expect(await firstStage(withLater('get'), withLater('get'), [`${folder}/data`])).toMatchObject(refusal)
  expect(readdirSync(folder)).toEqual([])

  expect(await firstStage(withLater('get'))).toMatchObject({ status: 'ok' })
  expect(await firstStage(withLater('delete', true))).toMatchObject({ status: 'ok' })
})
