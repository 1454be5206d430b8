/** A cleanup that doesn't know all names waits for a listing that lags, or says that objects may be left. */

import { writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import path from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { putNames } from '../../src/work/objects/collections.ts'
import { BUCKET_ENVIRONMENT, Bucket } from '../bucket/bucket.ts'
import { Cluster, type Program } from './cluster.ts'

const PUT = { op: 'put', path: 'new/', size: 1024 }
const PUTS = { name: 'puts', type: 'hybrid', expected_tasks: 20, workload: [PUT] }
const CHECKPOINT = { name: 'save', type: 'checkpoint', size: 4096, ranks: 4 }
const CLEANUP = { name: 'clean', type: 'cleanup' }
const MARKER = /\.paceline-probe-\w+-/

/** Its listing only catches up when a client has looked for its markers twice. */
class LaggingBucket implements AsyncDisposable {
  readonly #bucket = new Bucket()
  readonly #listed = new Set<string>()
  readonly cluster: Cluster
  readonly requests: string[] = []
  refuses: (request: IncomingMessage) => boolean = () => false
  /** No listing ever shows these. */
  hides: (key: string) => boolean = () => false
  #looks = 0

  constructor(cluster: Cluster) {
    this.cluster = cluster
    this.#bucket.isListed = (key) => this.#listed.has(key)
    this.#bucket.intercept = (request, response) => {
      this.requests.push(`${request.method} ${request.url}`)
      if (request.url?.includes('list-type')) this.#updateListing(request.url)

      const isRefused = this.refuses(request)
      if (isRefused) response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>')
      return isRefused
    }
  }

  static async start(): Promise<LaggingBucket> {
    const bucket = new LaggingBucket(await Cluster.create())
    await bucket.#bucket.listen()
    return bucket
  }

  get keys(): string[] {
    return this.#bucket.names()
  }

  lose(isLost: (key: string) => boolean): void {
    for (const key of this.keys.filter(isLost)) this.#bucket.lose(key)
  }

  #updateListing(url: string): void {
    const seeksMarker = MARKER.test(url) && this.keys.some((key) => MARKER.test(key))
    if (seeksMarker && ++this.#looks % 2 === 0) {
      for (const key of this.keys) if (!this.hides(key)) this.#listed.add(key)
    }
  }

  command(...words: readonly string[]): Program {
    return this.cluster.command([...words, '--endpoint', this.#bucket.endpoint], { env: BUCKET_ENVIRONMENT })
  }

  async run(plan: object, ...flags: readonly string[]) {
    const file = path.join(this.cluster.folder, 'plan.yaml')
    writeFileSync(file, JSON.stringify({ target: 's3://bucket/', concurrency: 2, ...plan }))
    const program = this.command('run', file, '--json', ...flags)
    const { code } = await program.ended
    expect(program.stdout, program.stderr).not.toBe('')

    const { summary }: { summary: RunSummary } = JSON.parse(program.stdout)
    const codes = summary.stages.flatMap(({ causes }) => causes.map((cause) => cause.code))
    return { code, summary, codes, said: program.stderr }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]()
    this.#bucket.close()
  }
}

async function withEarlierRun(): Promise<LaggingBucket> {
  const bucket = await LaggingBucket.start()
  await bucket.run({ stages: [PUTS] }, '--agents', '1', '--run-id', 'earlier')
  expect(bucket.keys).toHaveLength(20)
  return bucket
}

const cleanUp = (bucket: LaggingBucket) => bucket.run({ stages: [PUTS] }, '--cleanup-run', 'earlier')

async function interruptLoad(bucket: LaggingBucket): Promise<string> {
  const load = bucket.command(
    ...'load s3://bucket put --size 1k --duration 60s --io-rate 50 --concurrency 2'.split(' '),
  )
  await vi.waitUntil(() => bucket.keys.filter((key) => key.includes('obj_')).length > 10, { timeout: 60_000 })
  load.kill('SIGINT')
  await load.ended
  return load.stderr.replace(/\s+/g, ' ')
}

it('--cleanup-run waits for the listing', async () => {
  await using bucket = await withEarlierRun()
  const { code, summary } = await cleanUp(bucket)
  expect([code, summary.verdict, bucket.keys]).toEqual([0, 'passed', []])
})

it('a cleanup that knows all names puts no marker', async () => {
  await using bucket = await LaggingBucket.start()
  await bucket.run({ stages: [PUTS, CLEANUP] }, '--agents', '1')
  expect([bucket.keys, bucket.requests.filter((one) => MARKER.test(one))]).toEqual([[], []])
})

