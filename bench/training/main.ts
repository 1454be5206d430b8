/**
 * How busy accelerators are on an S3 server with a fixed service time and number of slots, beside the calculated share.
 *
 *   npm run bench -- training
 */

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { readSummary } from '../../src/results/mod.ts'
import { formatShare, renderColumns } from '../../src/shared/format.ts'

const [SLOTS, SERVICE_MS, BATCH, COMPUTE_MS] = [4, 20, 7, 162]
const PROGRAM = path.join(import.meta.dirname, '../../src/cli/main.ts')
const PLAN = `target: s3://bench/
prepare: { ensure_objects: [{ base_uri: data/, count: 1000, size: 1 }] }
workload: [{ op: get, path: "data/*" }]
skip: [validation, prepare]
duration: 10s
pace: { batch: ${BATCH}, compute: ${COMPUTE_MS}ms }
steps: { accelerators: [2, 3, 4, 8] }
`

const freeAt: number[] = Array(SLOTS).fill(0)
const server = createServer({ noDelay: true }, (_, response) => {
  const end = Math.max(freeAt.shift() ?? 0, performance.now()) + SERVICE_MS
  freeAt.push(end)
  setTimeout(() => response.end('x'), Math.max(0, end - performance.now()))
})
await once(server.listen(0, '127.0.0.1').unref(), 'listening')
const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
const cwd = await mkdtemp(path.join(tmpdir(), 'paceline-training-'))
try {
  await writeFile(path.join(cwd, 'plan.yaml'), PLAN)
  const env = { ...process.env, AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret' }
  const args = [PROGRAM, 'run', 'plan.yaml', '--agents', '2', '--endpoint', endpoint]
  console.log((await promisify(execFile)(process.execPath, args, { cwd, env })).stdout)
  const [run = ''] = await readdir(path.join(cwd, 'results'))
  const { stages } = await readSummary(path.join(cwd, 'results', run))
  const rows = stages
    .flatMap(({ accelerators }) => accelerators ?? [])
    .map(({ count, busy }) => {
      const calculated = Math.min(1, (COMPUTE_MS * SLOTS) / (count * BATCH * SERVICE_MS))
      return [String(count), formatShare(busy ?? 0), formatShare(calculated)]
    })
  console.log(renderColumns([['accelerators', 'busy', 'calculated'], ...rows]).join('\n'))
} finally {
  await rm(cwd, { recursive: true, force: true })
}
