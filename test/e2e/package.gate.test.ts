/** The result of `npm pack` works as a program and as a library. */

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { hasDeno, Program } from './cluster.ts'
import { install, makeProject, run, VERSION } from './projects.ts'
import { pack } from './shipped/forms.ts'

const root = path.resolve(import.meta.dirname ?? 'test/e2e', '../..')
const PLAN = 'target: null://x/\nduration: 300ms\nworkload: [{ op: put, path: x, size: 4KiB }]\n'

/** A program that uses each entry point. */
const USE = `
import { PlanError } from 'paceline'
import { type Plan, parsePlan } from 'paceline/cli'
import { MeshError } from 'paceline/mesh'

const plan: Plan = parsePlan(${JSON.stringify(PLAN)})
console.log(PlanError.name, MeshError.name, plan.stages.map(({ name }) => name).join())
`

let folder: string
/** The result of `npm pack`. */
let tarball: string
beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'paceline-package-'))
  tarball = pack(folder)
}, 600_000)
afterAll(async () => await rm(folder, { recursive: true, force: true }))

describe('programs of docs/reference/library.md', () => {
  const page = readFileSync(path.join(root, 'docs/reference/library.md'), 'utf8')
  const programs = [...page.matchAll(/^```ts\n([\s\S]*?)^```$/gm)].map(([, text = '']) => text)
  const names = ['nightly.ts', 'pictures.ts', 'sensors.ts', 'benchmark.ts']
  const runtimes = { node: [process.execPath], deno: [path.join(root, 'node_modules/deno/deno'), 'run', '-A'] }

  let project: string
  beforeAll(async () => {
    project = await makeProject(folder, 'library')
    run(project, 'npm', 'pkg', 'set', 'type=module')
    run(project, 'npm', ...install, tarball)
    for (const [at, name] of names.entries()) await writeFile(path.join(project, name), programs[at] ?? '')
  }, 600_000)

  /** What three processes print that run the program together. */
  async function together(runtime: keyof typeof runtimes, name: string): Promise<string[]> {
    const options = { cwd: project, env: { ...process.env, TMPDIR: project } }
    const members = ['a', 'b', 'c'].map((member) => new Program([...runtimes[runtime], name, member], options))
    for (const { ended } of members) expect(await ended).toEqual({ code: 0, signal: null })
    return members.flatMap(({ stdout }) => stdout.trimEnd().split('\n'))
  }

  it('are complete, and examples/ has the first one', () => {
    expect(programs).toHaveLength(names.length)
    const example = readFileSync(path.join(root, 'examples/nightly.ts'), 'utf8')
    expect(example.replace(/^(\/\/ .*\n)+/, '')).toBe(programs[0])
  })

  it('get the versions of the lock file', () => {
    const versionsIn = (folder: string) => {
      const { packages } = JSON.parse(readFileSync(path.join(folder, 'package-lock.json'), 'utf8'))
      return Object.entries<{ version: string }>(packages)
        .map(([place, { version }]) => `${place.split('node_modules/').at(-1)}@${version}`)
        .filter((name) => !/^(@undefined|paceline@|@types\/|undici-types@)/.test(name))
    }
    const [installed, tested] = [versionsIn(project), versionsIn(root)]
    expect(installed.length).toBeGreaterThan(100)

    // An older major version beside a pinned one is npm's choice.
    const isPinned = (name: string) => tested.filter((one) => one.startsWith(name.replace(/[^@]*$/, ''))).length < 2
    expect(installed.filter((name) => isPinned(name) && !tested.includes(name))).toEqual([])
  })

  it('are correct in strict TypeScript', () => {
    const types = path.join(root, 'node_modules/@types')
    const tsc = [path.join(root, 'node_modules/typescript/bin/tsc'), '--strict', '--noEmit', '--module', 'nodenext']
    run(project, process.execPath, ...tsc, '--target', 'es2024', '--typeRoots', types, '--types', 'node', ...names)
  })

  it('a program that uses each documented export compiles and runs', { timeout: 480_000 }, async () => {
    await cp(path.join(root, 'test/released/program.ts'), path.join(project, 'program.ts'))
    const tsc = [path.join(root, 'node_modules/typescript/bin/tsc'), '--strict', '--noEmit', '--target', 'esnext']
    const types = ['--typeRoots', path.join(root, 'node_modules/@types'), '--types', 'node']
    for (const module of ['nodenext', 'preserve'])
      run(project, process.execPath, ...tsc, ...types, '--module', module, 'program.ts')
    for (const [program = '', ...flags] of hasDeno ? Object.values(runtimes) : [runtimes.node])
      expect(run(project, program, ...flags, 'program.ts')).toMatch(/^ok$/m)
  })

  it('the chaos tests in examples/ pass', { timeout: 240_000 }, async () => {
    const examples = path.join(project, 'node_modules/paceline/examples')
    await cp(path.join(examples, 'chaos.test.ts'), path.join(project, 'chaos.test.ts'))
    const plan = readFileSync(path.join(examples, 'five-stages.yaml'), 'utf8')
    await writeFile(path.join(project, 'five-stages.yaml'), plan.replace('/tmp/paceline', project))

    const vitest = [process.execPath, path.join(root, 'node_modules/vitest/vitest.mjs'), 'run', 'chaos.test.ts']
    expect(run(project, 'env', 'NO_COLOR=1', ...vitest)).toMatch(/Tests +2 passed/)
  })

  it.each(hasDeno ? (['node', 'deno'] as const) : (['node'] as const))(
    'run on %s',
    { tags: ['soak'], timeout: 240_000 },
    async (runtime) => {
      const parts = (await together(runtime, 'nightly.ts')).filter((line) => line !== '')
      expect(parts.map((line) => line.split(' ')[0])).toEqual(['users', 'orders', 'invoices'])
      const pictures = (await together(runtime, 'pictures.ts')).map((line) => line.split(' ').at(-1))
      expect(pictures.sort()).toEqual(Array.from({ length: 12 }, (_, at) => `picture-${at}.jpg`).sort())
      const rounds = await together(runtime, 'sensors.ts')
      expect(rounds.filter((line) => line.startsWith('20 '))).toHaveLength(3)
      await writeFile(path.join(project, 'plan.yaml'), PLAN)
      const [program = '', ...flags] = runtimes[runtime]
      expect(run(project, 'env', 'NO_COLOR=1', program, ...flags, 'benchmark.ts')).toMatch(/^execute put [\d.]+\n$/)
    },
  )
})

