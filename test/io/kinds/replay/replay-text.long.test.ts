/** How operation logs arrive: packed by other tools, cut off, or saved by a spreadsheet. */

import { execFile } from 'node:child_process'
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { resolveContainment } from '../../../../src/io/mod.ts'
import type { LoggedOps, StageResult } from '../../../../src/work/types.ts'
import { countOf, execute, runStage, tempFolder } from '../../helpers.ts'
import { startScript } from '../../stores/s3-servers.ts'
import { createTestEngine } from '../../test-plan.ts'

const HEAD = 'op\tendpoint\tfile\tbytes\terror\tstart\tend'

function row(op: string, file: string, bytes: number | string = 5, second = 0): string {
  return `${op}\tfile://\t${file}\t${bytes}\t\t2026-01-01T00:00:0${second}Z\t`
}

interface Replayed {
  readonly result: StageResult
  readonly log: string
  /** `file://`, with the names that the replay has written. */
  readonly files: readonly string[]
  readonly sizeOf: (name: string) => number
}

/** Repeats a log in a new folder. */
async function replayed(log: string | Buffer, more: Partial<LoggedOps> = {}): Promise<Replayed> {
  const folder = tempFolder()
  const file = `${folder}/log`
  writeFileSync(file, log)
  const engine = createTestEngine(resolveContainment([`file://${folder}`, 's3://bucket', 'null://'], false))
  const replay = { log: file, speed: null, from: null, target: `file://${folder}/to/`, ...more }
  const result = await runStage(
    engine,
    execute([], { type: 'hybrid', durationMs: null, loggedOps: replay, concurrency: 1 }),
  )
  await engine.close()
  const files = readdirSync(folder).includes('to') ? readdirSync(`${folder}/to`).sort() : []
  return { result, log: file, files, sizeOf: (name) => statSync(`${folder}/to/${name}`).size }
}

describe('packed logs', () => {
  const runtimes = [
    ['Node', [process.execPath]],
    ['Deno', [path.resolve('node_modules/.bin/deno'), 'run', '-A']],
  ] as const

  it.each(runtimes)('are read to their end, or to where they are cut off, on %s', async (_, [program, ...args]) => {
    const text = Array.from({ length: 30_000 }, (_, at) => `${at} ${Math.sin(at)}`)
    const [one, other] = [text.slice(0, 20_000), text.slice(20_000)].map((lines) =>
      Buffer.from(`${lines.join('\n')}\n`),
    )
    const checked = { params: { [constants.ZSTD_c_checksumFlag]: 1 } }
    const frames = [zstdCompressSync(one ?? ''), zstdCompressSync(other ?? '', checked)]
    // pzstd writes such a frame, which has no data, before each of its own.
    const empty = Buffer.from('502a4d180400000001020304', 'hex')
    const whole = Buffer.concat(frames.flatMap((frame) => [empty, frame]))
    const files = {
      frames: whole,
      gzip: gzipSync(text.join('\n')),
      half: whole.subarray(0, whole.length / 2),
      'no checksum': whole.subarray(0, -2),
    }
    const folder = tempFolder()
    for (const [name, data] of Object.entries(files)) writeFileSync(`${folder}/${name}`, data)
    const script = path.resolve('test/io/kinds/replay/replay-lines.ts')
    const names = Object.keys(files).map((name) => `${folder}/${name}`)
    const { stdout } = await promisify(execFile)(program, [...args, script, ...names], { maxBuffer: 2 ** 26 })
    const [all, unpacked, half, unchecked] = JSON.parse(stdout)
    expect(all).toEqual([...text, ''])
    expect(unpacked).toEqual(text)
    expect(half.at(-1)).toBe('Z_BUF_ERROR')
    expect(half.slice(0, -1)).toEqual(text.slice(0, half.length - 1))
    expect(half.length).toBeGreaterThan(5000)
    expect(unchecked).toEqual([...text, 'Z_BUF_ERROR'])
  })
})

