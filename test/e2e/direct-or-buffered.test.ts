/** Each load in a path is direct or buffered as its row says, and as strace sees it. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { hasStrace } from '../io/traced-stages.ts'
import { Cluster } from './cluster.ts'

const SHORT = '--size 256k --concurrency 1 --io-rate 40 --duration 400ms'.split(' ')
const NEIGHBOUR = 'randwrite --size 256k --concurrency 1 --io-rate 40'
const CALLS = 'trace=openat,openat2,close,fcntl,pread64,pwrite64,fdatasync,fsync,fadvise64,io_setup,io_uring_setup'
/** Without rings, each transfer is a system call. */
const NO_RINGS = 'inject=io_setup,io_uring_setup:error=ENOSYS'

/** A read or a write of test data. */
interface Transfer {
  readonly file: string
  readonly bytes: number
  readonly isDirect: boolean
}

/** Runs a command under strace. Each thread has its own log, so that no call is cut in two. */
async function traced(cluster: Cluster, args: readonly string[]) {
  const logs = `${cluster.folder}/calls`
  mkdirSync(logs)
  const prefix = [
    'strace',
    '-ff',
    '--seccomp-bpf',
    '-ttt',
    '-y',
    '-s0',
    '-o',
    `${logs}/thread`,
    '-e',
    CALLS,
    '-e',
    NO_RINGS,
  ]
  const program = cluster.command(args, { prefix })
  expect((await program.ended).code, program.stderr).toBe(0)

  const calls = readdirSync(logs).flatMap((name) => readFileSync(`${logs}/${name}`, 'utf8').split('\n'))
  const ofData = calls.filter((call) => call.includes('prepared-') || call.includes('logged-')).sort()
  return { rows: program.stdout.split('\n'), transfers: transfersIn(ofData), calls: ofData }
}

