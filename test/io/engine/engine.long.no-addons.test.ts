import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { now } from '../../../src/io/mod.ts'
import { QUIET_AFTER_START_MS } from '../../../src/work/limits.ts'
import { mergeStats } from '../../../src/work/results/stats.ts'
import type { Engine, StageProgress, StageResult } from '../../../src/work/types.ts'
import {
  agentOf,
  allowing,
  cleanup,
  context,
  countOf,
  dataIn,
  execute,
  isData,
  objectSet,
  onFiles,
  op,
  operations,
  prepare,
  runStage,
  startEngine,
  tempFolder,
  tree,
  validation,
} from '../helpers.ts'

/** Runs one stage on several agents, one after another, each with its own engine. */
async function onAll(
  folder: string,
  agents: readonly string[],
  run: (engine: Engine, index: number) => Promise<StageResult>,
): Promise<StageResult[]> {
  const results: StageResult[] = []
  for (const index of agents.keys()) results.push(await run(startEngine(allowing(folder)), index))
  return results
}

function filesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(folder, path.join(entry.parentPath, entry.name)))
    .filter(isData)
    .sort()
}

describe('a plan on files', () => {
  it('goes from validation to cleanup and leaves nothing behind', async () => {
    const { folder, base, engine } = onFiles()
    const set = objectSet(base, { size: { kind: 'uniform', min: 1, max: 20_000 } })
    expect(await runStage(engine, validation(base, true, 1000))).toMatchObject({ status: 'ok', reason: '' })

    const made = await runStage(engine, prepare([set]), context({ sequence: 2 }))
    expect(made).toMatchObject({ status: 'ok', objects: { created: 100, existed: 0 } })
    expect(countOf(made, 'put')).toMatchObject({ count: 100, errors: 0 })
    expect(filesBelow(`${folder}/data`)).toHaveLength(100)

    const ops = [
      op('get', `${base}*`, { weight: 3 }),
      op('put', base),
      op('stat', `${base}prepared-*.dat`),
      op('list', base),
    ]
    const work = execute(ops, { prepared: [set], verify: true, warmupMs: 50 })
    const ran = await runStage(engine, work, context({ sequence: 3 }))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
    for (const name of ['get', 'put', 'stat', 'list'] as const) expect(countOf(ran, name).count).toBeGreaterThan(0)
    expect(ran.warmup.ops).toBeGreaterThan(0)
    expect(ran.seconds).toBeGreaterThan(0)
    const done = ran.stats.reduce((sum, { count }) => sum + count, ran.warmup.ops)
    expect(ran.perf.reduce((sum, { ops: count }) => sum + count, 0)).toBe(done)
    expect(ran.perf.reduce((sum, { get, put, meta }) => sum + get.ops + put.ops + meta.ops, 0)).toBe(done)
    expect(ran.perf[0]?.warm).toBe(true)

    const cleaned = await runStage(engine, cleanup([set], { putUris: [base] }), context({ sequence: 4 }))
    expect(cleaned.status).toBe('ok')
    expect(cleaned.objects.deleted).toBeGreaterThan(100)
    await engine.close()
    expect(readdirSync(`${folder}/data`)).toEqual([])
  })

  it('measures each op in its size bucket, bytes included', async () => {
    const { base, engine } = onFiles()
    const set = objectSet(base, { count: 10, size: { kind: 'fixed', bytes: 70_000 } })
    await runStage(engine, prepare([set]))
    const ran = await runStage(engine, execute([op('get', `${base}*`)], { prepared: [set] }), context({ sequence: 2 }))
    expect(ran.stats.map(({ op: name, bucket }) => `${name} ${bucket}`)).toEqual(['get 64KiB-512KiB'])
    const [gets] = ran.stats
    expect(gets?.bytes).toBe((gets?.count ?? 0) * 70_000)
    expect(gets?.totalNs).toBeGreaterThan(0)
  })

  it('keeps existing objects, and replaces them if the plan wants it', async () => {
    const { folder, base, engine } = onFiles()
    const set = objectSet(base, { count: 20 })
    await runStage(engine, prepare([set]))
    const file = `${folder}/data/prepared-00000003.dat`
    writeFileSync(file, 'short')
    // Without the C module, a file of zeros would count as only reserved.
    writeFileSync(`${folder}/data/prepared-00000004.dat`, Buffer.alloc(4096, 1))
    const again = await runStage(engine, prepare([set]))
    expect(again.objects).toMatchObject({ created: 1, existed: 19 })
    expect(statSync(file).size).toBe(4096)
    const skipped = await runStage(engine, prepare([set], { skipVerification: true }))
    expect(skipped.objects).toMatchObject({ created: 0, existed: 20 })
    expect(skipped.warnings.join()).toContain('skip_verification')
    const forced = await runStage(engine, prepare([set], { forceOverwrite: true, strategy: 'parallel' }))
    expect(forced.objects).toMatchObject({ created: 20, existed: 0 })
    const verified = execute([op('get', `${base}*`)], { prepared: [set], verify: true })
    expect(countOf(await runStage(engine, verified), 'get').errors).toBe(0)
  })

  it('reads and overwrites a tree', async () => {
    const { folder, base, engine } = onFiles()
    const spec = tree(base)
    expect((await runStage(engine, prepare([], { trees: [spec] }))).objects.created).toBe(12)
    expect(existsSync(`${folder}/data/d1_w2.dir/d2_w1.dir/file_00000006.dat`)).toBe(true)
    const ops = [
      op('get', base),
      op('put', base, { size: { kind: 'fixed', bytes: 2000 } }),
      op('stat', `${base}d*_w*.dir/**/*`),
    ]
    const ran = await runStage(engine, execute(ops, { trees: [spec] }), context({ sequence: 2 }))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
    expect(filesBelow(folder)).toHaveLength(12)
    // Sizes now differ from the plan. Later stages must not report the objects as truncated.
    const later = await runStage(engine, execute([op('get', base)], { trees: [spec] }), context({ sequence: 3 }))
    expect(later.errorSamples).toEqual([])
    await runStage(engine, cleanup([], { trees: [spec] }), context({ sequence: 4 }))
    await engine.close()
    expect(readdirSync(`${folder}/data`)).toEqual([])
  })

  it('reads ranges at many offsets', async () => {
    const { base, engine } = onFiles()
    const set = objectSet(base, { count: 3, size: { kind: 'fixed', bytes: 100_000 } })
    await runStage(engine, prepare([set]))
    for (const rangeBytes of [4096, 10_000, 99_999, 1_000_000]) {
      const work = execute([op('get', `${base}*`, { rangeBytes })], { prepared: [set], verify: true, durationMs: 100 })
      const ran = await runStage(engine, work, context({ sequence: 2 }))
      expect(ran.errorSamples).toEqual([])
      const { count, bytes } = countOf(ran, 'get')
      expect(bytes).toBe(count * Math.min(rangeBytes, 100_000))
    }
  })

  it('lists objects that no prepare stage created', async () => {
    const { folder, base, engine } = onFiles()
    mkdirSync(`${folder}/data/sub`, { recursive: true })
    for (const name of ['a.txt', 'b.txt', 'sub/c.txt', 'd.log']) writeFileSync(`${folder}/data/${name}`, name)
    const ran = await runStage(engine, execute([op('get', `${base}**/*.txt`)]))
    expect(ran.status).toBe('ok')
    const { count, bytes, errors } = countOf(ran, 'get')
    expect(errors).toBe(0)
    expect(bytes / count).toBeGreaterThan(5)
    const one = await runStage(engine, execute([op('get', `${base}sub/c.txt`)]))
    expect(countOf(one, 'get').bytes).toBe(countOf(one, 'get').count * 9)
  })

  it('fails clearly when a pattern matches nothing', async () => {
    const { base, engine } = onFiles()
    const ran = await runStage(engine, execute([op('get', `${base}nothing-*.dat`)]))
    expect(ran).toMatchObject({ status: 'failed', code: 'NO_OBJECTS' })
    expect(ran.reason).toContain(`${base}nothing-*.dat`)
  })
})

