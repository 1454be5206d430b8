/** `paceline run --kubernetes` on a real Kubernetes with three tainted nodes, in a namespace that has a quota and enforces `restricted`. */

import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { readmeArguments } from '../docs/readme.ts'
import { expectScaling, SCALING_WORDS } from '../lines/scaling.ts'
import { endsWith, hasStarted, Lab, noLab, planOn, signalToAgent, UP_MS, WAIT, WORK_ADDED } from './lab.ts'

const LIMITS = 'containers: [{ resources: { limits: { memory: 512Mi } } }]'
const FITTING = ['--image', 'localhost/busybox:lab', '--pod-template', 'pod.yaml']

describe.skipIf(noLab !== null)('Kubernetes', { timeout: 240_000 }, () => {
  let lab: Lab
  const kubectl = (...args: readonly string[]) => lab.do('run', 'kubectl', '--namespace=bench', ...args)
  const run = (text: string, ...flags: readonly string[]) =>
    lab.start(text, [lab.executable, 'run', 'plan.yaml', '--kubernetes', '--namespace', 'bench', ...flags])
  const create = async (item: object) => {
    writeFileSync(path.join(lab.folder, 'item.json'), JSON.stringify({ apiVersion: 'v1', ...item }))
    await kubectl('create', '-f', 'item.json')
  }
  /** Returns the folder that holds the volume. */
  const makeVolume = async (name: string, storageClassName: string, mode: string) => {
    const folder = path.join(lab.folder, name)
    mkdirSync(folder)
    chmodSync(folder, 0o777)
    const spec = { storageClassName, accessModes: [mode], capacity: { storage: '50Gi' }, hostPath: { path: folder } }
    await create({ kind: 'PersistentVolume', metadata: { name }, spec })
    return folder
  }
  const makeClaim = async (name: string, storageClassName: string, mode: string) => {
    const spec = { storageClassName, accessModes: [mode], resources: { requests: { storage: '1Gi' } } }
    await create({ kind: 'PersistentVolumeClaim', metadata: { name }, spec })
  }
  let shared: string

  beforeAll(async () => {
    lab = new Lab('kubernetes')
    await lab.do('up')
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await create({ kind: 'Namespace', metadata: { name: 'bench', labels } })
    await kubectl('create', 'quota', 'memory', '--hard=limits.memory=4Gi')
    await kubectl('taint', 'nodes', '--all', 'dedicated=bench:NoSchedule')
    writeFileSync(path.join(lab.folder, 'limits.yaml'), `spec: { ${LIMITS} }`)
    writeFileSync(
      path.join(lab.folder, 'pod.yaml'),
      `spec: { ${LIMITS}, tolerations: [{ key: dedicated, operator: Exists }] }`,
    )
    shared = await makeVolume('shared', 'shared', 'ReadWriteMany')
    await makeClaim('data', 'shared', 'ReadWriteMany')
    await vi.waitFor(() => kubectl('get', 'serviceaccount', 'default'), WAIT)
  }, UP_MS)
  afterAll(async () => await lab?.down())
  afterEach(async () => {
    expect(await kubectl('get', 'pods,secrets,services', '-o', 'name')).toBe('')
    await vi.waitFor(
      async () => expect(await kubectl('get', 'pvc', '-o', 'name')).toBe('persistentvolumeclaim/data'),
      WAIT,
    )
  }, 240_000)

  it('runs on a shared claim with one pod per node, and completes under majority if a pod is deleted', async () => {
    writeFileSync(path.join(shared, 'theirs'), '')
    const plan = planOn('file:///mnt/bench/sub/', '6s', 'majority')
    const ofLab = ['--namespace', 'bench', ...FITTING, '--run-id', 'a']
    const started = lab.start(plan, [lab.executable, ...readmeArguments('--kubernetes'), ...ofLab])
    await hasStarted(started)
    const nodes = await kubectl('get', 'pods', '-o', 'jsonpath={.items[*].spec.nodeName}')
    expect(nodes.split(' ').sort()).toEqual(['node1', 'node2', 'node3'])
    await kubectl('delete', 'pod', 'paceline-a-1')
    await endsWith(started, 0)
    expect(started.stderr).toContain('paceline-a-1 was deleted')
    expect(started.stderr).not.toMatch(/is back|--attach/)
    expect(lab.summary().stages.at(-1)?.counted).toEqual(['paceline-a-2', 'paceline-a-3'])
    expect(readFileSync(path.join(lab.results(), 'agents/paceline-a-2/events.jsonl'), 'utf8')).toContain('run.finished')
    expect(readdirSync(path.join(shared, 'sub/a')).length).toBeGreaterThan(0)
    expect(statSync(path.join(shared, 'theirs')).gid).toBe(0)
  })

  it('serves the live view and the metrics outside the cluster', () =>
    lab.expectServed(['--kubernetes', '--namespace', 'bench', ...FITTING]))

  it('gives each pod its own volume, and removes pods and claims after Ctrl-C', async () => {
    const folders = [
      await makeVolume('own-1', 'own', 'ReadWriteOnce'),
      await makeVolume('own-2', 'own', 'ReadWriteOnce'),
    ]
    const plan = planOn('file:///data/', '1h').replace('distributed:', 'distributed:\n  shared_filesystem: false')
    const started = run(plan, ...FITTING, '--agents', '2', '--storage-class', 'own')
    await hasStarted(started)
    await vi.waitFor(
      () => expect(folders.map((folder) => readdirSync(folder).includes('a'))).toEqual([true, true]),
      WAIT,
    )
    await lab.interrupt()
    await endsWith(started, 130)
    expect(lab.summary().status).toBe('aborted')
  })

  it('adds the work of an agent that was frozen during Ctrl-C', async () => {
    const data = path.join(shared, 'late')
    const flags = ['--claim', 'data', '--agents', '3', '--run-id', 'late']
    const started = run(planOn('file:///mnt/bench/late/', '1h'), ...FITTING, ...flags)
    const signalPod = (signal: string) => kubectl('exec', 'paceline-late-3', '--', ...signalToAgent(signal))
    await lab.interruptWithout(started, data, signalPod)

    await endsWith(started, 130)
    expect(started.stdout).toContain(`The work of paceline-late-3 ${WORK_ADDED}`)
    expect(started.stderr).not.toContain('may still be working')
    lab.expectAllPuts(data)
  })

  it("replaces each pod in turn; the new one has the old one's volume, and audits it", async () => {
    const folders: string[] = []
    for (const at of [1, 2, 3]) folders.push(await makeVolume(`back-${at}`, 'back', 'ReadWriteOnce'))
    const plan = `
target: file:///data/
distributed: { shared_filesystem: false }
barrier: { type: majority, rejoin: 3m, straggler_grace: 2m }
stages: [{ name: first, type: integrity, duration: 60s, objects: 8, concurrency: 2, io_rate: { iops: 50 } }]`
    const started = run(plan, ...FITTING, '--storage-class', 'back', '--run-id', 'b')
    await hasStarted(started)
    const hasHeard = () => readFileSync(path.join(lab.results(), 'failover.json'), 'utf8')
    // The barrier waits for the last pod, so only its deletion must fall into the stage.
    for (const pod of ['paceline-b-1', 'paceline-b-3', 'paceline-b-2']) {
      await vi.waitFor(() => expect(hasHeard()).toMatch(new RegExp(`"writer": ?"${pod}"`)), WAIT)
      await kubectl('delete', 'pod', pod, '--wait=false')
      await vi.waitFor(() => expect(started.stderr).toMatch(new RegExp(`The pod ${pod} .*; replacing it`)), WAIT)
      await vi.waitFor(() => expect(started.stderr).toContain(`${pod} is back`), WAIT)
    }
    await endsWith(started, 0)
    expect(started.stderr).not.toContain('--attach')
    expect(lab.summary().stages.at(-1)).toMatchObject({
      counted: ['paceline-b-1', 'paceline-b-2', 'paceline-b-3'],
      integrity: { lost: 0, corrupt: 0, unchecked: 0 },
    })
    expect(folders.map((folder) => readdirSync(folder).length > 0)).toEqual([true, true, true])
    expect(readFileSync(path.join(lab.results(), 'agents/paceline-b-2/events.jsonl'), 'utf8')).toContain('run.finished')
  })

  it('continues after --detach, on one node for a ReadWriteOnce claim; --attach fetches the results and removes the pods', async () => {
    await makeVolume('once', 'once', 'ReadWriteOnce')
    await makeClaim('once', 'once', 'ReadWriteOnce')
    const flags = ['--claim', 'once', '--agents', '2', '--detach', '--run-id', 'Night_1']
    const detached = run(planOn('file:///data/', '3s'), ...FITTING, ...flags)
    await endsWith(detached, 0)
    expect(detached.stderr).toContain('is ReadWriteOnce, so all 2 pods must run on one node')
    expect(await kubectl('get', 'pods', '-o', 'jsonpath={.items[*].spec.nodeName}')).toMatch(/^(node\d) \1$/)
    await endsWith(lab.start('', [lab.executable, 'run', '--attach', 'Night_1']), 0)
    expect(lab.summary()).toMatchObject({ status: 'completed' })
    await kubectl('delete', 'pvc', 'once')
  })

  const signal = (name: string) => lab.do('run', 'sh', '-c', `kill -${name} "$(cat pid)"`)
  const peersHaveEnded = () =>
    vi.waitFor(async () => {
      expect(await lab.do('run', 'sh', '-c', 'cat /proc/[0-9]*/cmdline || true')).not.toContain('--stop-on-eof')
    }, WAIT)
  /** The lab has its own process numbers, so these are only the command's. */
  const breakConnections = () =>
    lab.do('run', 'sh', '-c', 'kill -KILL $(grep -lx kubectl /proc/[0-9]*/comm | cut -d / -f 3) || true')

  it("goes on when kubectl's connections break, and fetches the results of a plan that has ended meanwhile", async () => {
    // The lab's wrapper would stop together with its child, and never continue.
    const stoppable = ['sh', '-c', '"$@" & echo $! > pid; wait $!', 'sh', lab.executable]
    const flags = ['--kubernetes', '--namespace', 'bench', ...FITTING, '--claim', 'data', '--agents', '2']
    const started = lab.start(planOn('file:///mnt/bench/broken/', '30s'), [...stoppable, 'run', 'plan.yaml', ...flags])
    await hasStarted(started)
    await breakConnections()
    const heard = started.stderr.length
    await vi.waitFor(() => expect(started.stderr.slice(heard)).toContain('(first): '), WAIT)
    await signal('STOP')
    await breakConnections()
    await peersHaveEnded()
    await signal('CONT')
    await endsWith(started, 0)
    expect(lab.summary().stages.at(-1)?.counted).toHaveLength(2)
  })

  it('stops the load after kill -9 of the command, and keeps the results for --attach', async () => {
    const started = run(planOn('null://x/', '1h'), ...FITTING, '--agents', '2', '--run-id', 'killed')
    await hasStarted(started)
    await signal('KILL')
    await peersHaveEnded()
    await lab.start('', [lab.executable, 'run', '--attach', 'killed']).ended
    expect(lab.summary().agents).toHaveLength(2)
  })

  it('names a run whose ID was forgotten, and stops it without its key', async () => {
    await endsWith(run(planOn('null://x/', '1h'), ...FITTING, '--agents', '2', '--detach', '--run-id', 'Lost_1'), 0)
    await lab.stopForgotten('Lost_1', ['--kubernetes', '--namespace', 'bench'])
  })

  it('runs a line on a claim with one pod, and then with two', async () => {
    const flags = ['--kubernetes', '--namespace', 'bench', ...FITTING, '--claim', 'data']
    const started = lab.start('', [lab.executable, 'load', '/mnt/bench', ...SCALING_WORDS.split(' '), ...flags])
    await endsWith(started, 0)
    expectScaling(started.stdout)
    expect(lab.summary().agents).toHaveLength(2)
    expect(readdirSync(shared).filter((name) => name.startsWith('paceline-load'))).toEqual([])
  })

  it('profiles a claim', { tags: ['soak'] }, async () => {
    const flags = ['--kubernetes', '--namespace', 'bench', ...FITTING, '--claim', 'data', '--agents', '1']
    const small = ['--time', '4s', '--size', '64MiB']
    await endsWith(lab.start('', [lab.executable, 'profile', '/mnt/bench', ...flags, ...small]), 0)
    expect(lab.summary()).toMatchObject({ status: 'completed' })
    expect(readdirSync(shared).filter((name) => name.startsWith('paceline-profile'))).toEqual([])
  })

  it('checks a claim', async () => {
    const flags = ['--kubernetes', '--namespace', 'bench', ...FITTING, '--claim', 'data', '--agents', '2']
    await endsWith(lab.start('', [lab.executable, 'check', '/mnt/bench', ...flags, '--duration', '10s']), 0)
    expect(lab.summary().checks).toContainEqual(expect.objectContaining({ name: 'flock', result: 'held' }))
    expect(readdirSync(shared).filter((name) => name.startsWith('paceline-check'))).toEqual([])
  })

  it('copies the log of a replay into the pods', { tags: ['soak'] }, async () => {
    const header =
      'idx\tthread\top\tclient_id\tn_objects\tbytes\tendpoint\tfile\terror\tstart\tfirst_byte\tend\tduration_ns'
    const row = '0\t0\tPUT\tc\t1\t4096\tnull://\tx/a\t\t2026-01-01T00:00:00Z\t\t2026-01-01T00:00:00.001Z\t1000000'
    writeFileSync(path.join(lab.folder, 'ops.tsv'), `${header}\n${row}\n`)
    const flags = ['--kubernetes', '--namespace', 'bench', ...FITTING, '--agents', '1']
    await endsWith(lab.start('', [lab.executable, 'replay', 'ops.tsv', ...flags]), 0)
    expect(lab.summary()).toMatchObject({ status: 'completed' })
  })

  it("reports Kubernetes' reason for a pod that can't start", async () => {
    const noImage = run(
      planOn('null://x/', '1s'),
      '--image',
      'localhost/missing:1',
      '--pod-template',
      'pod.yaml',
      '--agents',
      '1',
    )
    await endsWith(noImage, 1)
    expect(noImage.stderr).toMatch(/paceline-\S+-1 +(ErrImagePull|ImagePullBackOff).*localhost\/missing/)
    expect(noImage.stderr).toContain('"imagePullSecrets" with --pod-template')
    const noLimits = run(planOn('null://x/', '1s'), '--agents', '1')
    await endsWith(noLimits, 1)
    expect(noLimits.stderr).toMatch(/failed quota.*"resources".*--pod-template/)
    const tainted = run(planOn('null://x/', '1s'), '--agents', '1', '--pod-template', 'limits.yaml')
    await vi.waitFor(
      () => expect(tainted.stderr).toMatch(/waiting for .*taint.*"tolerations" with --pod-template/),
      WAIT,
    )
    await lab.interrupt()
    await endsWith(tainted, 130)
    const noClaim = run(planOn('file:///data/', '1s'), ...FITTING, '--claim', 'other')
    await endsWith(noClaim, 1)
    expect(noClaim.stderr).toContain('persistentvolumeclaims "other" not found')
  })
})
