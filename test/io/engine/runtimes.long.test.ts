import { execFile, execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import type { StageResult } from '../../../src/work/types.ts'
import { objectSet, prepare, tempFolder } from '../helpers.ts'
import { keysBelow, startStorage } from '../stores/s3-servers.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const script = fileURLToPath(new URL('smoke.ts', import.meta.url))
const deno = path.join(root, 'node_modules/.bin/deno')

type Runtime = (places: readonly string[], net: readonly string[]) => readonly [string, ...string[]]

const RUNTIMES: readonly (readonly [name: string, command: Runtime])[] = [
  ['Node', () => [process.execPath]],
  ['Node that loads no addons', () => [process.execPath, '--no-addons']],
  [
    'Node with nothing but the permissions it needs',
    (places, net) => [
      ...([process.execPath, '--permission', '--allow-worker', `--allow-fs-read=${root}`] as const),
      ...places.flatMap((place) => [`--allow-fs-read=${place}`, `--allow-fs-write=${place}`]),
      ...(net.length > 0 && process.allowedNodeEnvironmentFlags.has('--allow-net') ? ['--allow-net'] : []),
    ],
  ],
  ['Deno', () => [deno, 'run', '-A']],
  [
    'Deno with the permissions for full speed',
    (places, net) => [
      ...([deno, 'run', '--no-prompt', '--allow-sys', '--allow-env', '--allow-ffi'] as const),
      `--allow-read=${[root, ...places].join(',')}`,
      ...(places.length > 0 ? [`--allow-write=${places.join(',')}`] : []),
      ...(net.length > 0 ? [`--allow-net=${net.join(',')}`] : []),
    ],
  ],
  [
    'Deno with nothing but the permissions it needs',
    (places, net) => [
      ...([deno, 'run', '--no-prompt', '--allow-sys', '--allow-env'] as const),
      `--allow-read=${[root, ...places].join(',')}`,
      ...(places.length > 0 ? [`--allow-write=${places.join(',')}`] : []),
      ...(net.length > 0 ? [`--allow-net=${net.join(',')}`] : []),
    ],
  ],
]

async function smoke([program, ...before]: readonly [string, ...string[]], args: readonly string[]): Promise<unknown> {
  const { stdout } = await promisify(execFile)(program, [...before, script, ...args], { cwd: root, timeout: 50_000 })
  return JSON.parse(stdout)
}

const fine = { status: 'ok', code: '', reason: '', errors: [] }

const common = {
  validation: { ...fine, done: [] },
  prepare: { ...fine, done: ['put'] },
  mixed: { ...fine, done: ['get', 'put', 'stat', 'list'] },
  ranged: { ...fine, done: ['get'] },
  'many lanes': { ...fine, done: ['get', 'put', 'stat', 'list'] },
  'many lanes, ranged': { ...fine, done: ['get'] },
  listed: { ...fine, done: ['get'] },
  cleanup: { ...fine, done: ['delete'] },
}

describe.each(RUNTIMES)('the engine on %s', (_name, command) => {
  it('runs a plan on files', async () => {
    const [folder, outside] = [tempFolder(), tempFolder()]
    mkdirSync(`${folder}/links`)
    symlinkSync(outside, `${folder}/links/data`)
    const seen = await smoke(command([folder, outside], []), [`file://${folder}/data/`, `file://${folder}/links/data/`])
    expect(seen).toEqual({
      ...common,
      direct: { ...fine, done: ['get'] },
      escape: { status: 'failed', code: 'NOT_ALLOWED', reason: expect.stringContaining(outside), errors: [], done: [] },
    })
    expect(readdirSync(`${folder}/data`)).toEqual([])
    expect(readdirSync(outside)).toEqual([])
  })

  it('runs the same plan on S3', async () => {
    const place = await startStorage()
    expect(await smoke(command([], [new URL(place.endpoint).host]), [place.base])).toEqual(common)
    expect(await keysBelow(place)).toEqual([])
  })
})

it("a sync that Node's permission model forbids is reported as denied, not as an error of the device", async () => {
  const folder = tempFolder()
  const permissions = ['--permission', '--allow-worker', '--allow-fs-read=*', `--allow-fs-write=${folder}`]
  const program = fileURLToPath(new URL('synced-put.ts', import.meta.url))

  const { stdout } = await promisify(execFile)(process.execPath, [...permissions, program, `file://${folder}/`])
  expect(JSON.parse(stdout)).toEqual([expect.stringContaining('EACCES')])
})

it.each([
  [[], ['PREPARE_NOT_SYNCED']],
  [['--allow-addons'], []],
])("a prepare under Node's permission model with %j warns of %j", (flags, codes) => {
  const folder = tempFolder()
  const permissions = ['--permission', '--allow-worker', '--allow-fs-read=*', `--allow-fs-write=${folder}`, ...flags]
  const program = fileURLToPath(new URL('../run-stages.ts', import.meta.url))
  const input = JSON.stringify({
    folder,
    agents: ['a'],
    works: [prepare([objectSet(`file://${folder}/`, { count: 2 })])],
  })

  const output = execFileSync(process.execPath, [...permissions, program], { input, encoding: 'utf8', stdio: 'pipe' })
  const [result]: StageResult[] = JSON.parse(output).flat()
  expect(result?.objects.created, result?.reason).toBe(2)
  expect(result?.diagnostics?.map(({ code }) => code).filter((code) => code.includes('SYNC')) ?? []).toEqual(codes)
})