it('the installed package makes the program for hosts without a download, and stays as it is', async () => {
  const project = await makeProject(folder, 'offline')
  const [modules, own] = [path.join(project, 'node_modules'), path.join(project, 'node_modules', 'paceline')]
  await mkdir(modules)
  await symlink(path.join(root, 'node_modules', 'uplot'), path.join(modules, 'uplot'))
  run(project, 'tar', 'xzf', tarball)
  await rename(path.join(project, 'package'), own)
  await writeFile(path.join(project, 'plan.yaml'), PLAN)
  const before = await readdir(own, { recursive: true })

  // Without a PATH, there is no npm.
  const offline = ['env', 'PATH=/missing', `PACELINE_HOME=${path.join(project, 'cache')}`]
  const words = ['run', 'plan.yaml', '--agents', '1', '--out', 'out']
  const runOffline = (...line: string[]): string => run(project, 'env', ...offline, ...line)
  const built = runOffline(process.execPath, path.join(own, 'scripts/executable.js'), '--where')
  const executable = path.join(built.trimEnd().split('\n').at(-1) ?? '', `paceline-linux-${process.arch}`)

  expect(runOffline(executable, ...words)).toMatch(/^PASSED/m)
  expect(runOffline(process.execPath, path.join(own, 'bin/paceline.js'), ...words)).toMatch(/^PASSED/m)
  expect(await readdir(own, { recursive: true })).toEqual(before)
})

it('the installed package runs plans on Node and works as a library', { timeout: 480_000 }, async () => {
  const modules = path.join(folder, 'node_modules')
  await mkdir(modules)
  for (const name of await readdir(path.join(root, 'node_modules'))) {
    await symlink(path.join(root, 'node_modules', name), path.join(modules, name))
  }
  run(folder, 'tar', 'xzf', tarball)
  await rename(path.join(folder, 'package'), path.join(modules, 'paceline'))
  await rm(path.join(modules, 'paceline', 'src'), { recursive: true })
  await writeFile(path.join(folder, 'plan.yaml'), PLAN)

  const program = path.join(modules, 'paceline', 'bin', 'paceline.js')
  const cache = path.join(folder, 'cache')
  const out = run(
    folder,
    'env',
    `PACELINE_HOME=${cache}`,
    process.execPath,
    program,
    'run',
    'plan.yaml',
    '--agents',
    '2',
    '--out',
    'out',
  )
  expect(out).toMatch(/^ +execute +4 KiB x \d+ +\d/m)
  // The first run saves V8's compiled code of the bundle, once for the command and once for the agents.
  const bundle = path.join(modules, 'paceline', 'dist', 'bundle')
  expect((await readdir(cache, { recursive: true })).filter((name) => name.includes('/main.js.'))).toHaveLength(2)
  expect(readFileSync(path.join(bundle, 'LICENSES.txt'), 'utf8')).toMatch(/^== zod .*MIT\n\nMIT License/m)

  const old = `data:text/javascript,Object.defineProperty(process,'versions',{value:{...process.versions,node:'20.11.1'}})`
  const onOldNode = () => {
    const args = ['--import', old, program, '--version']
    const { stdout, stderr, status } = spawnSync(process.execPath, args, { encoding: 'utf8' })
    return { stdout, stderr, status }
  }
  const node = path.join(modules, 'node')
  await rm(node, { force: true })
  const advice = expect.stringContaining(`Run "node ${modules}/paceline/scripts/setup.cjs" once`)
  expect(onOldNode()).toEqual({ stdout: '', stderr: advice, status: 2 })
  await mkdir(path.join(node, 'bin'), { recursive: true })
  await writeFile(path.join(node, 'package.json'), JSON.stringify({ version: process.versions.node }))
  await symlink(process.execPath, path.join(node, 'bin', 'node'))
  expect(onOldNode()).toEqual({ stdout: expect.stringMatching(VERSION), stderr: '', status: 0 })

  await writeFile(path.join(folder, 'use.mts'), USE)
  const tsc = path.join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  run(folder, process.execPath, tsc, '--strict', '--module', 'nodenext', '--types', 'node', 'use.mts')
  expect(run(folder, process.execPath, 'use.mjs').trim()).toBe('PlanError MeshError validation,execute')
})
