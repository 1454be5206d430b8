/** `paceline verify` after a power cut, on several folders, and on what an earlier release wrote. */

import { execFile } from 'node:child_process'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { readHeard } from '../../src/results/mod.ts'
import type { Ledger } from '../../src/work/kinds/integrity/data.ts'
import { ledgerTopic } from '../../src/work/kinds/integrity/topic.ts'
import { LyingS3 } from '../bucket/lying-s3.ts'
import { tempFolder } from '../io/helpers.ts'
import { Cluster } from './cluster.ts'

const CREDENTIALS = { AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret', AWS_REGION: 'us-east-1' }
const main = fileURLToPath(new URL('../../bin/paceline.js', import.meta.url))

async function verify(...args: readonly string[]) {
  const env = { ...process.env, ...CREDENTIALS }
  const { code, stdout } = await new Promise<{ code: unknown; stdout: string }>((resolve) => {
    const words = [main, 'verify', ...args, '--json']
    execFile(process.execPath, words, { env }, (error, stdout) => resolve({ code: error?.code ?? 0, stdout }))
  })
  const { verdict, stages, error } = JSON.parse(stdout)
  return { code, verdict, error, ...stages?.[0] }
}

it('finds the loss of the last write before a power cut, which failover.json does not have', async () => {
  const server = new LyingS3()
  const endpoint = await server.listen()
  try {
    const args = ['--allow', 's3://bucket/', '--endpoint', endpoint]
    await using cluster = await Cluster.of(['a'], { env: CREDENTIALS, args })
    const stage = { order: 1, name: 's', type: 'integrity', duration: '60s', objects: 4, size: '4KiB', settle: '1s' }
    const plan = { target: 's3://bucket/test/', io_rate: { iops: 150 }, distributed: { stages: [stage] } }
    const submitter = await cluster.submit(JSON.stringify(plan))
    const known = async () => (await readHeard(await cluster.results())).statesOf(ledgerTopic)[0] ?? null
    while (((await known().catch(() => null))?.acknowledged ?? 0) < 20) await sleep(50)
    const results = await cluster.results()
    const before = readFileSync(path.join(results, 'failover.json'))
    const writes = (await known())?.acknowledged ?? 0
    while (((await known())?.acknowledged ?? 0) < writes + 10) await sleep(20)
    // The storage stands still for a moment, so that the test needn't assert how fast the journal is.
    server.isAway = true
    while (!(await isQuiet(known))) await sleep(20)
    submitter.kill('SIGKILL')
    await Promise.all([cluster.kill('a'), submitter.ended])
    writeFileSync(path.join(results, 'failover.json'), before)
    server.isAway = false
    expect(await verify(results, '--endpoint', endpoint)).toMatchObject({ code: 0, verdict: 'doubtful' })

    const overwrites = [...server.writes].flatMap(([key, { old, at }]) => (old === undefined ? [] : { key, old, at }))
    const [last] = overwrites.sort((a, b) => b.at - a.at)
    if (last !== undefined) server.objects.set(last.key, last.old)
    expect(await verify(results, '--endpoint', endpoint)).toMatchObject({ code: 8, integrity: { lost: 1 } })
  } finally {
    server.close()
  }
})

/** Whether a ledger of a second later has no more writes. */
async function isQuiet(known: () => Promise<Ledger | null>): Promise<boolean> {
  const first = await known()
  let later = first
  for (; (later?.at ?? 0) < (first?.at ?? 0) + 1000; later = await known()) await sleep(50)
  return later?.acknowledged === first?.acknowledged
}

describe('the folder and the objects of release fee0bd6', () => {
  const sample = fileURLToPath(new URL('../released/failover-fee0bd6/', import.meta.url))
  const objects = ['--target', path.join(sample, 'objects')]
  const ledgers: Ledger[] = JSON.parse(readFileSync(path.join(sample, 'run/failover.json'), 'utf8')).ledgers
  const acknowledged = ledgers.reduce((sum, one) => sum + one.acknowledged, 0)

  /** A copy of the folder with other ledgers. */
  function folderWith(change: (ledger: Ledger) => Partial<Ledger>): string {
    const dir = tempFolder()
    cpSync(path.join(sample, 'run'), dir, { recursive: true })
    const changed = ledgers.map((one) => ({ ...one, ...change(one) }))
    writeFileSync(path.join(dir, 'failover.json'), `${JSON.stringify({ ledgers: changed, actions: [] })}\n`)
    return dir
  }
  const told = { everyMs: 8, writesMax: 1 }
  /** The ledger as it was `steps` writes earlier. */
  const earlier = (one: Ledger, steps: number): Partial<Ledger> => ({
    ...{ isFinal: false, serial: 1, acknowledged: one.acknowledged - steps },
    lanes: one.lanes.map((lane) => ({ ...lane, steps: lane.steps - steps, ages: [] })),
  })

  it('are verified', async () => {
    const found = await verify(path.join(sample, 'run'), ...objects)
    expect(found).toMatchObject({ code: 0, integrity: { acknowledged, lost: 0, corrupt: 0, unchecked: 0 } })
  })

  it('show a damaged object', async () => {
    const copy = tempFolder()
    cpSync(path.join(sample, 'objects'), copy, { recursive: true })
    writeFileSync(path.join(copy, `integrity-${ledgers[0]?.run}/agent-1.0.0.0.dat`), 'garbage', { flag: 'r+' })
    const found = await verify(path.join(sample, 'run'), '--target', copy)
    expect(found).toMatchObject({ code: 8, integrity: { corrupt: 1 } })
  })

  it.each<[string, (one: Ledger) => Partial<Ledger>, number, RegExp]>([
    ['lacks only the last write', (one) => ({ ...earlier(one, 1), told }), 0, /did not finish/],
    ['was kept once a second', (one) => earlier(one, 1), 1, /may have written much more/],
    ['ends long before the writer did', (one) => ({ ...earlier(one, 13), told }), 1, /may have written much more/],
  ])('with a record that %s', async (_, change, code, note) => {
    const found = await verify(folderWith(change), ...objects)
    expect(found).toMatchObject({ code, verdict: code === 0 ? 'doubtful' : 'failed', integrity: { lost: 0 } })
    expect(found.notes).toContainEqual(expect.stringMatching(note))
  })

  it('are verified from two folders that each know the end of one writer', async () => {
    const dirs = ['agent-1', 'agent-2'].map((name) => folderWith((one) => (one.writer === name ? {} : earlier(one, 5))))
    expect(await verify(...dirs, ...objects)).toMatchObject({ code: 0, integrity: { acknowledged, unfinished: [] } })
  })

  it('are not mixed with a folder of another run', async () => {
    const other = fileURLToPath(new URL('../released/formats/4/checks', import.meta.url))
    expect(await verify(path.join(sample, 'run'), other)).toMatchObject({ code: 2, error: { code: 'USAGE' } })
  })

  it('report the corrupt and stale reads of the load, although all objects are right now, but not for a copy', async () => {
    const base = `file://${path.join(sample, 'objects')}/`
    const seen = { stale: 3, staleMsMax: 1500, damaged: ['agent-2.0.1.0.dat'] }
    const dir = folderWith(({ writer }) => ({ base, ...(writer === 'agent-1' ? seen : {}) }))
    expect(await verify(dir)).toMatchObject({ code: 8, integrity: { corrupt: 1, stale: 3, staleMsMax: 1500 } })
    expect(await verify(dir, ...objects)).toMatchObject({ code: 0, integrity: { corrupt: 0, stale: 0 } })
  })
})
