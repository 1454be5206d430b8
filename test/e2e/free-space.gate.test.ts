/** The reserve of free space and the refusal of missing mounts, with real commands on small file systems. */

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statfsSync, statSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../src/results/mod.ts'
import { isRoot, mountSmall, onCleanup, tempFolder } from '../io/helpers.ts'
import { hasDeno, launcher, runtimeCommand } from './cluster.ts'

const MIB = 2 ** 20
const hasLoopDevices = isRoot && existsSync('/dev/loop-control')

function tmpfs(options: string): string {
  const folder = tempFolder()
  execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', folder])
  onCleanup(() => execFileSync('umount', [folder]))
  return folder
}

const DISKS = { tmpfs: () => tmpfs('size=200m'), ext4: () => mountSmall(200 * MIB) }

interface Launch {
  /** It is written to plan.yaml. */
  readonly plan?: object
  /** The text of /etc/fstab for the command. */
  readonly fstab?: string
  readonly program?: readonly string[]
}

/** Runs a command, and returns its exit code, all that it has printed, and its summary if it has one. */
async function paceline(line: string, { plan, fstab, program = [process.execPath, launcher] }: Launch = {}) {
  const folder = tempFolder()
  if (plan !== undefined) writeFileSync(`${folder}/plan.yaml`, JSON.stringify(plan))
  writeFileSync(`${folder}/fstab`, fstab ?? '')

  const script = 'mount --bind fstab /etc/fstab && exec "$@"'
  const child = spawn('unshare', ['--mount', 'sh', '-c', script, 'sh', ...program, ...line.split(' ')], { cwd: folder })
  let text = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (text += chunk))
  const [code] = await once(child, 'close')

  const [name] = existsSync(`${folder}/results`) ? readdirSync(`${folder}/results`) : []
  const file = `${folder}/results/${name}/summary.json`
  const summary: RunSummary | null = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : null
  const stage = (start: string) => summary?.stages.find((one) => one.name.startsWith(start))
  return { code, text, summary, stage, codesIn: (start: string) => stage(start)?.causes.map((one) => one.code) }
}

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true }).flatMap((one) =>
    one.isFile() ? `${one.parentPath}/${one.name}` : [],
  )

function shareFree(folder: string): number {
  const { bavail, blocks } = statfsSync(folder)
  return bavail / blocks
}

/** Keeps writing 2 MiB to a folder until `running` has ended, as another program would. Throws if that fails. */
async function besideWriter<T>(folder: string, running: Promise<T>): Promise<T> {
  try {
    while ((await Promise.race([running, sleep(10, 'running')])) === 'running') {
      writeFileSync(`${folder}/other`, Buffer.alloc(2 * MIB))
      rmSync(`${folder}/other`)
    }
  } finally {
    await running
  }
  return await running
}

const timed = (name: string, workload: object[], keys: object = {}) => ({
  name,
  type: 'execute',
  duration: '1m',
  workload,
  ...keys,
})
const PUT = { op: 'put', path: 'new/', size: '1MiB' }
const prepare = (count: number, size: string, keys: object = {}) => ({
  name: 'prepare',
  type: 'prepare',
  ensure_objects: [{ base_uri: 'old/', count, size, ...keys }],
})

const SLOW = { tags: ['soak'] }

describe.skipIf(!hasLoopDevices).each([
  ['tmpfs', 1],
  ['tmpfs', 3],
  ['ext4', 1],
  ['ext4', 3],
] as const)('on %s with %i agents (needs root)', (kind, agents) => {
  const options = kind === 'tmpfs' && agents === 3 ? {} : SLOW

  it('a timed put leaves the reserve, and counts exactly what it has stored', options, async () => {
    const disk = DISKS[kind]()
    const line = `load ${disk} put --duration 1m --agents ${agents} --no-cleanup`
    const { code, text, summary, stage, codesIn } = await besideWriter(disk, paceline(line))

    expect([code, summary?.verdict], text).toEqual([0, 'doubtful'])
    expect(text).toMatch(/^put .*\n +The load ended early, after [\d.]+ of 60 s/m)
    expect(codesIn('put')).toContain('SPACE_ENDS_LOAD')
    expect(shareFree(disk)).toBeGreaterThanOrEqual(0.05)

    const sizes = filesIn(disk)
      .map((file) => statSync(file).size)
      .filter((size) => size >= 4096)
    expect(new Set(sizes)).toEqual(new Set([MIB]))
    expect(stage('put')?.ops[0]).toMatchObject({ count: sizes.length, bytes: sizes.length * MIB, errors: 0 })
  })

  it('block writes into sparse files leave the reserve', SLOW, async () => {
    const disk = DISKS[kind]()
    const writes = timed('write', [{ op: 'write', path: 'old/*', block_size: '256KiB' }])
    const plan = {
      target: `file://${disk}/`,
      stages: [{ type: 'validation' }, prepare(4, '1GiB', { fill: 'none' }), writes],
    }
    const { text, stage, codesIn } = await besideWriter(disk, paceline(`run plan.yaml --agents ${agents}`, { plan }))

    expect(codesIn('write'), text).toContain('SPACE_ENDS_LOAD')
    expect(stage('write')?.ops[0]?.errors).toBe(0)
    expect(shareFree(disk)).toBeGreaterThanOrEqual(0.05)
  })
})

