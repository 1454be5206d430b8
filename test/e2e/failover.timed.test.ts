/** Failover tests with real agents: storage that lies or goes away, agents that die, and commands at given times. */

import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { RunSummary } from '../../src/results/mod.ts'
import { type Lies, LyingS3 } from '../bucket/lying-s3.ts'
import { Cluster, type Program } from './cluster.ts'
import { folderInMemory, untilCaughtUp, untilHeard } from './integrity.ts'
import { holdUntil } from './plans.ts'

const CREDENTIALS = { AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret', AWS_REGION: 'us-east-1' }
const NO_ALARM = { lost: 0, corrupt: 0, stale: 0, unchecked: 0, examples: [] }
const INTEGRITY = { name: 'failover', type: 'integrity', duration: '2s', objects: 10, size: '4KiB', settle: '1s' }

function plan(target: string, ...stages: readonly object[]): string {
  const distributed = {
    barrier_sync: { type: 'majority' },
    stages: stages.map((one, at) => ({ order: at + 1, ...one })),
  }
  return JSON.stringify({ target, io_rate: { iops: 200 }, distributed })
}

async function ending(program: Program) {
  const { code } = await program.ended
  const { summary, results } = JSON.parse(program.stdout) as { summary: RunSummary; results: string }
  const { integrity } = summary.stages.findLast((stage) => stage.integrity !== undefined) ?? {}
  return { code, summary, results, integrity, load: summary.stages[0] }
}

async function verify(cluster: Cluster, results: string, ...flags: readonly string[]) {
  const program = cluster.command(['verify', results, '--json', '--wait', '1', ...flags], { env: CREDENTIALS })
  const { code } = await program.ended
  const { verdict, stages, error } = JSON.parse(program.stdout)
  return { code, verdict, error, integrity: stages?.[0].integrity, notes: stages?.[0].notes }
}

/** Resolves when the submitter's folder knows that the loads of these agents have begun. */
async function heard(cluster: Cluster, ...writers: readonly string[]): Promise<void> {
  for (const writer of writers) await untilHeard(cluster, writer, ({ lanes }) => (lanes[0]?.steps ?? 0) > 0)
}

describe('two agents', () => {
  let cluster: Cluster
  let memory: string
  let count = 0
  const server = new LyingS3()
  beforeAll(async () => {
    memory = folderInMemory()
    const args = ['--allow', `file://${memory}/`, '--allow', 's3://bucket/', '--endpoint', await server.listen()]
    cluster = await Cluster.of(['a', 'b'], { env: CREDENTIALS, args })
  })
  afterAll(async () => {
    server.close()
    await cluster?.[Symbol.asyncDispose]()
    rmSync(memory, { recursive: true })
  })

  const submit = async (text: string) => await ending(await cluster.submit(text, ['--json']))
  const onS3 = (...stages: readonly object[]) => submit(plan('s3://bucket/test/', ...stages))
  const folder = (parent = path.join(cluster.folder, 'data')): string => {
    const dir = path.join(parent, String(++count))
    mkdirSync(dir)
    return dir
  }

  it.each<[string, Lies, object]>([
    ['drops 7 acknowledged overwrites', { drops: 7 }, { lost: 7, corrupt: 0 }],
    ['damages 3 objects', { damages: 3 }, { lost: 0, corrupt: 3 }],
  ])('catch a server that %s, and leave the evidence', async (_, lies, found) => {
    server.reset(lies)
    const { code, summary, integrity, results } = await onS3(INTEGRITY, { type: 'cleanup' })
    expect({ code, verdict: summary.verdict, integrity }).toMatchObject({
      code: 8,
      verdict: 'data_lost',
      integrity: found,
    })
    const wronged = [...server.wronged].sort()
    expect(integrity?.examples.map(({ object }) => object.split('/bucket/')[1]).sort()).toEqual(wronged)
    expect(integrity?.examples[0]).toMatchObject({
      expected: 2,
      writer: expect.stringMatching(/^[ab]$/),
      isTimeExact: true,
    })
    expect([...server.objects.keys()].sort()).toEqual(wronged)
    expect(await verify(cluster, results)).toMatchObject({ code: 8, integrity: found })
  })

  it('report stale reads of a server that serves old data for 500 ms, and no loss', async () => {
    server.reset({ staleMs: 500 })
    const { code, integrity } = await onS3(INTEGRITY)
    expect({ code, integrity }).toMatchObject({ code: 0, integrity: { lost: 0, corrupt: 0, unchecked: 0 } })
    expect(integrity?.stale).toBeGreaterThan(0)
    expect(integrity?.staleMsMax).toBeLessThanOrEqual(500)
  })

  it('raise no alarm if a server stores puts and drops the answers, and send no put twice', async () => {
    server.reset({ mutesEvery: 7 })
    const { code, integrity } = await onS3(INTEGRITY, { type: 'cleanup' })
    expect({ code, integrity }).toMatchObject({ code: 0, integrity: NO_ALARM })
    expect(integrity?.unknown).toBeGreaterThan(0)
    expect([server.repeatedPuts, [...server.objects.keys()]]).toEqual([[], []])
  })

  it('do not meet pause_below while an object refuses writes, although a fresh one has taken its place', async () => {
    server.reset({ refusesPuts: /\.0\.0\.0\.dat$/ })
    const { code, integrity, load } = await onS3({ ...INTEGRITY, duration: '4s', expect: { pause_below: '1m' } })
    expect({ code, integrity }).toMatchObject({ code: 7, integrity: NO_ALARM })
    expect(load?.possiblePauses).toContainEqual(expect.objectContaining({ op: 'write', isOpen: true }))
    expect(server.repeatedPuts).toEqual([])
  })

  it('take the 404 of a proxy for no loss: the objects are unchecked, and a pause without an end has no length', async () => {
    server.reset({})
    const ended = onS3({ ...INTEGRITY, duration: '3s', timeout_secs: 1 })
    while (server.objects.size < 20) await sleep(20)
    server.isAway = true
    const { code, integrity, load } = await ended
    expect({ code, integrity }).toMatchObject({ code: 1, integrity: { lost: 0, corrupt: 0, stale: 0 } })
    expect(integrity?.unchecked).toBeGreaterThan(0)
    expect(load?.pauses.map(({ isOpen }) => isOpen)).toContain(true)
    expect(load?.metrics.filter(({ name, op }) => name === 'pause' && op === null)).toEqual([])
  })

  it('run each command once, report the pause that it causes, and keep both in a rebuilt report', async () => {
    const dir = folder(memory)
    const log = path.join(cluster.folder, 'commands')
    // Time in which an agent gets no CPU isn't part of a pause, so this one is much longer than its limit.
    const away = `echo $PACELINE_PEER >> ${log}; mv ${dir} ${dir}.away; sleep 3.5; mv ${dir}.away ${dir}`
    const during = [
      { at: '500ms', name: 'away', command: 'sh', args: ['-c', away] },
      { at: '3500ms', on: 'b', command: 'sh', args: ['-c', `echo $PACELINE_PEER >> ${log}`] },
    ]
    const stage = { ...INTEGRITY, duration: '5s', during, expect: { pause_below: '1s' } }
    const { code, integrity, load, results, summary } = await submit(plan(`file://${dir}/`, stage, { type: 'cleanup' }))
    expect({ code, integrity }).toMatchObject({ code: 7, integrity: NO_ALARM })
    expect(readFileSync(log, 'utf8')).toBe('submitter\nb\n')
    expect(load?.actions).toMatchObject([
      { name: 'away', on: 'submitter', exitCode: 0 },
      { on: 'b', exitCode: 0 },
    ])
    expect(load?.pauses.map(({ op, agents }) => `${op} ${agents}`).sort()).toEqual(['read a,b', 'write a,b'])
    expect(load?.diagnostics.find(({ code }) => code === 'PAUSED')?.text).toMatch(
      /^No \w+ or \w+ succeeded on any agent for/,
    )
    expect(summary.answers[0]?.text).toMatch(
      /^[\d,]+ acknowledged writes: none lost, none corrupt, no stale read\. Longest pause/,
    )
    expect(existsSync(dir) ? readdirSync(dir) : []).toEqual([])
    expect(await verify(cluster, results)).toMatchObject({ code: 1, error: { code: 'NOTHING_TO_VERIFY' } })

    rmSync(path.join(results, 'summary.json'))
    const rebuilt = cluster.command(['report', results, '--json'])
    await rebuilt.ended
    expect(JSON.parse(rebuilt.stdout).stages[0]).toMatchObject({ actions: load?.actions, pauses: load?.pauses })
  })

  it('write all cold objects before the load and its first command', async () => {
    const dir = folder(memory)
    const log = path.join(cluster.folder, 'cold')
    const args = ['-c', `ls ${dir}/*/ | grep -c '^[ab]\\.[23]\\.' >> ${log}`]
    const during = [{ name: 'here' }, { name: 'there', on: 'b' }].map((one) => ({
      ...one,
      at: '0s',
      command: 'sh',
      args,
    }))
    const hold = holdUntil('a', `test $(wc -l < ${log}) = 2`)
    const stage = { ...INTEGRITY, objects: 400, sync: false, during: [...during, hold] }
    const { code, load } = await submit(plan(`file://${dir}/`, stage))
    expect([code, readFileSync(log, 'utf8')]).toEqual([0, '800\n800\n'])
    expect(load?.ops.find(({ op }) => op === 'write')?.count).toBeLessThan(800)
  })

  it('verify does not pass over a run whose writes the folder has lost', async () => {
    const { results } = await submit(plan(`file://${folder()}/`, { ...INTEGRITY, duration: '1s', repeat: 2 }))
    expect(await verify(cluster, results)).toMatchObject({ code: 0, integrity: NO_ALARM })
    const file = path.join(results, 'failover.json')
    const drop = (_: string, value: unknown) =>
      Array.isArray(value) ? value.filter((one) => !(one?.writer && one.sequence === 3)) : value
    const whole = readFileSync(file, 'utf8')
    // With another size, the file would be refused as damaged.
    writeFileSync(file, JSON.stringify(JSON.parse(whole, drop)).padEnd(whole.length))
    expect(await verify(cluster, results)).toMatchObject({ code: 1, verdict: 'failed', integrity: NO_ALARM })
  })

  it('fail a stage whose command fails or never runs, and still audit it', async () => {
    const mark = path.join(cluster.folder, 'failed')
    const during = [
      { at: '100ms', command: 'sh', args: ['-c', `touch ${mark}; false`] },
      { at: '100ms', on: 'nobody', command: 'true' },
      holdUntil('a', `test -e ${mark}`),
    ]
    const { code, integrity, load } = await submit(
      plan(`file://${folder()}/`, { ...INTEGRITY, duration: '1s', during }),
    )
    expect({ code, integrity }).toMatchObject({ code: 1, integrity: NO_ALARM })
    expect(load).toMatchObject({
      outcome: 'failed',
      actions: [{ exitCode: 1 }, { on: 'nobody', exitCode: null }, { exitCode: 0 }],
    })
  })

  it('see no pause of the storage while one of them is suspended', async () => {
    const suspend = `kill -STOP ${cluster.peers.get('a')?.process.pid}; sleep 2; kill -CONT ${cluster.peers.get('a')?.process.pid}`
    const during = [{ at: '500ms', command: 'sh', args: ['-c', suspend] }]
    const stage = { type: 'execute', duration: '3s', during, workload: [{ op: 'put', path: 'x/', object_size: 100 }] }
    const { load } = await submit(plan('null:///', stage))
    expect(load).toMatchObject({ watchesPauses: true, pauses: [], longestPauseMs: 0, actions: [{ exitCode: 0 }] })
  })

  describe.skipIf(
    process.getuid?.() !== 0 || spawnSync('xfs_io', ['-V']).status !== 0 || !existsSync('/dev/loop-control'),
  )('on ext4', { tags: ['soak'] }, () => {
    async function onExt4(script: (dir: string, image: string) => string, keys: object) {
      const dir = folder()
      const image = `${dir}.img`
      execFileSync('sh', ['-ec', `truncate -s 64M ${image}; mkfs.ext4 -q ${image}; mount -o loop ${image} ${dir}`])
      try {
        const during = [{ at: '1500ms', command: 'sh', args: ['-ec', script(dir, image)] }]
        return await submit(plan(`file://${dir}/`, { ...INTEGRITY, duration: '5s', during, ...keys }))
      } finally {
        spawnSync('fsfreeze', ['-u', dir])
        spawnSync('umount', [dir])
      }
    }
    /** It mounts a copy: a mount namespace of another suite may keep the old file system alive, and a new mount would get that. */
    const crash = (dir: string, image: string): string =>
      `xfs_io -x -c shutdown ${dir}; until umount ${dir}; do sleep 0.02; done; sleep 0.3; cp ${image} ${image}.new; mount -o loop ${image}.new ${dir}`

    it('lose nothing in a shutdown', async () => {
      expect(await onExt4(crash, {})).toMatchObject({ code: 0, integrity: NO_ALARM })
    })

    it('find the losses of a shutdown without fsync', async () => {
      const { code, integrity } = await onExt4(crash, { sync: false, objects: 1000 })
      expect({ code, corrupt: integrity?.corrupt }).toEqual({ code: 8, corrupt: 0 })
      expect(integrity?.lost).toBeGreaterThan(0)
    })

    it('see that a freeze pauses writes, and not reads', async () => {
      const { load, integrity } = await onExt4((dir) => `fsfreeze -f ${dir}; sleep 2; fsfreeze -u ${dir}`, {})
      expect({ integrity, pauses: load?.pauses }).toMatchObject({ integrity: NO_ALARM, pauses: [{ op: 'write' }] })
      expect(load?.longestPauseMs).toBeGreaterThan(1800)
    })
  })
})

it('a gateway that is dead for the whole load makes the run doubtful, although the audit reaches it', async () => {
  const server = new LyingS3()
  onTestFinished(() => server.close())
  const urls = [await server.listen(), await server.listen()] as const
  server.deadGateway = urls[1]
  const endpoints = urls.map((url) => `${url.replace('http', 's3')}/bucket/test/`)
  const args = ['--endpoint', urls[0], ...endpoints.flatMap((uri) => ['--allow', uri])]
  await using cluster = await Cluster.of(['a'], { env: CREDENTIALS, args })
  const stages = [{ ...INTEGRITY, settle: '30s', io_rate: { iops: 50 } }]
  const text = JSON.stringify({ target: endpoints[0], multi_endpoint: { endpoints }, stages })
  const program = await cluster.submit(text, ['--json'])
  await untilHeard(cluster, 'a', ({ isFinal }) => isFinal)
  server.deadGateway = null
  const { integrity, summary } = await ending(program)
  expect({ verdict: summary.verdict, integrity }).toMatchObject({ verdict: 'doubtful', integrity: NO_ALARM })
  expect(summary.checks).toContainEqual(
    expect.objectContaining({ result: 'broken', text: expect.stringContaining(`succeeded through ${endpoints[1]}`) }),
  )
})

it('the others audit the writes of a leader that was killed', async () => {
  await using cluster = await Cluster.of(['a', 'b', 'c'])
  const program = await cluster.submit(plan(cluster.target, { ...INTEGRITY, duration: '5s' }), ['--json'])
  await heard(cluster, 'a', 'b', 'c')
  const leader = cluster.leader()
  await cluster.kill(leader)
  const [run = ''] = readdirSync(path.join(cluster.folder, 'data')).filter((name) => name.startsWith('integrity-'))
  rmSync(path.join(cluster.folder, 'data', run, `${leader}.0.0.0.dat`))
  const { code, integrity } = await ending(program)
  expect({ code, integrity }).toMatchObject({
    code: 8,
    integrity: {
      lost: 1,
      corrupt: 0,
      unchecked: 0,
      unfinished: [{ writer: leader }],
      examples: [{ writer: leader, found: null }],
    },
  })
})

it('verify checks what the submitter had heard of when all agents died, also on a copy', async () => {
  await using cluster = await Cluster.of(['a', 'b'])
  const submitter = await cluster.submit(plan(cluster.target, { ...INTEGRITY, duration: '60s' }, { type: 'cleanup' }))
  await heard(cluster, 'a', 'b')
  // The submitter hears both through one of them, which may be too busy to pass on the last writes of the other.
  await cluster.kill('a')
  const killedAt = Date.now()
  await untilHeard(cluster, 'b', ({ at }) => at > killedAt)
  await untilCaughtUp(cluster, 'a')
  await cluster.kill('b')
  await untilCaughtUp(cluster, 'b')
  submitter.kill('SIGKILL')
  await submitter.ended
  const results = await cluster.results()
  const whole = await verify(cluster, results)
  expect(whole).toMatchObject({ code: 0, verdict: 'doubtful', integrity: NO_ALARM })
  expect(whole.integrity.acknowledged).toBeGreaterThan(0)
  expect(whole.notes).toContainEqual(
    expect.stringMatching(/^a did not finish: its writes up to \d{4}-.*Z were checked$/),
  )

  const copy = path.join(cluster.folder, 'copy')
  expect(await verify(cluster, results, '--target', copy)).toMatchObject({ code: 1, integrity: { lost: 0 } })
  cpSync(path.join(cluster.folder, 'data'), copy, { recursive: true })
  const [run = ''] = readdirSync(copy).filter((name) => name.startsWith('integrity-'))
  writeFileSync(path.join(copy, run, 'a.0.0.0.dat'), 'garbage', { flag: 'r+' })
  expect(await verify(cluster, results, '--target', copy)).toMatchObject({
    code: 8,
    integrity: { lost: 0, corrupt: 1 },
  })

  // This folder can't know whether other agents went on to the cleanup.
  const folder = path.join(cluster.folder, 'data', run)
  for (const name of readdirSync(folder)) rmSync(path.join(folder, name))
  expect(await verify(cluster, results)).toMatchObject({ code: 1, integrity: { lost: 0 } })
})
