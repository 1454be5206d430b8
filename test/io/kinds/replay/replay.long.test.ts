/** A replay repeats the operations of a log: each one once, on the same objects, at the same intervals. */

import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { resolveContainment } from '../../../../src/io/mod.ts'
import type { ExecuteWork, LoggedOps, StageProgress, StageResult } from '../../../../src/work/types.ts'
import {
  agentOf,
  allowing,
  countOf,
  execute,
  objectSet,
  op,
  operations,
  prepare,
  runStage,
  tempFolder,
} from '../../helpers.ts'
import { startStorage } from '../../stores/s3-servers.ts'
import { createTestEngine } from '../../test-plan.ts'

function replay(spec: Partial<LoggedOps> & { readonly log: string }, more: Partial<ExecuteWork> = {}): ExecuteWork {
  const whole = { speed: null, target: null, from: null, ...spec }
  return execute([], { type: 'hybrid', durationMs: null, loggedOps: whole, ...more })
}

interface Row {
  readonly op: string
  readonly bytes: number
  readonly file: string
  readonly start: number
}

/** Successful rows, with paths below `folder`. */
function rowsOf(log: string, folder: string): Row[] {
  const [, ...lines] = zstdDecompressSync(readFileSync(log)).toString().trimEnd().split('\n')
  return lines.map((line) => {
    const cells = line.split('\t')
    const [second, fraction] = (cells[9] ?? '').slice(0, -1).split('.')
    const start = Date.parse(`${second}Z`) + Number(`0.${fraction}`) * 1000
    return { op: cells[2] ?? '', bytes: Number(cells[5]), file: (cells[7] ?? '').replace(folder, ''), start }
  })
}

/** Two runs in one folder, with a log of all operations. */
async function recorded(): Promise<{ folder: string; log: string }> {
  const folder = tempFolder()
  const log = `${folder}/op_log.tsv.zst`
  const engine = createTestEngine(allowing(folder), { opLog: log })
  const set = objectSet(`file://${folder}/from/data/`, { count: 20 })
  await runStage(engine, prepare([set]))
  const ops = [
    op('get', `file://${folder}/from/data/*`),
    op('get', `file://${folder}/from/data/*`, { rangeBytes: 1024 }),
    op('stat', `file://${folder}/from/data/*`),
    op('list', `file://${folder}/from/data/`),
    op('put', `file://${folder}/from/new/`, { size: { kind: 'uniform', min: 0, max: 9000 } }),
  ]
  await runStage(
    engine,
    operations(ops, 200, { prepared: [set], rate: { opsPerSecond: 1000, arrivals: 'exponential' } }),
  )
  await engine.close()
  return { folder, log }
}

const sum = (results: readonly StageResult[], name: 'get' | 'put' | 'stat' | 'list') =>
  results.reduce((total, result) => total + countOf(result, name).count, 0)

describe('a log of Paceline', () => {
  it.each([
    [true, { reads: 0, bytes: 0 }],
    [false, undefined],
  ])('says that it verified none of its reads if verify is %s', async (verify, verified) => {
    const { folder, log } = await recorded()
    const engine = createTestEngine(allowing(folder))
    const result = await runStage(engine, replay({ log, target: `file://${folder}/to/` }, { verify }))
    await engine.close()
    expect(result.verified).toEqual(verified)
  })

  it('is shared by the agents: nothing is lost or done twice, and sizes stay the same', async () => {
    const { folder, log } = await recorded()
    const agents = ['a', 'b', 'c']
    const results: StageResult[] = []
    const done: Row[] = []
    for (const [index] of agents.entries()) {
      const own = `${folder}/log-${index}.zst`
      const engine = createTestEngine(allowing(folder), { opLog: own })
      const work = replay({ log, target: `file://${folder}/to/` }, { concurrency: 1 })
      results.push(await runStage(engine, work, agentOf(agents, index)))
      await engine.close()
      done.push(...rowsOf(own, `${folder}/to/`))
    }
    const before = rowsOf(log, `${folder}/from/`)
    const key = ({ op: name, bytes, file }: Row) => `${name} ${name === 'LIST' ? '' : bytes} ${file}`
    // Agents run one after another here: each writes the objects that it reads.
    expect(done.map(key).sort()).toEqual(before.map(key).sort())
    expect(results.flatMap(({ errorSamples }) => errorSamples)).toEqual([])
    expect(sum(results, 'put')).toBe(before.filter(({ op: name }) => name === 'PUT').length)
    expect(readdirSync(`${folder}/to/data`)).toHaveLength(20)
  })

  it('of files can be repeated on S3, where lanes share threads', async () => {
    const { folder, log } = await recorded()
    const { base, bucket } = await startStorage()
    const engine = createTestEngine(resolveContainment([`file://${folder}`, `s3://${bucket}`], false))
    const result = await runStage(engine, replay({ log, target: base }, { concurrency: 16 }))
    await engine.close()
    const before = rowsOf(log, folder)
    expect(result).toMatchObject({ status: 'ok', errorSamples: [] })
    for (const [name, label] of [
      ['get', 'GET'],
      ['put', 'PUT'],
      ['stat', 'HEAD'],
      ['list', 'LIST'],
    ] as const) {
      const rows = before.filter(({ op: one }) => one === label)
      const bytes = name === 'get' || name === 'put' ? rows.reduce((sum, row) => sum + row.bytes, 0) : 0
      expect(countOf(result, name)).toEqual({ count: rows.length, bytes, errors: 0 })
    }
  })

  it('reads as much as before, in the same places, at the same intervals', async () => {
    const { folder, log } = await recorded()
    const again = `${folder}/again.zst`
    const engine = createTestEngine(allowing(folder), { opLog: again })
    const result = await runStage(engine, replay({ log, speed: 2 }, { concurrency: 8 }))
    await engine.close()
    const [before, after] = [rowsOf(log, folder), rowsOf(again, folder)].map((rows) =>
      rows.sort((a, b) => a.start - b.start),
    )
    expect(result).toMatchObject({ status: 'ok', measuring: { latencyFrom: 'intended_start' } })
    expect(after).toHaveLength(before?.length ?? 0)
    const bytesOf = (rows: readonly Row[] = []) => rows.map(({ op: name, bytes }) => (name === 'LIST' ? 0 : bytes))
    expect(bytesOf(after).sort()).toEqual(bytesOf(before).sort())
    const offsets = (rows: readonly Row[] = []) => rows.map(({ start }) => start - (rows[0]?.start ?? 0))
    for (const [at, offset] of offsets(after).entries()) {
      // Logs have nanoseconds, and the sort has microseconds.
      expect(Math.abs(offset - (offsets(before)[at] ?? 0) / 2)).toBeLessThan(0.01)
    }
  })
})

