/** The progress of a prepare counts bytes. */

import { createServer } from 'node:http'
import { expect, it } from 'vitest'
import { resolveContainment } from '../../../../src/io/mod.ts'
import type { StageProgress } from '../../../../src/work/types.ts'
import { context, objectSet, onCleanup, prepare, runStage } from '../../helpers.ts'
import { setEnvironment } from '../../stores/s3-servers.ts'
import { hideClouds, listen } from '../../stores/store-servers.ts'
import { createTestEngine } from '../../test-plan.ts'

const MIB = 2 ** 20
const BASE = 's3://bucket/data/'

it('an upload that is half done shows, and many tiny objects that are done hardly do', async () => {
  hideClouds()
  setEnvironment({ AWS_ACCESS_KEY_ID: 'made-up', AWS_SECRET_ACCESS_KEY: 'made-up', AWS_EC2_METADATA_DISABLED: 'true' })
  const seen = Promise.withResolvers<void>()
  let received = 0

  const server = createServer(async (request, response) => {
    for await (const piece of request) {
      received += piece.length
      if (received > 30 * MIB && request.url?.includes('large')) await seen.promise
    }
    response.writeHead(200, { etag: '"1"' }).end()
  })
  const engine = createTestEngine(resolveContainment([BASE], false), {
    endpoint: `http://127.0.0.1:${await listen(server)}`,
  })
  onCleanup(() => engine.close())

  let halfway: StageProgress | undefined
  const onProgress = (progress: StageProgress): void => {
    if (received <= 30 * MIB || progress.ops < 50) return
    halfway ??= progress
    seen.resolve()
  }
  const sets = [
    objectSet(`${BASE}tiny/`, { count: 50, size: { kind: 'fixed', bytes: 10 } }),
    objectSet(`${BASE}large/`, { count: 1, size: { kind: 'fixed', bytes: 100 * MIB } }),
  ]
  const result = await runStage(engine, prepare(sets, { forceOverwrite: true }), context(), { onProgress })

  expect(result.objects.created).toBe(51)
  // The buffers of the connection hold some more.
  expect(halfway?.done).toBeGreaterThan(0.2)
  expect(halfway?.done).toBeLessThan(0.8)
})
