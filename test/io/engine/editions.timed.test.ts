/** What each kind of stage publishes while it runs. Counts are compared with the log of the reference bucket. */

import { readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, it, vi } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../../bench/calibration/storage/bucket.ts'
import { Service } from '../../../bench/calibration/storage/service.ts'
import type { Behavior } from '../../../bench/calibration/storage/timetable.ts'
import { integrityOf } from '../../../src/criteria/kinds/integrity/findings.ts'
import { now, resolveContainment, withCommands } from '../../../src/io/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { EDITION_MS } from '../../../src/work/limits.ts'
import { type Edition, withSamples } from '../../../src/work/results/editions.ts'
import { decodeHistogram, totalOf } from '../../../src/work/results/histogram.ts'
import { decodeResult, encodeResult } from '../../../src/work/results/result-codec.ts'
import type { Row } from '../../../src/work/results/rows.ts'
import { summarize } from '../../../src/work/results/stats.ts'
import type { TimedCommand } from '../../../src/work/timed-command.ts'
import type { StageContext, StageResult } from '../../../src/work/types.ts'
import { context, countOf, onCleanup, tempFolder } from '../helpers.ts'
import { hasFio } from '../kinds/fio/fio-program.ts'
import { createTestEngine } from '../test-plan.ts'

const GETS = 'type: execute, duration: 60s, concurrency: 4, workload: [{ op: get, path: "data/*", weight: 1 }]'
const OBJECTS = { count: 10, bytes: 4096 }
const PREPARE = 'verify: true\nprepare: { ensure_objects: [{ base_uri: data/, count: 20, size_spec: 4096 }] }'

interface Settings {
  readonly context?: Partial<StageContext>
  readonly commands?: readonly TimedCommand[]
}

/** `next` runs the next iteration to its end. `until` stops it at the first edition that is wanted, and returns that as a receiver has it. */
function planOn(target: string, stages: readonly string[], more = '', endpoint: string | null = null) {
  const list = stages.map((keys, at) => `{ name: s${at}, ${keys} }`)
  const iterations = parsePlan(`target: ${target}\n${more}\nstages: [${list}]`).stages
  const containment = resolveContainment([target, `file://${realpathSync(tmpdir())}`], true)
  const engine = createTestEngine(containment, { endpoint })
  onCleanup(() => engine.close())
  let sequence = 0

  async function run(isWanted: (result: StageResult) => unknown, settings: Settings = {}) {
    const work = iterations[sequence++]?.workFor('agent-1', ['agent-1'])
    if (work === undefined) throw new Error('The plan has no more stages')
    const place = { context: context({ sequence, ...settings.context }), containment }
    const armed = await engine.arm(work, place.context)
    const run = settings.commands === undefined ? armed.run : withCommands(armed.run, settings.commands, place)

    const stop = new AbortController()
    const editions: Edition[] = []
    const onEdition = (edition: Edition): void => {
      editions.push(edition)
      if (isWanted(edition.result)) stop.abort()
    }
    const final = await run({ startAt: now(), signal: stop.signal, onEdition })
    const told: Row[] = editions.flatMap(({ samples }) => samples)
    return { final, editions: editions.map(({ result }) => withSamples(decodeResult(encodeResult(result)), told)) }
  }

  async function until(isWanted: (result: StageResult) => unknown, settings?: Settings): Promise<StageResult> {
    const { final, editions } = await run(isWanted, settings)
    expect(final.code, final.reason).toBe('CANCELLED')
    expect(final.soFar).toBeUndefined()
    return editions.at(-1) as StageResult
  }
  return { next: () => run(() => false), until }
}