describe.skipIf(!isRoot)('on a small file system (needs root)', SLOW, () => {
  const run = (disk: string, stages: object[], keys: object = {}, agents = 1) =>
    paceline(`run plan.yaml --agents ${agents}`, {
      plan: { target: `file://${disk}/`, concurrency: 2, stages, ...keys },
    })

  it.each([
    ['Node', [process.execPath, launcher]],
    ['Node without the C module', ['env', 'NODE_OPTIONS=--no-addons', process.execPath, launcher]],
    ...(hasDeno ? [['Deno', runtimeCommand({ runtime: 'deno' })] as const] : []),
  ] as const)('an early end keeps the rate, leaves the limits unchecked, and is cleaned up: %s', async (_, program) => {
    const disk = tmpfs('size=40m')
    const line = `load ${disk} put --io-rate 20 --concurrency 2 --duration 1m --set keep_free=25% --set expect.p99_below=1m`
    const { text, summary, stage } = await paceline(line, { program })

    const [{ count = 0, opsPerSecond = 0 } = {}] = stage('put')?.ops ?? []
    expect(count, text).toBeGreaterThan(10)
    expect(count).toBeLessThanOrEqual(30)
    expect(Math.abs(opsPerSecond - 20)).toBeLessThan(5)
    expect(summary?.checks.find(({ name }) => name === 'p99_below')?.result).toBe('unchecked')
    expect(readdirSync(disk)).toEqual([])
  })

  it('a mix runs to its end if its deletes keep up', async () => {
    const disk = tmpfs('size=60m')
    const { text, summary } = await paceline(
      `load ${disk} put:50,delete:50 --size 64k --count 200 --io-rate 500 --duration 5s`,
    )
    expect(summary?.stages.at(-2)?.ops.find(({ op }) => op === 'put')?.bytes, text).toBeGreaterThan(60 * MIB)
    expect(text).not.toContain('ended early')
  })

  it('new folders leave inodes', async () => {
    const disk = tmpfs('size=100m,nr_inodes=2000')
    const { text, codesIn } = await run(disk, [timed('mkdir', [{ op: 'mkdir', path: 'new/' }], { io_rate: 2000 })])
    expect(codesIn('mkdir'), text).toContain('SPACE_ENDS_LOAD')
    expect(statfsSync(disk).ffree).toBeGreaterThanOrEqual(100)
  })

  it.each([
    ['a prepare', [prepare(39, '1MiB')], {}],
    ['a prepare for each agent', [prepare(13, '1MiB')], { distributed: { shared_filesystem: false } }],
    ['counted puts', [{ type: 'hybrid', expected_tasks: 13, workload: [PUT] }], {}],
    ['the writes in flight of a timed put', [{ type: 'validation' }, timed('put', [{ ...PUT, size: '7MiB' }])], {}],
    ['an integrity stage', [{ type: 'integrity', duration: '1s', objects: 13, size: '512KiB' }], {}],
  ])('refuses %s, which would take the reserve, and writes nothing', async (_, stages, keys) => {
    const disk = tmpfs('size=40m')
    const { code, text } = await run(disk, stages, keys, 3)
    expect(code, text).not.toBe(0)
    expect(text).toContain('NO_SPACE')
    expect(shareFree(disk)).toBeGreaterThan(0.99)
  })

  it('a prepare that just fits, and then reads, overwrites and a cleanup below the reserve all run', async () => {
    const disk = tmpfs('size=40m')
    const first = await run(disk, [{ type: 'validation' }, prepare(37, '1MiB')])
    expect(first.code, first.text).toBe(0)

    writeFileSync(`${disk}/other`, Buffer.alloc(2 * MIB))
    const mix = timed(
      'mix',
      ['read', 'write'].map((op) => ({ op, path: 'old/*' })),
      { duration: '300ms', io_rate: 200 },
    )
    const { code, text, codesIn } = await run(disk, [
      { type: 'validation' },
      prepare(37, '1MiB'),
      mix,
      { type: 'cleanup' },
    ])
    expect(code, text).toBe(0)
    expect(codesIn('mix')).not.toContain('SPACE_ENDS_LOAD')
    expect(filesIn(disk)).toEqual([`${disk}/other`])
  })

  it('a sweep whose first step takes all room still reaches its cleanup', async () => {
    const disk = tmpfs('size=40m')
    const puts = timed('put', [PUT], { steps: { concurrency: [1, 8] } })
    const { text, summary } = await run(disk, [{ type: 'validation' }, puts, { type: 'cleanup' }])
    expect(summary?.verdict, text).not.toBe('passed')
    expect(filesIn(disk), text).toEqual([])
  })

  it('keep_free: 0 lets a load fill the disk', async () => {
    const { text } = await paceline(`load ${tmpfs('size=8m')} put --duration 1s --io-rate 100 --set keep_free=0`)
    expect(text).toContain('ENOSPC')
  })
})

