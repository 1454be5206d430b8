/** Finds or builds the executable for the hosts. */

import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { open } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { PacelineError } from '../../../shared/errors.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { ownVersion } from '../../../shared/system/version.ts'
import { say } from '../../terminal/say.ts'

/** As `pack` in scripts/executable.js writes it. */
const TRAILER_BYTES = 96

/** Of the hash that ends the name of a version. copy-program.ts recognizes the folders of versions by this length. */
export const HASH_CHARS = 12

const run = promisify(execFile)

export interface Program {
  readonly file: string
  /** Names the content, so that a host never runs another build of the same version. */
  readonly version: string
}

const known = new Map<string, Promise<Program>>()

/** Returns the executable for a platform such as "linux-arm64". A checkout or an npm package builds it if needed. Throws `NO_PROGRAM`. */
export async function programFor(platform: string): Promise<Program> {
  return await known.getOrInsertComputed(platform, () => findProgram(platform))
}

async function findProgram(platform: string): Promise<Program> {
  const file = isExecutable() ? besideOwn(platform) : await builtFor(platform)
  if (!existsSync(file)) {
    const what = `There is no program for ${platform}: put paceline-${platform} into ${path.dirname(file)}`
    throw new PacelineError('NO_PROGRAM', what)
  }
  const hash = createHash('sha256').update(await trailerOf(file))
  return { file, version: `${ownVersion()}-${hash.digest('hex').slice(0, HASH_CHARS)}` }
}

/** The end of an executable has a checksum of all its content, so reading the other 130 MB would only delay each start. */
async function trailerOf(file: string): Promise<Buffer> {
  await using handle = await open(file)
  const { size } = await handle.stat()
  const trailer = Buffer.alloc(Math.min(size, TRAILER_BYTES))
  await handle.read(trailer, 0, trailer.length, size - trailer.length)
  return trailer
}

/** Whether this process is the one-file executable. */
function isExecutable(): boolean {
  return 'pacelineHome' in globalThis
}

function besideOwn(platform: string): string {
  const own = process.env.PACELINE_EXECUTABLE ?? process.execPath
  return platform === `${process.platform}-${process.arch}` ? own : path.join(path.dirname(own), `paceline-${platform}`)
}

/** In a checkout or an installed package. The script builds it again only if a source has changed. */
async function builtFor(platform: string): Promise<string> {
  const root = fileURLToPath(new URL('../../../..', import.meta.url))
  const script = (name: string): string => path.join(root, 'scripts', name)
  // The Node in the PATH may be too old.
  const [node, ...before] = process.versions.deno === undefined ? [process.execPath] : ['node', script('with-node.js')]
  try {
    const build = run(node, [...before, script('executable.js'), '--if-changed', '--where', platform])
    build.child.stdout?.once('data', (text: string) => {
      if (text.startsWith('Building')) say(`Building the program for ${platform}. Later runs use it again.`)
    })
    const { stdout } = await build
    return path.join(stdout.trimEnd().split('\n').at(-1) ?? '', `paceline-${platform}`)
  } catch (error) {
    // The first line only repeats the command.
    const message = describeFailure(error).message.replace(/^Command failed.*\n/, '')
    const why = message.trim().split('\n').slice(0, 2).join(' ')
    const advice = root.split(path.sep).includes('node_modules')
      ? `Without the npm registry, the package needs a Node from nodejs.org on ${platform}. Or use the executable of a release`
      : `Run "npm run build:executable -- ${platform}" in ${root}; the first build may need the npm registry`
    throw new PacelineError('NO_PROGRAM', `This machine cannot build the program for ${platform}: ${why}. ${advice}`, {
      cause: error,
    })
  }
}

/** The oldest that Node and the C module run on. */
export const GLIBC_MIN = '2.28'
