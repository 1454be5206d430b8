/** Rules of the code base that no other tool checks. */

import { globSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { stageTypes } from '../src/cli/kinds/mod.ts'
import { CAUSES } from '../src/cli/model/mod.ts'

const root = path.resolve(import.meta.dirname ?? 'test', '..')

interface SourceFile {
  readonly name: string
  readonly text: string
  /** Code without comments and strings' contents kept: good enough to look for words. */
  readonly code: string
}

function filesBelow(folder: string): SourceFile[] {
  return readdirSync(path.join(root, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith('.ts'))
    .map((entry) => {
      const file = path.join(entry.parentPath, entry.name)
      const text = readFileSync(file, 'utf8')
      return { name: path.relative(root, file).split(path.sep).join('/'), text, code: withoutComments(text) }
    })
}

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/(^|\s)\/\/.*$/gm, '$1')
}

function importsOf(file: SourceFile): string[] {
  const found = [...file.code.matchAll(/(?:from|import)\s*\(?\s*['"]([^'"]+)['"]/g)]
  return found.map((match) => match[1] ?? '')
}

/** The folder of `src` that an import leads to, or undefined for packages and the own folder. */
function foreignFolder(file: SourceFile, target: string): string | undefined {
  if (!target.startsWith('.')) return undefined
  const resolved = path.posix.join(path.posix.dirname(file.name), target).split('/')
  const own = file.name.split('/')[1]
  return resolved[1] === own ? undefined : resolved[1]
}

/** What each folder may import; nothing else of ours. */
const allowed: Record<string, readonly string[]> = {
  barrier: [],
  io: [],
  mesh: ['barrier'],
  cli: ['mesh', 'io', 'barrier'],
}

/** Small files that commands need at their start, when loading libp2p through mesh/mod.ts would take too long. */
const sideDoors = /\/mesh\/(host-port|version)\.ts$/

const source = filesBelow('src')

const BELOW_COMMANDS = ['agent', 'control', 'report', 'results', 'plan', 'kinds', 'model', 'shared']

/** The folders of src/cli and src/io, from the bottom up: each may import only the folders listed for it. */
const subfolders: Record<string, Record<string, readonly string[]>> = {
  cli: {
    shared: [],
    model: ['shared'],
    language: ['model', 'shared'],
    kinds: ['language', 'model', 'shared'],
    plan: ['kinds', 'language', 'model', 'shared'],
    results: ['plan', 'model', 'shared'],
    report: ['results', 'model', 'shared'],
    control: ['results', 'plan', 'model', 'shared'],
    live: ['control', 'report', 'results', 'model', 'shared'],
    agent: ['control', 'report', 'results', 'plan', 'model', 'shared'],
    arguments: ['language', 'shared'],
    terminal: ['control', 'report', 'plan', 'model', 'shared'],
    session: ['terminal', 'arguments', ...BELOW_COMMANDS],
    launch: ['session', 'terminal', 'arguments', ...BELOW_COMMANDS],
    commands: ['launch', 'session', 'terminal', 'arguments', 'live', 'language', ...BELOW_COMMANDS],
  },
  io: {
    shared: [],
    system: ['shared'],
    stores: ['system', 'shared'],
    lanes: ['stores', 'system', 'shared'],
    engine: ['lanes', 'stores', 'system', 'shared'],
    kinds: ['engine', 'lanes', 'stores', 'system', 'shared'],
  },
}

/** From the bottom up. These folders have nothing else. */
const ORDERED_PARTS = {
  'src/cli/results': [
    'reports',
    'figures',
    'timeline',
    'checks',
    'diagnosis',
    'verdict',
    'record',
    'tables',
    'folder',
    'resume',
    'mod.ts',
  ],
  'src/io/engine': [
    'channel',
    'running',
    'commands',
    'inventory',
    'listings',
    'targets',
    'same-storage',
    'meters',
    'tasks',
    'plan',
    'arming',
    'scripts',
  ],
}

describe('imports go down only', () => {
  for (const [folder, below] of Object.entries(allowed)) {
    it(`src/${folder} imports ${below.length === 0 ? 'nothing of ours' : below.join(', ')}`, () => {
      const files = source.filter((file) => file.name.startsWith(`src/${folder}/`))
      expect(files.length).toBeGreaterThan(0)
      const wrong: string[] = []
      for (const file of files) {
        for (const target of importsOf(file)) {
          const foreign = foreignFolder(file, target)
          if (foreign === undefined) continue
          if (!below.includes(foreign)) wrong.push(`${file.name} imports ${target}`)
          else if (!target.endsWith(`/${foreign}/mod.ts`) && !sideDoors.test(target))
            wrong.push(`${file.name} enters ${foreign} by ${target}`)
        }
      }
      expect(wrong).toEqual([])
    })
  }

  for (const [folder, below] of Object.entries(subfolders)) {
    it(`folders of src/${folder} import only folders below them`, () => {
      const inside = source.filter(({ name }) => name.startsWith(`src/${folder}/`) && name.split('/').length > 3)
      expect([...new Set(inside.map(subfolderOf))].sort()).toEqual(Object.keys(below).sort())
      const wrong = inside.flatMap((file) =>
        ownImports(file)
          .filter((target) => target.startsWith(`src/${folder}/`))
          .filter(
            (target) =>
              ![subfolderOf(file), ...(below[subfolderOf(file)] ?? [])].includes(subfolderOf({ name: target })),
          )
          .map((target) => `${file.name} imports ${target}`),
      )
      expect(wrong).toEqual([])
    })
  }

  it.each(Object.entries(ORDERED_PARTS))('each part of %s imports only earlier parts', (folder, steps) => {
    const stepOf = (name: string): string | undefined => new RegExp(`^${folder}/([^/]+)`).exec(name)?.[1]
    const placeOf = (name: string): number => steps.indexOf(stepOf(name) ?? '')

    const files = source.filter(({ name }) => stepOf(name) !== undefined)
    expect(new Set(files.map(({ name }) => stepOf(name)))).toEqual(new Set(steps))

    const wrong = files.flatMap((file) =>
      ownImports(file)
        .filter((target) => placeOf(target) > placeOf(file.name))
        .map((target) => `${file.name} imports ${target}`),
    )
    expect(wrong).toEqual([])
  })

  it('a kind of src/io imports only the kinds that it is built on, or checks', () => {
    const kindOf = (name: string): string | undefined => /^src\/io\/kinds\/([^/]+)\//.exec(name)?.[1]
    const pairs = source.flatMap((file) => ownImports(file).map((target) => [kindOf(file.name), kindOf(target)]))
    const across = pairs.filter(([from, to]) => from && to && from !== to).map((pair) => pair.join(' -> '))

    expect([...new Set(across)].sort()).toEqual([
      'checkpoint -> execute',
      'execute -> accelerators',
      'execute -> replay',
      'validation -> fio',
      'validation -> replay',
    ])
  })

  it('only src/mesh knows libp2p', () => {
    const wrong = source
      .filter((file) => !file.name.startsWith('src/mesh/'))
      .filter((file) => importsOf(file).some((target) => /libp2p|multiformats/.test(target)))
    expect(wrong.map((file) => file.name)).toEqual([])
  })
})

it('there are no import cycles, not even of types', () => {
  const imports = new Map(source.map((file) => [file.name, ownImports(file)]))
  const circles = [...imports.keys()].map((name) => circleFrom(name, imports)).filter((way) => way.length > 0)
  expect(circles).toEqual([])
})

/** `plan` for src/cli/plan/yaml.ts. The findings and data of kinds count as the layer that they extend. */
function subfolderOf({ name }: { readonly name: string }): string {
  if (/^src\/cli\/kinds\/([\w-]+\/)?(findings(\/[\w-]+)?|known-limits)\.ts$/.test(name)) return 'model'
  if (/^src\/io\/kinds\/([\w-]+\/)?data\.ts$/.test(name)) return 'shared'
  return name.split('/')[2] ?? ''
}

function ownImports(file: SourceFile): string[] {
  const folder = path.posix.dirname(file.name)
  return importsOf(file)
    .filter((target) => target.startsWith('.'))
    .map((target) => path.posix.join(folder, target))
}

/** The files on a way from `name` back to it, in order; none where there is no such way. */
function circleFrom(name: string, imports: ReadonlyMap<string, readonly string[]>): string[] {
  const cameFrom = new Map<string, string>()
  const next = [name]
  for (let file = next.shift(); file !== undefined; file = next.shift()) {
    for (const target of imports.get(file) ?? []) {
      if (target === name) return [...wayTo(file, cameFrom), name]
      if (cameFrom.has(target)) continue
      cameFrom.set(target, file)
      next.push(target)
    }
  }
  return []
}

function wayTo(file: string, cameFrom: ReadonlyMap<string, string>): string[] {
  const before = cameFrom.get(file)
  return before === undefined ? [file] : [...wayTo(before, cameFrom), file]
}

describe('each thing has one mechanism', () => {
  const filesWith = (pattern: RegExp, below: RegExp): string[] =>
    source
      .filter(({ name, code }) => below.test(name) && pattern.test(code))
      .map(({ name }) => name)
      .sort()

  it('the code asks the table of kinds instead of comparing the type of a stage', () => {
    const comparison = new RegExp(`\\btype(Of\\(\\w+\\))? [!=]== '(${stageTypes.join('|')})'`)
    // `skip` and its flags name types by definition.
    expect(filesWith(comparison, /^src\/(io|cli)\/(?!kinds\/)/)).toEqual(['src/cli/plan/stages/skip.ts'])
  })

  it('results, reports and live views read the outline instead of parsing a plan', () => {
    // Results may use the types of plans. Only the reader of formats 1 and 2 calls the parser, or has it called.
    const parses = /^import (?!type)[^']* from '(yaml|[./]+\/(plan|language|kinds)\/(?!findings\.ts)[^']*)'|\bimport\(/m
    const below = /^src\/cli\/(model|results|report|live)\//
    expect(filesWith(parses, below)).toEqual(['src/cli/results/folder/old-formats.ts'])
    expect(filesWith(/\boutlineIn\(/, below)).toEqual([
      'src/cli/results/folder/old-formats.ts',
      'src/cli/results/folder/reader.ts',
    ])
  })

  it('only the readers of old folders read the view `diagnostics`', () => {
    // In the result of one agent, that field has the causes themselves.
    const reads = /(?<!\bresult)\.diagnostics\b|[{,]\s*diagnostics\s*[,}=]/
    expect(filesWith(reads, /^src\/cli\//)).toEqual([
      'src/cli/results/folder/old-causes.ts',
      'src/cli/results/folder/old-formats.ts',
    ])
  })

  it('reports ask the table of causes instead of naming codes', () => {
    const codes = new RegExp(`'(${Object.keys(CAUSES).join('|')})'`)
    // The page marks the bars of slow agents.
    expect(filesWith(codes, /^src\/cli\/(report|live)\//)).toEqual(['src/cli/report/page/hosts.ts'])
  })

  it('results, reports and live views know stages and iterations, not load curves', () => {
    expect(
      filesWith(/\b(LoadCurve|CurveStep)\b|\bstep\??\.curve\b/, /^src\/cli\/(model|results|report|live)\//),
    ).toEqual([])
  })

  it('no regular expression reads the message of an error or a diagnostic', () => {
    expect(filesWith(/\.(test|exec)\([\w.]+\.message\)|\.message\.match(All)?\(/, /^src\/cli\//)).toEqual([])
  })

  it('number formats are defined in one file', () => {
    expect(filesWith(/\bfunction format[A-Z]/, /^src\/cli\//)).toEqual(['src/cli/shared/format.ts'])
  })
})

describe('a kind of stage lives in two folders', () => {
  const tables = /^src\/(cli|io)\/kinds\/(table|findings|data|topics|traces|mod)\.ts$|\/command-table\.ts$/
  const released = /\/(public|deprecated)\.ts$|^src\/(cli\/|io\/)?mod\.ts$/
  /** Keys of sai3-bench that mean something else, and that plans ignore. */
  const foreignKeys = /kv_cache_dir|cache_checkpoint_interval_secs/g

  it.each([
    ['integrity', /integrity|ledger/i],
    ['consistency', /consistency/i],
    ['checkpoint', /checkpoint/i],
    ['kv-cache', /kv.?cache/i],
  ])('only its folders, the tables and the released exports name %s', (kind, words) => {
    const naming = source.filter(({ text }) => words.test(text.replace(foreignKeys, ''))).map(({ name }) => name)
    const own = naming.filter((name) => name.includes(`/kinds/${kind}/`))
    expect(own.length).toBeGreaterThan(1)
    expect(naming.filter((name) => !own.includes(name) && !tables.test(name) && !released.test(name))).toEqual([])
  })
})

it('documents name only files of the sources that exist', () => {
  const names = source.map(({ name }) => name)
  const missing = ['ARCHITECTURE.md', ...globSync('src/**/README.md', { cwd: root })].flatMap((page) =>
    [...readFileSync(path.join(root, page), 'utf8').matchAll(/`([a-z][a-z/-]*\.ts)`/g)]
      .map(([, file]) => file ?? '')
      .filter((file) => !file.startsWith('test/') && !names.some((name) => `/${name}`.endsWith(`/${file}`))),
  )
  expect(missing).toEqual([])
})

it('the barrier core is sans-IO', () => {
  const forbidden =
    /\bDate\b|\bMath\.random\b|\bperformance\b|\bsetTimeout\b|\bsetInterval\b|\basync\b|\bawait\b|\bPromise\b|\bconsole\b|\bprocess\b|node:/
  const wrong: string[] = []
  for (const file of source.filter(({ name }) => name.startsWith('src/barrier/'))) {
    const match = file.code.match(forbidden)
    if (match !== null) wrong.push(`${file.name}: ${match[0]}`)
  }
  expect(wrong).toEqual([])
})

describe('test mirrors src', () => {
  const foldersOf = (folder: string) => readdirSync(path.join(root, folder)).filter((name) => !name.includes('.'))

  it.each(['cli', 'io'])('test/%s has a folder for each folder of the sources', (part) => {
    // `formats` has samples of result folders.
    expect(foldersOf(`test/${part}`).filter((name) => name !== 'formats')).toEqual(foldersOf(`src/${part}`))
  })
})

it('no folder of src has more than 24 files', () => {
  const folders = Map.groupBy(source, ({ name }) => path.dirname(name))
  expect([...folders].filter(([, files]) => files.length > 24).map(([folder]) => folder)).toEqual([])
})

it('no file has more than 500 lines of code: comments and blank lines are free', () => {
  const long = source
    .map(({ name, code }) => ({ name, lines: code.split('\n').filter((line) => line.trim() !== '').length }))
    .filter(({ lines }) => lines > 500)
  expect(long).toEqual([])
})

it('sources run without a build step: the compiler refuses what is not erasable, and there are no default exports', () => {
  const { compilerOptions } = JSON.parse(readFileSync(path.join(root, 'tsconfig.json'), 'utf8'))
  expect(compilerOptions.erasableSyntaxOnly).toBe(true)
  expect(source.filter(({ code }) => /^export default/m.test(code)).map(({ name }) => name)).toEqual([])
})

it('every folder of src has a mod.ts, and both configurations export the same entry points', () => {
  const folders = Object.keys(allowed)
  const exportsOf = (name: string) => JSON.parse(readFileSync(path.join(root, name), 'utf8')).exports
  const each = (target: (folder: string) => unknown) =>
    Object.fromEntries(['.', ...folders.map((folder) => `./${folder}`)].map((place) => [place, target(place.slice(1))]))
  // Parts that other parts import show them more than they show users.
  const entry = (folder: string) => `${folder}/${['', '/cli'].includes(folder) ? 'mod' : 'public'}`
  expect(exportsOf('deno.json')).toEqual(each((folder) => `./src${entry(folder)}.ts`))
  expect(exportsOf('package.json')).toEqual(
    each((folder) => ({ types: `./dist${entry(folder)}.d.ts`, default: `./dist${entry(folder)}.js` })),
  )
  for (const folder of folders) expect(source.map(({ name }) => name)).toContain(`src/${folder}/mod.ts`)
})

it('no file has notes about unfinished work', () => {
  const words = new RegExp(['TO' + 'DO', 'FIX' + 'ME', 'X' + 'XX', 'not imple' + 'mented'].join('|'))
  const files = [...source, ...filesBelow('test')]
  expect(files.filter(({ text }) => words.test(text)).map(({ name }) => name)).toEqual([])
})
