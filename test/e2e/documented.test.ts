/** Runs the commands of the manual that need only this machine, as written and in order. */

import { execFile, spawnSync } from 'node:child_process'
import { readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { startFauxqs } from 'fauxqs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { pacelineArguments, shellLines } from '../docs/pages.ts'
import { Cluster, type Program } from './cluster.ts'

const PAGES = ['metrics.md', 'events.md', 'troubleshooting.md']
const BUCKET = 'bench'
const PLAN = `
target: null://
concurrency: 1
distributed:
  stages:
    - { name: preflight, order: 1, type: validation }
    - { name: read, order: 2, type: execute, duration: 200ms, workload: [{ op: get, path: 'data/*', weight: 1 }] }
`

const S3_PLAN = `
target: s3://${BUCKET}/data/
concurrency: 2
duration: 300ms
prepare: { cleanup: true, ensure_objects: [{ count: 4, size: 4KiB }] }
workload: [{ op: get, path: 'prepared-*', weight: 1 }]
`
/** Reads nothing: fio's null engine. */
const JOB = '[read]\nioengine=null\nrw=read\nsize=1m\n'
/** As set by `export` on the page. */
const CREDENTIALS = { AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret', AWS_REGION: 'us-east-1' }

interface Documented {
  readonly line: string
  readonly args: readonly string[]
  readonly env: NodeJS.ProcessEnv
}

/** Lines that start `paceline`, and need no other host. test/hosts/watching.logins.test.ts runs such lines. */
function commandsOf(pages: readonly string[]): Documented[] {
  const lines = pages.flatMap((page) => shellLines(`docs/reference/${page}`))
  const own = [...new Set(lines)]
    .filter((line) => /^(?:[A-Z_]+=\S+ )*paceline /.test(line))
    .filter((line) => !/ --(hosts|attach) /.test(line))
  return own.map((line) => {
    const env = Object.fromEntries(
      [...line.matchAll(/([A-Z_]+)=(\S+) /g)].map(([, name = '', value = '']) => [name, value]),
    )
    return { line, args: pacelineArguments(line) ?? [], env }
  })
}

describe('documented commands', () => {
  let cluster: Cluster
  let storage: Awaited<ReturnType<typeof startFauxqs>>

  beforeAll(async () => {
    cluster = await Cluster.create()
    storage = await startFauxqs({ port: 0, logger: false })
    storage.createBucket(BUCKET)
    await writeFile(path.join(cluster.folder, 'plan.yaml'), PLAN)
    await writeFile(path.join(cluster.folder, 's3-plan.yaml'), S3_PLAN)
    await writeFile(path.join(cluster.folder, 'job.fio'), JOB)
    await writeFile(path.join(cluster.folder, 'http-token'), 'long-enough-for-anybody')
  })

  afterAll(async () => {
    await storage?.stop()
    await cluster?.[Symbol.asyncDispose]()
  })

  /** Replaces the documented run IDs, plans, sizes, folders and ports by those of this test. */
  async function inPlace(word: string): Promise<string> {
    if (word === 'demo') return cluster.runId
    if (word === 'examples/quickstart.yaml') return 'plan.yaml'
    if (/^DIR\d?$/.test(word))
      return path.join('results', (await readdir(path.join(cluster.folder, 'results'))).at(-1) ?? '')
    if (word === 'http://127.0.0.1:9000') return `http://127.0.0.1:${storage.port}`
    return word.replace(/^((?:[\d.]+:)?)9464$/, '$10')
  }

  async function untilListening(node: Program): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const look = () => {
      if (node.stdout.includes('"node.listening"')) resolve()
    }
    node.process.stdout?.on('data', look)
    void node.ended.then(({ code }) => reject(new Error(`It ended with ${code}: ${node.stderr}`)))
    await promise
  }

  const hasFio = spawnSync('fio', ['--version']).error === undefined
  // The guide's lines for buckets run in test/e2e/clouds, in a network without a way out.
  const commands = commandsOf(PAGES).filter(({ line }) => hasFio || !line.includes('.fio'))

  it.each(commands)('$line', async ({ args, env }) => {
    expect(args.join(' '), 'This line could reach a real cloud').not.toMatch(/--vm-identity|az:\/\/|gs:\/\//)

    const onS3 = args.includes('--endpoint')
    const words = await Promise.all(args.map((word) => (onS3 && word === 'plan.yaml' ? 's3-plan.yaml' : inPlace(word))))
    if (words[0] === 'node') {
      const node = cluster.command([...words, '--no-mdns', '--allow', 'null://'], { env })
      return await untilListening(node)
    }
    if (words[0] === 'load') words.push('--count', '2', '--duration', '1s')
    // A line without --endpoint would otherwise go to AWS.
    const endpoint = { AWS_ENDPOINT_URL: `http://127.0.0.1:${storage.port}` }
    const command = cluster.command(words, { env: { ...env, ...CREDENTIALS, ...endpoint } })
    expect((await command.ended).code, command.stderr).toBe(0)
  })
})

const tools = ['curl', 'openssl']
const areThere = tools.every((tool) => spawnSync(tool, ['--version']).error === undefined)

it.runIf(areThere)('documented commands of other programs work with a node', async () => {
  await using cluster = await Cluster.create()
  const cwd = cluster.folder
  const lines = PAGES.flatMap((page) => shellLines(`docs/reference/${page}`))
  const own = (tool: string) => lines.filter((line) => line.startsWith(`${tool} `))
  const shell = async (line: string) => await promisify(execFile)('sh', ['-c', line], { cwd })
  for (const line of own('openssl')) await shell(line)
  cluster.start('open', { args: ['--http', '127.0.0.1:0'] })
  cluster.start('guarded', { args: ['--http', '0.0.0.0:0', '--http-token-file', path.join(cwd, 'http-token')] })
  const listening = (name: string) => cluster.of('node.listening', name)[0]
  await cluster.until('both listen', () => listening('open') !== undefined && listening('guarded') !== undefined)
  const hostOf = (name: string) => new URL(String(listening(name)?.http)).host.replace('0.0.0.0', '127.0.0.1')
  for (const line of own('curl')) {
    const there = line.replace('127.0.0.1:9464', hostOf('open')).replace('host1:9464', hostOf('guarded'))
    expect(there).not.toContain('9464')
    expect((await shell(there.replace('curl ', 'curl --fail '))).stdout).toMatch(/^paceline_peers|"peers":/m)
  }
  expect([own('curl').length, own('openssl').length]).toEqual([2, 1])
})
