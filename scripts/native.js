// npm run build:native [-- linux-x64|linux-arm64 ...]: compiles the C sources that have changed. The results are in the repository, so
// nobody else needs a compiler.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { root, run } from './runtime.js'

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
      `${ALWAYS} -Os -static -fno-pie -no-pie -nostdinc -nostdlib -isystem /usr/include/${cpu}-linux-musl ${sources} ` +
      `${muslOf(cpu)}/crt1.o ${muslOf(cpu)}/libc.a -lgcc ${muslOf(cpu)}/libc.a`,
  },
  'scripts/libatomic': {
    ending: '.so',
    words: (sources) =>
      `${LIBRARY} -Wl,-soname=libatomic.so.1,--version-script=scripts/libatomic/versions.map ${sources}`,
  },
}
export const parts = Object.keys(PARTS)

const muslOf = (cpu) => `/usr/lib/${cpu}-linux-musl`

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

function build(part, platform) {
  const { cpu, own, cross, debian } = PLATFORMS[platform]
  const compiler = platform === `linux-${process.arch}` ? own : cross
  if (spawnSync(compiler, ['--version'], { stdio: 'ignore' }).status !== 0) {
    const packages =
      compiler === own ? 'gcc libc6-dev' : `gcc-${cpu.replace('_', '-')}-linux-gnu libc6-dev-${debian}-cross`
    throw new Error(`${compiler} is not installed (Debian: apt-get install ${packages})`)
  }
  if (part === 'scripts/launcher' && !existsSync(muslOf(cpu))) {
    const advice = `dpkg --add-architecture ${debian} && apt-get update && apt-get install musl-dev:${debian}`
    throw new Error(`musl for ${platform} is not installed (Debian: ${advice})`)
  }
  const output = made(part, platform)
  run(compiler, [`-Wl,--build-id=0x${digestOf(part, platform)}`, '-o', output, ...wordsFor(part, platform)])
  process.stdout.write(`${path.relative(root, output)}\n`)
}

if (process.argv[1] === import.meta.filename) {
  const named = process.argv.slice(2)
  const unknown = named.find((platform) => !platforms.includes(platform))
  try {
    if (unknown !== undefined) throw new Error(`Cannot build for ${unknown}: choose ${platforms.join(' or ')}`)
    for (const platform of named.length === 0 ? platforms : named) {
      for (const part of parts.filter((one) => !isCurrent(one, platform))) build(part, platform)
    }
  } catch (error) {
    process.stderr.write(`${error.message}\n`)
    process.exitCode = 1
  }
}
