/** Buckets of S3, Azure and Google that keep what is written. */

import { beforeEach, describe, expect, it } from 'vitest'
import { resolveContainment } from '../../../../src/io/mod.ts'
import { openSmallFiles } from '../../../../src/io/stores/small-files.ts'
import { parsePlan } from '../../../../src/plan/mod.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import { failure } from '../../../bucket/answers.ts'
import { Bucket } from '../../../bucket/bucket.ts'
import { context, onCleanup, runStage } from '../../helpers.ts'
import { setEnvironment } from '../../stores/s3-servers.ts'
import { AZURE_KEY, doing, hideClouds, planText } from '../../stores/store-servers.ts'
import { createTestEngine } from '../../test-plan.ts'

beforeEach(hideClouds)

const TARGETS = ['s3://bucket/dir/', 'az://account/container/dir/', 'gs://bucket/dir/']
const VALIDATION = { name: 'check', type: 'validation' }
const PREPARE = { name: 'prepare', type: 'prepare' }
const CLEANUP = { name: 'cleanup', type: 'cleanup' }
const PUT = doing('put', 2, { op: 'put', path: 'new/', size: 1 })
const prepare = { ensure_objects: [{ base_uri: 'set/', count: 2, size: 1 }] }

interface Quirks {
  /** Gives the status of requests that fail. */
  readonly fails?: (method: string, hasVersion: boolean) => number | null
}

/** A bucket with versions. `refuses`: which deletes. */
async function startBucket(target: string, refuses: 'objects' | 'versions' | 'nothing', { fails }: Quirks = {}) {
  const bucket = await Bucket.start({ hasVersions: true })
  onCleanup(() => bucket.close())
  const held = new Set<unknown>()
  bucket.faultOf = async ({ service, op, key, method, version, headers }, serve) => {
    if (op === 'batch') return failure(400, 'NotImplemented')
    if (key === '') return service === 'gs' ? null : 'denied'

    const status = fails?.(method, version !== null) ?? null
    if (status !== null) return failure(status, 'Refused')
    if (op === 'delete' && (held.has(version) || refuses === (version === null ? 'objects' : 'versions')))
      return 'denied'

    const answer = await serve()
    if (headers['x-amz-object-lock-legal-hold'] === 'ON') held.add(answer.headers?.['x-amz-version-id'])
    return answer
  }
  const { endpoint } = bucket
  setEnvironment({
    ...{ AWS_ACCESS_KEY_ID: 'A', AWS_SECRET_ACCESS_KEY: 'secret' },
    ...{ AZURE_STORAGE_KEY: AZURE_KEY, STORAGE_EMULATOR_HOST: endpoint },
  })
  const containment = resolveContainment([target], false)
  /** Runs the first `count` stages, whatever their results are. */
  const run = async (stages: readonly object[], count = stages.length): Promise<StageResult[]> => {
    const plan = parsePlan(planText({ target, prepare }, stages), 'plan.yaml')
    const works = plan.stages.map((stage) => stage.workFor('a'))
    const engine = createTestEngine(containment, { endpoint, works })
    const results: StageResult[] = []
    try {
      for (const [at, work] of works.slice(0, count).entries()) {
        const own = work.type === 'validation' ? { ...work, works } : work
        results.push(await runStage(engine, own, context({ sequence: at + 1, targets: [target] })))
      }
    } finally {
      await engine.close()
    }
    return results
  }
  const names = (): string[] =>
    bucket
      .versions()
      .map(({ key }) => key.replace(/^.*\/|-[\da-f]+(\.dat)?$/g, ''))
      .sort()
  return { run, names, access: { containment, endpoint } }
}

describe.each(TARGETS)('%s', (target) => {
  it.each(['objects', 'versions'] as const)(
    'stops a plan with a cleanup if deletes of %s are refused',
    async (refuses) => {
      const { run, names } = await startBucket(target, refuses)
      // A policy may go on after a failed validation.
      const results = await run([VALIDATION, PREPARE, PUT, CLEANUP], 3)
      expect(results.map(({ code }) => code)).toEqual(Array(3).fill('NOT_DELETABLE'))
      expect(results[0]?.reason).toMatch(
        /AccessDenied.*has left .*\/dir\/set\/\.paceline-probe-\w+ \(8 bytes\).*--no-cleanup$/,
      )
      expect(names()).toEqual(['.paceline-probe'])
    },
  )

  it('warns a plan without a cleanup, and writes no lock', async () => {
    const { run, names } = await startBucket(target, 'versions')
    const [checked, prepared] = await run([VALIDATION, PREPARE])
    expect(checked).toMatchObject({ status: 'ok', warnings: [expect.stringContaining("can't be deleted for good")] })
    expect(prepared?.status).toBe('ok')
    expect(names()).toEqual(['.paceline-probe', 'prepared', 'prepared'])
  })

  it('leaves neither probe nor lock in a bucket with versions', async () => {
    const { run, names } = await startBucket(target, 'nothing')
    expect(await run([VALIDATION, PREPARE, CLEANUP], 1)).toMatchObject([{ status: 'ok', warnings: [] }])
    expect(names()).toEqual([])
  })

  it.each([
    ['nothing', 1],
    ['versions', 2],
  ] as const)('piles up no versions of a lock if deletes of %s are refused', async (refuses, count) => {
    const { names, access } = await startBucket(target, refuses)
    const files = await openSmallFiles(target, access)
    onCleanup(() => files.close())
    await files.write('lock', 'run')
    for (let touch = 0; touch < 5; touch++) await files.touch('lock', 'run').catch(() => {})
    expect(names()).toHaveLength(count)
    expect((await files.read('lock'))?.text).toBe('run')
  })
})

