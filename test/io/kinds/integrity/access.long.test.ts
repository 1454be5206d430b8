/** What only real folders and real requests show: a folder that has vanished, and uploads in parts. */

import { readdirSync, rmSync } from 'node:fs'
import path from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, it, onTestFinished, vi } from 'vitest'
import { parsePlan } from '../../../../src/cli/mod.ts'
import { integrityOf } from '../../../../src/criteria/kinds/integrity/findings.ts'
import { openPlace } from '../../../../src/io/kinds/integrity/access.ts'
import { contentsOf } from '../../../../src/io/kinds/integrity/sectors.ts'
import { now } from '../../../../src/io/mod.ts'
import { resolveContainment } from '../../../../src/io/system/containment.ts'
import { success } from '../../../bucket/answers.ts'
import { Bucket } from '../../../bucket/bucket.ts'
import { allowing, context, tempFolder } from '../../helpers.ts'
import { createTestEngine } from '../../test-plan.ts'

it('the last audit counts the objects of an earlier run as lost if their folder is gone', async () => {
  const folder = tempFolder()
  const stage = '{ type: integrity, duration: 1s, objects: 2, size: 4KiB, sync: false, settle: 100ms, repeat: 2 }'
  const { stages } = parsePlan(`target: file://${folder}/\nstages: [${stage}]`)
  const engine = createTestEngine(allowing(folder))
  onTestFinished(() => engine.close())
  const audits = []
  let objects = 0
  for (const [at, planned] of stages.entries()) {
    if (at === 2) {
      const first = path.join(folder, readdirSync(folder).find((name) => name.startsWith('integrity-')) ?? 'none')
      objects = readdirSync(first).length
      rmSync(first, { recursive: true })
    }
    const armed = await engine.arm(planned.workFor('a'), context({ sequence: at + 1, agent: 'a', agents: ['a'] }))
    const { audit } = await armed.run({ startAt: now(), signal: new AbortController().signal })
    if (audit !== undefined) audits.push(integrityOf(audit))
  }
  expect(objects).toBeGreaterThan(0)
  expect(audits).toMatchObject([
    { lost: 0, unchecked: 0 },
    { lost: objects, lostWrites: audits[0]?.acknowledged, stale: 0, unchecked: 0 },
  ])
})

it('an upload in parts is only acknowledged by the answer to its last request', async () => {
  const partBytes = 5 * 2 ** 20
  const object = { run: 'r', name: 'x', version: 1, size: partBytes + 512 }
  const data = contentsOf(object, object.version, object.size)
  const parts: Buffer[] = []
  const checksums: boolean[] = []
  let answers = true
  await using bucket = await Bucket.start()
  bucket.faultOf = ({ op, headers, body }) => {
    if (op === 'part') {
      parts.push(body)
      checksums.push(Buffer.from(String(headers['x-amz-checksum-crc32']), 'base64').readUInt32BE() === crc32(body))
    }
    // The older version has the same size and the same number of parts.
    if (op === 'stat') return success('', { etag: '"a-2"', 'content-length': data.length })
    return op === 'complete' && !answers ? 'hang up' : null
  }
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'AKTEST').stubEnv('AWS_SECRET_ACCESS_KEY', 'a-secret')
  const bases = ['s3://bucket/test/']
  const place = await openPlace({
    ...{ bases, lanes: 1, size: data.length, syncs: true, timeoutMs: 30_000, store: { partBytes, checksum: 'crc32' } },
    containment: resolveContainment(bases, false),
    endpoint: bucket.endpoint,
  })
  onTestFinished(() => {
    place.close()
    vi.unstubAllEnvs()
  })
  const write = async (): Promise<void> => await place.lanes[0]?.write('s3://bucket/test/run/', object, false)
  await write()
  expect([checksums, Buffer.concat(parts).equals(data)]).toEqual([[true, true], true])
  answers = false
  await expect(write()).rejects.toMatchObject({ code: 'CONNECTION_LOST' })
})
