/** fio stages with the real fio. */

import { spawnSync } from 'node:child_process'
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { now, resolveContainment } from '../../../../src/io/mod.ts'
import { jobGroups } from '../../../../src/work/kinds/fio/groups.ts'
import { mergeStats, summarize } from '../../../../src/work/results/stats.ts'
import type { Engine, FioWork, RunOptions, StageResult } from '../../../../src/work/types.ts'
import {
  allowing,
  cleanup,
  context,
  isRoot,
  mountSmall,
  onCleanup,
  runStage,
  startEngine,
  tempFolder,
} from '../../helpers.ts'
import { hasFio } from './fio-program.ts'

const TWO_JOBS = `[read4k]
rw=randread
bs=4k
size=4m
numjobs=2
[mixed]
rw=randrw
bs=8k
size=4m
fsync=10
ioengine=libaio
`

/** What the options of the examples are here. */
const SMALL: Readonly<Record<string, string>> = { size: 'size=1m', runtime: 'runtime=1', ramp_time: '', direct: '' }

/** Where submission takes long, as with buffered libaio, only fio's total latency contains it. */
const LATENCY = 'lat_ns'

async function runPhase(
  engine: Engine,
  phase: FioWork['phase'],
  job: string,
  options: Partial<RunOptions> = {},
  env: FioWork['env'] = {},
): Promise<StageResult> {
  const stage = await engine.arm({ type: 'fio', phase, job, env }, context())
  return await stage.run({ startAt: now(), signal: new AbortController().signal, ...options })
}

/** Every group of a job, one after another. Resolves to the results of the measured stages. */
async function runWhole(engine: Engine, job: string, env: FioWork['env'] = {}): Promise<StageResult[]> {
  const results: StageResult[] = []
  for (const group of jobGroups(job)) {
    expect(await runPhase(engine, 'layout', group.job, {}, env)).toMatchObject({ status: 'ok', reason: '' })
    const result = await runPhase(engine, 'run', group.job, {}, env)
    expect(result).toMatchObject({ status: 'ok', reason: '' })
    results.push(result)
  }
  return results
}

/** A PATH on which `fio` is this shell script. `$FIO` in it is the real one. */
function pathWith(script: string): string {
  const folder = tempFolder()
  const file = path.join(folder, 'fio')
  writeFileSync(file, `#!/bin/sh\nFIO="$(PATH="\${PATH#*:}" command -v fio)"\n${script}\n`)
  chmodSync(file, 0o755)
  return `${folder}:${process.env.PATH}`
}

