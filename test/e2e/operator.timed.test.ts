/** Operating a run: busy runs, leaving, status, abort and Ctrl-C. */

import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { realpath, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { Cluster, type Program } from './cluster.ts'
import { HELD, heldPlan, hold, letGo, untilWaiting } from './plans.ts'

const THREE = ['a', 'b', 'c']

async function untilFinished(cluster: Cluster, names: readonly string[]): Promise<void> {
  await cluster.until('all have finished', () => names.every((name) => cluster.of('run.finished', name).length > 0))
}

/** Resolves when the words appear on the program's standard error. */
async function said(program: Program, words: RegExp): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const look = () => {
    if (words.test(program.stderr)) resolve()
  }
  program.process.stderr?.on('data', look)
  look()
  await promise
}

it('a second submitter learns that the run is busy, and with which plan', async () => {
  await using cluster = await Cluster.of(THREE)
  await hold(cluster, 'a')
  const first = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '3'])
  await untilWaiting(cluster, ['b', 'c'], HELD)
  const second = await cluster.submit(heldPlan(cluster, { policy: 'best_effort' }), ['--agents', '3'])
  expect((await second.ended).code).toBe(4)
  expect(second.stderr).toMatch(/busy with plan 1/)
  await letGo(cluster, 'a')
  expect((await first.ended).code).toBe(0)
  const third = await cluster.submit(heldPlan(cluster, { policy: 'best_effort' }), ['--agents', '3'])
  expect((await third.ended).code).toBe(0)
})

it('of two plans submitted at once, one runs and the other is refused', async () => {
  await using cluster = await Cluster.of(THREE)
  await hold(cluster, 'a')
  const plan = heldPlan(cluster, { policy: 'majority' })
  const both = await Promise.all([0, 1].map(() => cluster.submit(plan, ['--agents', '3'])))
  const loser = await Promise.race(both.map((program) => program.ended.then(() => program)))
  expect(loser.end?.code).toBe(4)
  await letGo(cluster, 'a')
  const ends = await Promise.all(both.map((program) => program.ended))
  expect(ends.map(({ code }) => code).sort()).toEqual([0, 4])
  expect(cluster.of('plan.accepted', 'b')).toHaveLength(1)
})

it('a leader hands over on SIGTERM, and its finished stages count', async () => {
  await using cluster = await Cluster.of(THREE)
  const leader = cluster.leader()
  const left = THREE.filter((name) => name !== leader)
  await hold(cluster, leader)
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '3'])
  await untilWaiting(cluster, left, HELD)
  const asked = performance.now()
  expect(await cluster.kill(leader, 'SIGTERM')).toEqual({ code: 0, signal: null })
  await cluster.until('the barrier is released', () =>
    left.every((name) => cluster.of('barrier.released', name).some(({ sequence }) => sequence === HELD)),
  )
  // Much faster than missed heartbeats would be noticed.
  const released = cluster.of('barrier.released').filter(({ sequence }) => sequence === HELD)
  expect(Math.max(...released.map(({ at }) => at)) - asked).toBeLessThan(1500)
  await untilFinished(cluster, left)
  expect((await submit.ended).code).toBe(0)
  const summary = JSON.stringify(await cluster.summary(left[0]))
  expect(summary).toContain(`"${leader}"`)
})

it.each([
  ['SIGTERM', 5],
  ['SIGINT', 130],
] as const)('after %s during a plan, a node with --once exits with %d', async (signal, exit) => {
  await using cluster = await Cluster.of(['a', 'b'], { args: ['--once'] })
  await hold(cluster, 'a', 'b')
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'best_effort' }), ['--agents', '2'])
  await cluster.until('a is held', () => cluster.of('stage.started', 'a').some(({ sequence }) => sequence === HELD))
  expect(await cluster.kill('a', signal)).toEqual({ code: exit, signal: null })
  expect(cluster.of('run.finished', 'a')).toMatchObject([{ status: 'excluded', exit }])
  submit.kill('SIGKILL')
})

it('a peer without a terminal ignores SIGHUP, as nohup asks', async () => {
  await using cluster = await Cluster.of(['a'])
  cluster.peers.get('a')?.kill('SIGHUP')
  const submit = await cluster.submit(
    "target: null:///x/\nduration: 1s\nworkload: [{ op: put, path: 'a/', size: 4KiB }]\n",
  )
  expect({ ...(await submit.ended), said: submit.stderr }).toMatchObject({ code: 0 })
  expect(cluster.of('node.leaving')).toEqual([])
})

