/** Two sets with equal names, each prepared through another endpoint alone. Only a marker tells whether they are the same files. */

import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { hashHex } from '../../src/work/random.ts'
import { Cluster, hasDeno, type Runtime } from './cluster.ts'

const A = { base_uri: 'data/', count: 13, size: 4096, use_multi_endpoint: false }
const B = { ...A, base_uri: 'SECOND/data/', count: 20, size: 8192 }

const prepareOf = (name: string, ...sets: object[]) => ({
  name,
  type: 'prepare',
  cleanup_mode: 'strict',
  ensure_objects: sets,
})
const PREPARES = [prepareOf('a', A), prepareOf('b', B)]
const READ = { name: 'read', type: 'execute', epochs: 1, workload: [{ op: 'get', path: 'data/*' }] }
const TURNS = { ...READ, name: 'turns', steps: { endpoint: 'each' } }
const THIN = { name: 'thin', type: 'hybrid', expected_tasks: 4, workload: [{ op: 'delete', path: 'data/*' }] }
const CLEANUP = { type: 'cleanup' }

function siteIn(cluster: Cluster, storages: number, runtime: Runtime = 'node') {
  const [first, second] = [path.join(cluster.folder, 'first'), path.join(cluster.folder, 'second')]
  mkdirSync(first)
  if (storages === 1) symlinkSync(first, second)
  else mkdirSync(second)

  const endpoints = [`file://${first}/`, `file://${second}/`]
  let runs = 0
  return {
    /** A stage that puts folders where the markers would be. */
    blockMarkers() {
      const markers = ['agent-1', 'agent-2'].flatMap((agent) =>
        [first, second].map((root) => `${root}/data/.paceline-in-use-${hashHex(`${agent} file://${root}/data/`)}`),
      )
      return { name: 'block', type: 'custom', command: 'mkdir', args: ['-p', ...markers] }
    },
    files: () =>
      [first, second]
        .flatMap((one) => readdirSync(one, { recursive: true, encoding: 'utf8' }))
        .filter((name) => name !== 'data'),
    async run(stages: object[], ...flags: string[]) {
      const [file, out] = [path.join(cluster.folder, 'plan.yaml'), path.join(cluster.folder, `out-${++runs}`)]
      // A plan that reads nothing can't have verify.
      const verify = JSON.stringify(stages).includes('"op":"get"')
      const plan = { target: endpoints[0], multi_endpoint: { endpoints }, concurrency: 2, verify, stages }
      writeFileSync(file, JSON.stringify(plan).replace('SECOND', `file://${second}`))

      const program = cluster.command(['run', file, '--agents', '2', '--out', out, ...flags], { runtime })
      const { code } = await program.ended
      const summary = await readSummary(
        path.join(out, readdirSync(out).find((name) => name.startsWith('local-')) ?? ''),
      )
      return {
        code,
        text: program.stdout + program.stderr,
        counts: summary.stages.map(({ ops }) => ops[0]?.count),
      }
    },
  }
}

for (const runtime of ['node', 'deno'] as const) {
  it.skipIf(runtime === 'deno' && !hasDeno).each([
    { storages: 1, counts: [13, 20, 20, 20, 20, 8, 12, 12] },
    { storages: 2, counts: [13, 20, 33, 13, 20, 8, 25, 25] },
  ])(`each file counts once on ${runtime} (storages: $storages)`, async ({ storages, counts }) => {
    await using cluster = await Cluster.create()
    const site = siteIn(cluster, storages, runtime)

    expect(await site.run([...PREPARES, READ, TURNS, THIN, { ...READ, name: 'rest' }, CLEANUP])).toMatchObject({
      code: 0,
      counts,
    })
    expect(site.files()).toEqual([])
  })
}

it('one prepare of two sizes fails on one storage, and reports no lost data', async () => {
  await using cluster = await Cluster.create()
  const { code, text } = await siteIn(cluster, 1).run([prepareOf('both', A, B), READ])

  expect(text).toContain('SAME_OBJECTS')
  expect(code).toBe(1)
})

it('after skipped prepares on one storage, a load deletes nothing, and a cleanup each file once', async () => {
  await using cluster = await Cluster.create()
  const site = siteIn(cluster, 1)
  await site.run(PREPARES)

  expect((await site.run([...PREPARES, THIN], '--skip-prepare')).text).toContain('SAME_OBJECTS')
  expect(await site.run([...PREPARES, CLEANUP], '--skip-prepare')).toMatchObject({ code: 0, counts: [20] })
  expect(site.files()).toEqual([])
})

it('separate storages take one prepare of two sizes, and deletes in a later run', async () => {
  await using cluster = await Cluster.create()
  const site = siteIn(cluster, 2)
  const prepare = prepareOf('both', A, B)

  expect(await site.run([prepare])).toMatchObject({ code: 0, counts: [33] })
  expect(await site.run([prepare, THIN, READ, CLEANUP], '--skip-prepare')).toMatchObject({
    code: 0,
    counts: [8, 25, 25],
  })
  expect(site.files()).toEqual([])
})

it('without a marker, the run warns, reads accept both sizes, and a load deletes nothing', async () => {
  await using cluster = await Cluster.create()
  const site = siteIn(cluster, 1)
  const stages = [site.blockMarkers(), ...PREPARES, READ]

  const { code, text } = await site.run(stages)
  expect(text.replace(/\s+/g, ' ')).toContain("a marker couldn't tell")
  expect(code).toBe(0)

  expect((await site.run([...stages, THIN])).text).toContain('SAME_OBJECTS')
  expect(site.files().filter((name) => /^data\/[^.]/.test(name))).toHaveLength(2 * B.count)
})

it('deletes need no second marker if a prepare has found separate storages', async () => {
  await using cluster = await Cluster.create()
  const site = siteIn(cluster, 2)

  expect(await site.run([...PREPARES, site.blockMarkers(), THIN])).toMatchObject({
    code: 0,
    counts: [13, 20, undefined, 8],
  })
})

it.each([1, 2])(
  'a cleanup leaves nothing of a set on all endpoints beside one on the second (storages: %i)',
  async (storages) => {
    await using cluster = await Cluster.create()
    const site = siteIn(cluster, storages)
    const { code } = await site.run([prepareOf('a', { ...A, use_multi_endpoint: true }), prepareOf('b', B), CLEANUP])
    expect({ code, files: site.files() }).toEqual({ code: 0, files: [] })
  },
)
