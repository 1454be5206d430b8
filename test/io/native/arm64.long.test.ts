/** Agents on x64 and arm64 verify each other's files. The engine and its arm64 module run in Deno for arm64, under qemu-user. */

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import type { ObjectSet, StageResult, StageWork } from '../../../src/work/types.ts'
import { read, root } from '../../docs/pages.ts'
import { countOf, execute, objectSet, op, operations, prepare, RANDOM, tempFolder } from '../helpers.ts'

type Cpu = 'x64' | 'arm64'

/** Debian's libraries for arm64. */
const LIBRARIES = '/usr/aarch64-linux-gnu'
const DENO_PACKAGE = '@deno/linux-arm64-glibc'
const canEmulate =
  process.arch === 'x64' && existsSync(LIBRARIES) && spawnSync('qemu-aarch64', ['--version']).status === 0

const FILES_PER_SET = 3
const BLOCK_OPS = 200

let denoForArm: string

/** Gives one result for each work. */
function runOn(cpu: Cpu, folder: string, works: readonly StageWork[]): StageResult[] {
  const program = cpu === 'x64' ? process.execPath : 'qemu-aarch64'
  // The default CPU has pointer authentication, which is very slow to emulate.
  const flags = cpu === 'x64' ? [] : ['-cpu', 'cortex-a72', '-L', LIBRARIES, denoForArm, 'run', '-A', '--no-code-cache']
  const input = JSON.stringify({ folder, agents: ['agent-1'], works })
  const output = execFileSync(program, [...flags, 'test/io/run-stages.ts'], {
    cwd: root,
    input,
    encoding: 'utf8',
    timeout: 170_000,
  })

  // Without its module, the engine would do the same in JavaScript, and only warn.
  expect(output).not.toContain('NO_NATIVE_MODULE')
  const results: StageResult[][] = JSON.parse(output)
  return results.flat()
}

/** Each form of contents. Names beyond ASCII matter, because C's `char` is signed on x64 and unsigned on arm64. */
function setsIn(folder: string): ObjectSet[] {
  const set = (name: string, bytes: number, more: Partial<ObjectSet> = {}): ObjectSet =>
    objectSet(`file://${folder}/${name}/`, { count: FILES_PER_SET, size: { kind: 'fixed', bytes }, ...more })

  return [
    set('tiny', 13),
    set('random', 100_001),
    set('größe-é€𝄞', 8192),
    set('compressible', 70_000, { data: { ...RANDOM, compressFactor: 3 } }),
    set('repeated', 3_000_000, { data: { ...RANDOM, dedupFactor: 4, compressFactor: 2 } }),
    set('zero', 10_000, { data: { ...RANDOM, fill: 'zero' } }),
  ]
}

const patternOf = (set: ObjectSet): string => `${set.baseUris[0]}*`

/** Reads and verifies each file once. */
const getAll = (set: ObjectSet): StageWork =>
  execute([op('get', patternOf(set))], { prepared: [set], verify: true, isEpoch: true, durationMs: null })

const blocks = (name: 'read' | 'write', set: ObjectSet, blockBytes: number): StageWork =>
  operations([op(name, patternOf(set), { blockBytes })], BLOCK_OPS, { prepared: [set], verify: true })

function filesBelow(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.dat'))
  return names.sort().map((name) => path.join(folder, name))
}

function flipLastBit(file: string): void {
  const data = readFileSync(file)
  const last = data.length - 1
  data.writeUInt8(data.readUInt8(last) ^ 1, last)
  writeFileSync(file, data)
}

function expectHealthy(results: readonly StageResult[]): void {
  for (const result of results) expect(result).toMatchObject({ status: 'ok', reason: '', errorSamples: [] })
}

describe.skipIf(!canEmulate)('the modules for x64 and arm64', () => {
  beforeAll(async () => {
    const { fetchPackages } = await import(path.join(root, 'scripts/packages.js'))
    const { version } = JSON.parse(read('package-lock.json')).packages[`node_modules/${DENO_PACKAGE}`]
    denoForArm = path.join(fetchPackages([`${DENO_PACKAGE}@${version}`]), DENO_PACKAGE, 'deno')
  })

  it('prepare the same bytes', () => {
    // Contents depend on the path, so both use one folder.
    const folder = tempFolder()
    const sets = setsIn(folder)
    expectHealthy(runOn('x64', folder, [prepare(sets)]))
    const written = filesBelow(folder).map((file) => ({ file, data: readFileSync(file) }))
    expect(written).toHaveLength(sets.length * FILES_PER_SET)

    for (const { file } of written) rmSync(file)
    expectHealthy(runOn('arm64', folder, [prepare(sets)]))

    const different = written.filter(({ file, data }) => !readFileSync(file).equals(data))
    expect(different.map(({ file }) => file)).toEqual([])
  })

  it.each<[Cpu, Cpu]>([
    ['arm64', 'x64'],
    ['x64', 'arm64'],
  ])('%s accepts what %s wrote, and finds a flipped bit', (reader, writer) => {
    const folder = tempFolder()
    const small = { count: FILES_PER_SET, size: { kind: 'fixed', bytes: 65_536 } } as const
    // O_DIRECT has another value on arm64.
    const direct = objectSet(`direct://${folder}/direct/`, small)
    const rewritten = objectSet(`file://${folder}/rewritten/`, small)
    const damaged = objectSet(`file://${folder}/damaged/`, small)
    const intact = [...setsIn(folder), direct, rewritten]

    expectHealthy(runOn(writer, folder, [prepare([...intact, damaged]), blocks('write', rewritten, 100)]))
    const [damagedFile = ''] = filesBelow(`${folder}/damaged`)
    flipLastBit(damagedFile)

    const reads = [getAll(damaged), blocks('read', rewritten, 1000), ...intact.map(getAll)]
    const [ofDamaged, ...ofIntact] = runOn(reader, folder, reads)

    expectHealthy(ofIntact)
    expect(ofIntact.map(({ verified }) => verified?.reads)).toEqual([BLOCK_OPS, ...intact.map(() => FILES_PER_SET)])
    expect(ofDamaged && countOf(ofDamaged, 'get').errors).toBe(1)
    expect(JSON.stringify(ofDamaged?.errorSamples)).toContain(path.basename(damagedFile))
  })
})