function transfersIn(calls: readonly string[]): Transfer[] {
  const isDirect = new Map<string, boolean>()
  return calls.flatMap((call) => {
    const descriptor = / openat2?\(.* = (\d+<.*>)$/.exec(call)?.[1] ?? / fcntl\((\d+<.*>), F_SETFL/.exec(call)?.[1]
    if (descriptor !== undefined) isDirect.set(descriptor, /O_DIRECT\b/.test(call))

    const [, file, bytes] = / p(?:read|write)64\((\d+<.*>), "".*?, (\d+), /.exec(call) ?? []
    return file === undefined ? [] : { file, bytes: Number(bytes), isDirect: isDirect.get(file) === true }
  })
}

/** How all transfers of this size went to the storage. Each load of a test has its own size. */
function modesOf(transfers: readonly Transfer[], bytes: number): string[] {
  const own = transfers.filter((one) => one.bytes === bytes)
  return [...new Set(own.map(({ isDirect }) => (isDirect ? 'direct' : 'buffered')))]
}

/** What the first row with this start calls its load. */
function modeOfRow(rows: readonly string[], start: RegExp): string | undefined {
  const row = rows.find((one) => start.test(one))
  return row && (row.includes(' buffered ') ? 'buffered' : 'direct')
}

describe.skipIf(!hasStrace)('in a path', () => {
  it.each([
    ['an odd load', '2300', '8192', 'buffered', 'direct'],
    ['an odd neighbour', '8192', '2300', 'direct', 'buffered'],
    ['two odd loads', '2300', '1000', 'buffered', 'buffered'],
  ])('%s changes no other load', async (_, block, beside, ofMain, ofNeighbour) => {
    await using cluster = await Cluster.create()
    const flags = [...SHORT, '--block-size', block, '--beside', `${NEIGHBOUR} --block-size ${beside} --sync`]
    const { rows, transfers, calls } = await traced(cluster, ['load', 'data', 'randread', ...flags])

    expect([modesOf(transfers, Number(block)), modesOf(transfers, Number(beside))]).toEqual([[ofMain], [ofNeighbour]])
    const starts = [/^randread +\d/, /^randread beside/, /^ {2}neighbour/]
    expect(starts.map((start) => modeOfRow(rows, start))).toEqual([ofMain, ofMain, ofNeighbour])

    const syncs = calls.filter((call) => /fdatasync\(.*neighbour/.test(call))
    expect(syncs.length).toBeGreaterThanOrEqual(transfers.filter(({ bytes }) => bytes === Number(beside)).length)
  })

  it('each step of a sweep decides for itself', async () => {
    await using cluster = await Cluster.create()
    const { rows, transfers } = await traced(cluster, ['load', 'data', 'randread', ...SHORT, '--block-size', '2300,8k'])

    expect([modesOf(transfers, 2300), modesOf(transfers, 8192)]).toEqual([['buffered'], ['direct']])
    expect([modeOfRow(rows, / 2\.25 KiB x/), modeOfRow(rows, / 8 KiB x/)]).toEqual(['buffered', 'direct'])
  })

  it.each([
    ['', 'file://', 'direct', 'buffered'],
    ['file://', '', 'buffered', 'direct'],
    ['', '', 'direct', 'direct'],
  ])('a load on "%s" has a neighbour on "%s" in its own folder', async (own, other, ofMain, ofNeighbour) => {
    await using cluster = await Cluster.create()
    const [a, b] = [`${cluster.folder}/a`, `${cluster.folder}/b`]
    for (const folder of [a, b]) mkdirSync(folder)
    const flags = [...SHORT, '--block-size', '8k', '--beside', `${other}${b} ${NEIGHBOUR} --block-size 16k`]
    const { transfers } = await traced(cluster, ['load', own + a, 'randread', ...flags])

    expect([modesOf(transfers, 8192), modesOf(transfers, 16_384)]).toEqual([[ofMain], [ofNeighbour]])
    const elsewhere = transfers.filter(({ file, bytes }) => bytes === 16_384 && !file.includes(`<${b}/`))
    expect(elsewhere).toEqual([])
    expect([a, b].flatMap((folder) => readdirSync(folder))).toEqual([])
  })

  it.each([
    [8192, 65_536, 'direct'],
    [1000, 65_536, 'buffered'],
    [4000, 4000, 'direct'],
  ])('a replay of gets of %i of %i bytes is %s', async (bytes, size, mode) => {
    await using cluster = await Cluster.create()
    const [data, log] = [`${cluster.folder}/data`, `${cluster.folder}/log.tsv`]
    writeFileSync(`${data}/logged-1`, Buffer.alloc(size, 1))
    writeFileSync(log, `op\tfile\tbytes\tstart\nget\ts3://bucket/logged-1\t${bytes}\t2026-01-01T00:00:00Z\n`)
    const { rows, transfers, calls } = await traced(cluster, ['replay', log, '--target', data, '--existing'])

    expect([...new Set(transfers.map(({ isDirect }) => isDirect))]).toEqual([mode === 'direct'])
    expect(modeOfRow(rows, /^ *replay .* x /)).toBe(mode)
    expect(calls.some((call) => call.includes('POSIX_FADV_DONTNEED'))).toBe(mode === 'buffered')
  })

  it.each([
    [4000, 'direct'],
    [1000, 'buffered'],
  ])('a replay that puts 4,000 bytes and gets %i is %s', async (bytes, mode) => {
    await using cluster = await Cluster.create()
    const [data, log] = [`${cluster.folder}/data`, `${cluster.folder}/log.tsv`]
    const row = (op: string, size: number, ms: number): string =>
      `${op}\ts3://bucket/logged-1\t${size}\t2026-01-01T00:00:00.00${ms}Z\n`
    writeFileSync(log, `op\tfile\tbytes\tstart\n${row('put', 4000, 0)}${row('get', bytes, 1)}`)
    const { rows, calls } = await traced(cluster, ['replay', log, '--target', data])

    expect(modeOfRow(rows, /^ *replay .* x /)).toBe(mode)
    expect(calls.some((call) => call.includes('sync('))).toBe(mode === 'buffered')
  })
})
