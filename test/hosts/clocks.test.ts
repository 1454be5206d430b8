/** The hosts' wall clocks are hours apart, and are set before and during plans. Every plan ends, and its dates are true. */

import { globSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { zstdDecompressSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import type { PeerRow } from '../../src/agent/control/ask-peers.ts'
import { type RunSummary, readSummary } from '../../src/results/mod.ts'
import { Cluster, hasDeno, namedKey, type Program, type Runtime } from '../e2e/cluster.ts'
import { CountingBucket, PUTS_PER_SECOND, putStage } from '../e2e/counted-puts.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'
import { hasFaketime, WallClock } from './wall-clock.ts'

const MINUTE = 60_000
const HOUR = 60 * MINUTE
const NAMES = ['h1', 'h2', 'h3']
const COMMAND = 'command'
/** For the time between a test's reading of its clock and that of another process. A wrong date is off by minutes. */
const SLACK_MS = 3000

/** Three long-lived nodes and the machine of a command, each with a wall clock of its own. */
interface Site extends AsyncDisposable {
  readonly net: HostNetwork
  readonly cluster: Cluster
  /** Sets the clocks of h1, h2, h3 and the command. */
  set(...aheadMs: number[]): void
  /** Resolves when the first stage has started everywhere. */
  submit(plan: object): Promise<Submitted>
}

interface Submitted {
  readonly command: Program
  readonly number: number
  /** By this machine's clock. */
  readonly at: number
  /** By name: how far each clock was ahead at the start. */
  readonly aheadMs: Readonly<Record<string, number>>
}

async function openSite(runtimes: readonly Runtime[], denoFlags = ['-A']): Promise<Site> {
  await using stack = new AsyncDisposableStack()
  const net = stack.use(HostNetwork.create({ hosts: 3 }))
  const cluster = stack.use(await Cluster.create())
  const on = ({ namespace }: Host) => ({ prefix: ['ip', 'netns', 'exec', namespace] })
  const bucket = await CountingBucket.start(cluster, net.hub.address, on(net.hub))
  const all = [...NAMES, COMMAND].map(
    (name, at) => [name, new WallClock(cluster.folder, name, (at - 1) * HOUR)] as const,
  )
  const clocks = Object.fromEntries(all)

  const mesh = [...namedKey(), '--no-rendezvous', '--listen', '0.0.0.0:4001', '--join', 'host1:4001']
  for (const [at, host] of net.hosts.entries()) {
    const access = bucket.access(host.name, mesh)
    const env = { ...access.env, ...clocks[host.name]?.variables }
    cluster.start(host.name, { ...on(host), ...access, runtime: runtimes[at] ?? 'node', denoFlags, env })
  }
  await cluster.met(NAMES, 90_000)

  let plans = 0
  const submit = async (plan: object): Promise<Submitted> => {
    const [at, number, started] = [Date.now(), ++plans, cluster.of('stage.started').length]
    const aheadMs = Object.fromEntries(all.map(([name, clock]) => [name, clock.aheadMs]))
    const flags = ['--peer', `${net.host(0).address}:4001`, '--agents', '3']
    const options = { ...on(net.hub), env: clocks[COMMAND]?.variables ?? {} }
    const command = await cluster.submit(JSON.stringify(plan), flags, options)
    await cluster.until('all have begun', () => cluster.of('stage.started').length >= started + NAMES.length, 90_000)
    return { command, number, at, aheadMs }
  }
  const set = (...aheadMs: number[]): void => {
    for (const [at, [, clock]] of all.entries()) clock.set(aheadMs[at] ?? 0)
  }
  const kept = stack.move()
  return { net, cluster, set, submit, [Symbol.asyncDispose]: () => kept.disposeAsync() }
}

/** Sets all clocks to other hours, forward and back, several times a second until the command ends. Resolves to its exit code. */
async function jumpUntilEnd(site: Site, { command }: Submitted): Promise<number | null> {
  let jumps = 0
  using _ = setInterval(() => {
    jumps += 1
    site.set(...[0, 1, 2, 3].map((at) => (((3 * jumps + at) % 7) - 3) * HOUR))
  }, 170)
  return (await command.ended).code
}

/** The folder of the command, or of a node. Their names have the times of clocks that were set, so they don't tell the order. */
function folderOf({ cluster }: Site, { number }: Submitted, owner?: string): string {
  const out = owner === undefined ? path.join(cluster.folder, 'submitter') : cluster.outOf(owner)
  const planOf = (dir: string): number =>
    JSON.parse(readFileSync(path.join(dir, 'decisions.jsonl'), 'utf8').split('\n')[0] ?? '').plan
  const folders = readdirSync(out).map((name) => path.join(out, name))
  return folders.find((dir) => planOf(dir) === number) ?? ''
}

function columnOf(table: string, name: string): string[] {
  const [head = [], ...rows] = table
    .trimEnd()
    .split('\n')
    .map((line) => line.split('\t'))
  return rows.map((row) => row[head.indexOf(name)] ?? '')
}

/** Expects times between the plan's submission and now, by the clock that the agent `name` had at its start. */
function expectDates(what: string, times: readonly number[], { at, aheadMs }: Submitted, name: string): void {
  const sinceStart = times.map((time) => time - (aheadMs[name] ?? Number.NaN) - at)
  expect(sinceStart, what).not.toEqual([])
  expect(Math.min(...sinceStart), what).toBeGreaterThan(-SLACK_MS)
  expect(Math.max(...sinceStart), what).toBeLessThan(Date.now() - at + SLACK_MS)
}

/** Expects the times of the whole run on the first leader's clock, and those of each agent on its own. Returns the summary. */
async function expectTrueDates(site: Site, plan: Submitted): Promise<RunSummary> {
  const dir = folderOf(site, plan)
  const read = (file: string): string => readFileSync(path.join(dir, file), 'utf8')
  const summary = await readSummary(dir)
  const leader = summary.leaders[0]?.name ?? ''

  const decisions = read('decisions.jsonl').trimEnd().split('\n')
  expectDates(
    'decisions',
    decisions.flatMap((line) => JSON.parse(line).startAt ?? []),
    plan,
    leader,
  )
  expectDates('rows', columnOf(read('perf_log_all.tsv'), 'timestamp_epoch_ms').map(Number), plan, leader)
  const histograms = [...read('latency.hlog').matchAll(/^Tag=[^,]*,([\d.]+)/gm)].map(
    ([, start]) => 1000 * Number(start),
  )
  expectDates('histograms', histograms, plan, leader)
  expectDates('the page', [Number(/"origin":([\d.]+)/.exec(read('report.html'))?.[1])], plan, leader)
  expect(read('report.html')).toContain(`All times use ${leader}'s clock`)

  for (const { name, startedAt, endedAt, offsetMs, waitedMs } of summary.stages.flatMap(({ agents }) => agents)) {
    expectDates(`the work of ${name}`, [startedAt, endedAt], plan, name)
    expectDates(`the offset of ${name}`, [startedAt + offsetMs], plan, leader)
    expect(waitedMs ?? 0).toBeLessThan(MINUTE)
  }
  for (const { startSpreadMs } of summary.stages) expect(startSpreadMs ?? 0).toBeLessThan(SLACK_MS)

  for (const { peer, time } of site.cluster.of('run.finished').filter((one) => one.plan === plan.number)) {
    expectDates(`the log of ${peer}`, [time], plan, peer)
  }
  return summary
}

/** Runs loads with and without a fixed rate while all clocks jump. */
async function runLoads(site: Site, target: string): Promise<void> {
  const unpaced = { ...putStage('unpaced', '1s'), concurrency: 1, io_rate: undefined }
  const stages = [putStage('first', '3s'), unpaced, putStage('last', '3s')]
  const plan = await site.submit({ target, op_log: true, barrier: { type: 'majority' }, stages })
  expect(await jumpUntilEnd(site, plan), plan.command.stderr).toBe(0)
  const finished = (): number => site.cluster.of('run.finished').filter((one) => one.plan === plan.number).length
  await site.cluster.until('all have their results', () => finished() === NAMES.length)

  const summary = await expectTrueDates(site, plan)
  for (const { name, ops } of summary.stages.filter(({ name }) => name !== 'unpaced').flatMap(({ agents }) => agents)) {
    expect(ops[0]?.count, name).toBeGreaterThan(2 * PUTS_PER_SECOND)
    expect(ops[0]?.count, name).toBeLessThanOrEqual(3 * PUTS_PER_SECOND + 2)
  }
  for (const name of NAMES) {
    const log = zstdDecompressSync(
      readFileSync(path.join(folderOf(site, plan, name), 'agents', name, 'op_log.tsv.zst')),
    )
    const starts = columnOf(log.toString(), 'start').map(Date.parse).toSorted()
    expectDates(`the operations of ${name}`, [starts[0] ?? 0, starts.at(-1) ?? 0], plan, name)
  }
  expect(plan.command.stderr).not.toMatch(/ \d+ h\b/)
}

/** Returns the dates in a text, such as "2027-01-08T16:52:02.123Z" and "2027-01-08 16:52:02", as Unix time in ms. */
function datesIn(text: string): number[] {
  const dates = text.matchAll(/(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d(?:\.\d{3})?)/g)
  return [...dates].map(([, day, time]) => Date.parse(`${day}T${time}Z`))
}

/** Puts other contents into the files that match, as long as they still exist. */
function spoil(pattern: string): void {
  for (const file of globSync(pattern)) {
    try {
      writeFileSync(file, 'spoiled', { flag: 'r+' })
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
}

const MIXES: readonly (readonly Runtime[])[] = [
  ['node', 'deno', 'node'],
  ['deno', 'node', 'deno'],
]

describe.skipIf(whyNoNamespaces() !== null || !hasFaketime || !hasDeno)('wall clocks', { timeout: 300_000 }, () => {
  it.each(MIXES)(
    'are read anew for each plan of nodes on %s, %s and %s, and may jump during it',
    async (...runtimes) => {
      await using site = await openSite(runtimes)

      site.set(2 * HOUR, -HOUR, 0, -2 * HOUR)
      await runLoads(site, site.cluster.target)
      site.set(-3 * HOUR, 2 * HOUR, 4 * HOUR, HOUR)
      await runLoads(site, 's3://bucket/')
      site.set(0, 0, 0, 0)
      await runLoads(site, site.cluster.target)
    },
  )

  it('may jump while Deno works on files without the C module', async () => {
    await using site = await openSite(['deno', 'node', 'deno'], ['-A', '--deny-ffi'])

    site.set(-2 * HOUR, HOUR, 3 * HOUR, 0)
    await runLoads(site, site.cluster.target)
  })

  it('may jump during integrity and consistency stages', async () => {
    await using site = await openSite(['deno', 'node', 'deno'])
    const stages = [
      putStage('first', '2s'),
      { name: 'integrity', type: 'integrity', duration: '3s', objects: 5, size: '4KiB', io_rate: 20 },
      { name: 'consistency', type: 'consistency', duration: '3s' },
      { name: 'clean', type: 'cleanup' },
    ]

    site.set(-2 * HOUR, HOUR, 3 * HOUR, 0)
    const plan = await site.submit({ target: site.cluster.target, barrier: { type: 'majority' }, stages })
    await jumpUntilEnd(site, plan)

    const summary = await expectTrueDates(site, plan)
    expect(summary.status, plan.command.stderr).toBe('completed')
    for (const { name, seconds } of summary.stages) expect(seconds, name).toBeLessThan(30)
  })

  it("date lost writes, lost writers and broken promises by the leader's clock", async () => {
    await using site = await openSite(['deno', 'node', 'node'])
    const { cluster } = site
    const data = path.join(cluster.folder, 'data')
    const stages = [
      { name: 'consistency', type: 'consistency', duration: '3s', promises: ['append'] },
      { name: 'integrity', type: 'integrity', duration: '5s', objects: 4, size: '4KiB', io_rate: 40, settle: '200ms' },
    ]

    site.set(-2 * HOUR, HOUR, 3 * HOUR, 5 * HOUR)
    const plan = await site.submit({ target: cluster.target, barrier: { type: 'majority' }, stages })
    const ended = jumpUntilEnd(site, plan)
    const objects = (): string[] => globSync(`${data}/**/integrity-*/*.dat`)
    {
      using _ = setInterval(() => spoil(`${data}/**/append/*`), 5)
      await expect.poll(() => objects().length, { timeout: MINUTE }).toBe(2 * 4 * NAMES.length)
    }
    const lost = NAMES.findLast((name) => name !== cluster.leader()) ?? ''
    await cluster.kill(lost)
    for (const file of objects()) rmSync(file)
    expect(await ended, plan.command.stderr).toBe(8)

    const dir = folderOf(site, plan)
    const summary = await expectTrueDates(site, plan)
    const leader = summary.leaders[0]?.name ?? ''
    const { integrity } = summary.stages.at(-1) ?? {}
    const calls = summary.stages[0]?.consistency?.promises[0]?.examples.flatMap((one) => one.calls) ?? []
    expect(new Set(integrity?.examples.map(({ writer }) => writer))).toEqual(new Set(NAMES))
    expect(integrity).toMatchObject({ lostFrom: expect.any(String), unfinished: [{ until: expect.any(String) }] })
    expect(calls.filter(({ agent }) => agent !== leader)).not.toEqual([])

    const read = (file: string): string => readFileSync(path.join(dir, file), 'utf8')
    const verify = async (folder: string, ...flags: string[]): Promise<string> => {
      const command = cluster.command(['verify', folder, ...flags])
      await command.ended
      return command.stdout
    }
    const texts = {
      'the last screen': plan.command.stdout + plan.command.stderr,
      'summary.json': read('summary.json'),
      'events.tsv': read('events.tsv'),
      'report.html': /id="data">(.*?)<\/script>/s.exec(read('report.html'))?.[1] ?? '',
      verify: await verify(dir),
      "verify on the lost agent's journal": await verify(folderOf(site, plan, lost), '--json'),
    }
    for (const [what, text] of Object.entries(texts)) expectDates(what, datesIn(text), plan, leader)
  })

  it('are followed by the log and the offset of a node that waits', async () => {
    await using site = await openSite(['node', 'deno', 'node'])
    const { cluster, net } = site
    const flags = ['--run-id', cluster.runId, ...namedKey(), '--peer', `${net.host(0).address}:4001`, '--json']
    const offsetsInHours = async (): Promise<Record<string, number>> => {
      const prefix = ['ip', 'netns', 'exec', net.hub.namespace]
      const command = cluster.command(['status', ...flags], { prefix })
      await command.ended
      const { peers }: { peers: PeerRow[] } = JSON.parse(command.stdout)
      const hoursOf = (ms = Number.NaN): number => Math.round(ms / SLACK_MS) / (HOUR / SLACK_MS) + 0
      return Object.fromEntries(peers.map(({ name, status }) => [name, hoursOf(status?.core.clock?.offsetMs)]))
    }

    const hours: Readonly<Record<string, number>> = { h1: 2, h2: -3, h3: 7 }
    site.set(...NAMES.map((name) => (hours[name] ?? 0) * HOUR))
    const leader = cluster.leader()
    const expected = Object.fromEntries(NAMES.map((name) => [name, (hours[leader] ?? 0) - (hours[name] ?? 0)]))
    await expect.poll(offsetsInHours, { timeout: 30_000 }).toEqual(expected)

    const at = Date.now()
    await cluster.kill('h3', 'SIGTERM')
    await cluster.until('the others know it', () => cluster.of('peer.left').length >= 2)
    for (const { peer, time } of [...cluster.of('node.leaving'), ...cluster.of('peer.left')]) {
      const sinceMs = time - (hours[peer] ?? 0) * HOUR - at
      expect(sinceMs, peer).toBeGreaterThan(-SLACK_MS)
      expect(sinceMs, peer).toBeLessThan(Date.now() - at + SLACK_MS)
    }
  })

  it('keep their dates when another host takes the lead', async () => {
    await using site = await openSite(['node', 'deno', 'node'])
    const stages = [putStage('first', '4s'), putStage('second', '2s'), putStage('third', '2s')]

    site.set(2 * HOUR, -HOUR, 5 * HOUR, 0)
    const plan = await site.submit({ target: site.cluster.target, barrier: { type: 'majority' }, stages })
    await site.cluster.kill(site.cluster.leader())
    await jumpUntilEnd(site, plan)

    const summary = await expectTrueDates(site, plan)
    expect([summary.status, summary.leaders.length]).toEqual(['completed', 2])
    const [first, second] = summary.leaders
    const elections = (await site.cluster.decisions()).flatMap(
      ({ electedAt }) => (electedAt as number | undefined) ?? [],
    )
    expectDates(`the election of ${second?.name}`, elections, plan, first?.name ?? '')
  })

  it.each([-10 * MINUTE, HOUR])(
    "don't change until when a host may work if the hosts are %i ms ahead",
    async (aheadMs) => {
      await using site = await openSite(['node', 'deno', 'node'])
      const { cluster, net } = site

      site.set(aheadMs, aheadMs + HOUR, aheadMs - HOUR, 0)
      const plan = await site.submit({ target: cluster.target, stages: [putStage('long', '5m')] })
      const endsAt = Date.now() + 5 * MINUTE
      await expect.poll(() => plan.command.stderr, { timeout: MINUTE }).toContain('ops/s')
      const leader = cluster.leader()
      const cut = net.hosts.findLast(({ name }) => name !== leader) as Host
      net.isolate(cut)
      // To the command, a jump forward is like a sleep.
      site.set(0, 0, 0, 7 * HOUR)
      plan.command.kill('SIGINT')
      await plan.command.ended

      const text = plan.command.stdout + plan.command.stderr
      const shown = new RegExp(
        `${cut.name} didn't confirm the abort, and may still be working until (\\S+) (\\S+) UTC`,
      ).exec(text)
      expect(shown, text).not.toBeNull()
      const { mayStillWork = [] } = await readSummary(folderOf(site, plan))
      const onScreen = Date.parse(`${shown?.[1]}T${shown?.[2]}Z`) - 7 * HOUR
      const inResults = (mayStillWork[0]?.until ?? 0) - (plan.aheadMs[leader] ?? 0)
      for (const until of [onScreen, inResults]) expect(Math.abs(until - endsAt)).toBeLessThan(2 * SLACK_MS)
    },
  )
})