describe.skipIf(!hasFio)('a fio job', () => {
  const allowed = () => {
    const folder = tempFolder()
    return { folder, containment: { ...allowing(folder), allowExec: true } }
  }

  it('gives a later group other random offsets than an earlier one, and the same in each run', async () => {
    const { folder, containment } = allowed()
    const engine = startEngine(containment)
    const offsetsAfter = async (earlierNumjobs: string[], log: string): Promise<string> => {
      const job = `[a]\nrw=randread\nsize=1m\nnumber_ios=20\nwrite_iolog=${log}\n`
      for (const phase of ['layout', 'run'] as const) {
        const result = await runStage(engine, { type: 'fio', phase, job, env: {}, earlierNumjobs })
        expect(result.reason).toBe('')
      }
      return [...readFileSync(path.join(folder, log), 'utf8').matchAll(/read (\d+)/g)].map(([, at]) => at).join()
    }

    const first = await offsetsAfter([], 'first')
    const second = await offsetsAfter(['1'], 'second')
    const third = await offsetsAfter(['1', '1'], 'third')
    expect(first.split(',')).toHaveLength(20)
    expect(new Set([first, second, third]).size).toBe(3)
    expect(await offsetsAfter(['1'], 'again')).toBe(second)
  })

  it('is refused before it creates more files than a cleanup could find', async () => {
    const { folder, containment } = allowed()
    const result = await runPhase(startEngine(containment), 'layout', '[a]\nnrfiles=100001\nfilesize=4k\n')
    expect(result).toMatchObject({ code: 'BAD_JOB', reason: expect.stringContaining('over 100,000 files') })
    expect(readdirSync(folder)).toEqual([])
  })

  it("doesn't quote what its own command has printed", async () => {
    const job = '[a]\nsize=64k\nexec_postrun=echo error $(echo kr4m | rev) && false\n'
    const engine = startEngine(allowed().containment)
    await runPhase(engine, 'layout', job)
    const { output, ...rest } = await runPhase(engine, 'run', job)
    expect(output).toContain('m4rk')
    expect(JSON.stringify(rest)).not.toContain('m4rk')
  })

  it('does no I/O before the start, and has exactly the results that fio reports', async () => {
    const { folder, containment } = allowed()
    const engine = startEngine(containment)
    const laidOut = await runPhase(engine, 'layout', TWO_JOBS)
    expect(laidOut).toMatchObject({ status: 'ok', objects: { created: 3 } })
    expect(readdirSync(folder).sort()).toEqual(['mixed.0.0', 'read4k.0.0', 'read4k.1.0'])
    const result = await runPhase(engine, 'run', TWO_JOBS)
    expect(result).toMatchObject({ status: 'ok', exitCode: 0 })
    const fio = JSON.parse(result.fioJson ?? '')
    for (const job of fio.jobs) {
      for (const op of ['read', 'write'] as const) {
        const stats = result.stats.find((one) => one.job === job.jobname && one.op === op)
        const { total_ios, io_bytes, runtime, [LATENCY]: latency } = job[op]
        if (total_ios === 0) {
          expect(stats).toBeUndefined()
          continue
        }
        if (stats === undefined) throw new Error(`no figures of ${op} in ${job.jobname}`)
        const figures = summarize(stats, runtime / 1000)
        expect(figures).toMatchObject({ count: total_ios, bytes: io_bytes, errors: 0 })
        expect(figures.minUs).toBe(latency.min / 1000)
        expect(figures.maxUs).toBe(latency.max / 1000)
        expect(figures.meanUs).toBeCloseTo(latency.mean / 1000, 3)
        const pairs = { '50.000000': figures.p50Us, '99.000000': figures.p99Us, '99.900000': figures.p999Us }
        for (const [percent, us] of Object.entries(pairs)) {
          const own = latency.percentile[percent] / 1000
          expect(Math.abs(us - own) / own).toBeLessThan(0.002)
        }
      }
    }
    const syncs = fio.jobs.find(({ jobname }: { jobname: string }) => jobname === 'mixed').sync.lat_ns.N
    expect(result.stats.find(({ op }) => op === 'sync')?.count).toBe(syncs)
    const all = mergeStats([result.stats])
    expect(all.reduce((sum, { count }) => sum + count, 0)).toBe(2 * 1024 + 512 + syncs)
    const cleaned = await (await engine.arm(cleanup([]), context())).run({
      startAt: now(),
      signal: new AbortController().signal,
    })
    expect(cleaned).toMatchObject({ status: 'ok', objects: { deleted: 3 } })
    expect(readdirSync(folder)).toEqual([])
  })

  it('keeps its results when it is cancelled, and ends within a second', async () => {
    const { containment } = allowed()
    const engine = startEngine(containment)
    const job = '[a]\nrw=randread\nsize=1m\ntime_based\nruntime=1h\n'
    expect((await runPhase(engine, 'layout', job)).status).toBe('ok')
    const cancel = new AbortController()
    const result = await runPhase(engine, 'run', job, { signal: cancel.signal, onProgress: () => cancel.abort() })
    expect(result).toMatchObject({ status: 'failed', code: 'CANCELLED' })
    expect(result.stats[0]?.count).toBeGreaterThan(0)
    expect(result.perf.length).toBeGreaterThan(0)
  })

  it('that has created its files but never starts ends with its plan', async () => {
    const { containment } = allowed()
    const engine = startEngine(containment)
    const before = fioProcesses()
    expect((await runPhase(engine, 'layout', '[a]\nrw=read\nsize=1m\n')).status).toBe('ok')
    expect(fioProcesses().length).toBe(before.length + 1)
    await engine.close()
    expect(fioProcesses()).toEqual(before)
  })

  it('that fio refuses fails with the message of fio', async () => {
    const { containment } = allowed()
    const result = await runPhase(startEngine(containment), 'layout', '[a]\nrw=read\nsise=1m\n')
    expect(result).toMatchObject({ status: 'failed', code: 'COMMAND_FAILED' })
    expect(result.reason).toContain('Bad option <sise=1m>')
  })

  it.each([
    ['size=', '[shared]\nfilename_format=data-$filenum\nfilesize=1m\nnrfiles=2\nnumjobs=3\n'],
    // fio reports no error code for this one.
    ['valid offset=', '[good]\nsize=1m\n[bad]\nfilename=small\noffset=1m\n'],
  ])('of which a thread ends before the start fails at once, with the message of fio: %s', async (message, job) => {
    const { folder, containment } = allowed()
    writeFileSync(path.join(folder, 'small'), 'x')
    const result = await runPhase(startEngine(containment), 'layout', job)
    expect(result).toMatchObject({ status: 'failed', code: 'COMMAND_FAILED' })
    expect(result.reason).toContain(`you need to specify ${message}`)
  })

  it('may have sections with any name, and leaves nothing after a cleanup', async () => {
    const { folder, containment } = allowed()
    const engine = startEngine(containment)
    const job = `[global]
name=all
size=1m
ioengine=libaio
userspace_reap
[read (4k) $(touch here)]
rw=randread
[seq/4k/read]
ioengine=psync
nr_files=3
[late]
startdelay=200ms,300ms
rw=write
[after]
stonewall
wait_for=late
`
    const [first, second] = await runWhole(engine, job)
    const jobsIn = (result: StageResult | undefined) => result?.stats.map((one) => one.job)
    expect([jobsIn(first), jobsIn(second)]).toEqual([['read (4k) $(touch here)', 'seq/4k/read', 'late'], ['after']])
    expect((first?.endedAt ?? 0) - (first?.startedAt ?? 0)).toBeGreaterThan(200)
    const stage = await engine.arm(cleanup([]), context())
    await stage.run({ startAt: now(), signal: new AbortController().signal })
    expect(readdirSync(folder)).toEqual([])
  })

  it('uses the files that its filename_format names, also without a directory', async () => {
    const { folder, containment } = allowed()
    const other = path.join(folder, 'other')
    await runWhole(startEngine(containment), `[a]\nsize=1m\nfilename_format=${other}/data$jobnum\n`)
    expect(readdirSync(other)).toEqual(['data0'])
  })

  it('marks the samples of its ramp time as warm-up', async () => {
    const { containment } = allowed()
    const job = '[a]\nrw=randrw\nsize=1m\nrate_iops=200\nfsync=8\nramp_time=1500ms\nruntime=1500ms\ntime_based\n'
    const [result] = await runWhole(startEngine(containment), job)
    const perf = result?.perf ?? []
    expect(perf.findIndex(({ warm }) => !warm)).toBeGreaterThan(0)
    const measured = perf.filter(({ warm }) => !warm).reduce((sum, { ops }) => sum + ops, 0)
    expect(measured).toBeGreaterThan(0)
    expect(measured).toBeLessThanOrEqual(mergeStats([result?.stats ?? []]).reduce((sum, { count }) => sum + count, 0))
  })

  it('is observed while a section waits for its delay, and ends with the first section if it says so', async () => {
    const { containment } = allowed()
    const job = `[global]
size=1m
time_based
exitall
[a]
runtime=3
[b]
startdelay=2
runtime=1h
`
    const [result] = await runWhole(startEngine(containment), job)
    expect(result?.stats.map((one) => one.job)).toEqual(['a', 'b'])
    expect(result?.perf.filter(({ second }) => second < 2).length).toBeGreaterThan(0)
  })

  it('whose sections all have a delay waits for a fio that is slow to start, and counts the delay from the start', async () => {
    const { folder, containment } = allowed()
    const engine = startEngine(containment)
    const env = { PATH: pathWith('sleep 1; exec "$FIO" "$@"') }
    const job =
      '[global]\nsize=64k\nlog_unix_epoch=1\n[a]\nstartdelay=300ms\nwrite_lat_log=a\n[b]\nstartdelay=600ms\nwrite_lat_log=b\n'
    expect(await runPhase(engine, 'layout', job, {}, env)).toMatchObject({ reason: '', objects: { created: 2 } })
    const { reason, startedAt, parts = [] } = await runPhase(engine, 'run', job, {}, env)
    expect(reason).toBe('')
    for (const [at, log] of ['a_lat.1.log', 'b_lat.2.log'].entries()) {
      const earliest = 300 * (at + 1) - 20
      expect(Number.parseInt(readFileSync(path.join(folder, log), 'utf8'), 10) - startedAt).toBeGreaterThan(earliest)
      expect(parts[at]?.afterMs).toBeGreaterThan(earliest)
    }
  })

  it.each([
    ['wait_for', '[a]\n[b]\nwait_for=a', 0.6],
    ['startdelay', '[a]\n[b]\nstartdelay=400ms', 0.6],
    ['a range of delays', '[a]\nnumjobs=3\nstartdelay=0-1', 0.6],
  ])('whose threads take turns because of %s counts the time of all of them', async (_, sections, seconds) => {
    const job = `[global]\nsize=64k\nrate_iops=200\ntime_based\nruntime=300ms\n${sections}\n`
    const [result] = await runWhole(startEngine(allowed().containment), job)
    expect(result?.seconds).toBeGreaterThanOrEqual(seconds - 0.02)
  })

  const FILES = 'nrfiles=5\nfilesize=16k\nopenfiles=1'

  it.each([
    [`ioengine=filecreate\n${FILES}\ndisable_clat=1`, [['put', 5, 0]]],
    [`ioengine=filestat\n${FILES}`, [['stat', 5, 0]]],
    [`ioengine=filedelete\n${FILES}`, [['delete', 5, 0]]],
    ['ioengine=ftruncate\nrw=write\nsize=16k', [['truncate', 4, 0]]],
    ['ioengine=falloc\nrw=write\nsize=16k', [['allocate', 4, 0]]],
    ['ioengine=null\nsize=16k', [['read', 4, 0]]],
    ['ioengine=cpuio\ncpuload=1\nruntime=100ms', []],
    ['size=16k\nloops=3', [['read', 12, 49152]]],
    ['size=16k\ncreate_only=1', []],
    [
      'rw=write\nsize=16k\nfdatasync=1\ndisable_clat=1',
      [
        ['write', 4, 16384],
        ['sync', 3, 0],
      ],
    ],
    ['rw=write\nsize=16k\nverify=crc32c\n[again]\nstonewall\nfilename=a.0.0\nverify_only', [['read', 4, 16384]]],
  ])('with %j reports what it did', async (options, expected) => {
    const [own, ...more] = options.split('\n[')
    const job = `[global]\n${own}\n[a]\n${more.map((section) => `[${section}`).join('')}\n`
    const results = await runWhole(startEngine(allowed().containment), job)
    expect(results.at(-1)?.stats.map(({ op, count, bytes }) => [op, count, bytes])).toEqual(expected)
  })

  // The shapes of fio's examples basic-verify, cross-stripe-verify and surface-scan, and some others.
  it.each([
    'rw=randwrite ioengine=libaio iodepth=16 direct=1 verify=crc32c',
    'rw=write loops=2 verify=md5 numjobs=2',
    'rw=randrw verify=crc32c',
    'rw=write verify=meta verify_pattern=0xaa555aa5 verify_interval=512',
  ])('with %s has the counts and rates that fio prints', async (options) => {
    const job = `[a]\nsize=1m\nrate_iops=,1000\nverify_state_save=0\n${options.replaceAll(' ', '\n')}\n`
    const [result] = await runWhole(startEngine(allowed().containment), job)
    const [printed] = JSON.parse(result?.fioJson ?? '').jobs

    expect(result?.stats.map(({ op }) => op)).toEqual(['read', 'write'])
    for (const stats of result?.stats ?? []) {
      const { count, opsPerSecond } = summarize(stats, result?.seconds ?? 0)
      expect(count).toBe(printed[stats.op].total_ios)
      expect(opsPerSecond / printed[stats.op].iops).toBeCloseTo(1, 2)
    }
    expect(result?.reach?.reads === 'direct').toBe(options.includes('direct=1'))
  })

  it('with verify_backlog reads no faster than it writes', async () => {
    const job =
      '[a]\nsize=2m\nbs=16k\nrw=write:16k\nrate_iops=,200\nverify=crc32c\nverify_backlog=1\nverify_state_save=0\n'
    const [result] = await runWhole(startEngine(allowed().containment), job)
    const [read, write] = result?.stats.map((stats) => summarize(stats, result.seconds)) ?? []
    expect(read?.opsPerSecond).toBe(write?.opsPerSecond)
  })

  it('tells a block that fails its verify pass as a read with wrong data', async () => {
    const engine = startEngine(allowed().containment)
    // The second section overwrites the first block while the first one still writes.
    const writer = '[a]\nrw=write\nsize=400k\nrate_iops=,100\nverify=crc32c\nverify_state_save=0'
    const job = `[global]\nfilename=f\n${writer}\n[b]\nrw=write\nsize=4k\nstartdelay=300ms\n`
    await runPhase(engine, 'layout', job, {}, {})
    const { failures, stats } = await runPhase(engine, 'run', job, {}, {})

    expect(failures).toMatchObject([{ op: 'read', class: 'wrong_data', count: 1 }])
    expect(stats.filter((one) => one.job === 'a')).toMatchObject([
      { op: 'read', count: 0, errors: 1 },
      { op: 'write', count: 100, errors: 0 },
    ])
  })

  const hasFolderEngines = String(spawnSync('fio', ['--enghelp']).stdout).includes('dircreate')

  it.runIf(hasFolderEngines)('that creates folders counts them, and a cleanup deletes them', async () => {
    const { folder, containment } = allowed()
    const engine = startEngine(containment)
    const [result] = await runWhole(engine, `[a]\nioengine=dircreate\n${FILES}\n`)
    expect(result?.stats).toMatchObject([{ op: 'mkdir', count: 5, bytes: 0 }])
    expect(await runStage(engine, cleanup([]))).toMatchObject({ status: 'ok', objects: { deleted: 5 } })
    expect(readdirSync(folder)).toEqual([])
  })

  it('can be cancelled during its delay, and then knows nothing about pauses', async () => {
    const engine = startEngine(allowed().containment)
    const job = '[a]\nsize=16k\nstartdelay=1h\n'
    expect((await runPhase(engine, 'layout', job)).status).toBe('ok')
    const cancel = new AbortController()
    const result = await runPhase(engine, 'run', job, { signal: cancel.signal, onStarted: () => cancel.abort() })
    expect(result).toMatchObject({ code: 'CANCELLED', stats: [] })
    expect(result.pauses).toBeUndefined()
  })

  it('that ends during its ramp time has no figures, and says why', async () => {
    const [result] = await runWhole(startEngine(allowed().containment), '[a]\nsize=16k\nramp_time=1m\n')
    expect(result?.stats).toEqual([])
    expect(result?.diagnostics).toMatchObject([{ code: 'FIO_ENDED_IN_RAMP' }])
  })

  it('fails if the output of fio has no figures that are understood', async () => {
    const { containment } = allowed()
    const engine = startEngine(containment)
    const env = { PATH: pathWith(`"$FIO" "$@" | sed 's/"N"/"n"/'`) }
    const job = '[a]\nrw=read\nsize=1m\n'
    expect(await runPhase(engine, 'layout', job, {}, env)).toMatchObject({ reason: '' })
    const result = await runPhase(engine, 'run', job, {}, env)
    expect(result).toMatchObject({ status: 'failed', code: 'COMMAND_FAILED' })
    expect(result.reason).toContain('without results that Paceline can read')
  })

  const examples = path.resolve(import.meta.dirname ?? 'test/io/kinds/fio', '../../../../examples/fio')

  it.each(readdirSync(examples))('from examples/fio/%s runs', async (name) => {
    const text = readFileSync(path.join(examples, name), 'utf8')
    expect(text).toContain(`paceline run examples/fio/${name} `)
    const small = text.replace(/^(size|runtime|ramp_time|direct)=\S+/gm, (_, option: string) => SMALL[option] ?? '')
    const results = await runWhole(startEngine(allowed().containment), small, { QD: '4' })
    expect(results.every(({ stats }) => stats.length > 0)).toBe(true)
  })

  describe('is checked before any host starts:', () => {
    const check = async (
      job: string | readonly string[],
      containment = allowed().containment,
      env: FioWork['env'] = {},
      signal = new AbortController().signal,
    ): Promise<StageResult> => {
      const jobs = [job].flat().map((text) => ({ type: 'fio', phase: 'layout', job: text, env }) as const)
      const work = { type: 'validation', targets: [], bytesNeeded: 0, commands: [], jobs } as const
      const stage = await startEngine(containment).arm(work, context())
      return await stage.run({ startAt: now(), signal })
    }

    it.each(['--version', '--output-format=json'])('a stop ends a fio that hangs in %s', async (flag) => {
      const [file, stop] = [`${tempFolder()}/pid`, new AbortController()]
      const env = { PATH: pathWith(`[ "$1" = ${flag} ] || exec "$FIO" "$@"; echo $$ > ${file}; exec sleep 600`) }
      const checked = check('[a]\nrw=read\nsize=1m\n', undefined, env, stop.signal)
      await expect.poll(() => readFileSync(file, 'utf8'), { timeout: 60_000 }).toMatch(/\d\n/)

      stop.abort()
      expect((await checked).reason).toContain('cancelled')
      const pid = readFileSync(file, 'utf8').trim()
      await expect.poll(() => existsSync(`/proc/${pid}`), { timeout: 60_000 }).toBe(false)
    })

    it('a good job passes and names the version of fio', async () => {
      const result = await check('[a]\nrw=read\nsize=1m\n')
      expect(result.reason).toBe('')
      expect(result.fioVersion).toMatch(/^fio-\d/)
    })

    it.each([
      ['an unknown option', 'sise=1m', 'BAD_JOB', 'Bad option <sise=1m>'],
      ['a path that is not allowed', 'directory=/etc', 'NOT_ALLOWED', '--allow file:///etc'],
      ['a variable that is not set', 'bs=${SIZE}', 'BAD_JOB', '${SIZE} in the fio job is not set'],
      ['a folder in place of a file', 'filename=.', 'BAD_JOB', 'is a folder, so fio job a cannot use it'],
      ['a missing device', 'filename=/dev/paceline-none', 'NOT_REACHABLE', 'does not exist on this host'],
      ['a job that fills the disk', 'fill_device=1', 'NO_SPACE', 'keep_free=0'],
      ['too little space', 'size=4000t', 'NO_SPACE', 'free some space'],
      ['a contradiction', 'rate=1m\nrate_iops=100', 'BAD_JOB', 'rate and rate_iops are mutually exclusive'],
      ['a job that waits for nothing', 'wait_for=b', 'BAD_JOB', 'waitee job b unknown'],
    ])('%s is reported', async (_, option, code, reason) => {
      const containment = option.startsWith('filename=/dev')
        ? resolveContainment(['file:///dev/'], true)
        : allowed().containment
      const result = await check(`[a]\nrw=read\n${option}\n`, containment)
      expect(result).toMatchObject({ status: 'failed', code })
      expect(result.reason).toContain(reason)
      expect(existsSync('/dev/paceline-none')).toBe(false)
    })

    it.skipIf(!existsSync('/dev/shm'))('files in /dev/shm need space and are cleaned up, unlike devices', async () => {
      const folder = mkdtempSync('/dev/shm/paceline-')
      onCleanup(() => rmSync(folder, { recursive: true }))
      const containment = { ...allowing(folder), allowExec: true }
      expect(await check('[a]\nsize=4000t\n', containment)).toMatchObject({ code: 'NO_SPACE' })
      expect(await check('[a]\nsize=64k\n', containment)).toMatchObject({ reason: '' })
      const engine = startEngine(containment)
      await runWhole(engine, '[a]\nsize=64k\n')
      expect(await runStage(engine, cleanup([]))).toMatchObject({ objects: { deleted: 1 } })
    })

    it('a problem that several groups have is reported once', async () => {
      const { reason } = await check(['[a]\nsise=1m\n', '[b]\nsise=1m\n'])
      expect(reason.split('Bad option')).toHaveLength(2)
    })

    it('a version of fio without numbers of latencies is refused', async () => {
      const env = { PATH: pathWith('echo fio-3.17') }
      const result = await check('[a]\nsize=1m\n', allowed().containment, env)
      expect(result.reason).toBe('fio-3.17 on this host is too old: install fio 3.18 or later')
    })

    it('metadata engines have latencies, and the results name the storage', async () => {
      const { folder, containment } = allowed()
      const job = `[a]\ndirectory=${folder}\nioengine=filecreate\nfallocate=none\nnrfiles=20\nfilesize=4k\nopenfiles=1\n`
      const [result] = await runWhole(startEngine(containment), job)
      const { clat_ns } = JSON.parse(result?.fioJson ?? '').jobs[0].read
      expect(clat_ns.min).toBeGreaterThan(0)
      expect(result?.stats).toMatchObject([{ op: 'put', bytes: 0, count: 20, minNs: clat_ns.min, maxNs: clat_ns.max }])
      expect(result?.traffic).toBeUndefined()
      expect(result?.storage).toMatchObject([{ uri: `file://${folder}/`, fileSystem: expect.stringMatching(/\w/) }])
    })

    it('a job that writes for a time needs no space for a size that it never reaches', async () => {
      const job = '[a]\nrw=write\nsize=4000t\nfallocate=none\nruntime=1\ntime_based\n'
      expect(await check(`${job}rate=10m\n`)).toMatchObject({ reason: '', warnings: [] })
      expect(await check(job)).toMatchObject({ reason: '', diagnostics: [{ code: 'FIO_SPACE_UNCHECKED' }] })
      expect(await check(`${job}rate=2000t\n`)).toMatchObject({ code: 'NO_SPACE' })
    })

    it('files that sections share need their space once', async () => {
      const { folder, containment } = allowed()
      const { bavail, bsize } = statfsSync(folder)
      const size = `size=${Math.floor(bavail * bsize * 0.6)}`
      expect(await check(`[global]\nfilename=x\n${size}\n[a]\n[b]\n`, containment)).toMatchObject({ reason: '' })
      expect(await check(`[global]\n${size}\n[a]\n[b]\n`, containment)).toMatchObject({ code: 'NO_SPACE' })
    })

    it.skipIf(!isRoot)('files on several disks need the space of their own disk', async () => {
      const [one, two] = [mountSmall(32e6), mountSmall(32e6)]
      const containment = { ...allowing(one, two), allowExec: true }
      expect(await check(`[a]\nfilename=${one}/x:${two}/x\nsize=40m\n`, containment)).toMatchObject({ reason: '' })
      const jobs = `[a]\ndirectory=${one}:${two}\nsize=20m\n`
      expect(await check(`${jobs}numjobs=2\n`, containment)).toMatchObject({ reason: '' })
      expect(await check(`${jobs}numjobs=3\n`, containment)).toMatchObject({ code: 'NO_SPACE' })
    })

    it('a node that may not run commands refuses the job', async () => {
      const result = await check('[a]\nrw=read\nsize=1m\n', allowing(tempFolder()))
      expect(result).toMatchObject({ status: 'failed', code: 'NOT_ALLOWED' })
      expect(result.reason).toContain('--allow-exec')
    })
  })
})

/** The fio processes that this process started. */
function fioProcesses(): string[] {
  const children = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').trim().split(' ')
  return children.filter((pid) => pid !== '' && readFileSync(`/proc/${pid}/comm`, 'utf8').trim() === 'fio')
}

it.skipIf(!hasFio)('a time_based job that has missed its start runs for the time that is left', async () => {
  const folder = tempFolder()
  const engine = startEngine({ ...allowing(folder), allowExec: true })
  const job = `[late]\ndirectory=${folder}\nrw=randread\nsize=1m\nrate_iops=50\ntime_based\nruntime=600\n`
  await runPhase(engine, 'layout', job)
  const result = await runPhase(engine, 'run', job, { startAt: now() - 596_000, hasMissedStart: true })

  expect(result.status).toBe('ok')
  expect(result.lateByMs).toBeGreaterThan(596_000)
  expect(result.seconds).toBeGreaterThan(0)
  expect(result.seconds).toBeLessThan(5)
})

describe.skipIf(!hasFio)('the requests for reports', () => {
  const engineIn = (folder: string): Engine => startEngine({ ...allowing(folder), allowExec: true })

  it('send no signal, which would end a script around fio, or a fio that is already ending', async () => {
    const job = '[a]\nsize=1m\nrate_iops=50\nruntime=3\ntime_based'
    const [result] = await runWhole(engineIn(tempFolder()), job, { PATH: pathWith('"$FIO" "$@" && sleep 1') })

    expect(result?.perf.filter(({ ops }) => ops > 0).length).toBeGreaterThan(1)
  })

  it("leave the user's TMPDIR to the job and its exec_postrun", async () => {
    const folder = tempFolder()
    const job = `[a]\nsize=4k\nfilename=\${TMPDIR}/data\nexec_postrun=sh -c 'touch $TMPDIR/after'`
    await runWhole(engineIn(folder), job, { TMPDIR: folder })

    expect(readdirSync(folder)).toEqual(expect.arrayContaining(['data', 'after']))
  })
})
