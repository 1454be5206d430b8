/** The work of a stage that never ends, compared with the server's own log: after all processes are killed, and after an abort. */

import { execFileSync } from 'node:child_process'
import { readdir, readFile, stat, truncate, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { now, Service } from '../../bench/calibration/storage/service.ts'
import { type RunSummary, readResults, readSummary } from '../../src/results/mod.ts'
import { Cluster, hasDeno, type Program, type Runtime } from './cluster.ts'

const WAIT = { timeout: 170_000, interval: 50 }
const LANES = 2
const NAMES = ['a', 'b', 'c']
const env = BUCKET_ENVIRONMENT

const planOf = (duration = '1h', more = ''): string => `
target: s3://bucket/
prepare: { ensure_objects: [{ base_uri: data/, count: 20, size: 4KiB }] }
workload: [{ op: get, path: "data/*" }]
${more}
stages:
  - { name: fill, type: prepare }
  - { name: load, type: execute, duration: ${duration}, concurrency: ${LANES}, io_rate: { iops: 10, distribution: fixed } }
`

async function startStorage(): Promise<{ service: Service; endpoint: string }> {
  const service = new Service({ ms: 1, only: '^get data/' })
  const { endpoint, close } = await startBucket(service)
  onTestFinished(close)
  return { service, endpoint }
}

async function submit(
  cluster: Cluster,
  endpoint: string,
  names: readonly string[],
  plan: string,
  runtime: Runtime = 'node',
): Promise<Program> {
  const args = ['--once', '--allow', 's3://bucket/', '--endpoint', endpoint]
  for (const name of names) cluster.start(name, { runtime, env, args })
  await cluster.met(names, WAIT.timeout)
  return await cluster.submit(plan, ['--agents', `${names.length}`], { runtime, env })
}

async function untilLoaded({ log }: Service, seconds: number): Promise<void> {
  await vi.waitUntil(() => (log.at(-1)?.endedAt ?? 0) - (log[0]?.endedAt ?? 0) >= 1000 * seconds, WAIT)
}

/** Returns the time of the kill. All are stopped first, so that none sees another one die. */
async function killAll(cluster: Cluster, submitter: Program): Promise<number> {
  const all = [submitter, ...cluster.peers.values()]
  const at = now()
  for (const one of all) one.kill('SIGSTOP')
  for (const one of all) one.kill('SIGKILL')
  await Promise.all(all.map(({ ended }) => ended))
  return at
}

async function report(cluster: Cluster, args: readonly string[], runtime: Runtime = 'node'): Promise<RunSummary> {
  const program = cluster.command(['report', ...args, '--json'], { runtime })
  expect((await program.ended).code, program.stderr).toBe(0)
  return JSON.parse(program.stdout)
}

const getsIn = ({ stages }: RunSummary): number => stages[1]?.ops[0]?.count ?? 0
const editionFiles = async (dir: string) => (await readdir(dir)).filter((name) => name.startsWith('editions'))

/** The folder has all that the server had answered by `until`, and nothing that it never answered, also in its chart. */
async function expectWork(dir: string, { log }: Service, until: number): Promise<void> {
  const { summary, perf } = await readResults(dir)
  expect(getsIn(summary)).toBeGreaterThanOrEqual(log.filter(({ endedAt }) => endedAt <= until).length)
  expect(getsIn(summary)).toBeLessThanOrEqual(log.length)
  expect(summary.stages[1]?.missing).toEqual([])

  const charted = perf.reduce((sum, row) => sum + (row.stage === 'load' ? row.get.ops : 0), 0)
  expect(Math.abs(charted - getsIn(summary))).toBeLessThanOrEqual(LANES * summary.agents.length)
}

for (const runtime of ['node', 'deno'] as const) {
  it.skipIf(runtime === 'deno' && !hasDeno)(
    `if all are killed on ${runtime}, each folder lacks at most 2 s`,
    async () => {
      const { service, endpoint } = await startStorage()
      await using cluster = await Cluster.create()
      const submitter = await submit(cluster, endpoint, NAMES, planOf(), runtime)
      await untilLoaded(service, 6.7)
      const killedAt = await killAll(cluster, submitter)

      const torn = await cluster.results('b')
      for (const name of ['editions-2.jsonl', 'editions-2-a.jsonl']) {
        const file = path.join(torn, name)
        await truncate(file, Math.max(0, (await stat(file)).size - 50))
      }
      const repaired = await report(cluster, [torn], runtime)
      expect(repaired.stages[1]?.partial).toEqual(NAMES)
      expect(getsIn(repaired)).toBeGreaterThanOrEqual(
        service.log.filter((one) => one.endedAt <= killedAt - 2000).length,
      )

      for (const dir of [await cluster.results(), await cluster.results('a')]) {
        expect((await report(cluster, [dir], runtime)).verdict).toBe('unfinished')
        await expectWork(dir, service, killedAt - 2000)
      }
    },
  )
}

it('the folders of 13 killed agents can be joined, and then have the work of all', { timeout: 400_000 }, async () => {
  const { service, endpoint } = await startStorage()
  await using cluster = await Cluster.create()
  const names = Array.from({ length: 13 }, (_, at) => `n${at + 10}`)
  const submitter = await submit(cluster, endpoint, names, planOf())
  await untilLoaded(service, 12.7)
  const killedAt = await killAll(cluster, submitter)

  // Three neighbours have lost their disks too.
  const [first = '', ...others] = await Promise.all(names.slice(3).map((name) => cluster.results(name)))
  const alone = await report(cluster, [first])
  expect(alone.stages[1]?.partial).toHaveLength(4)
  expect(alone.stages[1]?.missing).toHaveLength(9)

  const joined = await report(cluster, ['--join', first, ...others])
  expect(joined.verdict).toBe('unfinished')
  await expectWork(first, service, killedAt - 2000)
  expect(await report(cluster, [first])).toEqual(joined)

  const again = cluster.command(['report', '--join', first, ...others])
  await again.ended
  expect(again.stderr).toContain(`Joined the results of 10 folders in ${first}`)
})

it('the folder of a killed run with local peers has its work, and the wrong data that it has read', async () => {
  const { service, endpoint } = await startStorage()
  await using cluster = await Cluster.create()
  await writeFile(path.join(cluster.folder, 'plan.yaml'), planOf('1h', 'verify: true'))
  const flags = ['--agents', '2', '--endpoint', endpoint, '--out', 'submitter']
  const run = cluster.command(['run', 'plan.yaml', ...flags], { env: { ...env, TMPDIR: cluster.folder } })
  await untilLoaded(service, 2)

  const right = new Map(service.objects)
  for (const [key, data] of right)
    if (key.startsWith('data/prepared-')) service.objects.set(key, Buffer.from(data).fill(7, 2000, 2010))
  const served = service.log.length
  await vi.waitUntil(() => service.log.length > served + 2 * LANES, WAIT)
  for (const [key, data] of right) service.objects.set(key, data)
  await untilLoaded(service, 7)

  const { pid } = run.process
  const peers = (await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8')).trim().split(' ')
  run.kill('SIGSTOP')
  for (const peer of peers.filter((one) => one !== '')) process.kill(Number(peer), 'SIGKILL')
  await killAll(cluster, run)

  const summary = await report(cluster, [await cluster.results()])
  expect(summary.verdict).toBe('data_lost')
  expect(getsIn(summary)).toBeGreaterThan(served)
})

it.each(['abort', 'Ctrl-C'])('after %s, all folders have the same work of all agents', async (how) => {
  const { service, endpoint } = await startStorage()
  await using cluster = await Cluster.create()
  const submitter = await submit(cluster, endpoint, NAMES, planOf())
  await untilLoaded(service, 3)
  if (how === 'Ctrl-C') submitter.kill('SIGINT')
  else cluster.command(['abort', '--run-id', cluster.runId, '--no-mdns'])
  await Promise.all([submitter, ...cluster.peers.values()].map(({ ended }) => ended))

  const { stages } = await readSummary(await cluster.results())
  expect(stages[1]).toMatchObject({ outcome: 'aborted', partial: NAMES })
  for (const name of [undefined, ...NAMES]) {
    const dir = await cluster.results(name)
    expect((await readSummary(dir)).stages).toEqual(stages)
    await expectWork(dir, service, (service.log.at(-1)?.endedAt ?? 0) - 2000)
    expect(await editionFiles(dir)).toEqual([])
  }
})

it('an agent that gets SIGTERM leaves its work to the others, and a hanging file of editions holds up no barrier', async () => {
  const { service, endpoint } = await startStorage()
  await using cluster = await Cluster.create()
  const last = '  - { name: last, type: execute, duration: 3s, io_rate: 5, workload: [{ op: stat, path: "data/*" }] }\n'
  const submitter = await submit(cluster, endpoint, NAMES, planOf('8s', 'barrier: { type: majority }') + last)
  await untilLoaded(service, 2.5)
  // Opening a pipe waits until it has a reader.
  execFileSync('mkfifo', [path.join(await cluster.results('a'), 'editions-3-a.jsonl')])
  await cluster.kill('c', 'SIGTERM')
  await submitter.ended

  const summary = await readSummary(await cluster.results())
  expect(summary.stages[1]).toMatchObject({ partial: ['c'], excluded: [{ name: 'c', reason: 'left' }] })
  expect(getsIn(summary)).toBeGreaterThanOrEqual(service.log.length - LANES)
  expect(getsIn(summary)).toBeLessThanOrEqual(service.log.length)
  expect(summary.stages[2]?.counted).toEqual(['a', 'b'])
})