describe('a log that ends early gives a warning with the number of operations', () => {
  const rows = Array.from({ length: 20_000 }, (_, at) =>
    row('GET', `/old/${at % 10}`, Math.round(1000 * Math.sin(at) ** 2)),
  )
  const text = [HEAD, ...rows, ''].join('\n')

  it.each([
    ['packed', zstdCompressSync(text).subarray(0, -50)],
    ['plain', text.slice(0, -20)],
  ])('%s', async (_, log) => {
    const { result, log: file } = await replayed(log, { target: 'null://x/' })
    const { count } = countOf(result, 'get')
    expect(count).toBeGreaterThan(0)
    expect(count).toBeLessThan(rows.length)
    expect(result.warnings).toContain(
      `The log ends early, in ${file}: only ${count.toLocaleString('en-US')} operations can be repeated`,
    )
  })

  it('but not if only the last line end is missing', async () => {
    const { result } = await replayed(text.slice(0, -1), { target: 'null://x/' })
    expect([countOf(result, 'get').count, result.warnings]).toEqual([rows.length, []])
  })
})

describe('operations without the name of an object are left out and counted', () => {
  const nameless = [
    ...['GET', 'PUT', 'STAT', 'LIST', 'DELETE'].map(
      (op) => `${op}\thttp://192.0.2.1:9000\t\t5\t\t2026-01-01T00:00:00Z\t`,
    ),
    'DELETE\ts3://\tbucket/\t0\t\t2026-01-01T00:00:00Z\t',
    'DELETE\ts3://\tbucket\t0\t\t2026-01-01T00:00:00Z\t',
  ]
  const warning = 'Not repeated: 7 operations without the name of an object'

  it.each(['s3://bucket/', 's3://bucket/dir/', 'null://x/'])('with the target %s', async (target) => {
    const server = await startScript((_request, response) => response.end())
    const { result } = await replayed([HEAD, ...nameless].join('\n'), { target })
    expect(result).toMatchObject({ status: 'failed', code: 'BAD_LOG', reason: expect.stringContaining(warning) })
    expect(server.requests).toEqual([])
  })

  it.each([
    [63, 'ROWS_SKIPPED', warning],
    [62, 'LOG_ROWS_MISSING', '7 of 69 rows of its log, such as'],
  ])('and the other %i are repeated: %s', async (count, code, text) => {
    const puts = Array.from({ length: count }, (_, at) => row('PUT', `/old/f${at}`))
    const { result, files } = await replayed([HEAD, ...nameless, ...puts].join('\n'))
    expect(result).toMatchObject({ status: 'ok', warnings: [expect.stringContaining(text)], diagnostics: [{ code }] })
    expect(files).toHaveLength(count)
  })

  it("and rows that had failed don't count towards a tenth of the log", async () => {
    const failed = 'PutObject\tfile://\t/old/x\t5\trefused\t2026-01-01T00:00:00Z\t'
    const { result } = await replayed([HEAD, failed, failed, row('PUT', '/old/a')].join('\n'))
    expect(result.warnings).toEqual(['Not repeated: 2 operations that had failed'])
  })

  it('and an object cannot be the folder that the target stands for', async () => {
    const { result } = await replayed([HEAD, row('DELETE', '/old/a')].join('\n'), { from: 'file:///old/a' })
    expect(result).toMatchObject({ status: 'failed', code: 'BAD_LOG' })
  })
})

