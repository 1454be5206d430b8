/** Engines in one process, of which one is replaced in the middle of a stage. */

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it, vi } from 'vitest'
import { integrityOf } from '../../../../src/criteria/kinds/integrity/findings.ts'
import { Channel } from '../../../../src/io/engine/channel/channel.ts'
import { now, verifyLedgers, withCommands } from '../../../../src/io/mod.ts'
import type { Post } from '../../../../src/work/channel/topic.ts'
import { brokenTopic } from '../../../../src/work/kinds/consistency/topic.ts'
import type { IntegrityWork } from '../../../../src/work/kinds/integrity/data.ts'
import { ledgerTopic } from '../../../../src/work/kinds/integrity/topic.ts'
import { topicOf } from '../../../../src/work/kinds/topics.ts'
import type { StageContext, StageWork } from '../../../../src/work/types.ts'
import { agentOf, allowing, cleanup, execute, onCleanup, op, tempFolder } from '../../helpers.ts'
import { createTestEngine } from '../../test-plan.ts'

const AGENTS = ['a', 'b']
const WAIT = { timeout: 30_000 }

function lab() {
  const dir = tempFolder()
  const live = new Map<string, Channel>()
  /** Starts a process. It cuts off the former one of this agent. */
  const start = (agent: string, past: readonly StageWork[] = []) => {
    const send = (post: Post, to: readonly string[] = AGENTS): void => {
      const topic = topicOf(post)
      if (topic === undefined || live.get(agent) !== channel) return
      const message = topic.schema.parse(JSON.parse(JSON.stringify(post.message)))
      for (const name of to) if (name !== agent) setImmediate(() => live.get(name)?.receive(topic, message, agent))
    }
    const channel: Channel = new Channel({ id: 'plan', publish: send, send })
    live.set(agent, channel)
    const engine = createTestEngine(allowing(dir), { channel })
    const killed = new AbortController()
    onCleanup(() => engine.close())
    const contextOf = (sequence: number, more: Partial<StageContext> = {}) =>
      agentOf(AGENTS, AGENTS.indexOf(agent), { sequence, ...more })
    const ownResult = () => null
    engine.recall(
      past.map((work, at) => ({ work, context: contextOf(at + 1), startAt: 0, isFinished: true, ownResult })),
    )
    const run = async (work: StageWork, sequence: number, more?: Partial<StageContext>) =>
      await (await engine.arm(work, contextOf(sequence, more))).run({ startAt: now(), signal: killed.signal })
    const kill = (): void => {
      live.delete(agent)
      killed.abort()
    }
    return { engine, channel, contextOf, run, kill }
  }
  const files = (): string[] =>
    readdirSync(dir, { recursive: true, withFileTypes: true }).flatMap((one) =>
      one.isFile() ? path.join(one.parentPath, one.name) : [],
    )
  return { dir, base: `file://${dir}/`, start, files }
}

const lateBy = (lateByMs: number, incarnation = 1) => ({ lateByMs, incarnation })

it("a workload goes on for the time that is left, with new names and on the stage's clock", async () => {
  const { dir, base, start, files } = lab()
  const rate = { opsPerSecond: 20, arrivals: 'fixed' } as const
  const work = execute([op('put', base)], { warmupMs: 10_000, durationMs: 50_000, rate })
  await start('a').run({ ...work, warmupMs: 0, durationMs: 200 }, 1)
  const before = files().length
  const { engine, contextOf } = start('a')
  // Nobody else is there to ask.
  const context = { ...contextOf(1, lateBy(58_800)), agents: ['a'] }
  const commands = [5000, 58_900].map((atMs) => ({
    name: `at-${atMs}`,
    atMs,
    command: 'true',
    args: [],
    env: {},
    timeoutMs: null,
  }))
  const containment = { ...allowing(dir), allowExec: true }
  const run = withCommands((await engine.arm(work, context)).run, commands, { context, containment })
  const startAt = now()
  const result = await run({ startAt, signal: new AbortController().signal })
  expect(result).toMatchObject({ status: 'ok', lateByMs: 58_800, warmup: { ops: 0 }, actions: [{ name: 'at-58900' }] })
  expect(result.startedAt).toBeLessThan(startAt - 30_000)
  expect(result.actions?.[0]?.atMs).toBeGreaterThanOrEqual(58_900)
  expect(result.perf[0]).toMatchObject({ second: 58.8, ops: 0 })
  expect(result.perf[1]?.second).toBeGreaterThan(58.8)
  expect(files().length).toBe(before + (result.stats[0]?.count ?? Number.NaN))
  for (const idle of [
    { ...work, durationMs: 49_000 },
    { ...work, ops: [op('delete', base)] },
  ]) {
    const armed = await engine.arm(idle, context)
    expect(await armed.run({ startAt, signal: new AbortController().signal })).toMatchObject({
      status: 'ok',
      stats: [],
    })
  }
})