it('its progress counts what has been done, not what waits for its time', async () => {
  const folder = tempFolder()
  const rows = ['00.0', '02.0'].map((second) => `GET\t1\tnull://x/a\t2026-01-01T00:00:${second}Z`)
  writeFileSync(`${folder}/log`, ['op\tbytes\tfile\tstart', ...rows, ''].join('\n'))
  const engine = createTestEngine(resolveContainment([`file://${folder}`, 'null://'], false))
  const shares: unknown[] = []
  const onProgress = ({ done }: StageProgress) => shares.push(done)
  await runStage(engine, replay({ log: `${folder}/log`, speed: 1 }), agentOf(['a'], 0), { onProgress })
  await engine.close()
  expect(shares[0]).toBe(0.5)
})

it('a result folder has the logs of all agents, whose clocks differ', async () => {
  const folder = tempFolder()
  const head = 'op\tclient_id\tfile\tbytes\tstart'
  const rowOf = (agent: string, file: string, second: number) =>
    `PUT\t${agent}\tfile://${folder}/to/${file}\t5\t2026-01-01T00:00:0${second}.500Z`
  // The clock of "b" is 4 s fast, so its operation came first.
  for (const [agent, ...rows] of [
    ['a', rowOf('a', '2', 2), rowOf('a', '3', 3)],
    ['b', rowOf('b', '1', 5)],
  ] as const) {
    mkdirSync(`${folder}/run/agents/${agent}`, { recursive: true })
    writeFileSync(`${folder}/run/agents/${agent}/op_log.tsv.zst`, zstdCompressSync([head, ...rows, ''].join('\n')))
  }
  const agents = [
    { name: 'a', offsetMs: 0 },
    { name: 'b', offsetMs: -4000 },
  ]
  writeFileSync(`${folder}/run/summary.json`, JSON.stringify({ stages: [{ agents }] }))
  const again = `${folder}/again.zst`
  const engine = createTestEngine(allowing(folder), { opLog: again })
  await runStage(engine, replay({ log: `${folder}/run`, speed: 10 }, { concurrency: 4 }))
  await engine.close()
  const done = rowsOf(again, `${folder}/to/`).sort((a, b) => a.start - b.start)
  const from = done[0]?.start ?? 0
  expect(done.map(({ file, start }) => [file, Math.round(start - from)])).toEqual([
    ['1', 0],
    ['2', 100],
    ['3', 200],
  ])
})

