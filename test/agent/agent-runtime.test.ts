/** A proposed plan is prepared before it starts. If it doesn't start, nothing is left; errors fail only its stage. */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, expect, it } from 'vitest'
import type { AgentRuntime } from '../../src/agent/agent-runtime.ts'
import type { Member, ReleaseDecision, StartDecision } from '../../src/barrier/mod.ts'
import { resolveContainment } from '../../src/io/mod.ts'
import { parsePlan, toPlanSpec } from '../../src/plan/mod.ts'
import { ownVersion } from '../../src/shared/system/version.ts'
import { createTestRuntime } from './test-runtime.ts'

const members: readonly Member[] = ['a', 'b'].map((name) => ({ peer: `peer-${name}`, name, incarnation: '1' }))
const folder = mkdtempSync(path.join(tmpdir(), 'paceline-runtime-'))
const target = `file://${folder}/data/`
const yaml = `
target: ${target}
concurrency: 2
op_log: true
distributed: { stages: [{ name: fill, order: 1, type: prepare, ensure_objects: [{ base_uri: ${target}, count: 4, size: 1KiB }] }] }
`

afterEach(() => rmSync(folder, { recursive: true, force: true }))

function runtimeOf(text: string, versionOf: (peer: string) => string | undefined = () => undefined): AgentRuntime {
  const start: StartDecision = {
    kind: 'start',
    plan: { number: 1, uid: '1' },
    sequence: 0,
    ballot: { term: 1, peer: 'peer-a' },
    leader: 'a',
    spec: { ...toPlanSpec(parsePlan(yaml, 'the plan'), 's'), yaml: text },
    members,
    startAt: 0,
    armMs: 10_000,
  }
  const containment = resolveContainment([target], false)
  return createTestRuntime({
    self: { peer: 'peer-a', name: 'a' },
    runId: 'r',
    containment,
    endpoint: null,
    start,
    versionOf,
  })
}

/** Releases stage 1 for all members. */
function releaseOf(ready: readonly string[], failed: readonly string[]): ReleaseDecision {
  return {
    kind: 'release',
    plan: { number: 1, uid: '1' },
    sequence: 1,
    ballot: { term: 1, peer: 'peer-a' },
    leader: 'a',
    policy: 'best_effort',
    members,
    ready,
    excluded: [],
    reports: members
      .filter(({ peer }) => ready.includes(peer))
      .map(({ peer, name }) => ({
        peer,
        name,
        sequence: 1,
        status: failed.includes(peer) ? 'failed' : 'ok',
        payload: JSON.stringify({ receipt: { isFinished: !failed.includes(peer) } }),
      })),
    waitedMs: 0,
    startAt: 0,
  }
}

const options = { startAt: 0, signal: new AbortController().signal }

it('arms a stage without touching storage, and runs it with the current members', async () => {
  const runtime = runtimeOf(yaml)
  await runtime.ready()
  expect(existsSync(`${folder}/data`)).toBe(false)
  runtime.logOperations(() => Promise.resolve(null))
  const alone = await runtime.armer.arm(1, members.slice(0, 1))
  const result = await alone.run(options)
  await runtime.close()
  expect(result).toMatchObject({ status: 'ok', warnings: [], objects: { created: 4 } })
  expect(readdirSync(`${folder}/data`)).toHaveLength(4)
})

it.each(['late', 'failed'])('reads no objects of a member whose prepare was %s', async (how) => {
  const read = "{ name: read, order: 2, type: hybrid, expected_tasks: 200, workload: [{ op: get, path: '*' }] }"
  const runtime = runtimeOf(yaml.replace('}] }] }', `}] }, ${read}] }`))
  await (await runtime.armer.arm(1, members)).run(options)
  expect(readdirSync(`${folder}/data`).filter((name) => name !== '.paceline-in-use')).toHaveLength(2)
  // Armed ahead, before it is known who was ready.
  await runtime.armer.arm(2, members)
  runtime.note(releaseOf(how === 'late' ? ['peer-a'] : ['peer-a', 'peer-b'], how === 'failed' ? ['peer-b'] : []))
  const result = await (await runtime.armer.arm(2, members)).run(options)
  await runtime.close()
  expect(result.stats.map(({ count, errors }) => ({ count, errors }))).toEqual([{ count: 200, errors: 0 }])
  expect(result.warnings.join()).toContain('b did not finish its share')
})

it('cleans up the objects of a member that has gone', async () => {
  mkdirSync(`${folder}/data/b`, { recursive: true })
  writeFileSync(`${folder}/data/b/prepared-00000001.dat`, '')
  const section = `prepare: { ensure_objects: [{ base_uri: ${target}, count: 4 }] }`
  const stages = 'distributed: { tree_creation_mode: isolated, stages: [{ order: 1, type: cleanup }] }'
  const runtime = runtimeOf(`target: ${target}\n${section}\n${stages}`)
  const alone = await runtime.armer.arm(1, members.slice(0, 1))
  const result = await alone.run(options)
  await runtime.close()
  expect(result).toMatchObject({ status: 'ok', objects: { deleted: 1 } })
  expect(readdirSync(`${folder}/data`)).toEqual([])
})

it('can be closed if the plan does not start, and created again', async () => {
  for (const whenReady of [true, false]) {
    const runtime = runtimeOf(yaml)
    if (whenReady) await runtime.ready()
    await runtime.close()
    await runtime.ready()
  }
  expect(existsSync(`${folder}/data`)).toBe(false)
})

it('is ready at once if the plan cannot be read, and the stage reports why', async () => {
  const runtime = runtimeOf('nothing: of use')
  await runtime.ready()
  await expect(runtime.armer.arm(1, members)).rejects.toThrow('nothing')
  await runtime.close()
})

it('fails the validation if this version differs from that of the leader', async () => {
  const validation = `{ target: '${target}', distributed: { stages: [{ order: 1, type: validation }] } }`
  const endOf = async (version: string | undefined) => {
    const runtime = runtimeOf(validation, (peer) => (peer === 'peer-a' ? version : 'none of it'))
    const result = await (await runtime.armer.arm(1, members)).run(options)
    await runtime.close()
    return result
  }
  expect(await endOf(ownVersion())).toMatchObject({ status: 'ok' })
  expect(await endOf(undefined)).toMatchObject({ status: 'ok' })
  const other = await endOf('99.0.0')
  expect(other).toMatchObject({ status: 'failed', code: 'OTHER_VERSION' })
  expect(other.reason).toContain('99.0.0')
})

it("on a path, writes blocks that direct I/O can't, and says so", async () => {
  mkdirSync(`${folder}/data`, { recursive: true })
  const runtime = runtimeOf(`
target: ${folder}/data
prepare: { ensure_objects: [{ count: 2, size: 3000 }] }
stages:
  - { type: prepare }
  - { type: hybrid, expected_tasks: 5, concurrency: 1, workload: [{ op: write, path: "*", block_size: 1000 }] }`)
  await runtime.ready()
  expect(readdirSync(`${folder}/data`)).toEqual([])
  const alone = members.slice(0, 1)
  await (await runtime.armer.arm(1, alone)).run(options)
  const result = await (await runtime.armer.arm(2, alone)).run(options)
  await runtime.close()
  expect(result).toMatchObject({ status: 'ok', failures: [], reach: { syncs: 'some' } })
  expect(result.diagnostics?.map(({ code }) => code)).toContain('DIRECT_NOT_USED')
})
