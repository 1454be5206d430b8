/** What sweeps, searches and comparisons say about other depths, rates and agents, in real runs on a bucket with known slots. */

import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import { type RunSummary, readingIn } from '../../src/criteria/mod.ts'
import { compareMany, measuredRun, overviewOf } from '../../src/report/mod.ts'
import { Cluster } from '../e2e/cluster.ts'
import { knownEnv } from './known.ts'

const FURTHER = /the rate still grew with|For more, raise io_rate/
const NO_MORE = "More depth won't help"
/** Long against the delays of a busy machine. */
const ANSWER_MS = 200

interface Swept {
  /** The notes below the stage's row, the finding, and the checks. */
  readonly said: string
  /** Of each step. */
  readonly rates: readonly number[]
  readonly means: readonly number[]
}

/** Runs one stage of gets with these keys, on a bucket that serves `slots` at once. */
async function sweep(slots: number, keys: string, { agents = 1, entry = '' } = {}): Promise<Swept> {
  await using cluster = await Cluster.create()
  const bucket = await startBucket(new Service({ ms: ANSWER_MS, slots, objects: { count: 8, bytes: 1024 } }))
  const stage = `{ name: read, type: execute, duration: 3s, ${keys}, workload: [{ op: get, path: 'data/*'${entry} }] }`
  await writeFile(path.join(cluster.folder, 'plan.yaml'), `target: s3://bucket/\nstages: [${stage}]\n`)

  try {
    const env = { ...knownEnv({}, bucket.port), ...BUCKET_ENVIRONMENT }
    const program = cluster.command(['run', 'plan.yaml', '--agents', `${agents}`, '--json'], { env })
    expect((await program.ended).code, program.stderr).toBe(0)

    const { summary }: { summary: RunSummary } = JSON.parse(program.stdout)
    const valuesOf = (metric: string): number[] =>
      (summary.answers[0]?.points ?? []).map(({ metrics }) => readingIn(metrics, metric)?.value ?? 0)
    const { headlines, findings, checks } = overviewOf(summary)
    const notes = [...headlines.flatMap((line) => line.notes), ...findings, ...checks].map(({ text }) => text)
    return { said: notes.join('\n'), rates: valuesOf('ops'), means: valuesOf('mean') }
  } finally {
    bucket.close()
  }
}

describe('further steps', { timeout: 180_000 }, () => {
  it.for([
    ['depths', 'steps: { concurrency: [2, 8] }', 'steps: { concurrency: [16] }', 1],
    ['rates', 'steps: { io_rate: [10, 40] }', 'steps: { io_rate: [120] }, concurrency: 64', 1],
    ['agents', 'steps: { agents: [1, 2] }, concurrency: 2', 'steps: { agents: [4] }, concurrency: 2', 2],
  ] as const)(
    'are advised on a storage with free slots, and then reach more: %s',
    async ([, keys, further, agents]) => {
      const first = await sweep(64, keys, { agents })
      expect(first.said).toMatch(FURTHER)

      const advised = await sweep(64, further, { agents: agents * agents })
      expect(advised.rates[0]).toBeGreaterThan(1.4 * Math.max(...first.rates))
    },
  )

  it.for([
    ['three steps at the limit', 'steps: { concurrency: [4, 8, 16] }'],
    ['two steps at the limit', 'steps: { concurrency: [4, 8] }'],
    ['the limit lies between the steps', 'steps: { concurrency: [1, 16] }'],
  ] as const)("are not advised once the storage's slots are full: %s", async ([, keys]) => {
    expect((await sweep(4, keys)).said).not.toMatch(FURTHER)
  })
})

describe('a knee', { timeout: 180_000 }, () => {
  it("at the storage's slots says that more depth won't help, and it doesn't", async () => {
    const { said, rates, means } = await sweep(4, 'steps: { concurrency: [1, 4, 16] }')
    expect(said).toContain('knee at concurrency 4')
    expect(said).toContain(NO_MORE)

    const more = await sweep(4, 'steps: { concurrency: [32] }')
    expect(more.means[0]).toBeGreaterThan(4 * (means[1] ?? 0))
    expect(more.rates[0]).toBeLessThan(1.25 * (rates[1] ?? 0))
  })

  it("doesn't blame the storage if an entry's own concurrency holds the load back", async () => {
    const { said } = await sweep(64, 'steps: { concurrency: [1, 4, 16] }', { entry: ', concurrency: 4' })

    expect(said).not.toContain(NO_MORE)
    expect(said).not.toMatch(FURTHER)
  })
})

it('a curve whose steps all keep its limit says "at least", and a higher step reaches more', {
  timeout: 180_000,
}, async () => {
  const LIMIT = 'stop_when: { p99_above: 20s }'
  const first = await sweep(64, `steps: { concurrency: [2, 4] }, ${LIMIT}`)
  const more = await sweep(64, `steps: { concurrency: [16] }, ${LIMIT}`)

  expect(first.said).toMatch(/is at least .* at concurrency 4/)
  expect(more.rates[0]).toBeGreaterThan(1.4 * Math.max(...first.rates))
})

it('the flag that a comparison names gives a line the load of an older release', { timeout: 180_000 }, async () => {
  await using cluster = await Cluster.create()
  const measure = async (...words: readonly string[]): Promise<{ summary: RunSummary; results: string }> => {
    const program = cluster.command([...words, '--json'])
    expect((await program.ended).code, program.stderr).toBe(0)
    return JSON.parse(program.stdout)
  }
  const line = 'load data randread --size 64k --count 4 --concurrency 4 --io-rate 200 --duration 1s'.split(' ')
  const today = await measure(...line)

  // Up to format 8, the plans of lines had no jobs.
  const yaml = await readFile(path.resolve(cluster.folder, today.results, 'plan.yaml'), 'utf8')
  await writeFile(path.join(cluster.folder, 'old.yaml'), yaml.replace(/^ *jobs: auto\n/gm, ''))
  const old = { ...(await measure('run', 'old.yaml', '--agents', '1')).summary, format: 8 as const }
  const against = (summary: RunSummary): string =>
    compareMany([measuredRun({ ...old, label: 'old' }, {}), measuredRun({ ...summary, label: 'new' }, {})]).trend.text

  expect(against(today.summary)).toContain('--jobs 1')
  expect(against((await measure(...line, '--jobs', '1')).summary)).not.toMatch(/loads differ|changed the load/)
})
