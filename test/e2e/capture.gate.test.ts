/** `paceline capture` with the real strace, and the replay of its log, seen by a second strace. */

import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { CAPTURE_HEADER } from '../../src/work/kinds/replay/captured-rows.ts'
import { Cluster, hasDeno, type PeerOptions } from './cluster.ts'

const hasStrace = spawnSync('strace', ['true']).status === 0

/** A journal, an update in place, a child that appends, and a folder that comes and goes. */
const PROGRAM = `
const fs = require('node:fs')
const db = fs.openSync('app/db', 'r+')
for (let n = 1; n <= 3; n++) {
  fs.readSync(db, Buffer.alloc(512), 0, 512, 4096 * n)
  const journal = fs.openSync('app/journal', 'wx')
  fs.writeSync(journal, 'CONTENTS'.repeat(n))
  fs.fsyncSync(journal)
  fs.closeSync(journal)
  fs.writeSync(db, Buffer.alloc(100), 0, 100, 1000 * n)
  fs.fdatasyncSync(db)
  fs.unlinkSync('app/journal')
}
require('node:child_process').execSync('mkdir app/d; echo one > app/d/log; echo three >> app/d/log')
fs.renameSync('app/d/log', 'app/log')
fs.rmdirSync('app/d')
console.log('done')
process.exitCode = 3
`

const TRANSACTION = (n: number): string[] => [
  `pread64 db 512 ${4096 * n}`,
  `pwrite64 journal ${8 * n} 0`,
  'fsync journal',
  `pwrite64 db 100 ${1000 * n}`,
  'fdatasync db',
  'unlink journal',
]
const CALLS = [...[1, 2, 3].flatMap(TRANSACTION), 'pwrite64 d/log 4 0', 'pwrite64 d/log 6 4', 'rename d/log log']

/** The calls of each copy that move or remove data, from its first read to its rename. */
function callsIn(trace: string, copy: string): string[] {
  const calls = trace
    .split('\n')
    .filter((line) => line.includes(copy))
    .map((line) => {
      const name = /^\d+ +([a-z]+(?:64)?)/.exec(line)?.[1]?.replace(/at$/, '')
      // A name is the path of an open file, or follows its folder.
      const files = [...line.matchAll(new RegExp(`${copy}(?:/|>, ")([\\w/]+)`, 'g'))].map(([, file]) => file)
      return [name, ...files, ...(/, (\d+), (\d+)/.exec(line)?.slice(1) ?? [])].join(' ')
    })
  const first = calls.findIndex((call) => call.startsWith('pread64'))
  return calls.slice(first, calls.findIndex((call) => call.startsWith('rename')) + 1)
}