describe('logs of other tools', () => {
  const head =
    'idx\tthread\top\tclient_id\tn_objects\tbytes\tendpoint\tfile\terror\tstart\tfirst_byte\tend\tduration_ns'
  const row = (name: string, bytes: number, endpoint: string, file: string, ms: number, error = '') =>
    ['0', '1', name, 'c', '1', bytes, endpoint, file, error, new Date(ms).toISOString(), '', '', '5'].join('\t')

  async function replayed(rows: readonly string[], more: Partial<LoggedOps>, pack = true) {
    const folder = tempFolder()
    const log = `${folder}/log.csv.zst`
    const text = [head, ...rows, ''].join('\n')
    writeFileSync(log, pack ? zstdCompressSync(text) : text)
    const engine = createTestEngine(allowing(folder))
    const target = more.target === undefined ? {} : { target: `file://${folder}/${more.target}` }
    const result = await runStage(engine, replay({ log, ...more, ...target }, { concurrency: 1 }))
    await engine.close()
    return { folder, result }
  }

  it('of warp have names without a bucket, and are sorted by their end', async () => {
    const rows = [
      row('GET', 5000, 'http://10.0.0.1:9000', 'x/1.rnd', 9),
      row('PUT', 5000, 'http://10.0.0.1:9000', 'x/1.rnd', 3),
      row('STAT', 0, 'http://10.0.0.2:9000', 'x/1.rnd', 11),
      row('PUT', 70, 'http://10.0.0.2:9000', 'x/2.rnd', 4, 'it failed'),
      row('DELETE', 0, 'http://10.0.0.1:9000', 'x/1.rnd', 12),
    ]
    const { folder, result } = await replayed(rows, { target: 'to/' })
    expect(result.warnings).toEqual(['Not repeated: 1 operation that had failed'])
    expect(result).toMatchObject({ status: 'ok', errorSamples: [] })
    expect(countOf(result, 'get')).toEqual({ count: 1, bytes: 5000, errors: 0 })
    expect(readdirSync(`${folder}/to`)).toEqual([])
  })

  it('of sai3-bench have the scheme apart, and may be plain text', async () => {
    const rows = [row('PUT', 123, 'file://', '/old/a/b', 1), row('PUT', 7, 'file://', '/old/c', 2)]
    const { folder } = await replayed(rows, { from: 'file:///old/', target: 'new/' }, false)
    expect(statSync(`${folder}/new/a/b`).size).toBe(123)
    expect(existsSync(`${folder}/new/c`)).toBe(true)
  })

  it('are moved from a path, whichever scheme they have used there', async () => {
    const rows = [row('PUT', 123, 'file://', '/old/a/b', 1), row('PUT', 7, 'direct://', '/old/c', 2)]
    const { folder } = await replayed(rows, { from: '/old', target: 'new/' })
    expect([statSync(`${folder}/new/a/b`).size, statSync(`${folder}/new/c`).size]).toEqual([123, 7])
  })

  it('that end early, because their program was killed, are repeated as far as they go', async () => {
    const { folder, log } = await recorded()
    const packed = readFileSync(log)
    const part = `${folder}/part.zst`
    writeFileSync(part, packed.subarray(0, packed.length / 2))
    const engine = createTestEngine(allowing(folder))
    const result = await runStage(engine, replay({ log: part, target: `file://${folder}/to/` }))
    await engine.close()
    expect(result).toMatchObject({ status: 'ok', errorSamples: [] })
    expect(countOf(result, 'put').count).toBeGreaterThan(0)
  })

  it.each([
    ['a plan', ['target: file:///x/'], {}, /isn't in a format that a replay knows.* names no column op, file, start/],
    ['nothing to repeat', [head], {}, /has no operations that could be repeated/],
    ['names without a place', [head, row('GET', 1, 'http://h', 'x', 1)], {}, /doesn't say where x is: add a target/],
    [
      'a start that is no time',
      [head, row('GET', 1, 's3://', 'b/x', 1).replace(/1970\S+/, 'soon')],
      {},
      /isn't a time: soon/,
    ],
    [
      'objects elsewhere',
      [head, row('GET', 1, 's3://', 'b/x', 1)],
      { from: 's3://c/', target: 'to/' },
      /outside s3:\/\/c\//,
    ],
  ])('fail the stage if they have %s', async (_, lines, more, message) => {
    const folder = tempFolder()
    writeFileSync(`${folder}/log`, lines.join('\n'))
    const engine = createTestEngine(allowing(folder))
    const target = 'target' in more ? { target: `file://${folder}/${more.target}` } : {}
    const result = await runStage(engine, replay({ log: `${folder}/log`, ...more, ...target }))
    await engine.close()
    expect(result).toMatchObject({ status: 'failed', code: 'BAD_LOG', reason: expect.stringMatching(message) })
  })

  it('lead nowhere outside the target', async () => {
    const rows = [row('PUT', 5, 'file://', '/old/x/../../../out', 1), row('PUT', 5, 'file://', '/old/x/in', 2)]
    const { folder, result } = await replayed(rows, { from: 'file:///old/', target: 'to/' })
    expect(countOf(result, 'put')).toMatchObject({ count: 2, errors: 0 })
    expect(readdirSync(`${folder}/to/x`).sort()).toEqual(['%2E%2E', 'in'])
    expect(readdirSync(folder).sort()).toEqual(['log.csv.zst', 'to'])
  })

  it('are only read where the operator allows it', async () => {
    const engine = createTestEngine(allowing(tempFolder()))
    const result = await runStage(engine, replay({ log: '/etc/hostname' }))
    await engine.close()
    expect(result).toMatchObject({ status: 'failed', code: 'NOT_ALLOWED' })
  })
})