it('status shows every peer, and abort ends the plan on all of them', async () => {
  await using cluster = await Cluster.of(THREE, { args: ['--once'] })
  await hold(cluster, 'a')
  // With the usual grace period, the others would end before the abort on a busy machine.
  const settings = ['straggler_grace: 100s']
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority', settings }), ['--agents', '3'])
  await untilWaiting(cluster, ['b', 'c'], HELD)
  const client = ['--run-id', cluster.runId, '--no-mdns']
  const status = cluster.command(['status', ...client, '--json'])
  expect((await status.ended).code).toBe(0)
  const shown = JSON.stringify(JSON.parse(status.stdout))
  for (const name of THREE) expect(shown).toContain(`"${name}"`)
  const plain = cluster.command(['status', ...client])
  expect((await plain.ended).code).toBe(0)
  expect(plain.stdout).toMatch(/hold/)
  const abort = cluster.command(['abort', ...client, '--reason', 'enough seen'])
  expect((await abort.ended).code).toBe(0)
  for (const name of THREE) {
    expect(await cluster.ended(name)).toEqual({ code: 1, signal: null })
    expect(cluster.of('barrier.aborted', name).at(-1)?.reason).toContain('enough seen')
  }
  expect((await submit.ended).code).toBe(1)
  expect(submit.stderr).toContain('enough seen')
})

it('abort reports how the plan ended', async () => {
  await using cluster = await Cluster.of(['a', 'b'])
  const submit = await cluster.submit(
    "target: null:///x/\nduration: 1h\nio_rate: { iops: 100 }\nworkload: [{ op: put, path: 'a/', size: 4KiB }]\n",
  )
  await cluster.until('a stage runs', () => cluster.of('stage.started').some(({ sequence }) => sequence === 2))
  const abort = cluster.command(['abort', '--run-id', cluster.runId, '--no-mdns', '--reason', 'enough'])
  expect((await abort.ended).code).toBe(0)
  expect(abort.stdout).toBe(`run ${cluster.runId}: plan 1 aborted: enough\n`)
  expect((await submit.ended).code).toBe(1)
  expect(submit.stderr).not.toMatch(/\b[ab] failed/)
})

it('the name of a killed peer can be used again, and status shows it once', async () => {
  await using cluster = await Cluster.of(['a', 'b'])
  const { pid } = cluster.peers.get('b')?.process ?? {}
  await cluster.kill('b')
  cluster.start('b')
  await cluster.until('a has met both', () => cluster.of('peer.joined', 'a').length === 2)
  await cluster.until('the new b is there', () => cluster.of('peer.joined', 'b').some((event) => event.pid !== pid))
  const client = ['--run-id', cluster.runId, '--no-mdns']
  const abort = cluster.command(['abort', ...client])
  expect((await abort.ended).code).toBe(0)
  expect(abort.stdout).toBe(`run ${cluster.runId}: no plan is running\n`)
  const status = cluster.command(['status', ...client])
  expect((await status.ended).code).toBe(0)
  expect(status.stdout.match(/^b +\w+/gm)).toEqual([expect.stringMatching(/idle$/)])
  expect(status.stdout).not.toContain('same name')
})

it('the first Ctrl-C of submit aborts the plan cleanly', async () => {
  await using cluster = await Cluster.of(THREE)
  await hold(cluster, 'a')
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '3'])
  await untilWaiting(cluster, ['b', 'c'], HELD)
  submit.kill('SIGINT')
  await untilFinished(cluster, THREE)
  expect((await submit.ended).code).toBe(130)
  for (const name of THREE) expect(cluster.of('run.finished', name).at(-1)?.status).toBe('aborted')
})