describe('deletes', () => {
  it('do not delete objects that gets need, and end when everything is deleted', async () => {
    const { base, engine } = onFiles()
    const set = objectSet(base, { count: 200 })
    await runStage(engine, prepare([set]))
    const ops = [op('get', `${base}*`), op('delete', `${base}*`)]
    const ran = await runStage(engine, execute(ops, { prepared: [set] }), context({ sequence: 2 }))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [], objects: { deleted: 100, missing: 0 } })
    expect(ran.warnings.join()).toContain('delete ran out of objects')
    // The next stage knows which objects are deleted.
    const rest = await runStage(
      engine,
      execute([op('delete', `${base}*`)], { prepared: [set] }),
      context({ sequence: 3 }),
    )
    expect(rest.objects.deleted + rest.objects.missing).toBeGreaterThan(0)
  })

  it('delete objects that puts of the same stage created', async () => {
    const { folder, base, engine } = onFiles()
    mkdirSync(`${folder}/data`)
    const ops = [op('put', base, { weight: 2 }), op('delete', `${base}*`)]
    const ran = await runStage(engine, execute(ops))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
    expect(countOf(ran, 'delete').count).toBeGreaterThan(0)
    expect(filesBelow(folder)).toHaveLength(countOf(ran, 'put').count - countOf(ran, 'delete').count)
  })
})

