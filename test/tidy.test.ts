/** Rules of the code base that no other tool checks. */

import { globSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { CAUSES } from '../src/criteria/mod.ts'
import { stageTypes } from '../src/plan/kinds/mod.ts'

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

const source = filesBelow('src')

/** From the bottom up. */
const PARTS = ['barrier', 'shared', 'work', 'io', 'mesh', 'criteria', 'plan', 'results', 'report', 'agent', 'cli']

/** Other parts enter these through their mod.ts. */
const LIBRARIES = ['barrier', 'io', 'mesh']

/** A small file that commands need at their start, when loading libp2p through mesh/mod.ts would take too long. */
const WITHOUT_LIBP2P = ['src/mesh/host-port.ts']

const SHARED = ['shared', 'shared/system']
const BELOW_IO = [...SHARED, 'work']
const BASE = ['barrier', ...BELOW_IO, 'criteria']
/** Only agent and cli import these. */
const IO_AND_MESH = ['io', 'mesh']
const BELOW_SESSION = [...BASE, ...IO_AND_MESH, 'plan/kinds', 'plan', 'results', 'report', 'agent/control', 'agent']
const BELOW_LAUNCH = [...BELOW_SESSION, 'cli/arguments', 'cli/terminal', 'cli/session', 'cli/kinds', 'agent/live']
const BELOW_COMMANDS = [...BELOW_LAUNCH, 'plan/language', 'cli/launch']

/**
 * The layers of src, from the bottom up. Each may import only those that are listed for it. A file belongs to the innermost layer
 * that contains it: plan/keys/schema.ts to `plan`, and plan/kinds/table.ts to `plan/kinds`.
 */
const LAYERS: Record<string, readonly string[]> = {
  barrier: [],
  shared: ['barrier'],
  'shared/system': ['shared'],
  work: ['shared'],
  'io/contents': BELOW_IO,
  'io/system': [...BELOW_IO, 'io/contents'],
  'io/stores': [...BELOW_IO, 'io/contents', 'io/system'],
  'io/lanes': [...BELOW_IO, 'io/contents', 'io/system', 'io/stores'],
  'io/engine': [...BELOW_IO, 'io/contents', 'io/system', 'io/stores', 'io/lanes'],
  'io/kinds': [...BELOW_IO, 'io/contents', 'io/system', 'io/stores', 'io/lanes', 'io/engine'],
  io: [...BELOW_IO, 'io/contents', 'io/system', 'io/stores', 'io/lanes', 'io/engine', 'io/kinds'],
  mesh: ['barrier', ...SHARED],
  criteria: ['barrier', 'shared', 'work'],
  'plan/language': BASE,
  'plan/kinds': [...BASE, 'plan/language'],
  plan: [...BASE, 'plan/language', 'plan/kinds'],
  results: [...BASE, 'plan'],
  report: [...BASE, 'results'],
  'agent/control': [...BASE, ...IO_AND_MESH, 'plan', 'results'],
  'agent/live': [...BASE, ...IO_AND_MESH, 'results', 'report', 'agent/control', 'agent'],
  agent: [...BASE, ...IO_AND_MESH, 'plan', 'results', 'report', 'agent/control'],
  'cli/arguments': [...LIBRARIES, ...BELOW_IO, 'plan/language'],
  'cli/terminal': [...BASE, ...IO_AND_MESH, 'plan', 'report', 'agent/control'],
  'cli/session': [...BELOW_SESSION, 'cli/arguments', 'cli/terminal'],
  'cli/kinds': [...BASE, 'io'],
  'cli/launch': BELOW_LAUNCH,
  'cli/commands': BELOW_COMMANDS,
  cli: [...BELOW_COMMANDS, 'cli/commands'],
}

const partOf = (name: string): string => name.split('/')[1] ?? ''

function layerOf(name: string): string {
  const subfolder = name.split('/').slice(1, 3).join('/')
  return subfolder in LAYERS ? subfolder : partOf(name)
}

/** The imports of all files that `isWrong` finds wrong, each as a sentence. src/mod.ts is above all parts. */
function wrongImports(isWrong: (file: string, target: string) => boolean): string[] {
  return source
    .filter(({ name }) => name !== 'src/mod.ts')
    .flatMap((file) =>
      ownImports(file)
        .filter((target) => isWrong(file.name, target))
        .map((target) => `${file.name} imports ${target}`),
    )
}

/** From the bottom up. These folders have nothing else. */
const ORDERED_FOLDERS = {
  'src/results': [
    'reports',
    'figures',
    'tables',
    'machines',
    'timeline',
    'checks',
    'diagnosis',
    'finding',
    'verdict',
    'record',
    'folder',
    'resume',
    'mod.ts',
  ],
  'src/io/engine': [
    'channel',
    'running',
    'commands',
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
  it('src has the listed parts and layers, and no others', () => {
    expect(foldersOf('src')).toEqual(PARTS.toSorted())
    expect(new Set(source.map(({ name }) => layerOf(name)))).toEqual(new Set([...Object.keys(LAYERS), 'mod.ts']))
    expect(foldersOf('src/cli').filter((folder) => !(`cli/${folder}` in LAYERS))).toEqual([])
    expect(foldersOf('src/io').filter((folder) => !(`io/${folder}` in LAYERS))).toEqual(['native'])
  })

  it('a part imports only parts below it', () => {
    expect(wrongImports((file, target) => PARTS.indexOf(partOf(target)) > PARTS.indexOf(partOf(file)))).toEqual([])
  })

  it('only agent and cli import io and mesh', () => {
    const mayImport = (file: string, target: string) => [partOf(target), 'agent', 'cli'].includes(partOf(file))
    expect(wrongImports((file, target) => IO_AND_MESH.includes(partOf(target)) && !mayImport(file, target))).toEqual([])
  })

  it('a layer imports only the layers that are listed for it', () => {
    const allowedFor = (file: string) => [layerOf(file), ...(LAYERS[layerOf(file)] ?? [])]
    expect(wrongImports((file, target) => !allowedFor(file).includes(layerOf(target)))).toEqual([])
  })

  it('other parts enter barrier, io and mesh through their mod.ts', () => {
    const entrances = [...LIBRARIES.map((part) => `src/${part}/mod.ts`), ...WITHOUT_LIBP2P]
    const entersLibrary = (file: string, target: string) =>
      partOf(file) !== partOf(target) && LIBRARIES.includes(partOf(target))
    expect(wrongImports((file, target) => entersLibrary(file, target) && !entrances.includes(target))).toEqual([])
  })

  it.each(Object.entries(ORDERED_FOLDERS))('each folder of %s imports only earlier ones', (folder, steps) => {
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

  it('a kind of src/io or src/work imports only the kinds that it is built on, or checks', () => {
    const kindOf = (name: string): string | undefined => /^src\/(?:io|work)\/kinds\/([^/]+)\//.exec(name)?.[1]
    const pairs = source.flatMap((file) => ownImports(file).map((target) => [kindOf(file.name), kindOf(target)]))
    const across = pairs.filter(([from, to]) => from && to && from !== to).map((pair) => pair.join(' -> '))

    expect([...new Set(across)].sort()).toEqual([
      'checkpoint -> execute',
      'copies -> execute',
      'copies -> replay',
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
  const circles = [...imports.keys()].map((name) => circleFrom(name, imports)).filter((circle) => circle.length > 0)
  expect(circles).toEqual([])
})

function foldersOf(folder: string): string[] {
  return readdirSync(path.join(root, folder)).filter((name) => !name.includes('.'))
}

function ownImports(file: SourceFile): string[] {
  const folder = path.posix.dirname(file.name)
  return importsOf(file)
    .filter((target) => target.startsWith('.'))
    .map((target) => path.posix.join(folder, target))
}

/** The files on a path from `name` back to it, in order; none where there is no such path. */
function circleFrom(name: string, imports: ReadonlyMap<string, readonly string[]>): string[] {
  const cameFrom = new Map<string, string>()
  const next = [name]
  for (let file = next.shift(); file !== undefined; file = next.shift()) {
    for (const target of imports.get(file) ?? []) {
      if (target === name) return [...pathTo(file, cameFrom), name]
      if (cameFrom.has(target)) continue
      cameFrom.set(target, file)
      next.push(target)
    }
  }
  return []
}

function pathTo(file: string, cameFrom: ReadonlyMap<string, string>): string[] {
  const before = cameFrom.get(file)
  return before === undefined ? [file] : [...pathTo(before, cameFrom), file]
}

describe('each thing has one mechanism', () => {
  /** The libraries and their `work` only know the result of one agent. */
  const ABOVE_LIBRARIES = new RegExp(`^src/(?!(${LIBRARIES.join('|')}|work)/)`)
  const filesWith = (pattern: RegExp, below: RegExp): string[] =>
    source
      .filter(({ name, code }) => below.test(name) && pattern.test(code))
      .map(({ name }) => name)
      .sort()

  it('the code asks the table of kinds instead of comparing the type of a stage', () => {
    const comparison = new RegExp(`\\btype(Of\\(\\w+\\))? [!=]== '(${stageTypes.join('|')})'`)
    // `skip` and its flags name types by definition.
    expect(filesWith(comparison, /^src\/(?!barrier\/|mesh\/|\w+\/kinds\/)/)).toEqual(['src/plan/stages/skip.ts'])
  })

  it('general code reads no field that has the name of a kind', () => {
    const kinds = 'replay|integrity|consistency|checkpoint|kvCache'
    const reads = new RegExp(`\\w\\??\\.(${kinds})\\b|'(${kinds})' in `)
    expect(filesWith(reads, /^src\/(?!\w+\/kinds\/|cli\/arguments\/)/)).toEqual([])
  })

  it('results, reports and live views read the outline instead of parsing a plan', () => {
    // Results may use the types of plans. Only for an old or damaged folder do they load the parser, through plan-outline.ts.
    const parses = /^import (?!type)[^']* from '(yaml|[./]+\/plan\/[^']*)'|\bimport\(/m
    const below = /^src\/(criteria|results|report|agent\/live)\//
    expect(filesWith(parses, below)).toEqual([
      'src/results/folder/migrations/shown.ts',
      'src/results/folder/plan-outline.ts',
      'src/results/folder/reader.ts',
    ])
    expect(filesWith(/\boutlineIn\(/, below)).toEqual([
      'src/results/folder/migrations/plan.ts',
      'src/results/folder/plan-outline.ts',
      'src/results/folder/reader.ts',
    ])
  })

  it("only the migrations know a result format's number", () => {
    const others = /^src\/(?!results\/folder\/migrations\/)/
    // These read the field `format` of something else: a credential file, a column of a table, and a flag.
    const reads =
      /(?<!\b(source|column|command))\.format\b(?![.(])|\bformat [<>=!]=* *\d|\{[^{}]*\bformat\b[^{}]*\}(: RunSummary| = (\w+\.)?(run|summary))/
    expect(filesWith(reads, others)).toEqual([])
    // These define it, or write it into a summary or a report.
    expect(filesWith(/\bFORMAT\b/, others)).toEqual([
      'src/criteria/summary-schema.ts',
      'src/results/folder/so-far.ts',
      'src/results/reports/stage-report.ts',
      'src/results/verdict/run-summary.ts',
    ])
    expect(filesWith(/[<>=!]=* FORMAT\b(?<! = FORMAT)|\bFORMAT [<>=!]=/, others)).toEqual([])
  })

  it('only the readers of old folders read the view `diagnostics`', () => {
    // In the result of one agent, that field has the causes themselves.
    const reads = /(?<!\bresult)\.diagnostics\b|[{,]\s*diagnostics\s*[,}=]/
    expect(filesWith(reads, ABOVE_LIBRARIES)).toEqual([
      'src/results/folder/migrations/causes.ts',
      'src/results/folder/migrations/first-formats.ts',
    ])
  })

  it('reports ask the table of causes instead of naming codes', () => {
    const codes = new RegExp(`'(${Object.keys(CAUSES).join('|')})'`)
    expect(filesWith(codes, /^src\/(report|agent\/live)\//)).toEqual([
      // It names errors, and the error NOT_MOUNTED has the name of a cause.
      'src/report/compare/tried.ts',
      // The page marks the bars of slow agents.
      'src/report/page/hosts.ts',
    ])
  })

  it('number formats are defined in one file', () => {
    expect(filesWith(/\bfunction format[A-Z]/, ABOVE_LIBRARIES)).toEqual(['src/shared/format.ts'])
  })
})

describe('a kind of stage lives in its own folders', () => {
  const tables = /\/kinds\/(table|effects|topics|traces|mod)\.ts$|\/command-table\.ts$/
  const entrance = 'src/io/mod.ts'
  /** Keys of sai3-bench that mean something else, and that plans ignore. */
  const foreignKeys = /kv_cache_dir|cache_checkpoint_interval_secs/g

  it.each([
    ['integrity', /integrity|ledger/i],
    ['consistency', /consistency/i],
    ['checkpoint', /checkpoint/i],
    ['kv-cache', /kv.?cache/i],
  ])('only its folders, the tables and the exports of io name %s', (kind, words) => {
    const naming = source.filter(({ text }) => words.test(text.replace(foreignKeys, ''))).map(({ name }) => name)
    const own = naming.filter((name) => name.includes(`/kinds/${kind}/`))
    expect(own.length).toBeGreaterThan(1)
    expect(naming.filter((name) => !own.includes(name) && !tables.test(name) && name !== entrance)).toEqual([])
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
    /\bDate\b|\bMath\.random\b|\bperformance\b|\bsetTimeout\b|\bsetInterval\b|\basync\b|\bawait\b|\bPromise\b|\bconsole\b|(?<!its )\bprocess\b|node:/
  const wrong: string[] = []
  for (const file of source.filter(({ name }) => name.startsWith('src/barrier/'))) {
    const match = file.code.match(forbidden)
    if (match !== null) wrong.push(`${file.name}: ${match[0]}`)
  }
  expect(wrong).toEqual([])
})

describe('work is pure, also through its imports', () => {
  /** The layers above make sure that work imports only these. */
  const files = source.filter(({ name }) => ['work', 'shared'].includes(layerOf(name)))

  it('it imports only packages and functions that compute', () => {
    const computing: Record<string, readonly string[]> = {
      zod: ['z'],
      'node:crypto': ['createHash'],
      'node:os': ['constants'],
      'node:util': ['isDeepStrictEqual', 'styleText'],
      'node:zlib': ['deflateSync', 'inflateSync'],
    }
    const fromPackages = /^(?:import|export) (?:\{([^}]*)\}|[^'{]*) from '([^.'][^']*)'/gm
    const wrong = files.flatMap(({ name: file, code }) =>
      [...code.matchAll(fromPackages)].flatMap(([, names = 'all', target = '']) =>
        names
          .split(',')
          .map((name) => name.trim())
          .filter((name) => !name.startsWith('type ') && !computing[target]?.includes(name))
          .map((name) => `${file} imports ${name} of ${target}`),
      ),
    )
    expect(wrong).toEqual([])
  })

  it('it uses no global that leads to a file, socket, thread or clock', () => {
    const forbidden =
      /\bDate\.now\b|\bnew Date\(\)|\bMath\.random\b|\b(performance|console|Deno|Atomics)\.\w|\bprocess\.(?!platform)\w|\b(set(Timeout|Interval|Immediate)|fetch|Worker|import)\(/
    const wrong = files.flatMap(({ name, code }) => code.match(forbidden)?.[0].concat(` in ${name}`) ?? [])
    expect(files.length).toBeGreaterThan(100)
    expect(wrong).toEqual([])
  })
})

describe('test mirrors src', () => {
  it('test has a folder for each part', () => {
    expect(foldersOf('test')).toEqual(expect.arrayContaining(PARTS))
  })

  it.each(['cli', 'io'])('test/%s has a folder for each folder of the sources', (part) => {
    expect(foldersOf(`test/${part}`)).toEqual(foldersOf(`src/${part}`))
  })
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

it('nothing is deprecated: what the manual no longer describes is deleted', () => {
  expect(
    source
      .filter(({ name, text }) => /deprecated\.ts$/.test(name) || text.includes('@deprecated'))
      .map(({ name }) => name),
  ).toEqual([])
})

it('no file has notes about unfinished work', () => {
  const words = new RegExp(['TO' + 'DO', 'FIX' + 'ME', 'X' + 'XX', 'not imple' + 'mented'].join('|'))
  const files = [...source, ...filesBelow('test')]
  expect(files.filter(({ text }) => words.test(text)).map(({ name }) => name)).toEqual([])
})
