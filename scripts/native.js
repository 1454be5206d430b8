// node scripts/native.js [PLATFORM|FOLDER ...]: compiles the C sources that have changed. The results are in the repository, so
// nobody else needs a compiler. With --check, it compiles all of them into a temp folder, and compares the bytes.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { root, run } from './runtime.cjs'
import { compilerEnvironment, fetchMusl, MUSL_FOLDER, toolchainProblem } from './toolchain.js'

/** `own` and `cross`: the compiler on the platform itself, and elsewhere. */
const PLATFORMS = {
  'linux-x64': { cpu: 'x86_64', own: 'gcc', cross: 'x86_64-linux-gnu-gcc', debian: 'amd64' },
  'linux-arm64': { cpu: 'aarch64', own: 'gcc', cross: 'aarch64-linux-gnu-gcc', debian: 'arm64' },
}
export const platforms = Object.keys(PLATFORMS)

const ALWAYS = '-std=gnu11 -Wall -Wextra -Werror -s'
const LIBRARY = `${ALWAYS} -O2 -fPIC -fvisibility=hidden -shared`

/** By the folder of their sources. The results are there too, named after the platform. `words`: what the compiler gets. */
const PARTS = {
  'src/io/native': {
    ending: '.node',
    // It must stay loaded after the JavaScript thread that used it, because its own threads may still be ending.
    words: (sources) =>
      `${LIBRARY} -flto -flto-partition=none -fno-plt -Wl,-z,nodelete -I node_modules/node-api-headers/include ${sources}`,
  },
  'scripts/launcher': {
    ending: '',
    // With musl it has a tenth of the size.
    words: (sources, cpu) =>
      `${ALWAYS} -Os -static -fno-pie -no-pie -nostdinc -nostdlib -isystem ${MUSL_FOLDER}/usr/include/${cpu}-linux-musl ${sources} ` +
      `${muslOf(cpu)}/crt1.o ${muslOf(cpu)}/libc.a -lgcc ${muslOf(cpu)}/libc.a`,
  },
  'scripts/libatomic': {
    // In a folder for LD_LIBRARY_PATH.
    ending: '/libatomic.so.1',
    words: (sources) =>
      `${LIBRARY} -Wl,-soname=libatomic.so.1,--version-script=scripts/libatomic/versions.map ${sources}`,
  },
}
export const parts = Object.keys(PARTS)

const muslOf = (cpu) => `${MUSL_FOLDER}/usr/lib/${cpu}-linux-musl`

/** The file made from a part. */
export const made = (part, platform) => path.join(root, part, platform + PARTS[part].ending)

/** Whether the file was made from today's sources: their digest is its build ID. */
export function isCurrent(part, platform) {
  const file = made(part, platform)
  return existsSync(file) && readFileSync(file).includes(Buffer.from(digestOf(part, platform), 'hex'))
}

/** Of the sources and the flags. */
function digestOf(part, platform) {
  const hash = createHash('sha256').update(wordsFor(part, platform).join(' '))
  const sources = readdirSync(path.join(root, part)).filter((name) => /\.(c|h|map)$/.test(name))
  for (const name of sources.sort()) hash.update(`\n${name}\n`).update(readFileSync(path.join(root, part, name)))
  return hash.digest('hex').slice(0, 40)
}

function wordsFor(part, platform) {
  const names = readdirSync(path.join(root, part)).filter((name) => name.endsWith('.c'))
  const sources = names.sort().map((name) => `${part}/${name}`)
  return PARTS[part].words(sources.join(' '), PLATFORMS[platform].cpu).split(' ')
}

function compile(part, platform, output) {
  const { cpu, own, cross, debian } = PLATFORMS[platform]
  const compiler = platform === `linux-${process.arch}` ? own : cross
  const env = compilerEnvironment()
  if (spawnSync(compiler, ['--version'], { env, stdio: 'ignore' }).status !== 0) {
    const packages =
      compiler === own ? 'gcc libc6-dev' : `gcc-${cpu.replace('_', '-')}-linux-gnu libc6-dev-${debian}-cross`
    throw new Error(`${compiler} is not installed (Debian: apt-get install ${packages})`)
  }

  if (part === 'scripts/launcher') fetchMusl()
  run(compiler, [`-Wl,--build-id=0x${digestOf(part, platform)}`, '-o', output, ...wordsFor(part, platform)], { env })
}

function build(binaries) {
  const outdated = binaries.filter(({ part, platform }) => !isCurrent(part, platform))
  if (outdated.length === 0) return

  const problem = toolchainProblem()
  if (problem !== null) process.stderr.write(`${problem}\nYou can test these binaries, but don't commit them.\n`)

  for (const { part, platform, file } of outdated) {
    compile(part, platform, file)
    process.stdout.write(`${path.relative(root, file)}\n`)
  }
}

/** The build ID only says which sources a file claims to come from. This proves it. */
function check(binaries) {
  const problem = toolchainProblem()
  if (problem !== null) throw new Error(problem)

  const wrong = []
  for (const { part, platform, file } of binaries) {
    const name = path.relative(root, file)
    const isSame = existsSync(file) && readFileSync(file).equals(rebuilt(part, platform))
    process.stdout.write(`${name}: ${isSame ? 'identical' : 'DIFFERS'}\n`)
    if (!isSame) wrong.push(name)
  }

  if (wrong.length > 0) {
    const repair = `rm -f ${wrong.join(' ')} && node scripts/native.js`
    throw new Error(`Not every binary is what its sources compile to. To build them again: ${repair}`)
  }
}

function rebuilt(part, platform) {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-native-'))
  try {
    const output = path.join(folder, path.basename(made(part, platform)))
    compile(part, platform, output)
    return readFileSync(output)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** `names`: platforms and parts. Naming none of a kind chooses all of it. */
function chooseBinaries(names) {
  const known = [...platforms, ...parts]
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new Error(`Cannot build ${unknown}: choose from ${known.join(', ')}`)

  const chosen = (all) => {
    const named = all.filter((name) => names.includes(name))
    return named.length === 0 ? all : named
  }
  return chosen(platforms).flatMap((platform) =>
    chosen(parts).map((part) => ({ part, platform, file: made(part, platform) })),
  )
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const words = process.argv.slice(2)
  try {
    const binaries = chooseBinaries(words.filter((word) => word !== '--check'))
    if (words.includes('--check')) check(binaries)
    else build(binaries)
  } catch (error) {
    process.stderr.write(`${error.message}\n`)
    process.exitCode = 1
  }
}