describe('a log from a spreadsheet', () => {
  const TIME = '2026-01-01T00:00:00Z'

  it.each([
    ['other letter case and spaces', `OP\t Bytes \tFile\tStart\nput \t 4096\tfile:///old/a,b\t${TIME}\n`],
    ['other names', `operation\tsize\tkey\tstart time\nPUT\t4096\tfile:///old/a,b\t${TIME}\n`],
    ['commas', `op, bytes, file, start\r\nPUT, "4,096", "file:///old/a,b", ${TIME}\r\n,,,\r\n`],
    ['semicolons', 'sep=;\n"op";"bytes";"file";"start"\nPUT;4.096;file:///old/a,b;2026-01-01 00:00:00,5\n'],
    ['CR alone', `op,bytes,file,start\rPUT,4096,"file:///old/a,b",${TIME}\r`],
  ])('is read with %s', async (_, log) => {
    const { result, files, sizeOf } = await replayed(log)
    expect(result).toMatchObject({ status: 'ok', warnings: [] })
    expect(files.map((name) => [name, sizeOf(name)])).toEqual([['a,b', 4096]])
  })

  it('is refused if puts have no sizes', async () => {
    const { result } = await replayed(`op\tamount\tfile\tstart\nPUT\t4096\tfile:///old/a\t${TIME}\n`)
    expect(result).toMatchObject({ code: 'BAD_LOG', reason: expect.stringContaining('--put-size') })
  })

  it.each([
    ['a comma without quotes', `op,bytes,start,file\nPUT,1,${TIME},file:///old/a,b\n`, ':2: this line has 5 cells'],
    ['spaces as separators', 'op bytes file start\n', 'tabs, commas or semicolons'],
    ['a JSON array', '[{"timestamp": 0, "hash_ids": [1]}]\n', 'is a JSON array'],
    ['a JSON array in lines', '[\n{"timestamp": 0, "hash_ids": [1]}\n]\n', 'is a JSON array'],
    ['an endless line', gzipSync(`${HEAD}\n${'x'.repeat(2 ** 25)}`), ':2: this line is too long'],
  ])('is refused with the cause if it has %s', async (_, log, cause) => {
    expect((await replayed(log)).result).toMatchObject({ code: 'BAD_LOG', reason: expect.stringContaining(cause) })
  })

  it.each(['utf8', 'utf16le'] as const)('is read: %s, quotes, separated thousands', async (encoding) => {
    const rows = [
      row('PUT', '"/old/a, ""b"""', '"4,096"'),
      row('PUT', '/old/c', '1.048.576'),
      row('PUT', '/old/d', '7.0'),
    ]
    const log = Buffer.from(`\ufeff${[HEAD, ...rows, ''].join('\r\n')}`, encoding)
    const { result, files, sizeOf } = await replayed(log)
    expect(result).toMatchObject({ status: 'ok', warnings: [] })
    expect(files.map((name) => [name, sizeOf(name)])).toEqual([
      ['a, "b"', 4096],
      ['c', 1_048_576],
      ['d', 7],
    ])
  })

  it.each(['-', 'NULL', 'None', '\\N', '0'])('takes %s in the column of errors for a success', async (cell) => {
    const rows = [cell, 'timeout'].map((error, at) => row('PUT', `/old/${at}`).replace('\t\t', `\t${error}\t`))
    expect((await replayed([HEAD, ...rows, ''].join('\n'))).files).toEqual(['0'])
  })

  it.each(['+01', '+01:00', '.5 +0100 CET'])('orders its rows by times that end with %s', async (zone) => {
    const earlier = row('PUT', '/old/a', 1).replace(/2026\S+/, `2026-01-01 00:59:59${zone}`)
    const { sizeOf } = await replayed([HEAD, row('PUT', '/old/a', 2), earlier, ''].join('\n'))
    expect(sizeOf('a')).toBe(2)
  })

  it.each([
    ['February 30', row('PUT', '/old/b').replace('01-01', '02-30'), "23: start isn't a time: 2026-02-30T00:00:00Z"],
    ['a rounded size', row('PUT', '/old/b', '1.05E+06'), "20: bytes isn't a whole number: 1.05E+06"],
    ['a put without a size', row('PUT', '/old/b', ''), '20: bytes is empty. A put needs its size, even if it is 0'],
    ['no time', row('PUT', '/old/b').replace(/2026\S+/, '1/1/26 0:00'), "23: start isn't a time: 1/1/26 0:00"],
  ])('is refused with line and column if it has %s', async (_, wrong, message) => {
    const { result, log } = await replayed(`${HEAD}\n${row('PUT', '/old/a')}\n${wrong}\n`)
    expect(result).toMatchObject({ status: 'failed', code: 'BAD_LOG' })
    expect(result.reason).toBe(`${log}:3:${message}`)
  })
})

it('a log with a pause of years, because a clock was set, is only repeated without pauses', async () => {
  const log = [HEAD, row('PUT', '/old/a').replace('2026', '1970'), row('PUT', '/old/b'), row('PUT', '/old/c')].join(
    '\n',
  )
  const refused = await replayed(log, { speed: 1 })
  expect(refused.result).toMatchObject({
    status: 'failed',
    code: 'BAD_LOG',
    reason: expect.stringContaining('speed: max'),
  })
  expect((await replayed(log)).files).toEqual(['a', 'b', 'c'])
})