function integrityWork(base: string): IntegrityWork {
  const times = { durationMs: 60_000, opTimeoutMs: 30_000, patienceMs: 30_000, settleMs: 100 }
  return {
    type: 'integrity',
    phase: 'load',
    bases: [base],
    objects: 4,
    size: 4096,
    concurrency: 2,
    opsPerSecond: 50,
    syncs: false,
    ...times,
  }
}

it('each process of an integrity stage is a writer; audit, verify and cleanup know all, also after further restarts', async () => {
  const { base, start, files } = lab()
  const load = integrityWork(base)
  const audit = { ...load, phase: 'audit' } as const
  const [first, b] = [start('a'), start('b')]
  const loads = [first.run(load, 1), b.run({ ...load, durationMs: 3000 }, 1)]
  await vi.waitFor(
    () => expect(b.channel.snapshot(ledgerTopic).find(({ writer }) => writer === 'a')?.acknowledged).toBeGreaterThan(8),
    WAIT,
  )
  first.kill()
  await loads[0]
  const ofFirst = files().filter((file) => path.basename(file).startsWith('a.'))
  const contents = ofFirst.map((file) => readFileSync(file))
  const lost = ofFirst.find((file) => file.endsWith('/a.0.0.0.dat')) ?? ''
  rmSync(lost)
  expect(await start('a').run(load, 1, lateBy(59_000))).toMatchObject({
    status: 'ok',
    ledgers: expect.arrayContaining([expect.objectContaining({ writer: 'a~1' })]),
  })
  await loads[1]
  for (const [at, file] of ofFirst.entries()) if (file !== lost) expect(readFileSync(file)).toEqual(contents[at])

  // The second process is lost in the audit.
  const third = start('a', [load])
  const audits = await Promise.all([third.run(audit, 2, lateBy(10, 2)), b.run(audit, 2)])
  const found = { lost: 1, corrupt: 0, unchecked: 0, mayHaveLostMore: true, examples: [{ writer: 'a' }] }
  expect(integrityOf(audits.flatMap((one) => one.audit ?? []))).toMatchObject({
    ...found,
    unfinished: [{ writer: 'a', hasReturned: true }],
  })
  const [ledger, ...others] = third.channel.snapshot(ledgerTopic)
  const options = {
    ...load,
    mayBeCleaned: false,
    isCopy: false,
    audits: [],
    endpoint: null,
    signal: new AbortController().signal,
  }
  expect(ledger && integrityOf((await verifyLedgers([ledger, ...others], options)).audited)).toMatchObject(found)

  // The third one has announced its cleanup, and is lost before it has deleted the objects of b.
  const ofB = files().filter((file) => path.basename(file).startsWith('b.'))
  const strict = cleanup([], { mode: 'strict' })
  await third.run(strict, 3)
  for (const file of ofB) writeFileSync(file, '')
  expect((await b.run(strict, 3)).status).toBe('ok')
  expect((await start('a', [load, audit]).run(strict, 3, lateBy(10, 3))).status).toBe('ok')
  expect([ofB.length, files()]).toEqual([8, []])
})

it('a late starter leads rounds under new names, and reports what its predecessor saw broken', async () => {
  const { base, start, files } = lab()
  const promises = ['exclusive_create', 'read_after_write', 'append'] as const
  const work = {
    type: 'consistency',
    bases: [base],
    promises,
    durationMs: 2000,
    opsPerSecond: 100,
    opTimeoutMs: 30_000,
    areNamed: true,
  } as const
  const [first, b] = [start('a'), start('b')]
  // It is only cut off, so it plays on, and removes its names before its successor has ended.
  const running = [first.run(work, 1), b.run({ ...work, durationMs: 4000 }, 1)] as const
  await vi.waitFor(() => expect(files().some((file) => file.includes('/0/'))).toBe(true), WAIT)
  const result = await start('a').run({ ...work, durationMs: 60_000 }, 1, lateBy(57_000))
  const [former, other] = await Promise.all(running)
  const [own] = result.consistency ?? []
  expect(own?.agent).toBe('a~1')
  expect(own?.tallies.map(({ broken, rounds }) => [broken, rounds > 0])).toEqual(promises.map(() => [0, true]))
  expect(other.consistency?.flatMap(({ tallies }) => tallies.filter(({ broken }) => broken > 0))).toEqual([])

  const [report] = former.consistency ?? []
  if (report)
    b.channel.receive(brokenTopic, { ...report, tallies: report.tallies.map((one) => ({ ...one, broken: 1 })) }, 'a')
  const third = start('a')
  const { consistency = [] } = await third.run({ ...work, durationMs: 60_000 }, 1, lateBy(59_000, 2))
  expect(consistency.map(({ agent }) => agent)).toEqual(['a~2', 'a'])
  await third.run(cleanup([]), 2)
  expect(files()).toEqual([])
})