describe('with a listing that lags', { tags: ['soak'] }, () => {
  it('load removes its objects after Ctrl-C', async () => {
    await using bucket = await LaggingBucket.start()
    expect(await interruptLoad(bucket)).toContain('The test data was removed.')
    expect(bucket.keys).toEqual([])
  })

  it('load says that objects may be left if only some are listed in time', async () => {
    await using bucket = await LaggingBucket.start()
    bucket.hides = (key) => /[-_][13]$/.test(key)
    expect(await interruptLoad(bucket)).toMatch(
      /its listing lags by over 10 s\. To delete .* --cleanup-run .*op_timeout=100s/,
    )
    expect(bucket.keys.filter((key) => MARKER.test(key))).toEqual([])
  })

  it('a cleanup is doubtful, and prints its command, if the listing never catches up', async () => {
    await using bucket = await LaggingBucket.start()
    bucket.hides = () => true
    const stages = [{ type: 'integrity', duration: '1s', objects: 4, size: 4096 }, CLEANUP]
    const { summary, codes, said } = await bucket.run({ stages }, '--agents', '1')
    expect([summary.verdict, codes]).toEqual(['doubtful', expect.arrayContaining(['LISTING_LAGS'])])
    expect(said).toContain('--cleanup-run')
  })

  it('the command that a failed --cleanup-run prints waits longer, and then succeeds', async () => {
    await using bucket = await withEarlierRun()
    bucket.hides = () => true
    const failed = await bucket.run({ stages: [PUTS] }, '--cleanup-run', 'earlier')
    expect([failed.code, bucket.keys.length]).toEqual([1, 20])

    // Longer than the first cleanup has waited.
    const listedAt = performance.now() + 14_000
    bucket.hides = () => performance.now() < listedAt
    const [, line = ''] = /paceline (run .*--cleanup-run .*)/.exec(failed.said) ?? []
    const again = bucket.command(...line.replace(/ --endpoint \S+/, '').split(' '))
    expect([(await again.ended).code, bucket.keys], again.stderr).toEqual([0, []])
  })

  it('credentials that may not put can still clean up', async () => {
    await using bucket = await withEarlierRun()
    // Another client's markers let the listing catch up.
    await bucket.run({ stages: [PUTS] }, '--cleanup-run', 'another')
    expect(bucket.keys).toHaveLength(20)

    bucket.refuses = ({ method }) => method === 'PUT'
    const { code, summary, codes } = await cleanUp(bucket)
    expect([code, summary.verdict, bucket.keys]).toEqual([0, 'doubtful', []])
    expect(codes).toContain('LISTING_UNTESTED')
  })

  it('a bucket that keeps all objects only gets one marker, which is named', async () => {
    await using bucket = await withEarlierRun()
    bucket.refuses = ({ method, url = '' }) => method === 'DELETE' && MARKER.test(url)
    const { summary } = await cleanUp(bucket)
    const markers = bucket.keys.filter((key) => MARKER.test(key))
    const left = summary.stages.flatMap(({ causes }) => causes).filter(({ code }) => code === 'OBJECTS_LEFT')
    expect(markers).toHaveLength(1)
    expect(left.map(({ values }) => `new/${values.examples}`)).toEqual(markers)
  })

  it.each([
    { type: 'integrity', duration: '1s', objects: 4, size: 4096 },
    { type: 'consistency', duration: '1s', promises: ['read_after_write'] },
  ])('a cleanup deletes the objects of $type stages', async (stage) => {
    await using bucket = await LaggingBucket.start()
    const { said } = await bucket.run({ stages: [stage, CLEANUP] }, '--agents', '2')
    expect(
      bucket.requests.some((one) => one.startsWith('PUT ') && one.includes(`/${stage.type}-`)),
      said,
    ).toBe(true)
    expect(bucket.keys).toEqual([])
  })

  it("a cleanup deletes a lost agent's checkpoint", async () => {
    await using bucket = await LaggingBucket.start()
    const wait = { ...PUTS, barrier: { type: 'majority' } }
    const stages = [CHECKPOINT, wait, { ...CLEANUP, barrier: { type: 'majority' } }]
    const { summary } = await bucket.run({ stages }, '--agents', '3', '--kill', 'agent-3@puts')
    expect([summary.status, bucket.keys]).toEqual(['completed', []])
  })

  it.each([
    { loses: false, cause: 'PUTS_UNCHECKED' },
    { loses: true, cause: 'PUTS_MISSING' },
  ])("a cleanup counts the puts in a lost agent's last edition: $cause", async ({ loses, cause }) => {
    await using bucket = await LaggingBucket.start()
    const { agentTag } = putNames({ run: 'losing' }, 'agent-3')
    bucket.refuses = ({ url = '' }) => {
      if (loses && MARKER.test(url)) bucket.lose((key) => key.includes(agentTag) && !key.endsWith('_0'))
      return false
    }

    const barrier = { type: 'majority' }
    const during = [{ at: '4s', on: 'agent-3', command: 'sh', args: ['-c', 'kill -9 $PPID'] }]
    const timed = { type: 'execute', duration: '5s', io_rate: { iops: 30 }, workload: [PUT], barrier, during }
    const plan = { stages: [timed, { ...CLEANUP, barrier }] }
    const { codes, said } = await bucket.run(plan, '--agents', '3', '--run-id', 'losing')
    expect([codes.filter((code) => code.startsWith('PUTS_')), bucket.keys], said).toEqual([[cause], []])
  })

  it('a cleanup deletes the puts that their own lanes have failed to delete', async () => {
    await using bucket = await LaggingBucket.start()
    bucket.refuses = ({ method, url = '' }) => method === 'DELETE' && /obj_.*_1$/.test(url)
    const mix = {
      ...PUTS,
      expected_tasks: 60,
      workload: [
        { ...PUT, weight: 2 },
        { op: 'delete', path: 'new/' },
      ],
    }
    const plan = { stages: [mix, CLEANUP], error_handling: { max_error_share: 1 } }
    const { summary } = await bucket.run(plan, '--agents', '1')
    expect(summary.stages.flatMap(({ failures }) => failures)).toMatchObject([{ op: 'delete' }])
    expect(bucket.keys).toEqual([])
  })

  it('the parts of a checkpoint are not missing at the end of a plan', async () => {
    await using bucket = await LaggingBucket.start()
    const { codes } = await bucket.run({ stages: [CHECKPOINT] }, '--agents', '2')
    expect([bucket.keys.length, codes.filter((code) => code.startsWith('PUTS_'))]).toEqual([4, []])
  })
})