it('Ctrl-C and abort cancel a plan that is waiting for agents: it does not start when they arrive', async () => {
  await using cluster = await Cluster.of(['a', 'b'])
  const plan = heldPlan(cluster, { policy: 'majority' })
  const interrupted = await cluster.submit(plan, ['--agents', '3'])
  await said(interrupted, /waiting for agents/)
  interrupted.kill('SIGINT')
  expect((await interrupted.ended).code).toBe(130)
  expect(interrupted.stderr).toMatch(/plan was rejected: withdrawn: cancelled \(Ctrl-C\)/)
  const aborted = await cluster.submit(plan, ['--agents', '3'])
  await said(aborted, /waiting for agents/)
  const status = cluster.command(['status', '--run-id', cluster.runId, '--no-mdns'])
  expect((await status.ended).code).toBe(0)
  expect(status.stdout).toMatch(/^no plan is running; one is waiting for agents$/m)
  const abort = cluster.command(['abort', '--run-id', cluster.runId, '--no-mdns', '--reason', 'enough waited'])
  expect((await abort.ended).code).toBe(0)
  expect(abort.stdout).toBe(`run ${cluster.runId}: cancelled the plan that was waiting for agents\n`)
  expect((await aborted.ended).code).toBe(1)
  expect(aborted.stderr).toMatch(/plan was rejected: withdrawn: enough waited/)
  cluster.start('c')
  await cluster.met()
  // If the cancelled plan had started, this one would be refused or have another number.
  const next = await cluster.submit(plan, ['--agents', '3'])
  expect((await next.ended).code).toBe(0)
  expect(cluster.of('plan.accepted', 'a')).toHaveLength(1)
})

it('Ctrl-C quits submit at once while it is looking for peers', async () => {
  await using cluster = await Cluster.create()
  // Accepts connections, but never answers.
  const listener = createServer().listen(0, '127.0.0.1')
  await once(listener, 'listening')
  const address = listener.address()
  if (address === null || typeof address === 'string') throw new Error('no port')
  const wait = ['--peer', `127.0.0.1:${address.port}`, '--wait', '300', '--json']
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), wait)
  const [asked] = await once(listener, 'connection')
  submit.kill('SIGINT')
  expect(await submit.ended).toEqual({ code: 130, signal: null })
  expect(JSON.parse(submit.stdout)).toMatchObject({ plan: 0, status: 'interrupted', exit: 130 })
  asked.destroy()
  listener.close()
})

it('Ctrl-C quits run while its local peers are starting', async () => {
  await using cluster = await Cluster.create()
  const file = path.join(cluster.folder, 'plan.yaml')
  await writeFile(file, "target: null:///x/\nduration: 1s\nworkload: [{ op: put, path: 'a/', size: 4KiB }]\n")
  const run = cluster.command(['run', file, '--agents', '1'], { env: { TMPDIR: cluster.folder } })
  await run.says('Starting 1 agent on this machine')
  run.kill('SIGINT')
  expect(await run.ended).toEqual({ code: 130, signal: null })
  // It would appear if run had waited for the peers.
  expect(run.stderr).not.toContain('aborting the plan')
})

it('run starts the agents that the plan names, and refuses another number', async () => {
  await using cluster = await Cluster.create()
  const file = path.join(cluster.folder, 'plan.yaml')
  const agents = 'distributed: { agents: [{ id: a }, { id: b }] }'
  await writeFile(file, `target: null:///x/\nworkload: [{ op: put, path: a/, size: 4KiB }]\n${agents}\n`)
  const refused = cluster.command(['run', file, '--agents', '3'])
  expect((await refused.ended).code).toBe(2)
  expect(refused.stderr).toContain('so --agents 3 has no effect')
  const run = cluster.command(['run', file], { env: { TMPDIR: cluster.folder } })
  await run.says('on this machine')
  run.kill('SIGINT')
  await run.ended
  expect(run.stderr).toContain('Starting 2 agents on this machine, because the plan lists them: a, b.')
})

it('the second Ctrl-C quits submit at once even if no peer answers', async () => {
  await using cluster = await Cluster.of(THREE)
  await hold(cluster, 'a')
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '3', '--json'])
  await untilWaiting(cluster, ['b', 'c'], HELD)
  for (const name of THREE) cluster.peers.get(name)?.kill('SIGSTOP')
  submit.kill('SIGINT')
  const asked = performance.now()
  // Signals close together count as one, so repeat it.
  while (submit.end === null && performance.now() - asked < 10_000) {
    await new Promise((resolve) => setTimeout(resolve, 100))
    submit.kill('SIGINT')
  }
  // One more signal may hit the process while it exits. A shell shows that as 130 too.
  const { code, signal } = await submit.ended
  expect(code ?? signal).toBeOneOf([130, 'SIGINT'])
  expect(JSON.parse(submit.stdout)).toMatchObject({ status: 'interrupted', exit: 130 })
})

