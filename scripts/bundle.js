// Bundles all sources and dependencies into a few files. Starting from these instead of nine hundred takes a third of the CPU
// time. scripts/setup.cjs makes the bundle, and bin/paceline.js uses it until a source changes. The package and the
// executable contain one too.
import { execFile } from 'node:child_process'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { fingerprint, stateOf } from './fingerprint.js'
import { cacheFolder, findNode, root } from './runtime.cjs'

const PREFIX = 'bundle-'

/**
 * The file to start instead of src/cli/main.ts of `project`; undefined if there is no current bundle. A bundle is named after the contents
 * of the sources. Reading them would delay each start, so a link that is named after their dates and sizes leads to it too.
 */
export function freshBundle(project = root) {
  const folder = cacheFolder(project)
  const link = path.join(folder, PREFIX + stateOf(project))
  if (existsSync(link)) return path.join(realpathSync(link), 'main.js')

  const name = PREFIX + fingerprint(project)
  if (!existsSync(path.join(folder, name))) return undefined
  try {
    // If a source has changed meanwhile, the link's name may not stand for what was read.
    if (link.endsWith(stateOf(project))) symlinkSync(name, link)
  } catch {
    // Another process was faster, or the clone is read-only.
  }
  return path.join(realpathSync(folder), name, 'main.js')
}

/** Makes the bundle if it is missing. Several processes may do this at once: each makes its own draft, and the first one to finish wins. */
export async function makeBundle(project = root) {
  if (freshBundle(project) !== undefined) return
  const { importBundler } = await import('./packages.js')
  const bundler = await importBundler('rolldown')
  const folder = cacheFolder(project)
  const name = PREFIX + fingerprint(project)
  mkdirSync(folder, { recursive: true })
  const draft = mkdtempSync(path.join(folder, 'draft-'))
  // A temp folder is private, and other users of this clone would then start from the sources, which is slower.
  chmodSync(draft, statSync(folder).mode)
  const fromBundle = (file) => path.relative(realpathSync(draft), file)
  await writeBundle(bundler, project, draft, {
    source: fromBundle,
    loader: fromBundle(path.join(root, 'scripts/compiled.js')),
  })
  try {
    // Otherwise the bundle would have the name of other contents, and be used when those come back.
    if (name !== PREFIX + fingerprint(project)) throw new Error('a source has changed meanwhile')
    renameSync(draft, path.join(folder, name))
  } catch (error) {
    rmSync(draft, { recursive: true, force: true })
    if (freshBundle(project) === undefined) throw error
  }
  for (const old of readdirSync(folder).filter((other) => other.startsWith(PREFIX) && other !== name)) {
    rmSync(path.join(folder, old), { recursive: true, force: true })
  }
}

/** The bundle of the package and of the executable. It finds its other files in `dist` wherever that is installed. */
export async function makePackageBundle(dist) {
  const { importBundler } = await import('./packages.js')
  const dir = path.join(dist, 'bundle')
  const modules = await writeBundle(await importBundler('rolldown'), root, dir, {
    source: (file) => path.join('..', path.relative(path.join(root, 'src'), file).replace(/\.ts$/, '.js')),
    loader: '../../scripts/compiled.js',
  })
  writeFileSync(path.join(dir, 'LICENSES.txt'), licensesOf(modules))
}

/** The bundle has no comments, so the licenses of its packages stand beside it. */
function licensesOf(modules) {
  const folders = new Set(modules.flatMap((id) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []))
  const notices = [...folders].map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8'))
    const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file))
    const texts = files.map((file) => readFileSync(path.join(folder, file), 'utf8'))
    return [`== ${name} ${version}: ${license}`, ...texts].join('\n\n')
  })
  return [...new Set(notices)].sort().join('\n\n')
}

/**
 * Returns the files that it has bundled. `places.source` returns the path from the bundle to a source file, and `places.loader` is that to
 * scripts/compiled.js. No path is absolute, so the bundle works wherever its folder is moved.
 */
async function writeBundle(bundler, project, dir, places) {
  const [modules] = await Promise.all([
    makeProgram(bundler, project, dir, places),
    ...THREADS.map((thread) => makeThread(thread, bundler, project, dir, places)),
  ])
  writeFileSync(path.join(dir, 'package.json'), '{ "type": "commonjs" }')
  return modules
}

