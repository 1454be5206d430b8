/** Real servers for object storage, if their programs are on the PATH, and a way to run whole plans on them. */

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { createServer, request as forward, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { resolveContainment } from '../../../src/io/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { decodeResult, encodeResult } from '../../../src/work/results/result-codec.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { context, onCleanup, runStage, tempFolder } from '../helpers.ts'
import { createTestEngine, optionsOf } from '../test-plan.ts'
import { CREDENTIALS, setEnvironment } from './s3-servers.ts'

export const AZURE_KEY = Buffer.alloc(64, 'a key of a test').toString('base64')

export const hasProgram = (name: string): boolean => spawnSync('sh', ['-c', `command -v ${name}`]).status === 0

/** No test may find the credentials or endpoints of the user. */
export function hideClouds(): void {
  const names = Object.keys(process.env).filter((name) =>
    /^(AWS|AZURE|GS|GCE|GCS|GOOGLE|BOTO|STORAGE|IDENTITY|MSI)_/.test(name),
  )
  setEnvironment({ ...Object.fromEntries(names.map((name) => [name, undefined])), HOME: tempFolder() })
}

/** Returns the first URL on loopback that the program prints after `words`. */
function start(program: string, args: readonly string[], env: Record<string, string>, words: string): Promise<string> {
  const child = spawn(program, args, { cwd: tempFolder(), env: { ...process.env, ...env } })
  const closed = new Promise((resolve) => child.on('close', resolve))
  onCleanup(() => {
    child.kill('SIGKILL')
    return closed
  })
  let text = ''
  return new Promise((resolve, reject) => {
    const read = (more: Buffer): void => {
      text += more
      const url = new RegExp(`${words}.*?(https?://127\\.0\\.0\\.1:\\d+)\\s`).exec(text)?.[1]
      if (url !== undefined) resolve(url)
    }
    child.stdout.on('data', read)
    child.stderr.on('data', read)
    void closed.then(() => reject(new Error(`${program} has ended: ${text}`)))
  })
}

/** `certificates`: a folder of `makeAuthority`, for https. */
export function startMinio(certificates = tempFolder()): Promise<string> {
  const { accessKeyId, secretAccessKey } = CREDENTIALS
  setEnvironment({ AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey })
  const env = {
    MINIO_ROOT_USER: accessKeyId,
    MINIO_ROOT_PASSWORD: secretAccessKey,
    MINIO_UPDATE: 'off',
    MINIO_BROWSER: 'off',
    MINIO_KMS_SECRET_KEY: `test-key:${Buffer.alloc(32, 7).toString('base64')}`,
  }
  return start('minio', ['server', 'data', '--address', '127.0.0.1:0', '--certs-dir', certificates], env, 'API:')
}

export function startAzurite(port = 0): Promise<string> {
  setEnvironment({ AZURE_STORAGE_KEY: AZURE_KEY })
  const args = [
    '--blobHost',
    '127.0.0.1',
    '--blobPort',
    `${port}`,
    '--inMemoryPersistence',
    '--disableTelemetry',
    '--silent',
  ]
  return start('azurite-blob', args, { AZURITE_ACCOUNTS: `account:${AZURE_KEY}` }, 'successfully listens')
}

/** A folder with `ca.crt`, and with `public.crt` and `private.key` that it has signed for these names. */
export function makeAuthority(names = 'IP:127.0.0.1'): string {
  const cwd = tempFolder()
  const make = (more: string) =>
    execFileSync('openssl', `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 ${more}`.split(' '), {
      cwd,
      stdio: 'pipe',
    })
  make('-subj /CN=authority -keyout ca.key -out ca.crt')
  make(
    `-subj /CN=server -keyout private.key -out public.crt -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=${names}`,
  )
  return cwd
}

/** Until the test ends. Returns the port. */
export async function listen(server: Server, host = '127.0.0.1', port = 0): Promise<number> {
  await new Promise<void>((resolve) => server.listen(port, host, resolve))
  onCleanup(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

/** Passes requests on to a server, and logs them: "200 GET /path", with COPY for copies. */
export async function startLog(server: string): Promise<{ endpoint: string; lines: string[] }> {
  const lines: string[] = []
  const proxy = createServer((request, response) => {
    const { method, url: path, headers } = request
    const sent = forward(server, { method, path, headers, agent: false }, (answer) => {
      lines.push(
        `${answer.statusCode} ${Object.keys(headers).some((name) => name.endsWith('-copy-source')) ? 'COPY' : method} ${path}`,
      )
      answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers))
    })
    request.pipe(sent.on('error', () => response.destroy()))
  })
  return { endpoint: `http://127.0.0.1:${await listen(proxy)}`, lines }
}

/** A stage that performs `count` operations. */
export function doing(name: string, count: number, ...workload: object[]): object {
  return { name, type: 'hybrid', expected_tasks: count, workload }
}

export function planText(keys: object, stages: readonly object[]): string {
  return JSON.stringify({
    concurrency: 2,
    ...keys,
    distributed: { stages: stages.map((stage, at) => ({ order: at + 1, ...stage })) },
  })
}

/** Returns a function that runs the plan's next stage. */
export function stepThrough(endpoint: string, keys: object, stages: readonly object[]): () => Promise<StageResult> {
  const plan = parsePlan(planText(keys, stages), 'plan.yaml')
  const engine = createTestEngine(resolveContainment(plan.targetsFor('a'), false), {
    ...optionsOf(plan, 'a'),
    endpoint,
  })
  onCleanup(() => engine.close())
  let sequence = 0
  return async () => {
    const work = plan.stages[sequence++]?.workFor('a')
    if (work === undefined) throw new RangeError('The plan has no more stages')
    return decodeResult(
      encodeResult(await runStage(engine, work, context({ sequence, targets: plan.targetsFor('a') }))),
    )
  }
}
