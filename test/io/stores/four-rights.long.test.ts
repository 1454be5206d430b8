/** A cleanup that may not list versions and uploads only warns if the run may have left some. */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { expect, it } from 'vitest'
import { FOUR_RIGHTS, rightFor } from '../../../bench/calibration/storage/aws-rules.ts'
import { resolveContainment } from '../../../src/io/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import type { StageContext } from '../../../src/work/types.ts'
import { BUCKET_ENVIRONMENT, Bucket } from '../../bucket/bucket.ts'
import { context, onCleanup, runStage } from '../helpers.ts'
import { createTestEngine } from '../test-plan.ts'
import { sendError, setEnvironment } from './s3-servers.ts'
import { doing, hideClouds, planText } from './store-servers.ts'

interface Case {
  readonly name: string
  readonly warns: readonly string[]
  /** Of the plan. */
  readonly keys?: object
  readonly moreRights?: readonly string[]
  /** Of the cleanup. */
  readonly context?: Partial<StageContext>
  /** Sees each request first. The bucket answers it unless this has. */
  disturb?(request: IncomingMessage, response: ServerResponse): void
}

const IN_PARTS = { part_size: '5MiB' }
const LATER = { cleanup_run: 'earlier' }

function failParts({ url }: IncomingMessage, response: ServerResponse): void {
  if (url?.includes('partNumber')) sendError(response, 400, 'BadDigest')
}

const CASES: readonly Case[] = [
  { name: 'whole puts', warns: [] },
  { name: 'whole puts of a lost agent', context: { gone: ['b'] }, warns: [] },
  { name: 'whole puts of an earlier run', keys: LATER, warns: [] },
  { name: 'complete uploads', keys: IN_PARTS, warns: [] },
  { name: 'an aborted upload', keys: IN_PARTS, disturb: failParts, moreRights: ['s3:AbortMultipartUpload'], warns: [] },
  { name: 'an upload that may not be aborted', keys: IN_PARTS, disturb: failParts, warns: ['UPLOADS_LEFT'] },
  { name: 'uploads of a lost agent', keys: IN_PARTS, context: { gone: ['b'] }, warns: ['UPLOADS_LEFT'] },
  { name: 'uploads of a replaced process', keys: IN_PARTS, context: { incarnation: 1 }, warns: ['UPLOADS_LEFT'] },
  { name: 'uploads of an earlier run', keys: { ...IN_PARTS, ...LATER }, warns: ['UPLOADS_LEFT'] },
  {
    name: 'an upload whose first answer was lost',
    keys: IN_PARTS,
    disturb({ url, method }, response) {
      if (method === 'POST' && url?.includes('uploads')) response.destroy()
    },
    warns: ['UPLOADS_LEFT'],
  },
  {
    name: 'puts that got versions',
    disturb({ method }, response) {
      if (method === 'PUT') response.setHeader('x-amz-version-id', '1')
    },
    warns: ['VERSIONS_LEFT'],
  },
  {
    name: 'deletes that left markers',
    disturb({ method }, response) {
      if (method === 'DELETE') response.setHeader('x-amz-delete-marker', 'true')
    },
    warns: ['VERSIONS_LEFT'],
  },
]

it.each(CASES)('after $name, the cleanup warns of $warns', async ({ keys, moreRights = [], disturb, ...wanted }) => {
  hideClouds()
  setEnvironment(BUCKET_ENVIRONMENT)
  const rights = [...FOUR_RIGHTS, ...moreRights]
  await using bucket = await Bucket.start()
  bucket.faultOf = (request) => (rights.includes(rightFor(request, request.key)) ? null : 'denied')
  bucket.intercept = (request, response) => {
    disturb?.(request, response)
    return response.writableEnded || response.destroyed
  }

  const target = 's3://bucket/'
  const engine = createTestEngine(resolveContainment([target], false), { endpoint: bucket.endpoint })
  onCleanup(() => engine.close())

  const stages = [doing('put', 1, { op: 'put', path: 'new/', size: '6MiB' }), { name: 'cleanup', type: 'cleanup' }]
  const codes: string[] = []
  for (const [at, stage] of parsePlan(planText({ target, ...keys }, stages), 'plan.yaml').stages.entries()) {
    const work = stage.workFor('a')
    const result = await runStage(
      engine,
      work,
      context({ sequence: at + 1, ...(work.type === 'cleanup' && wanted.context) }),
    )
    codes.push(...(result.diagnostics ?? []).map(({ code }) => code))
  }

  expect(codes.filter((code) => code.endsWith('_LEFT'))).toEqual(wanted.warns)
  await engine.close()
  expect(bucket.names()).toEqual([])
})
