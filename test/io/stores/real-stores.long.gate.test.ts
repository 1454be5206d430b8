/** Whole plans on servers that check signatures. test/README.md says how to install them. */

import { createHmac, randomUUID } from 'node:crypto'
import { expect, it } from 'vitest'
import { ContentPool, contentKey } from '../../../src/io/contents/content.ts'
import { LOCK } from '../../../src/io/engine/targets/signed-files.ts'
import { openRemote, readSettings } from '../../../src/io/stores/remote.ts'
import { ObjectRef } from '../../../src/io/stores/types.ts'
import type { OpName } from '../../../src/work/operations.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { countOf, onCleanup, RANDOM } from '../helpers.ts'
import { setEnvironment } from './s3-servers.ts'
import {
  AZURE_KEY,
  doing,
  hasProgram,
  hideClouds,
  makeAuthority,
  startAzurite,
  startLog,
  startMinio,
  stepThrough,
} from './store-servers.ts'

const TIMEOUT_MS = 180_000
const [VALIDATE, PREPARE, CLEANUP] = ['validation', 'prepare', 'cleanup'].map((type) => ({ name: type, type })) as [
  object,
  object,
  object,
]

function good(result: StageResult): StageResult {
  expect([result.reason, result.errorSamples]).toEqual(['', []])
  return result
}

/** Runs every operation, and compares its count with the server's log. */
async function checkAll(server: string, root: string, more: object = {}): Promise<void> {
  const { endpoint, lines } = await startLog(server)
  const target = `${root}b${randomUUID()}/a ö+&%/`
  const path = 'small/*'
  const steps: readonly (readonly [OpName, number, object, RegExp, number])[] = [
    ['get', 9, { path }, /^200 GET .*prepared/, 9],
    ['get', 9, { path, range_size: '4KiB' }, /^206 GET/, 9],
    ['get', 1, { path: 'large/*' }, /^200 GET .*large/, 1],
    ['get', 2, { path: 'large/*', part_size: '2MB', part_concurrency: 4 }, /^206 GET .*large/, 12],
    // The pages also have the plan's lock file.
    ['list', 1, { path: 'small/', page_size: 9 }, /^200 GET .*(max-keys|maxresults)=9&/, 3],
    ['versions', 1, { path: 'small/', page_size: 9 }, /^200 GET .*(max-keys|maxresults)=9&/, 3],
    ['stat', 9, { path }, /^200 HEAD/, 9],
    ['list', 3, { path: 'small/' }, /^200 GET .*prefix=/, 3],
    ['put', 6, { path: 'new/', size: '1100KiB', versions: 2 }, /^20. PUT .*new/, 6],
    ['put', 1, { path: 'new/', size: 0 }, /^20. PUT .*new/, 1],
    ['copy', 4, { path }, /^20. COPY/, 4],
    ...(root === 'gs://' ? [] : [['tag', 4, { path, tags: { a: 'b c' } }, /^20. PUT .*tag/, 4] as const]),
    ['versions', 2, { path: 'new/' }, /^200 GET .*versions/, 2],
    ['delete', 3, { path }, /^20. DELETE/, 3],
    ['delete', 8, { path, op: 'multi_delete', batch_size: 4 }, /^20. POST/, 2],
  ]
  const ensure_objects = [
    { base_uri: 'small/', count: 20, size: '9KiB' },
    { base_uri: 'large/', count: 1, size: '11MiB' },
  ]
  const keys = {
    target,
    create_bucket: true,
    verify: true,
    part_size: '5MiB',
    part_concurrency: 3,
    prepare: { ensure_objects },
    ...more,
  }
  const stages = steps.map(([op, count, own, , requests], at) =>
    doing(`${op}${at}`, Math.min(count, requests), { op, ...own }),
  )
  const next = stepThrough(endpoint, keys, [
    PREPARE,
    VALIDATE,
    ...stages,
    doing('own', 1, { op: 'delete', path: 'new/obj*' }),
    CLEANUP,
  ])
  const logged = (pattern: RegExp): string[] =>
    lines.splice(0).filter((line) => pattern.test(line) && !line.includes(LOCK))
  expect(good(await next()).objects.created).toBe(21)
  expect(logged(/^20. PUT .*(partNumber|blockid)=/)).toHaveLength(3)
  good(await next())
  const remote = await openRemote(await readSettings([target], endpoint))
  onCleanup(remote.close)
  const [store, foreign] = [remote.open(target), new ObjectRef()]
  foreign.name('new/', 'foreign')
  await store.put(foreign, 5, new ContentPool(RANDOM).open(contentKey('', '')), null)
  lines.length = 0
  for (const [op, count, , pattern, requests] of steps) {
    expect(countOf(good(await next()), op).count, op).toBe(count)
    expect(logged(pattern), op).toHaveLength(requests)
  }
  expect(await store.list('small/')).toBe(20 + 4 - 3 - 8)
  expect(await store.list('new/')).toBeLessThan(7)
  if ('versioning' in more) expect(await store.list('new/', true)).toBe(8)
  good(await next())
  expect(logged(/DELETE/)).toHaveLength(1)
  expect(good(await next()).warnings.join()).not.toContain('may be left')
  // After copies, the cleanup tests the listing with markers.
  expect(logged(/DELETE(?!.*paceline-probe)/)).toEqual([])
  expect(await store.list('', true)).toBe(1)
  expect(await store.stat(foreign)).toBe(5)
}