describe('several agents', () => {
  const agents = ['a', 'b', 'c']

  it('create each object once, and each agent can read all of them', async () => {
    const folder = tempFolder()
    const base = `file://${folder}/data/`
    const set = objectSet(base, { count: 50, size: { kind: 'uniform', min: 5000, max: 9000 } })
    const made = await onAll(folder, agents, (engine, i) => runStage(engine, prepare([set]), agentOf(agents, i)))
    expect(made.map(({ objects }) => objects.created)).toEqual([17, 17, 16])
    expect(mergeStats(made.map(({ stats }) => stats)).reduce((sum, { count }) => sum + count, 0)).toBe(50)
    const work = execute([op('get', `${base}prepared-*`)], { prepared: [set], verify: true })
    const ran = await onAll(folder, agents, (engine, i) => runStage(engine, work, agentOf(agents, i, { sequence: 2 })))
    for (const { errorSamples, status } of ran)
      expect({ errorSamples, status }).toEqual({ errorSamples: [], status: 'ok' })
  })

  it('let the first agent create everything as coordinator, and have separate sets when isolated', async () => {
    const folder = tempFolder()
    const base = `file://${folder}/data/`
    const set = objectSet(base, { count: 10 })
    const coordinated = await onAll(folder, agents, (engine, i) =>
      runStage(engine, prepare([set], { sharing: 'coordinator' }), agentOf(agents, i)),
    )
    expect(coordinated.map(({ objects }) => objects.created)).toEqual([10, 0, 0])
    const own = objectSet(`file://${folder}/own/`, { count: 10 })
    const isolated = await onAll(folder, agents, (engine, i) =>
      runStage(engine, prepare([own], { sharing: 'isolated' }), agentOf(agents, i)),
    )
    expect(isolated.map(({ objects }) => objects.created)).toEqual([10, 10, 10])
    expect(dataIn(`${folder}/own`)).toEqual(agents)
    const work = execute([op('get', `file://${folder}/own/*.dat`)], { prepared: [own], sharing: 'isolated' })
    const [read] = await onAll(folder, ['b'], (engine) => runStage(engine, work, agentOf(agents, 1)))
    expect(read).toMatchObject({ status: 'ok', errorSamples: [] })
    await onAll(folder, agents, (engine, i) =>
      runStage(engine, cleanup([own], { sharing: 'isolated' }), agentOf(agents, i)),
    )
    expect(dataIn(`${folder}/own`)).toEqual([])
  })

  it('do not use objects of an agent that was lost before it had created them', async () => {
    const { folder, base, engine } = onFiles()
    const set = objectSet(base, { count: 50 })
    const left = agents.slice(0, 2)
    await onAll(folder, left, (other, i) => runStage(other, prepare([set]), agentOf(agents, i)))
    await runStage(engine, prepare([set]), agentOf(agents, 0))
    for (const sequence of [2, 3]) {
      const work = execute([op('get', `${base}*`), op('stat', `${base}*`)], { prepared: [set] })
      // Armed in advance, before it is known which agents remain.
      await engine.arm(work, agentOf(agents, 0, { sequence }))
      const ran = await runStage(engine, work, agentOf(left, 0, { sequence }))
      expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
      expect(ran.warnings.join()).toContain('c did not finish its share')
    }
    // The agent that is lost later has created its objects.
    const later = execute([op('get', `${base}*`)], { prepared: [set] })
    const alone = await runStage(engine, later, agentOf(['a'], 0, { sequence: 4 }))
    expect(alone.warnings.join()).not.toContain('b did not')
    // The remaining agent creates all objects.
    await runStage(engine, prepare([set]), agentOf(['a'], 0, { sequence: 5 }))
    expect((await runStage(engine, later, agentOf(['a'], 0, { sequence: 6 }))).warnings).toEqual([])
  })

  it('do not use objects of an agent that continues although it was late or its prepare failed', async () => {
    const { folder, base, engine } = onFiles()
    const set = objectSet(base, { count: 50 })
    await runStage(engine, prepare([set]), agentOf(agents, 0))
    await onAll(folder, ['b'], (other) => runStage(other, prepare([set]), agentOf(agents, 1)))
    expect(dataIn(`${folder}/data`)).toHaveLength(34)
    const work = operations([op('get', `${base}*`), op('delete', `${base}*`)], 20, { prepared: [set] })
    const after = agentOf(agents, 0, { sequence: 2, unfinished: ['c'] })
    const ran = await runStage(engine, work, after)
    expect(countOf(ran, 'get').count + countOf(ran, 'delete').count).toBe(20)
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
    expect(ran.warnings).toContain('c did not finish its share of the prepared objects, so some may be missing')
  })

  it('do not fail a strict cleanup because of objects that lost or failed agents had not created', async () => {
    const { folder, base, engine } = onFiles()
    const set = objectSet(base, { count: 50 })
    const clean = async (members: readonly string[], unfinished: readonly string[]) => {
      // 17 of 50 objects. One of them disappears.
      await runStage(engine, prepare([set]), agentOf(agents, 0))
      rmSync(`${folder}/data/${dataIn(`${folder}/data`)[0]}`)
      const after = agentOf(members, 0, { sequence: 2, unfinished })
      return await runStage(engine, cleanup([set], { mode: 'strict' }), after)
    }
    expect(await clean(agents, ['a'])).toMatchObject({ status: 'ok', objects: { deleted: 16, missing: 1 } })
    const failed = { status: 'failed', code: 'CLEANUP_INCOMPLETE' }
    expect(await clean(agents, [])).toMatchObject({ ...failed, objects: { deleted: 16, missing: 1 } })
    const left = await clean(['a'], [])
    expect(left).toMatchObject({ ...failed, objects: { deleted: 16, missing: 34 } })
    expect(countOf(left, 'delete').errors).toBe(1)
  })

  it('clean up the isolated objects of a lost agent', async () => {
    const folder = tempFolder()
    const own = objectSet(`file://${folder}/own/`, { count: 10 })
    const there = agents.slice(1)
    for (const agent of there) {
      const context = agentOf(agents, agents.indexOf(agent))
      await runStage(startEngine(allowing(folder)), prepare([own], { sharing: 'isolated' }), context)
    }
    // One of the lost agents had created nothing.
    const context = agentOf(['b'], 0, { heirOf: ['a', 'c'] })
    const work = cleanup([own], { sharing: 'isolated', mode: 'strict' })
    const cleaned = await runStage(startEngine(allowing(folder)), work, context)
    expect(cleaned).toMatchObject({ status: 'ok', objects: { deleted: 20, missing: 10 } })
    expect(dataIn(`${folder}/own`)).toEqual([])
  })

  it('clean up after a lost agent, but not after other agents', async () => {
    const folder = tempFolder()
    const base = `file://${folder}/data/`
    mkdirSync(`${folder}/data`)
    const strangers = ['obj_0123456789abcdef_00000000_1_0_0', 'keep.me', 'prepared-00000099.dat']
    for (const name of strangers) writeFileSync(`${folder}/data/${name}`, 'not ours')
    const puts = execute([op('put', base)], { type: 'hybrid', durationMs: null, opsMax: 200 })
    await onAll(folder, agents, (engine, i) => runStage(engine, puts, agentOf(agents, i)))
    const left = agents.slice(0, 2)
    const results = await onAll(folder, left, (engine, i) =>
      runStage(engine, cleanup([objectSet(base, { count: 10 })], { putUris: [base] }), agentOf(left, i)),
    )
    for (const { objects, status } of results) {
      expect(status).toBe('ok')
      expect(objects.deleted).toBeGreaterThan(0)
    }
    expect(filesBelow(folder).map((name) => path.basename(name))).toEqual(strangers.sort())
    expect(readFileSync(`${folder}/data/keep.me`, 'utf8')).toBe('not ours')
  })
})

