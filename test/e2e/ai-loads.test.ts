/** Checkpoints, trainings and KV caches on real peers. */

import { existsSync } from 'node:fs'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { startScript } from '../io/stores/s3-servers.ts'
import { planOf } from '../plan/agents.ts'
import { messagesOf } from '../results/messages.ts'
import { Cluster } from './cluster.ts'

const NAMES = ['a', 'b', 'c']

/** Runs a plan on local peers, and returns what the command printed. */
async function run(cluster: Cluster, plan: string, agents: number, prefix: string[] = []): Promise<string> {
  await writeFile(`${cluster.folder}/plan.yaml`, plan)
  const program = cluster.command(['run', 'plan.yaml', '--agents', String(agents)], { prefix })
  expect((await program.ended).code, program.stderr).toBe(0)
  return program.stdout
}

async function example(name: string, { folder }: Cluster): Promise<string> {
  const text = await readFile(new URL(`../../examples/${name}.yaml`, import.meta.url), 'utf8')
  return text.replaceAll('/tmp/paceline/ai', `${folder}/data`).replaceAll('/tmp/paceline/kv-', `${folder}/kv-`)
}

it('the others continue if the leader is killed during a checkpoint, which is then incomplete', async () => {
  const held: (() => void)[] = []
  const begun = Promise.withResolvers<void>()
  const server = await startScript((request, response, count) => {
    if (count > 6) response.end(request.method === 'GET' ? 'x' : '')
    else if (held.push(() => response.end()) === 6) begun.resolve()
  })
  await using cluster = await Cluster.of(NAMES, {
    args: ['--once', '--allow', server.base, '--endpoint', server.endpoint],
  })
  const keys = 'name: save, type: checkpoint, size: 6, ranks: 6, count: 2, barrier: { type: majority }'
  const submit = await cluster.submit(planOf(server.base, [keys]), ['--agents', '3'])
  await begun.promise
  await cluster.kill(cluster.leader())
  for (const answer of held) answer()
  await submit.ended
  const { status, stages } = await readSummary(await cluster.results())
  expect([status, ...stages.map(({ checkpoint }) => checkpoint?.parts)]).toEqual(['completed', 4, 6, 4, 6])
  expect(messagesOf(stages[0])).toContain('The checkpoint is incomplete: only 4 of 6 parts were saved')
  expect(submit.stdout).toMatch(/save \| .*\n +6 B saved by 6 ranks\n +1 of 2 checkpoints incomplete/)
})

it.skipIf(!existsSync('/usr/bin/strace'))(
  'examples/checkpoints.yaml syncs each part once (needs strace)',
  { timeout: 120_000 },
  async () => {
    await using cluster = await Cluster.create()
    const calls = `${cluster.folder}/calls`
    const strace = ['strace', '-f', '--seccomp-bpf', '-y', '-e', 'trace=fsync,fdatasync', '-o', calls]
    expect(await run(cluster, await example('checkpoints', cluster), 2, strace)).toContain('120 MiB read by 6 ranks')
    const synced = [...(await readFile(calls, 'utf8')).matchAll(/(\w+)\(.*(obj_\w+rank-\d)/g)]
    const parts = [...Map.groupBy(synced, ([, , part]) => part).values()]
    // The fdatasync isn't measured: it comes before the reader drops the part from its cache.
    expect(parts.map((own) => own.map(([, call]) => call))).toEqual(Array(18).fill(['fsync', 'fdatasync']))
    expect(await readdir(`${cluster.folder}/data/checkpoints`)).toEqual([])
  },
)

it.each([
  ['training', /train \| accelerators busy [\d.]+ %[\s\S]*must be busy 90 % of the time/],
  [
    'kv-cache',
    /time to load a prefix .*cache hits 86\.\d %[\s\S]*200 requests, 1,486 blocks: 41.7 % hits in memory, 44.8 % from the storage/,
  ],
])('examples/%s.yaml shows its result', async (name, result) => {
  await using cluster = await Cluster.create()
  expect(await run(cluster, await example(name, cluster), 2)).toMatch(result)
})

it('the search for accelerators ends with the first number that the storage cannot feed', async () => {
  await using cluster = await Cluster.create()
  const plan = `target: ${cluster.target}
prepare: { ensure_objects: [{ base_uri: d/, count: 200, size: 1 }] }
workload: [{ op: get, path: "d/*" }]
pace: { batch: 10, compute: 0.001ms }
epochs: 1
steps: { accelerators: auto }`
  const printed = await run(cluster, plan, 2)
  expect(printed).toContain('the reads were too slow for 2 accelerators')
  expect(printed.match(/^ +\d+ +1 epoch /gm)).toHaveLength(1)
})

it('paceline replay repeats a trace and deletes its blocks', async () => {
  await using cluster = await Cluster.create()
  await writeFile(`${cluster.folder}/requests`, '{"timestamp": 0, "hash_ids": [1, 2]}\n'.repeat(2))
  const flags = ['--target', cluster.target, '--agents', '1', '--cache-blocks', '1', '--block-size', '1KiB']
  const program = cluster.command(['replay', 'requests', ...flags])
  expect((await program.ended).code).toBe(0)
  expect(program.stdout).toContain('2 requests, 4 blocks: 0 % hits in memory, 50 % from the storage')
  expect(program.stdout).toContain('a prefix of 2.00 KiB on average loads in')
  expect(await readdir(`${cluster.folder}/data/kv-cache`)).toEqual([])
})