async function onBucket(behavior: Behavior, stages: readonly string[], more = '') {
  for (const [name, value] of Object.entries(BUCKET_ENVIRONMENT)) vi.stubEnv(name, value)
  onCleanup(() => vi.unstubAllEnvs())
  const service = new Service(behavior)
  const { endpoint, close } = await startBucket(service)
  onCleanup(close)

  /** Each lane may have an answer on its way. */
  const expectLogged = ({ stats, warmup, soFar, measuring }: StageResult): void => {
    const logged = service.log.filter(({ endedAt }) => endedAt <= (soFar?.at ?? Number.POSITIVE_INFINITY)).length
    const counted = stats.reduce((sum, { count, errors }) => sum + count + errors, warmup.ops)
    expect(counted).toBeGreaterThan(0)
    expect(logged - counted).toBeGreaterThanOrEqual(0)
    expect(logged - counted).toBeLessThanOrEqual(soFar === undefined ? 0 : measuring.lanes)
  }
  return { service, expectLogged, ...planOn('s3://bucket/', stages, more, endpoint) }
}

const after = (seconds: number) => (result: StageResult) => result.seconds > seconds

it('a workload has what the server has logged, with the facts of its threads', async () => {
  const { until, expectLogged } = await onBucket({ ms: 20, failEvery: 5, failStatus: 403, objects: OBJECTS }, [GETS])
  const edition = await until(after(2.5))

  expectLogged(edition)
  const { count, errors } = countOf(edition, 'get')
  expect(edition).toMatchObject({ status: 'ok', reach: { on: 'objects' }, room: {}, network: { interface: 'lo' } })
  expect(edition.failures[0]?.count).toBeGreaterThan(errors / 2)
  expect(totalOf(decodeHistogram(edition.firstByte?.[0]?.histogram ?? ''))).toBeGreaterThan(count / 2)
  expect(edition.perf.at(-1)?.second).toBeGreaterThan(1.9)
})

it('a hang is open and waiting in an edition, and counts once when it has ended', async () => {
  const behavior = { ms: 20, pauses: [{ atMs: 1500, ms: 3500 }], objects: OBJECTS }
  const { next, expectLogged } = await onBucket(behavior, [GETS.replace('60s', '7s')])
  const { final, editions } = await next()

  const hanging = editions.find(({ soFar }) => (soFar?.waitingMs ?? 0) > 2000)
  expect(hanging).toMatchObject({
    pauses: [{ isOpen: true }],
    stats: [{ unanswered: 4 }],
    soFar: { inFlight: [{ op: 'get', count: 4 }] },
  })
  expect(hanging?.stats.map((one) => summarize(one, 1).maxUs)[0]).toBeGreaterThan(1_900_000)
  expect(hanging?.diagnostics?.map(({ code }) => code) ?? []).not.toContain('LANES_IDLE')
  expectLogged(final)
  expect(final.stats[0]?.unanswered).toBeUndefined()
  expect(final.pauses?.map(({ isOpen }) => isOpen)).toEqual([undefined])
})

it.each(['objects', 'files'])(
  'at a fixed rate, an operation in flight on %s counts from when it was due',
  async (on) => {
    const load =
      'type: execute, duration: 60s, concurrency: 1, io_rate: { iops: 500000 }, workload: [{ op: get, path: "data/*" }]'
    const { next, until } =
      on === 'objects'
        ? await onBucket({ ms: 20, objects: OBJECTS }, [load])
        : planOn(`file://${tempFolder()}/`, ['type: prepare', load], PREPARE.replace('4096', '1MiB'))
    if (on === 'files') await next()
    const edition = await until(({ seconds, soFar }) => seconds > 0.8 && soFar?.inFlight?.length)

    expect(edition.soFar?.inFlight?.[0]?.oldestMs).toBeGreaterThan(500)
  },
)

it('a warm-up has editions without measured work', async () => {
  const { until, expectLogged } = await onBucket({ ms: 20, objects: OBJECTS }, [GETS], 'warmup_period: 30s')
  const edition = await until(({ perf }) => perf.length > 0)

  expectLogged(edition)
  expect(edition).toMatchObject({ seconds: 0, stats: [], perf: [{ warm: true }] })
})

it('a process that came late has its editions on the clock of the stage', async () => {
  const { until } = await onBucket({ ms: 20, objects: OBJECTS }, [GETS])
  const edition = await until(after(1.5), { context: { lateByMs: 10_000 } })

  expect(edition.lateByMs).toBe(10_000)
  expect(edition.perf[0]).toMatchObject({ second: 10, ops: 0 })
  expect(edition.perf[1]?.ops).toBeGreaterThan(0)
})

