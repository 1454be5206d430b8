// Builds Paceline as one executable file that needs no installed Node: `npm run build:executable [-- linux-x64|linux-arm64 ...]`.
// The file holds Node, the bundled program, the C module, the report page and the libraries that Node needs. On its first start a small
// launcher (scripts/launcher) unpacks them into a cache folder that is named after the content. This needs no compiler.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { makePackageBundle } from './bundle.js'
import { installedMain } from './dist.js'
import { stateOf } from './fingerprint.js'
import { made, parts as nativeParts, platforms as PLATFORMS } from './native.js'
import { fetchPackages } from './packages.js'
import { cacheFolder, isInstalled, LOCAL_HOME, LOCAL_NODE, root } from './runtime.cjs'

const manifest = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'))
/** Node of all executables; the registry has it as one package for each platform. */
const NODE_VERSION = manifest.config.localNode
/** Files of packages that the program reads at run time. */
const PACKAGE_FILES = ['uplot/package.json', 'uplot/LICENSE', 'uplot/dist']
/** The live page and that of a comparison are assembled from these at run time. */
const PAGE_SOURCES = [
  'report/page',
  'report/types.ts',
  'shared',
  'work/results/fine-histogram.ts',
  'work/results/work-sum.ts',
]

/** What the launcher starts, and the scripts that it needs. */
const START = 'scripts/launcher/start.cjs'
const SCRIPTS = ['scripts/compiled.js', 'scripts/hold-signals.cjs', 'scripts/runtime.cjs']

/** The oldest that hosts may have. */
const GLIBC_MIN = '2.28'

/** An installed package writes nothing into its own folder. */
export const artifacts = isInstalled() ? cacheFolder() : path.join(root, 'artifacts')

