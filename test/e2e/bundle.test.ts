/** The bundle, which makes starting faster. It is used only while it matches the sources, and behaves like them. */

import { spawnSync } from 'node:child_process'
import { appendFile, cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it } from 'vitest'
import { tempFolder } from '../io/helpers.ts'

interface LateLoading {
  loadLate(code: string): string
}

interface Bundling {
  freshBundle(project?: string): string | undefined
  makeBundle(project?: string): Promise<void>
}

const root = path.resolve(import.meta.dirname ?? 'test/e2e', '../..')
const { freshBundle, makeBundle }: Bundling = await import(path.join(root, 'scripts/bundle.js'))
const { loadLate }: LateLoading = await import(path.join(root, 'scripts/late.js'))

function run(...args: string[]): string {
  return runWith({}, ...args)
}

function runWith(env: NodeJS.ProcessEnv, ...args: string[]): string {
  const options = { cwd: root, encoding: 'utf8', env: { ...process.env, ...env } } as const
  const { stdout, stderr, status } = spawnSync(process.execPath, args, options)
  if (status !== 0) throw new Error(stderr)
  return stdout
}

it('a bundle is made once per state of the sources, and finds their files', async () => {
  const project = await mkdtemp(path.join(tmpdir(), 'paceline-bundle-'))
  try {
    const folder = path.join(project, 'src/cli')
    await mkdir(folder, { recursive: true })
    await writeFile(
      path.join(folder, 'word.ts'),
      `export const word: string = new URL('./word.txt', import.meta.url).pathname\n`,
    )
    await writeFile(path.join(folder, 'main.ts'), `import { word } from './word.ts'\nconsole.log(word)\n`)
    expect(freshBundle(project)).toBeUndefined()
    await makeBundle(project)
    const first = freshBundle(project)
    if (first === undefined) throw new Error('no bundle was made')
    expect(run(first)).toBe(`${path.join(folder, 'word.txt')}\n`)
    await appendFile(path.join(folder, 'main.ts'), `console.log('and more')\n`)
    expect(freshBundle(project)).toBeUndefined()
    await Promise.all([makeBundle(project), makeBundle(project)])
    expect(run(freshBundle(project) ?? '')).toContain('and more')
    const kept = await readdir(path.join(project, 'node_modules/.cache/paceline'), { withFileTypes: true })
    expect(kept.filter((entry) => entry.isDirectory())).toHaveLength(1)
  } finally {
    await rm(project, { recursive: true, force: true })
  }
})

it('a copy of a clone has its bundle at once, which finds the files of the copy', async () => {
  const [clone, copy] = [path.join(tempFolder(), 'clone'), path.join(tempFolder(), 'deeper/copy')]
  await mkdir(`${clone}/src/cli`, { recursive: true })
  await writeFile(`${clone}/src/cli/main.ts`, "console.log(new URL('./word.txt', import.meta.url).pathname)\n")
  await makeBundle(clone)
  expect(freshBundle(clone)).toBeDefined()

  // The files get new dates.
  await cp(clone, copy, { recursive: true, verbatimSymlinks: true })
  await rm(clone, { recursive: true })
  expect(run(freshBundle(copy) ?? 'no bundle')).toBe(`${copy}/src/cli/word.txt\n`)
})

it('a start from the sources says so once, with the command that makes it quick again', async () => {
  const clone = tempFolder()
  for (const part of ['bin', 'scripts', 'package.json'])
    await cp(`${root}/${part}`, `${clone}/${part}`, { recursive: true })
  await mkdir(`${clone}/node_modules`)
  await symlink(`${root}/node_modules/libp2p`, `${clone}/node_modules/libp2p`)
  await mkdir(`${clone}/src/cli`, { recursive: true })
  const startsItself = `import { spawnSync } from 'node:child_process'
    if (process.argv[2] === 'run') spawnSync(process.execPath, [process.argv[1], 'node'], { stdio: 'inherit' })
    console.log(process.argv[2])`
  await writeFile(`${clone}/src/cli/main.ts`, startsItself)

  const env = { ...process.env, PACELINE_FROM_SOURCES: undefined }
  expect(spawnSync(process.execPath, [`${clone}/bin/paceline.js`, 'run'], { env, encoding: 'utf8' })).toMatchObject({
    stdout: 'node\nrun\n',
    stderr: `Starting slowly, from the sources. To start quickly, run "npm run setup" in ${clone}\n`,
  })
})

it('a bundle uses code compiled by an earlier process, and ignores it if it does not fit', async () => {
  const project = await mkdtemp(path.join(tmpdir(), 'paceline-bundle-'))
  try {
    const folder = path.join(project, 'src/cli')
    await mkdir(folder, { recursive: true })
    await writeFile(
      path.join(folder, 'main.ts'),
      `void import('./greet.ts').then(({ greet }) => console.log(greet('you')))\n`,
    )
    await writeFile(path.join(folder, 'greet.ts'), `export const greet = (who: string): string => 'hello ' + who\n`)
    await makeBundle(project)
    const bundle = freshBundle(project) ?? ''
    const start = path.join(project, 'start.mjs')
    await writeFile(
      start,
      `import { runCompiled } from ${JSON.stringify(path.join(root, 'scripts/compiled.js'))}\nrunCompiled(process.argv[2], { keepsMissing: process.argv[3] === 'keep' })\n`,
    )
    expect(run(start, bundle)).toBe('hello you\n')
    const kept = async () => (await readdir(path.dirname(bundle))).filter((name) => name.endsWith(process.arch))
    expect(await kept()).toEqual([])
    expect(run(start, bundle, 'keep')).toBe('hello you\n')
    const files = (await kept()).map((name) => path.join(path.dirname(bundle), name))
    // V8 only compares the length of the source, so the output shows whether it used the cached code.
    for (const file of files) {
      const chunk = file.slice(0, file.lastIndexOf('.js') + 3)
      await writeFile(chunk, (await readFile(chunk, 'utf8')).replace('hello', 'HELLO'))
    }
    expect(run(start, bundle)).toBe('hello you\n')
    for (const file of files) await writeFile(file, (await readFile(file)).fill(0))
    expect(run(start, bundle)).toBe('HELLO you\n')
  } finally {
    await rm(project, { recursive: true, force: true })
  }
})