it('lanes on files have their verified reads, and no wait that is longer than an operation took', async () => {
  const { next } = planOn(`file://${tempFolder()}/`, ['type: prepare', GETS.replace('60s', '3s')], PREPARE)
  await next()
  const { final, editions } = await next()

  const longest = ({ stats }: StageResult): number => Math.max(...stats.map((one) => summarize(one, 1).maxUs))
  const edition = editions.find(after(1.5)) as StageResult
  expect(edition.verified?.reads).toBeGreaterThan(0)
  expect(countOf(edition, 'get').count).toBeLessThan(countOf(final, 'get').count)
  expect(edition.stats).toHaveLength(1)
  expect(longest(edition)).toBeLessThanOrEqual(longest(final))
})

it('wrong data gets an edition before the first regular one', async () => {
  const { service, next, until } = await onBucket({ ms: 5 }, ['type: prepare', GETS], PREPARE)
  await next()
  for (const key of service.objects.keys()) if (!key.includes('.paceline')) service.objects.set(key, Buffer.alloc(4096))

  const edition = await until(() => true)
  expect(edition).toMatchObject({ failures: [{ class: 'wrong_data' }], perf: [{ ops: 0 }] })
  expect(edition.perf[0]?.second).toBeLessThan(EDITION_MS / 1000)
})

it('a prepare has the objects that it has created', async () => {
  const { until, expectLogged } = await onBucket({ ms: 400 }, ['type: prepare, concurrency: 2'], PREPARE)
  const edition = await until(({ objects }) => objects.created > 0)

  // Its listing counts as a warm-up, and isn't in the log.
  expectLogged({ ...edition, warmup: { ...edition.warmup, ops: 0 } })
})

it('an unfinished checkpoint has its finished parts, but no time', async () => {
  const { until, expectLogged } = await onBucket({ ms: 400, slots: 1 }, ['type: checkpoint, size: 80KiB, ranks: 20'])
  const edition = await until(after(1.5))

  expectLogged(edition)
  expect(edition).toMatchObject({ checkpoint: { slowest: null }, soFar: { unknown: ['findings'] } })
})

it('accelerators are as busy as their reads allow', async () => {
  const paced = `${GETS}, pace: { accelerators: 1, batch: 4, compute: 50ms }`
  const { until } = await onBucket({ ms: 200, objects: OBJECTS }, [paced])
  const { accelerators } = await until(after(2.5))

  expect(accelerators?.busy).toBeGreaterThan(0)
  expect(accelerators?.busy).toBeLessThan(0.3)
})

it('a KV cache has the requests so far, each once', async () => {
  const log = `${tempFolder()}/trace.jsonl`
  writeFileSync(log, Array.from({ length: 600 }, (_, at) => `{"timestamp": ${100 * at}, "hash_ids": [1]}\n`).join(''))
  const { until, expectLogged } = await onBucket({ ms: 5 }, [
    `type: replay, log: ${log}, cache_blocks: 0, block_size: 1000`,
  ])
  const edition = await until(after(2.5))

  expectLogged(edition)
  const loads = totalOf(decodeHistogram(edition.kvCache?.histogram ?? ''))
  expect(Math.abs(loads - countOf(edition, 'get').count)).toBeLessThanOrEqual(1)
  expect(edition.kvCache?.requests).toBe(loads + 1)
})

it('an integrity load has its operations and the damage that it has read', async () => {
  const { service, until } = await onBucket({ ms: 2 }, [
    'type: integrity, duration: 60s, objects: 4, size: 4096, io_rate: 50',
  ])
  const edition = await until(({ ledgers = [] }) => {
    for (const key of service.objects.keys()) service.objects.set(key, Buffer.alloc(4096, 7))
    return ledgers.length > 0
  })

  expect(edition.ledgers?.[0]?.damaged.length).toBeGreaterThan(0)
  expect(edition.stats.map(({ op }) => op)).toEqual(['read', 'write'])
})