it('a plan continues if its submitter dies, and --detach does not wait', async () => {
  await using cluster = await Cluster.of(THREE)
  await hold(cluster, 'a')
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '3'])
  await untilWaiting(cluster, ['b', 'c'], HELD)
  submit.kill('SIGKILL')
  await submit.ended
  await letGo(cluster, 'a')
  await untilFinished(cluster, THREE)
  for (const name of THREE) expect(cluster.of('run.finished', name).at(-1)?.status).toBe('completed')
  const detached = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '3', '--detach'])
  expect((await detached.ended).code).toBe(0)
  expect(detached.stdout).toBe('plan 2 accepted\n')
  expect(detached.stderr).toMatch(/^warning: --detach does not wait for results, so none are written to .*submitter$/m)
})

it('submit writes to ./results by default, and nowhere with --detach', async () => {
  await using cluster = await Cluster.of(['a'])
  const file = path.join(cluster.folder, 'plan.yaml')
  await writeFile(file, "target: null:///x/\nduration: 1s\nworkload: [{ op: put, path: 'a/', size: 4KiB }]\n")
  const flags = ['submit', file, '--run-id', cluster.runId, '--no-mdns']
  const detached = cluster.command([...flags, '--detach'])
  expect(await detached.ended).toMatchObject({ code: 0 })
  await untilFinished(cluster, ['a'])
  expect(existsSync(path.join(cluster.folder, 'results'))).toBe(false)
  const submit = cluster.command([...flags, '--json'])
  expect({ ...(await submit.ended), said: submit.stderr }).toMatchObject({ code: 0 })
  const document = JSON.parse(submit.stdout)
  expect(document).toMatchObject({ status: 'completed', plan: 2, summary: { status: 'completed' } })
  expect(path.dirname(document.results)).toBe(path.join(await realpath(cluster.folder), 'results'))
  expect(await readSummary(document.results)).toEqual(document.summary)
})

it('a straggler is excluded after the grace period and exits with 5, and the others complete', async () => {
  await using cluster = await Cluster.of(THREE, { args: ['--once'] })
  await hold(cluster, 'c')
  const settings = ['straggler_grace: 3s']
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority', settings }), ['--agents', '3'])
  expect(await cluster.ended('c')).toEqual({ code: 5, signal: null })
  for (const name of ['a', 'b']) expect(await cluster.ended(name)).toEqual({ code: 0, signal: null })
  expect((await submit.ended).code).toBe(0)
  expect((await cluster.decisions('a'))[HELD]?.excluded).toEqual([{ name: 'c', reason: expect.any(String) }])
  // The release has its last edition.
  for (const dir of [await cluster.results('c'), await cluster.results()]) {
    const stage = (await readSummary(dir)).stages[HELD - 1]
    expect(stage).toMatchObject({ outcome: 'degraded', counted: ['a', 'b'], partial: ['c'] })
    expect(stage?.agents.map(({ name, partial }) => [name, partial])).toEqual([
      ['a', false],
      ['b', false],
      ['c', true],
    ])
  }
})

it('submit waits for peers that are connected but not responding, and follows the plan to its end', async () => {
  await using cluster = await Cluster.of(THREE)
  await hold(cluster, ...THREE)
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '3'])
  await cluster.until('all are held', () => {
    return THREE.every((name) => cluster.of('stage.started', name).some(({ sequence }) => sequence === HELD))
  })
  for (const name of THREE) cluster.peers.get(name)?.kill('SIGSTOP')
  await submit.says('no answer from')
  for (const name of THREE) cluster.peers.get(name)?.kill('SIGCONT')
  await letGo(cluster, ...THREE)
  expect({ ...(await submit.ended), said: submit.stderr }).toMatchObject({ code: 0 })
})