const ON_S3 = {
  versioning: true,
  storage_class: 'STANDARD',
  tags: { team: 'a b' },
  headers: { 'X-Amz-Meta-Note': 'a b' },
}
const external = process.env.PACELINE_TEST_S3_ENDPOINT

it.skipIf(external === undefined)(
  'all operations work on the S3 server that the environment names',
  () => checkAll(external ?? '', 's3://', ON_S3),
  TIMEOUT_MS,
)

it.skipIf(!hasProgram('minio'))(
  'all operations work on MinIO, as s3:// and as gs://',
  { timeout: TIMEOUT_MS },
  async () => {
    hideClouds()
    const server = await startMinio()
    await checkAll(server, 's3://', ON_S3)
    await checkAll(server, 's3://', { sign_payload: true })
    await checkAll(server, 'gs://')
  },
)

it.skipIf(!hasProgram('minio') || !hasProgram('openssl'))(
  'MinIO encrypts objects in three ways, behind a private CA',
  { timeout: TIMEOUT_MS, tags: ['soak'] },
  async () => {
    hideClouds()
    const folder = makeAuthority()
    const server = await startMinio(folder)
    setEnvironment({ AWS_CA_BUNDLE: `${folder}/ca.crt`, PACELINE_SSE_C_KEY: Buffer.alloc(32, 1).toString('base64') })
    for (const own of [
      { encryption: 'sse-s3' },
      { encryption: 'sse-kms', kms_key_id: 'test-key' },
      { encryption: 'sse-c' },
    ]) {
      const target = `s3://${own.encryption}/`
      const keys = {
        ...own,
        target,
        create_bucket: true,
        verify: true,
        part_size: '5MiB',
        prepare: { ensure_objects: [{ count: 1, size: '6MiB' }] },
      }
      const stages = [VALIDATE, PREPARE, ...['get', 'stat', 'copy'].map((op) => doing(op, 1, { op, path: '*' }))]
      const next = stepThrough(server, keys, stages)
      for (const _ of stages) good(await next())
      const withoutKey = await stepThrough(server, { target }, [doing('get', 1, { op: 'get', path: '*' })])()
      expect(countOf(withoutKey, 'get').errors).toBe(own.encryption === 'sse-c' ? 1 : 0)
    }
  },
)

it.skipIf(!hasProgram('azurite-blob'))(
  'all operations work on Azurite, with a key and with a SAS token',
  { timeout: TIMEOUT_MS, tags: ['soak'] },
  async () => {
    hideClouds()
    const server = await startAzurite()
    await checkAll(server, 'az://account/', {
      checksum: 'md5',
      storage_class: 'Cool',
      tags: { team: 'a b' },
      headers: { 'x-ms-meta-note': 'a', 'Content-Type': 'text/plain' },
    })
    const validate = () =>
      stepThrough(server, { target: 'az://account/missing/', workload: [{ op: 'list' }] }, [
        VALIDATE,
        doing('list', 1, { op: 'list' }),
      ])()
    expect((await validate()).reason).toContain('the container does not exist')
    setEnvironment({ AZURE_STORAGE_KEY: 'd3Jvbmc=' })
    expect((await validate()).code).toBe('FORBIDDEN')
    const [sp, se, sv] = ['rwdlact', '2099-01-01T00:00:00Z', '2021-12-02']
    const sig = createHmac('sha256', Buffer.from(AZURE_KEY, 'base64'))
      .update(`account\n${sp}\nb\nsco\n\n${se}\n\n\n${sv}\n\n`)
      .digest('base64')
    setEnvironment({
      AZURE_STORAGE_KEY: undefined,
      AZURE_STORAGE_SAS_TOKEN: `?${new URLSearchParams({ sv, ss: 'b', srt: 'sco', sp, se, sig })}`,
    })
    await checkAll(server, 'az://account/')
  },
)