describe.skipIf(!hasStrace)('a captured program', () => {
  async function prepared(): Promise<Cluster> {
    const cluster = await Cluster.create()
    mkdirSync(path.join(cluster.folder, 'app'))
    writeFileSync(path.join(cluster.folder, 'app/db'), Buffer.alloc(16_384))
    writeFileSync(path.join(cluster.folder, 'app/UNUSED'), '')
    return cluster
  }
  const capture = (cluster: Cluster, program: readonly string[], options?: PeerOptions) =>
    cluster.command(['capture', '--in', 'app', '--out', 'app.log', '--', ...program], options)

  it.each(hasDeno ? (['node', 'deno'] as const) : (['node'] as const))(
    'is played with its offsets and syncs, in its order, on %s',
    async (runtime) => {
      await using cluster = await prepared()
      const program = capture(cluster, [process.execPath, '-e', PROGRAM, 'ARGUMENT'], {
        runtime,
        env: { A: 'VARIABLE' },
      })
      expect([await program.ended, program.stdout], program.stderr).toEqual([{ code: 3, signal: null }, 'done\n'])
      expect(readFileSync(path.join(cluster.folder, 'app.log'), 'utf8')).not.toMatch(
        /CONTENTS|ARGUMENT|VARIABLE|UNUSED/,
      )

      const traced = 'trace=pread64,pwrite64,fsync,fdatasync,?unlink,unlinkat,?rename,?renameat,renameat2'
      const prefix = ['strace', '-f', '-z', '--seccomp-bpf', '-y', '-s', '0', '-e', traced, '-o', 'trace']
      const replay = cluster.command(['replay', 'app.log', '--target', 'data', '--copies', '2'], { runtime, prefix })
      expect((await replay.ended).code, replay.stdout + replay.stderr).toBe(0)

      const trace = readFileSync(path.join(cluster.folder, 'trace'), 'utf8')
      expect([callsIn(trace, 'copy-1'), callsIn(trace, 'copy-2')]).toEqual([CALLS, CALLS])
      expect(readdirSync(path.join(cluster.folder, 'data'))).toEqual([])
    },
  )

  it("has a private log, without the delay of strace, and with the program's own pause", async () => {
    await using cluster = await prepared()
    const script = 'dd if=/dev/zero of=app/new bs=1 count=5000; sleep 0.2; echo >> app/new'
    const program = capture(cluster, ['sh', '-c', script], { env: { LC_ALL: 'C' } })
    expect((await program.ended).code, program.stderr).toBe(0)

    const log = path.join(cluster.folder, 'app.log')
    const rows = readFileSync(log, 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    const writes = rows.filter(({ op }) => op === 'write').slice(0, -1)
    const tracedUs = 1e6 * Number(/copied, ([\d.]+) s/.exec(program.stderr)?.[1])

    expect(writes).toHaveLength(5000)
    expect(writes.reduce((sum, { pause, took }) => sum + pause + took, 0)).toBeLessThan(tracedUs / 4)
    expect(rows.findLast(({ op }) => op === 'open').pause).toBeGreaterThan(150_000)
    expect(statSync(log).mode & 0o077).toBe(0)
  })

  it('leaves a limit unchecked if the recorded time is too inexact to tell', async () => {
    await using cluster = await prepared()
    const row = { op: 'mkdir', file: 'd', thread: 0, pause: 0, took: 0, doubt: 600e6 }
    writeFileSync(path.join(cluster.folder, 'app.log'), `${CAPTURE_HEADER}\n${JSON.stringify(row)}\n`)
    const replay = cluster.command('replay app.log --target data --copies 1,2 --set expect.copies_above=1'.split(' '))
    await replay.ended

    expect(replay.stdout).toMatch(
      /With 1 copy, the recorded time is too inexact to tell.*1 limit is unchecked, none is broken/s,
    )
  })

  it('leaves a log that can be played, if the capture is interrupted', async () => {
    await using cluster = await prepared()
    const program = capture(cluster, ['sh', '-c', 'exec 3> app/new; echo a >&3; echo begun >&2; exec sleep 600'])
    await program.says('begun')
    program.kill('SIGINT')
    expect(await program.ended).toEqual({ code: 130, signal: null })

    const replay = cluster.command(['replay', 'app.log', '--target', 'data', '--speed', 'max'])
    expect((await replay.ended).code, replay.stdout + replay.stderr).toBe(0)
    expect(replay.stdout).toContain('write (1 x ')
  })

  it('is told how to get strace', async () => {
    await using cluster = await prepared()
    mkdirSync(path.join(cluster.folder, 'bin'))
    spawnSync('sh', ['-c', 'ln -s "$(command -v mkfifo)" bin/'], { cwd: cluster.folder })
    const program = capture(cluster, ['true'], { env: { PATH: path.join(cluster.folder, 'bin') } })

    expect((await program.ended).code).toBe(2)
    expect(program.stderr).toMatch(/apt install strace.*NO_STRACE/s)
  })

  it("keeps an earlier log if the program can't be run", async () => {
    await using cluster = await prepared()
    await capture(cluster, ['touch', 'app/new']).ended
    const earlier = readFileSync(path.join(cluster.folder, 'app.log'), 'utf8')

    for (const program of ['no-such-program', 'app/db']) {
      expect((await capture(cluster, [program]).ended).code).toBe(2)
      expect(readFileSync(path.join(cluster.folder, 'app.log'), 'utf8')).toBe(earlier)
    }
    await capture(cluster, ['touch', 'app/other']).ended
    expect(
      [earlier, readFileSync(path.join(cluster.folder, 'app.log'), 'utf8')].map((log) => log.includes('"new"')),
    ).toEqual([true, false])
  })

  it("doesn't replace a file that isn't a captured log", async () => {
    await using cluster = await prepared()
    writeFileSync(path.join(cluster.folder, 'app.log'), 'the log of the application\n')

    expect((await capture(cluster, ['true']).ended).code).toBe(2)
    expect(readFileSync(path.join(cluster.folder, 'app.log'), 'utf8')).toBe('the log of the application\n')
  })
})