it('a bundle loads each module when it is first used', () => {
  const code = loadLate(
    [
      'const require_rolldown_runtime = require("./rolldown-runtime.js");',
      'const require_plan = require("./plan.js");',
      'let node_fs = require("node:fs");',
      'node_fs = require_rolldown_runtime.toESM(node_fs, 1);',
      'let node_zlib = require("node:zlib");',
      'const made = new require_plan.Plan({ node_fs: 1, name: "node_fs" });',
      'exports.read = () => node_fs.default.read(made.node_fs, made.name);',
      'exports.zip = (data) => (0, node_zlib.gzip)(data);',
      'exports.later = () => require_plan;',
    ].join('\n'),
  )
  const loaded: string[] = []
  const all: Record<string, unknown> = {
    './rolldown-runtime.js': { toESM: (module: unknown) => ({ default: module }) },
    './plan.js': {
      Plan: class {
        readonly node_fs = 7
        readonly name = 'n'
      },
    },
    'node:fs': { read: (...args: unknown[]) => args },
    'node:zlib': { gzip: (data: string) => `zipped ${data}` },
  }
  const load = (name: string): unknown => {
    loaded.push(name)
    return all[name]
  }
  const exported: Record<string, (data?: string) => unknown> = {}
  new Function('exports', 'require', code)(exported, load)
  expect(loaded).toEqual(['./rolldown-runtime.js', './plan.js'])
  expect(exported.read?.()).toEqual([7, 'n'])
  expect(exported.read?.()).toEqual([7, 'n'])
  expect(exported.zip?.('x')).toBe('zipped x')
  expect(exported.later?.()).toBe(all['./plan.js'])
  expect(loaded).toEqual(['./rolldown-runtime.js', './plan.js', 'node:fs', 'node:zlib'])
  expect(() => loadLate('let node_fs = require("node:fs"); function f(node_fs) {}')).toThrow('node_fs')
})

it('a bundle preserves text that is not ASCII', async () => {
  const project = await mkdtemp(path.join(tmpdir(), 'paceline-bundle-'))
  try {
    const folder = path.join(project, 'src/cli')
    await mkdir(folder, { recursive: true })
    const source = "/* ü */ console.log('µs 🚴', /^\\p{L}🚴$/u.test('é🚴'), `½` + 1)\n"
    await writeFile(path.join(folder, 'main.ts'), source)
    await makeBundle(project)
    const bundle = freshBundle(project) ?? ''
    expect((await readFile(bundle)).every((byte) => byte < 128)).toBe(true)
    const start = path.join(project, 'start.mjs')
    await writeFile(
      start,
      `import { runCompiled } from ${JSON.stringify(path.join(root, 'scripts/compiled.js'))}\nrunCompiled(process.argv[2])\n`,
    )
    expect(run(start, bundle)).toBe('µs 🚴 true ½1\n')
  } finally {
    await rm(project, { recursive: true, force: true })
  }
})

it('the bundle of this program runs a plan with peers and threads', async () => {
  await makeBundle()
  const bundle = freshBundle()
  if (bundle === undefined) throw new Error('no bundle was made')
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-bundle-'))
  try {
    const plan = path.join(out, 'plan.yaml')
    const stages = [
      { type: 'execute', duration: '500ms', workload: [{ op: 'put', path: 'x', size: '4KiB' }] },
      { type: 'integrity', duration: '500ms', objects: 2, settle: '100ms' },
      { type: 'consistency', duration: '500ms', max_duration: '30s', promises: ['delete_stays'] },
    ]
    await writeFile(plan, JSON.stringify({ target: `file://${out}/`, io_rate: 100, concurrency: 1, stages }))
    const words = ['run', plan, '--agents', '2', '--out', path.join(out, 'results'), '--json']
    expect(run(bundle, ...words)).toContain('"status": "completed"')
    const home = path.dirname(bundle)
    const keptOfThreads = async () =>
      (await readdir(home)).filter(
        (name) => /^(lanes|integrity|consistency)\.js\./.test(name) && name.endsWith(process.arch),
      )
    for (const name of await keptOfThreads()) await rm(path.join(home, name))
    expect(runWith({ PACELINE_KEEP_COMPILED: '1' }, 'bin/paceline.js', ...words)).toContain('"status": "completed"')
    // Threads started from the sources would leave no compiled code here.
    expect(await keptOfThreads()).toHaveLength(3)
    expect(run('bin/paceline.js', '--version')).toBe(run('src/cli/main.ts', '--version'))
  } finally {
    await rm(out, { recursive: true, force: true })
  }
})