describe('without a majority', () => {
  it('submit reports a lost quorum if all peers died during the plan', async () => {
    await using cluster = await Cluster.of(['a', 'b'])
    await hold(cluster, 'a')
    const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '2', '--json'])
    await untilWaiting(cluster, ['b'], HELD)
    await Promise.all(['a', 'b'].map((name) => cluster.kill(name)))
    expect((await submit.ended).code).toBe(3)
    const lost = { plan: 1, status: 'lost', exit: 3, summary: { status: 'quorum_lost' } }
    expect(JSON.parse(submit.stdout)).toMatchObject(lost)
  })

  it('status, log and submit show which members are missing, why, and how much time is left', async () => {
    await using cluster = await Cluster.create()
    const [a] = ['a', 'b'].map((name) => cluster.start(name, { args: ['--once'] }))
    await cluster.met()
    await hold(cluster, 'a')
    const submit = await cluster.submit(heldPlan(cluster, { policy: 'all_or_nothing' }), ['--agents', '2'])
    await untilWaiting(cluster, ['b'], HELD)
    a?.kill('SIGSTOP')
    await cluster.until('b says so', () => cluster.of('node.warning', 'b').length > 0)
    const words = /no majority: 1 of 2 members can be reached, waiting for a \(not answering\); stops in \d+ s/
    expect(cluster.of('node.warning', 'b')).toMatchObject([
      { code: 'NO_LEADER', message: expect.stringMatching(words) },
    ])
    const status = cluster.command(['status', '--run-id', cluster.runId, '--no-mdns'])
    expect((await status.ended).code).toBe(0)
    expect(status.stdout).toMatch(new RegExp(`^! b: ${words.source}$`, 'm'))
    await submit.says('for it to come back')
    expect(submit.stderr).toMatch(/a stopped answering, so too few agents remain\. Waiting up to \d+ s for it/)

    await cluster.kill('a')
    expect(await cluster.ended('b')).toEqual({ code: 3, signal: null })
    expect((await submit.ended).code).toBe(3)
    expect(submit.stderr).toMatch(/The agent a died during \S+, and 1 of 2 can't go on alone/)
  })

  it('nobody waits for an agent that has left', async () => {
    await using cluster = await Cluster.of(['a', 'b'], { args: ['--once'] })
    await hold(cluster, 'a')
    const settings = ['agent_barrier_timeout: 1h']
    const submit = await cluster.submit(heldPlan(cluster, { policy: 'all_or_nothing', settings }), ['--agents', '2'])
    await untilWaiting(cluster, ['b'], HELD)
    expect(await cluster.kill('a', 'SIGTERM')).toEqual({ code: 5, signal: null })
    expect(await cluster.ended('b')).toEqual({ code: 3, signal: null })
    expect((await submit.ended).code).toBe(3)
    expect(submit.stderr).not.toContain('to come back')
    expect(submit.stderr).toMatch(/The agent a left during \S+, and 1 of 2 can't go on alone/)
  })

  it('each survivor stops with quorum_lost', async () => {
    await using cluster = await Cluster.of(THREE, { args: ['--once'] })
    await hold(cluster, 'a', 'b')
    const settings = ['agent_barrier_timeout: 3s']
    const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority', settings }), ['--agents', '3'])
    await untilWaiting(cluster, ['c'], HELD)
    await cluster.kill('a')
    await cluster.kill('b')
    expect(await cluster.ended('c')).toEqual({ code: 3, signal: null })
    expect((await submit.ended).code).toBe(3)
    for (const dir of [await cluster.results('c'), await cluster.results()]) {
      expect((await readSummary(dir)).stages[HELD - 1]).toMatchObject({ counted: ['c'], members: THREE })
    }
  })
})

it('abort waits longer than --wait for a peer of this host that is slow to answer', async () => {
  await using cluster = await Cluster.create()
  const peer = cluster.start('a')
  await cluster.until('it listens', () => cluster.of('node.listening').length === 1)
  peer.kill('SIGSTOP')
  const flags = ['--run-id', cluster.runId, '--no-mdns', '--wait', '0.2']
  const abort = cluster.command(['abort', ...flags])
  // Both commands search for the same time, so abort would have given up after two searches of status.
  for (const _ of [1, 2]) expect((await cluster.command(['status', ...flags]).ended).code).toBe(4)
  peer.kill('SIGCONT')
  expect((await abort.ended).code).toBe(0)
  expect(abort.stdout).toContain('no plan is running')
})