describe.skipIf(!isRoot)('a target that fstab lists, and that is not mounted (needs root)', SLOW, () => {
  function unmounted() {
    const volume = `${tempFolder()}/volume`
    mkdirSync(volume)
    const changedAt = statSync(volume).mtimeMs
    const expectUntouched = () => expect([readdirSync(volume), statSync(volume).mtimeMs]).toEqual([[], changedAt])
    return { volume, fstab: `server:/export ${volume} nfs defaults 0 0\n`, expectUntouched }
  }

  it.each(['load VOLUME put --allow VOLUME', 'profile VOLUME', 'check VOLUME', 'diagnose VOLUME'])(
    'is refused by %s',
    async (line) => {
      const { volume, fstab, expectUntouched } = unmounted()
      const { code, text } = await paceline(line.replaceAll('VOLUME', volume), { fstab })
      expect([code, text]).toEqual([2, expect.stringContaining('require_mount=false')])
      expectUntouched()
    },
  )

  const mounting = (command: string) => ({ name: 'mount', type: 'custom', command: 'sh', args: ['-c', command] })

  it.each([
    ['a validation', [{ type: 'validation' }, prepare(2, '4KiB')]],
    ['a prepare', [prepare(2, '4KiB')]],
    ['an integrity stage', [{ type: 'integrity', duration: '1s' }]],
    [
      "a prepare after a command that hasn't mounted it",
      [{ type: 'validation' }, mounting('true'), prepare(2, '4KiB')],
    ],
  ])('is refused by %s', async (_, stages) => {
    const { volume, fstab, expectUntouched } = unmounted()
    const plan = { target: `${volume}/bench`, stages }
    const { code, text } = await paceline('run plan.yaml --agents 2 --allow-exec', { plan, fstab })
    expect(code, text).not.toBe(0)
    expect(text).toContain('NOT_MOUNTED')
    expect(text).not.toMatch(/test data stays|may have left/)
    expectUntouched()
  })

  it('may be mounted by the plan, which writes nothing below it before', async () => {
    const { volume, fstab, expectUntouched } = unmounted()
    const stages = [{ type: 'validation' }, mounting(`mount -t tmpfs volume ${volume}`), prepare(2, '4KiB')]
    const plan = { target: `file://${volume}/bench/`, stages }
    const { code, text } = await paceline('run plan.yaml --agents 1 --allow-exec', { plan, fstab })
    expect(code, text).toBe(0)
    expectUntouched()
  })

  it('is measured with require_mount=false, and the run is doubtful', async () => {
    const { volume, fstab } = unmounted()
    const line = `load ${volume} get --size 4k --count 4 --io-rate 20 --duration 500ms --set require_mount=false`
    const { code, text, summary } = await paceline(line, { fstab })
    expect([code, summary?.verdict], text).toEqual([0, 'doubtful'])
  })
})