/** Code that a start doesn't need is in separate files and loaded later. */
async function makeProgram(bundler, project, dir, places) {
  const { loadLate } = await import('./late.js')
  const { output } = await bundler.build({
    input: path.join(project, 'src/cli/main.ts'),
    platform: 'node',
    preserveEntrySignatures: 'allow-extension',
    // The sources load some modules on demand that share a file here. `loadLate` still delays what those modules import.
    checks: { ineffectiveDynamicImport: false },
    // Otherwise main.js would get the table of commands and all that it imports, and even --version would have to build that.
    experimental: { chunkOptimization: { mergeCommonChunks: false } },
    plugins: [ownPlaces(places)],
    transform: await withPageScript(project),
    output: { dir, format: 'cjs', comments: false, codeSplitting: { groups: groupsOf(project) } },
  })
  changeAll(dir, output, (code) => inAscii(loadLate(code)))
  return output.flatMap(({ moduleIds = [] }) => moduleIds)
}

/** Joins the script of the report page now, which would take each run 0.15 s. It needs a Node that can run the sources. */
async function withPageScript(project) {
  const [node, joiner] = [findNode(), path.join(project, 'src/report/bundle.ts')]
  if (node === undefined || !existsSync(joiner)) return {}
  const code = `import(process.argv[1]).then(({ bundle }) => process.stdout.write(bundle('main')))`
  const joined = await promisify(execFile)(node, ['-e', code, pathToFileURL(joiner).href]).catch(() => undefined)
  return joined === undefined ? {} : { define: { JOINED_MAIN: JSON.stringify(joined.stdout) } }
}

/** Code that is only needed once there is a plan. */
function groupsOf(project) {
  // A pattern such as /src.report/ would take all modules of a clone in ~/src/reports.
  const isIn = (folder, id) => id.startsWith(path.join(project, 'src', folder, path.sep))
  const groups = [
    { name: 'yaml', test: /node_modules.yaml/ },
    { name: 'zod', test: /node_modules.zod/ },
    { name: 'plan', test: (id) => isIn('plan', id) && !isIn('plan/kinds', id) && !isIn('plan/language', id) },
    { name: 'results', test: (id) => isIn('results', id) },
    { name: 'report', test: (id) => isIn('report', id) },
  ]
  return groups.map((group) => ({ ...group, includeDependenciesRecursively: false }))
}

/** The entry points of the engine's threads, below src/io. `starter`: the module that finds the entry point by its own URL. */
export const THREADS = [
  { name: 'lanes', entry: 'thread', starter: 'engine/tasks/run-task' },
  { name: 'integrity', entry: 'kinds/integrity/file-worker', starter: 'kinds/integrity/access' },
  { name: 'consistency', entry: 'kinds/consistency/access/file-worker', starter: 'kinds/consistency/access/files' },
]

/** A thread has files of its own, so that it starts quickly and its hot code has no module boundaries. */
async function makeThread({ name, entry }, bundler, project, home, places) {
  const input = path.join(project, `src/io/${entry}.ts`)
  if (!existsSync(input)) return
  const names = { entryFileNames: `${name}.js`, chunkFileNames: `${name}-[hash].js` }
  const output = { dir: home, format: 'cjs', comments: false, ...names }
  const made = await bundler.build({ input, platform: 'node', plugins: [ownPlaces(places)], output })
  const { exportLive } = await import('./late.js')
  changeAll(home, made.output, (code) => inAscii(exportLive(code)))
  const file = path.join(home, `${entry}.js`)
  const up = path.relative(path.dirname(file), home) || '.'
  const loader = `${up}/${places.loader}`
  mkdirSync(path.dirname(file), { recursive: true })
  writeFileSync(file, `require(${JSON.stringify(loader)}).runCompiled(__dirname + '/${up}/${name}.js')\n`)
}

/** Sources still find the files beside them; threads are started from the bundle. */
const ownPlaces = ({ source }) => ({
  name: 'own-places',
  transform(code, id) {
    if (!code.includes('import.meta.url')) return undefined
    const thread = THREADS.find(({ starter }) => id.endsWith(path.normalize(`src/io/${starter}.ts`)))
    return code.replaceAll('import.meta.url', urlOf(thread === undefined ? source(id) : `${thread.starter}.js`))
  },
})

/** JavaScript for the URL of a file, by its path from the bundle. */
const urlOf = (file) => `require('node:url').pathToFileURL(__dirname + ${JSON.stringify(`/${file}`)}).href`

function changeAll(folder, chunks, change) {
  for (const { fileName } of chunks) {
    const file = path.join(folder, fileName)
    writeFileSync(file, change(readFileSync(file, 'utf8')))
  }
}

/** ASCII files load faster. Without comments, other characters only occur in strings and regular expressions. */
const inAscii = (code) =>
  code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