describe('time', () => {
  it('starts at the agreed time and reports when it did', async () => {
    const engine = startEngine(allowing(tempFolder()))
    const work = execute([op('put', 'null://x/')], { durationMs: 50 })
    const lags: number[] = []
    for (let i = 0; i < 10; i++) {
      const stage = await engine.arm(work, context())
      const startAt = now() + 20
      let started = 0
      const result = await stage.run({
        startAt,
        signal: new AbortController().signal,
        onStarted: (at) => {
          started = at
        },
      })
      expect(result.startedAt).toBeGreaterThanOrEqual(startAt)
      lags.push(started - startAt)
    }
    lags.sort((a, b) => a - b)
    expect(lags[0]).toBeGreaterThanOrEqual(0)
    // The best of several runs, because this machine may be busy.
    expect(lags[0]).toBeLessThan(2)
  })

  it('reports the start a little later, so that other agents can start at the same time', async () => {
    const engine = startEngine(allowing(tempFolder()))
    const told: { readonly at: number; readonly startAt: number; readonly startedAt: number }[] = []
    for (const durationMs of [5, 200]) {
      const stage = await engine.arm(execute([op('put', 'null://x/')], { durationMs }), context())
      const startAt = now() + 20
      const result = await stage.run({
        startAt,
        signal: new AbortController().signal,
        onStarted: (startedAt) => told.push({ at: now(), startAt, startedAt }),
      })
      expect(told.at(-1)).toMatchObject({ startAt, startedAt: result.startedAt })
    }
    expect(told).toHaveLength(2)
    // Timers count from the start of the event loop's turn that sets them, which may be long on a busy machine.
    expect((told[1]?.at ?? 0) - (told[1]?.startAt ?? 0)).toBeGreaterThan(QUIET_AFTER_START_MS / 2)
  })

  it('does not report a start if a stage is cancelled before it', async () => {
    const engine = startEngine(allowing(tempFolder()))
    const stage = await engine.arm(execute([op('put', 'null://x/')], { durationMs: 50 }), context())
    const cancel = new AbortController()
    const starts: number[] = []
    const running = stage.run({ startAt: now() + 60_000, signal: cancel.signal, onStarted: (at) => starts.push(at) })
    cancel.abort()
    expect(await running).toMatchObject({ status: 'failed', code: 'CANCELLED' })
    expect(starts).toEqual([])
  })

  it('reports the actual start of a stage without lanes, even if it was late', async () => {
    const folder = tempFolder()
    const engine = startEngine(allowing(folder))
    const stage = await engine.arm(validation(`file://${folder}/`, true, 1000), context())
    const startAt = now() + 20
    const lateMs = 30
    const running = stage.run({
      startAt,
      signal: new AbortController().signal,
    })
    while (now() < startAt + lateMs);
    expect((await running).startedAt).toBeGreaterThanOrEqual(startAt + lateMs)
  })

  it('reports progress while it works', async () => {
    const engine = startEngine(allowing(tempFolder()))
    const seen: StageProgress[] = []
    await runStage(engine, execute([op('put', 'null://x/')], { durationMs: 700 }), context(), {
      onProgress: (progress) => seen.push(progress),
    })
    expect(seen.length).toBeGreaterThanOrEqual(2)
    const last = seen.at(-1)
    expect(last?.done).toBeGreaterThan(0.5)
    expect(last?.opsPerSecond).toBeGreaterThan(1000)
    expect(last?.p99Ns).toBeGreaterThan(0)
  })

  it('reports at the pace that is asked for, with rates that cover all the time since the last report', async () => {
    const engine = startEngine(allowing(tempFolder()))
    const cancel = new AbortController()
    const seen: StageProgress[] = []
    await runStage(engine, execute([op('put', 'null://x/')], { durationMs: 3_600_000 }), context(), {
      signal: cancel.signal,
      progressIntervalMs: 600,
      onProgress: (progress) => seen.push(progress) === 3 && cancel.abort(),
    })
    // After the first, reports come at multiples of the pace, so each of these intervals has at most one.
    const intervals = seen.map(({ seconds }) => Math.floor((seconds + 0.02) / 0.6))
    expect(new Set(intervals).size).toBe(seen.length)
    const lengths = seen.map(({ seconds }, at) => seconds - (seen[at - 1]?.seconds ?? 0))
    const ops = seen.reduce((sum, { opsPerSecond }, at) => sum + opsPerSecond * (lengths[at] ?? 0), 0)
    expect(ops).toBeCloseTo(seen.at(-1)?.ops ?? 0, 1)
  })

  it('ends before its time when cancelled, with what was measured', async () => {
    const { base, engine } = onFiles()
    const cancel = new AbortController()
    const durationMs = 3_600_000
    const running = runStage(engine, execute([op('put', base)], { durationMs }), context(), {
      signal: cancel.signal,
      onProgress: ({ ops }) => ops > 0 && cancel.abort(new Error('the leader said so')),
    })
    const result = await running
    expect(result).toMatchObject({ status: 'failed', code: 'CANCELLED' })
    expect(result.reason).toContain('the leader said so')
    expect(countOf(result, 'put').count).toBeGreaterThan(0)
    // The lanes are free again.
    expect((await runStage(engine, execute([op('put', base)]))).status).toBe('ok')
  })

  it('can be cancelled before it starts, and armed again for other members', async () => {
    const { engine } = onFiles()
    const work = execute([op('put', 'null://x/')])
    const first = await engine.arm(work, context())
    const signal = AbortSignal.abort()
    expect(await first.run({ startAt: now() + 60_000, signal })).toMatchObject({ status: 'failed', code: 'CANCELLED' })
    const second = await engine.arm(work, context())
    const third = await engine.arm(work, context({ agents: ['agent-1', 'agent-2'] }))
    const live = new AbortController().signal
    expect((await second.run({ startAt: now(), signal: live })).code).toBe('BAD_WORK')
    expect((await third.run({ startAt: now(), signal: live })).status).toBe('ok')
  })

  it('can be armed for other members while it is still being armed', async () => {
    const { engine } = onFiles()
    const work = execute([op('put', 'null://x/')])
    const asked = [context(), context({ agents: ['agent-1', 'agent-2'] }), context()]
    const stages = await Promise.all(asked.map((one) => engine.arm(work, one)))
    const ends = []
    for (const stage of stages) ends.push(await stage.run({ startAt: now(), signal: new AbortController().signal }))
    expect(ends.map(({ status, code }) => code || status)).toEqual(['BAD_WORK', 'BAD_WORK', 'ok'])
  })

  it('ends a hybrid stage after the number of operations in the plan', async () => {
    const { engine } = onFiles()
    const work = execute([op('put', 'null://x/')], { type: 'hybrid', durationMs: null, opsMax: 5000, concurrency: 3 })
    const result = await runStage(engine, work)
    expect(result.status).toBe('ok')
    expect(countOf(result, 'put').count).toBe(5000)
  })

  it('keeps a rate, and counts latency from the intended start', async () => {
    const { engine } = onFiles()
    for (const arrivals of ['fixed', 'uniform', 'exponential'] as const) {
      const work = execute([op('put', 'null://x/')], { durationMs: 500, rate: { opsPerSecond: 1000, arrivals } })
      const result = await runStage(engine, work)
      const { count } = countOf(result, 'put')
      expect(count).toBeGreaterThan(arrivals === 'fixed' ? 470 : 400)
      expect(count).toBeLessThan(arrivals === 'fixed' ? 530 : 600)
    }
    // With random gaps, short stages have more or fewer operations than the rate says. That is no warning.
    for (const seed of [1, 2, 3, 4]) {
      const few = execute([op('put', 'null://x/')], {
        durationMs: 600,
        concurrency: 1,
        rate: { opsPerSecond: 20, arrivals: 'exponential' },
      })
      expect((await runStage(engine, few, context({ seed }))).warnings).toEqual([])
    }
    const impossible = execute([op('put', 'null://x/', { size: { kind: 'fixed', bytes: 64 << 20 } })], {
      durationMs: 600,
      concurrency: 1,
      rate: { opsPerSecond: 1_000_000, arrivals: 'fixed' },
    })
    const late = await runStage(engine, impossible)
    expect(late.warnings.join()).toContain('ops/s were reached')
    // Operations waited for most of the stage: closed-loop latencies would hide that.
    const [puts] = late.stats
    expect((puts?.totalNs ?? 0) / (puts?.count ?? 1)).toBeGreaterThan(100e6)
  })

  it('limits the lanes of an op', async () => {
    const { engine } = onFiles()
    const ops = [op('put', 'null://x/', { concurrency: 1 }), op('stat', 'null://x/', { concurrency: 1 })]
    const result = await runStage(engine, execute(ops))
    expect(countOf(result, 'put').count).toBeGreaterThan(0)
    expect(countOf(result, 'stat').count).toBeGreaterThan(0)
  })
})