it('an audit has what it has found wrong, and calls the rest unchecked', async () => {
  const folder = tempFolder()
  const { next, until } = planOn(`file://${folder}/`, [
    'type: integrity, duration: 1s, objects: 4, io_rate: 50, size: 4096, settle: 20s',
  ])
  await next()
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter(
    (one) => one.isFile() && !one.name.startsWith('.'),
  )
  const [damaged = '', missing = ''] = files.map(({ parentPath, name }) => `${parentPath}/${name}`)
  writeFileSync(damaged, Buffer.alloc(4096, 7))
  rmSync(missing)

  const edition = await until(({ audit = [] }) => audit.length > 0)
  const { audit = [] } = edition
  // A successor repeats the audit. It may find the same, or nothing because the object is right by then.
  const repeated = (corrupt: number) =>
    audit.map((one) => ({ ...one, found: { lost: 0, corrupt, unchecked: 0, reason: '', examples: [] } }))
  expect(integrityOf([...audit, ...repeated(1)])).toMatchObject({ corrupt: 1, unchecked: 0 })
  expect(integrityOf([...repeated(0), ...audit])).toMatchObject({ corrupt: 1 })
  expect(edition).toMatchObject({
    audit: [{ found: { corrupt: 1, lost: 0, unchecked: files.length - 1 } }],
    soFar: { unknown: ['findings'] },
  })
})

it('a consistency stage has its rounds so far', async () => {
  const { until } = planOn(`file://${tempFolder()}/`, ['type: consistency, duration: 60s, io_rate: 100'])
  const { consistency, stats } = await until(({ consistency }) =>
    consistency?.[0]?.tallies.some(({ rounds }) => rounds > 0),
  )

  expect(consistency).toMatchObject([{ agent: 'agent-1', isFinal: false }])
  expect(stats).not.toEqual([])
})

it('a custom stage has unknown figures, and the commands of `during` so far', async () => {
  const { until } = planOn('null://x/', ['type: custom, command: sleep, args: ["60"]'])
  const commands = ['0', '60'].map((name) => ({
    name,
    atMs: 0,
    command: 'sleep',
    args: [name],
    env: {},
    timeoutMs: null,
  }))

  expect(await until(({ actions }) => actions?.length, { commands })).toMatchObject({
    actions: [{ name: '0', exitCode: 0 }],
    soFar: { unknown: ['figures'], commands: [{ name: '60' }] },
  })
})

async function fioUntil(options: string, isWanted: (result: StageResult) => unknown): Promise<StageResult> {
  const folder = tempFolder()
  const job = `[a]\ndirectory=${folder}\nsize=1m\ntime_based\nruntime=60\n${options}\n`
  const { next, until } = planOn(`file://${folder}/`, [`type: fio, job: ${JSON.stringify(job)}`])
  await next()
  return await until(isWanted)
}

it.skipIf(!hasFio).each([
  ['rate_iops=50', 50],
  ['thinktime=3s', 1 / 3],
])('a fio job with %s has its last report', async (options, rate) => {
  const edition = await fioUntil(options, ({ stats, seconds }) => stats.length > 0 && seconds > 2)

  expect(edition).toMatchObject({ pauses: [], reach: { on: 'files' }, room: {} })
  expect(edition.fioJson).toBeUndefined()
  expect(edition.stats[0]?.count).toBeGreaterThan((rate * edition.seconds) / 2)
  expect(edition.stats[0]?.count).toBeLessThan(rate * edition.seconds + 3)
})

it.skipIf(!hasFio)('a fio job that cannot report says for how long it has not', async () => {
  const edition = await fioUntil('thinktime=3s\nnumjobs=2', ({ soFar }) => (soFar?.ageMs ?? 0) > 1500)

  expect(edition).toMatchObject({ seconds: 0, stats: [] })
  expect(edition.soFar?.ageMs).toBeCloseTo((edition.soFar?.at ?? 0) - edition.startedAt, -3)
})