it.each([PREPARE, PUT, { name: 'load', type: 'integrity', duration: '1s' }])(
  'stops a plan without a validation before the stage $name writes',
  async (stage) => {
    const { run, names } = await startBucket('s3://bucket/dir/', 'versions')
    expect(await run([stage, CLEANUP], 1)).toMatchObject([{ code: 'NOT_DELETABLE' }])
    expect(names()).toEqual(['.paceline-probe'])
  },
)

it('stops a workload that deletes if deletes are refused', async () => {
  const { run } = await startBucket('s3://bucket/dir/', 'objects')
  const [checked] = await run([VALIDATION, PREPARE, doing('delete', 1, { op: 'delete', path: 'set/*' })], 1)
  expect(checked).toMatchObject({ code: 'NOT_DELETABLE', reason: expect.stringContaining('The plan deletes objects') })
})

describe('credentials that may not read', () => {
  const fails = (method: string): number | null => (method === 'GET' ? 403 : null)

  it('do not hide a retention', async () => {
    const { run, names } = await startBucket('s3://bucket/dir/', 'versions', { fails })
    expect(await run([PUT, CLEANUP], 1)).toMatchObject([{ code: 'NOT_DELETABLE' }])
    expect(names()).toEqual(['.paceline-probe'])
  })

  it('fail the validation of a plan without a cleanup', async () => {
    const { run } = await startBucket('s3://bucket/dir/', 'versions', { fails })
    expect(await run([VALIDATION, PUT], 1)).toMatchObject([{ code: 'FORBIDDEN' }])
  })
})

it('probes again if the probe of the validation could not be written', async () => {
  let puts = 0
  const fails = (method: string): number | null => (method === 'PUT' && puts++ === 0 ? 400 : null)
  const { run, names } = await startBucket('s3://bucket/dir/', 'versions', { fails })
  expect(await run([VALIDATION, PUT, CLEANUP], 2)).toMatchObject([{ code: 'NOT_WRITABLE' }, { code: 'NOT_DELETABLE' }])
  expect(names()).toEqual(['.paceline-probe'])
})

it('runs a plan with a cleanup on storage that gives IDs, but has no deletes of versions', async () => {
  const fails = (_method: string, hasVersion: boolean): number | null => (hasVersion ? 501 : null)
  const { run } = await startBucket('s3://bucket/dir/', 'nothing', { fails })
  expect(await run([VALIDATION, PUT, CLEANUP], 2)).toMatchObject([{ status: 'ok' }, { status: 'ok' }])
})

describe('an entry whose headers set a legal hold', () => {
  const putWith = (value: string) =>
    doing('put', 2, { op: 'put', path: 'new/', size: 1, headers: { 'X-Amz-Object-Lock-Legal-Hold': value } })

  it.each([[[VALIDATION]], [[]]])('stops a plan with a cleanup, after the stages %j', async (first) => {
    const { run, names } = await startBucket('s3://bucket/dir/', 'nothing')
    const [result] = await run([...first, putWith('ON'), CLEANUP], 1)

    expect(result).toMatchObject({ code: 'NOT_DELETABLE', reason: expect.stringContaining('Remove x-amz-object-lock') })
    expect(names()).toEqual(['.paceline-probe'])
  })

  it.each([
    ['the plan has no cleanup', [putWith('ON')]],
    ['the hold is off', [putWith('OFF'), CLEANUP]],
  ])('leaves no probe if %s', async (_, stages) => {
    const { run, names } = await startBucket('s3://bucket/dir/', 'nothing')
    expect(await run([VALIDATION, ...stages], 1)).toMatchObject([{ status: 'ok' }])
    expect(names()).toEqual([])
  })
})