/** Resolves to the files made. */
export async function makeExecutables(platforms) {
  const unknown = platforms.find((platform) => !PLATFORMS.includes(platform))
  if (unknown !== undefined) throw new Error(`Cannot build for ${unknown}: choose ${PLATFORMS.join(' or ')}`)
  const work = mkdtempSync(path.join(tmpdir(), 'paceline-executable-'))
  try {
    const files = []
    for (const platform of platforms) files.push(await makeExecutable(platform, path.join(work, platform)))
    return files
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

async function makeExecutable(platform, work) {
  const home = path.join(work, 'home')
  mkdirSync(home, { recursive: true })
  const node = readFileSync(nodeFor(platform))
  await addBundle(path.join(home, 'dist'))
  for (const script of SCRIPTS) cpSync(path.join(root, script), path.join(home, script))
  const { name, version, type } = manifest
  writeFileSync(path.join(home, 'package.json'), JSON.stringify({ name, version, type, commit: commitOf(root) }))
  for (const file of PAGE_SOURCES)
    cpSync(path.join(root, 'src', file), path.join(home, 'dist', file), { recursive: true })
  for (const plans of ['examples/quickstart.yaml', 'examples/requirements'])
    cpSync(path.join(root, plans), path.join(home, plans), { recursive: true })
  cpSync(path.join(root, 'scripts/launcher/LICENSE-musl'), path.join(home, 'LICENSE-musl'))
  const modules = path.resolve(createRequire(import.meta.url).resolve(PACKAGE_FILES[0]), '../..')
  for (const file of PACKAGE_FILES) copyPackage(modules, file, home)
  cpSync(made('src/io/native', platform), path.join(home, `dist/io/native/${platform}.node`))
  writeFileSync(path.join(home, 'paceline'), withoutSymbols(node))
  mkdirSync(path.join(home, 'lib'))
  cpSync(made('scripts/libatomic', platform), path.join(home, 'lib/libatomic.so.1'))
  for (const library of LIBRARIES) copyLibrary(library, platform, path.join(home, 'lib'))
  cpSync(path.join(root, START), path.join(home, 'start.cjs'))
  const output = path.join(artifacts, `paceline-${platform}`)
  pack({ home, launcher: readFileSync(made('scripts/launcher', platform)), output })
  writeFileSync(sourceOf(platform), stateFor(platform))
  return output
}

/** An installed package has the bundle already, and so needs no bundler. */
async function addBundle(dist) {
  const bundle = installedMain('bundle')
  if (bundle === undefined) await makePackageBundle(dist)
  else cpSync(path.dirname(bundle), path.join(dist, 'bundle'), { recursive: true })
}

const copyPackage = (from, name, home) =>
  cpSync(path.join(from, name), path.join(home, 'node_modules', name), { recursive: true })

/** The Node that runs an installed package, or that the setup has installed, saves a download. */
function nodeFor(platform) {
  if (usesOwnNode(platform)) return process.execPath
  if (existsSync(LOCAL_NODE)) {
    const { name, version } = JSON.parse(readFileSync(path.join(LOCAL_HOME, 'package.json'), 'utf8'))
    if (name === `node-${platform}` && version === NODE_VERSION) return LOCAL_NODE
  }

  const [os, cpu] = platform.split('-')
  const packages = fetchPackages([`node-${platform}@${NODE_VERSION}`], ['--os', os, '--cpu', cpu])
  return path.join(packages, `node-${platform}`, 'bin', 'node')
}

/** The Node of a Linux distribution needs that distribution's libraries, so it may not start on other hosts. */
function usesOwnNode(platform) {
  if (!isInstalled() || platform !== `${process.platform}-${process.arch}`) return false
  const isLinkedToOthers = Object.entries(process.config.variables).some(
    ([name, value]) => name.startsWith('node_shared') && String(value) === 'true',
  )
  const glibc = process.report.getReport().header.glibcVersionCompiler
  return !isLinkedToOthers && glibc?.localeCompare(GLIBC_MIN, 'en', { numeric: true }) <= 0
}

/** Nearly all systems have them. Node needs them, so the executable brings them if this machine has them for the platform. */
const LIBRARIES = ['libstdc++.so.6', 'libgcc_s.so.1']
const LIBRARY_FOLDERS = ['/lib64', '/usr/lib64', '/lib', '/usr/lib'].concat(
  ['x86_64', 'aarch64'].flatMap((cpu) => [`/usr/lib/${cpu}-linux-gnu`, `/usr/${cpu}-linux-gnu/lib`]),
)
/** Numbers of CPUs in ELF files. */
const MACHINES = { 'linux-x64': 62, 'linux-arm64': 183 }

function copyLibrary(name, platform, to) {
  const found = findLibrary(name, platform)
  if (found !== undefined) writeFileSync(path.join(to, name), found)
  else process.stderr.write(`This machine has no ${name} for ${platform}, so hosts need their own\n`)
}

function findLibrary(name, platform) {
  const places = LIBRARY_FOLDERS.map((folder) => path.join(folder, name)).filter((file) => existsSync(file))
  return places.map((file) => readFileSync(file)).find((file) => file.readUInt16LE(18) === MACHINES[platform])
}

export const missingLibraries = (platform) => LIBRARIES.filter((name) => findLibrary(name, platform) === undefined)

/** A program without what only debuggers read: a fifth of Node. That is all that follows the last segment of the ELF file. */
function withoutSymbols(program) {
  const segments = Number(program.readBigUInt64LE(32))
  const [bytes, count] = [program.readUInt16LE(54), program.readUInt16LE(56)]
  const ends = Array.from({ length: count }, (_, i) => {
    const at = segments + i * bytes
    return Number(program.readBigUInt64LE(at + 8) + program.readBigUInt64LE(at + 32))
  })
  // There is no list of sections any more.
  program.fill(0, 40, 48).fill(0, 58, 64)
  return program.subarray(0, Math.max(...ends))
}

/** The launcher, all files, a list of them, and a trailer: see scripts/launcher. */
function pack({ home, launcher, output }) {
  const names = readdirSync(home, { recursive: true })
    .filter((name) => statSync(path.join(home, name)).isFile())
    .sort()
  const files = names.map((name) => ({ name, content: readFileSync(path.join(home, name)) }))
  // Hosts tell builds apart by this checksum.
  const id = hashOf([launcher, ...files.flatMap(({ name, content }) => [`${name}\n`, content])]).slice(0, 32)
  const parts = [launcher]
  let offset = launcher.length
  const list = files.map(({ name, content }) => {
    const entry = Buffer.alloc(NAME_BYTES + 16)
    if (entry.write(name) !== Buffer.byteLength(name) || Buffer.byteLength(name) >= NAME_BYTES) {
      throw new Error(`${name} is too long a name`)
    }
    entry.writeBigUInt64LE(BigInt(offset), NAME_BYTES)
    entry.writeBigUInt64LE(BigInt(content.length), NAME_BYTES + 8)
    parts.push(content)
    offset += content.length
    return entry
  })
  const trailer = Buffer.alloc(16 + 64 + 16)
  trailer.writeBigUInt64LE(BigInt(offset), 0)
  trailer.writeBigUInt64LE(BigInt(list.length), 8)
  trailer.write(id, 16)
  trailer.write('paceline-parts-2', 16 + 64)
  mkdirSync(artifacts, { recursive: true })
  const draft = `${output}.${process.pid}`
  writeFileSync(draft, Buffer.concat([...parts, ...list, trailer]), { mode: 0o755 })
  renameSync(draft, output)
}

/** As in the launcher. */
const NAME_BYTES = 200

function hashOf(parts) {
  const hash = createHash('sha256')
  for (const part of parts) hash.update(part)
  return hash.digest('hex')
}

/** Undefined outside a checkout. */
function commitOf(folder) {
  if (!existsSync(path.join(folder, '.git'))) return undefined
  const { status, stdout } = spawnSync('git', ['rev-parse', '--short', 'HEAD'], { cwd: folder, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : undefined
}

/** Changes with the sources, the scripts that pack and start them, what was made from C, and the Node. */
function stateFor(platform) {
  const node = usesOwnNode(platform) ? process.version : NODE_VERSION
  const bundle = installedMain('bundle')
  const packed = bundle === undefined ? '' : String(statSync(bundle).ctimeMs)
  const scripts = [START, ...SCRIPTS].map((script) => path.join(root, script))
  const files = [import.meta.filename, ...scripts, ...nativeParts.map((part) => made(part, platform))]
  return hashOf([stateOf(root), node, packed, ...files.map((file) => readFileSync(file))])
}

/** The state that an executable was made from is in a hidden file beside it. */
const sourceOf = (platform) => path.join(artifacts, `.paceline-${platform}.source`)

function isFresh(platform) {
  const isMade = [path.join(artifacts, `paceline-${platform}`), sourceOf(platform)].every((file) => existsSync(file))
  return isMade && readFileSync(sourceOf(platform), 'utf8') === stateFor(platform)
}

if (process.argv[1] === import.meta.filename) {
  const words = process.argv.slice(2)
  const named = words.filter((word) => word !== '--if-changed' && word !== '--where')
  const all = named.length === 0 ? [`${process.platform}-${process.arch}`] : named
  const platforms = words.includes('--if-changed') ? all.filter((platform) => !isFresh(platform)) : all
  // A run on other hosts shows this line.
  if (platforms.length > 0) process.stdout.write(`Building the program for ${platforms.join(' and ')} ...\n`)
  try {
    for (const file of platforms.length === 0 ? [] : await makeExecutables(platforms)) {
      process.stdout.write(`${path.relative(root, file)}: ${(statSync(file).size / 2 ** 20).toFixed(0)} MiB\n`)
    }
    // For a run on other hosts, as the last line.
    if (words.includes('--where')) process.stdout.write(`${artifacts}\n`)
  } catch (error) {
    // A run on other hosts shows this text.
    process.stderr.write(`${error.message}\n`)
    process.exitCode = 1
  }
}
