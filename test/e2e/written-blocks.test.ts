/** Reads with `blocks: written` in real runs. They verify, so a hole would show, and their bytes are compared with those in the files. */

import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../src/results/mod.ts'
import { isRoot, mountSmall, startDisk, tempFolder } from '../io/helpers.ts'
import { launcher } from './cluster.ts'

const PAGE = 4096
const hasLoopDevices = isRoot && existsSync('/dev/loop-control')

function run(plan: object, args: readonly string[], nodeOptions = '') {
  const folder = tempFolder()
  writeFileSync(`${folder}/plan.yaml`, JSON.stringify({ concurrency: 3, verify: true, ...plan }))
  const env = { ...process.env, NODE_OPTIONS: nodeOptions }
  const { stdout, stderr } = spawnSync(process.execPath, [launcher, 'run', 'plan.yaml', ...args], {
    cwd: folder,
    env,
    encoding: 'utf8',
  })
  expect(existsSync(`${folder}/results`), stdout + stderr).toBe(true)

  const [name] = readdirSync(`${folder}/results`)
  const { stages, verdict }: RunSummary = JSON.parse(readFileSync(`${folder}/results/${name}/summary.json`, 'utf8'))
  const stage = (start: string) => stages.find((one) => one.name.startsWith(start))
  return { verdict, stage, figures: (start: string) => stage(start)?.ops[0] }
}

/** Of the pages that aren't all zeros. */
function bytesIn(...files: readonly string[]): number {
  const data = Buffer.concat(files.map((file) => readFileSync(file)))
  const zeros = Buffer.alloc(PAGE)
  let bytes = 0
  for (let at = 0; at < data.length; at += PAGE) if (!zeros.equals(data.subarray(at, at + PAGE))) bytes += PAGE
  return bytes
}

const filesIn = (folder: string): string[] =>
  readdirSync(folder)
    .filter((name) => name.endsWith('.dat'))
    .map((name) => `${folder}/${name}`)
const sparse = (count: number, size: string) => ({ type: 'prepare', ensure_objects: [{ count, size, fill: 'none' }] })
const writing = (name: string, entry: object, keys: object = {}) => ({
  name,
  type: 'execute',
  duration: '300ms',
  io_rate: 300,
  ...keys,
  workload: [{ op: 'write', pattern: 'sequential', ...entry }],
})
const reading = (name: string, entry: object = {}, keys: object = { epochs: 1 }) => ({
  name,
  type: 'execute',
  ...keys,
  workload: [{ op: 'read', blocks: 'written', pattern: 'sequential', ...entry }],
})

describe.each([
  ['with the C module', ''],
  ['without it', '--no-addons'],
])('%s', (_, nodeOptions) => {
  it('two agents read what several stages have written, and find a wrong byte in it', () => {
    const target = tempFolder()
    const damage = `printf wrong | dd of=${target}/prepared-00000000.dat bs=1 seek=2000 conv=notrunc`
    const stages = [
      sparse(3, '12MiB'),
      writing('first', { block_size: '8KiB' }, { warmup_period: '100ms' }),
      writing('second', { block_size: '12KiB', pattern: 'interleaved' }),
      reading('shifted', { pattern: 'interleaved' }, { epochs: 1, shift: 1, concurrency: 2 }),
      reading('shuffled', { pattern: 'random' }),
      reading('timed', { pattern: 'random', block_size: '20KiB' }, { duration: '200ms' }),
      reading('skewed', { pattern: 'random', skew: { zipf: 0.5 } }, { duration: '200ms' }),
      { name: 'damage', type: 'custom', command: 'sh', args: ['-c', damage] },
      reading('last'),
    ]
    const { verdict, figures } = run({ target: `file://${target}/`, stages }, ['--agents', '2'], nodeOptions)

    const bytes = bytesIn(...filesIn(target))
    for (const name of ['shifted', 'shuffled']) expect(figures(name)).toMatchObject({ bytes, errors: 0 })
    for (const name of ['timed', 'skewed']) expect(figures(name)).toMatchObject({ errors: 0 })
    expect([verdict, figures('last')?.errors]).toEqual(['data_lost', 1])
  })

  it.skipIf(!hasLoopDevices)('leaves out the writes that failed on a full disk (needs root)', () => {
    const target = mountSmall(4 * 2 ** 20)
    const stages = [
      { type: 'validation' },
      sparse(2, '32MiB'),
      writing('write', {}, { io_rate: undefined, duration: '2s', optional: true }),
      reading('read'),
    ]
    const { figures } = run({ target: `file://${target}/`, keep_free: 0, stages }, ['--agents', '1'], nodeOptions)

    expect(figures('write')?.errors).toBeGreaterThan(0)
    expect(figures('read')).toMatchObject({ bytes: bytesIn(...filesIn(target)), errors: 0 })
  })
})

it.skipIf(!hasLoopDevices)(
  'reads what direct writes at full speed have reached in a region of a device (needs root)',
  () => {
    const target = startDisk(128 * 2 ** 20, 512)
    const stages = [
      writing('write', { offset: '1MiB', pattern: 'interleaved' }, { io_rate: undefined, duration: '100ms' }),
      reading('read', {}, { epochs: 1, shift: 1 }),
    ]
    const { figures, stage } = run({ target, stages }, ['--agents', '2', '--allow', target])

    expect(figures('read')).toMatchObject({ bytes: bytesIn(target), errors: 0 })
    expect(stage('read')?.causes.map(({ code }) => code)).not.toContain('DEVICE_NOT_VERIFIED')
  },
)
