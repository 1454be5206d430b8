/** Generated logs of a server are played without an error, and leave nothing. `PACELINE_TEST_LOGS=100` makes more. */

import { readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { BUCKET_ENVIRONMENT, Bucket } from '../bucket/bucket.ts'
import { Prng } from '../sim/prng.ts'
import { Cluster } from './cluster.ts'

const SEEDS = Array.from({ length: Number(process.env.PACELINE_TEST_LOGS ?? 1) }, (_, at) => at + 1)
/** Some are also folders of others, or would lead out of their folder. */
const NAMES = ['a', 'a/b', 'a/b/c', 'd/e f', 'd/é', '../up', 'd//g', 'd/%41', '.hidden', 'long'.repeat(80)]

/** Returns a table of 60 operations that a bucket could have served, and how many of each kind it has. */
function generate(random: Prng): { text: string; counts: Record<string, number> } {
  const drawSize = (): number => random.pick([0, 1, 4096, random.int(1, 200_000)])
  const sizes = new Map(NAMES.filter(() => random.chance(0.5)).map((name) => [name, drawSize()]))
  const counts = { GET: 0, PUT: 0, HEAD: 0, DELETE: 0 }

  const lines = Array.from({ length: 60 }, (_, at) => {
    const name = random.pick(NAMES)
    const size = sizes.get(name)
    const op = size === undefined ? 'PUT' : random.pick(['GET', 'GET', 'PUT', 'HEAD', 'DELETE'] as const)
    if (op === 'PUT') sizes.set(name, drawSize())
    if (op === 'DELETE') sizes.delete(name)
    counts[op]++

    const whole = op === 'GET' || op === 'PUT' ? (sizes.get(name) ?? 0) : 0
    const bytes = op === 'GET' && whole > 1 && random.chance(0.3) ? random.int(1, whole - 1) : whole
    return `${op},s3://old/top/${name},${new Date(1.8e12 + 3 * at + 1).toISOString()},${bytes}`
  })
  return { text: ['op,file,start,bytes', ...lines, ''].join('\n'), counts }
}

it.each(SEEDS.flatMap((seed) => [[seed, 'bucket'] as const, [seed, 'folder'] as const]))(
  'the log of seed %i on a %s',
  async (seed, site) => {
    await using cluster = await Cluster.create()
    await using bucket = await Bucket.start()
    const random = new Prng(seed)
    const { text, counts } = generate(random)
    writeFileSync(path.join(cluster.folder, 'log.csv'), text)

    const copies = random.int(1, 4)
    const target = site === 'folder' ? 'data' : `s3://bucket/test/ --endpoint ${bucket.endpoint}`
    const flags = `--copies ${copies} --agents ${random.int(1, 3)} --speed ${random.pick(['1', 'max'])}`
    const words = `replay log.csv --from s3://old/top/ --target ${target} ${flags}`.split(' ')
    const program = cluster.command(words, { env: BUCKET_ENVIRONMENT })
    expect((await program.ended).code, program.stdout + program.stderr).toBe(0)

    const results = path.join(cluster.folder, 'results')
    const { stages } = await readSummary(path.join(results, readdirSync(results)[0] ?? ''))
    const played = stages.find(({ name }) => name === 'replay')?.ops ?? []
    const done = (op: string): number => played.find((one) => one.op === op)?.count ?? 0
    expect(['get', 'put', 'stat', 'delete'].map(done)).toEqual(Object.values(counts).map((count) => count * copies))
    expect([bucket.names(), readdirSync(path.join(cluster.folder, 'data'))]).toEqual([[], []])
  },
)
