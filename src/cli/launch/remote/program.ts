/** The executable for the hosts, and how it gets there. */

import { execFile } from 'node:child_process'
import { createHash, randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { open, readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { PacelineError } from '../../../shared/errors.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { HostError } from '../../../shared/system/host-error.ts'
import { ownVersion } from '../../../shared/system/version.ts'
import { say } from '../../terminal/say.ts'
import type { Home } from './home.ts'
import { type Host, whyFailed } from './host.ts'
import type { HostFacts } from './survey.ts'

/** On each host, this one included. The launcher keeps as many of what it unpacks. */
const VERSIONS_KEPT = 3

/** As `pack` in scripts/executable.js writes it. */
const TRAILER_BYTES = 96

/** Of the hash that ends the name of a version. `SCRIPT` recognizes the folders of versions by this length. */
const HASH_CHARS = 12

const run = promisify(execFile)
const compress = promisify(gzip)

export interface Program {
  readonly file: string
  /** Names the content, so that a host never runs another build of the same version. */
  readonly version: string
}

const known = new Map<string, Promise<Program>>()

/**
 * Returns the Paceline executable to copy to hosts of a platform, such as "linux-arm64". In a checkout or an npm package, it builds that
 * file if needed. Throws a PacelineError `NO_PROGRAM` if there is none.
 */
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

/** More copies at once aren't faster, and could fill the line until connections count as dead. */
export const COPIES_AT_ONCE = 16

/** Exit codes of the script. */
const NOT_STORED = 3
const NOT_RUN = 4

/**
 * `$1`: folder for all versions, `$2`: this version, `$3`: "gzip" or "plain", `$4`: bytes, `$5`: a name that no other host uses,
 * because hosts may share the folder. The file appears under its name once it has unpacked itself there and its Node has started.
 * That ends at once, because loading the program takes much longer. The versions that were used last stay.
 *
 * For that trial, `PACELINE_HOME` makes the launcher unpack into `$1`. `HOME`, `XDG_CACHE_HOME` and `TMPDIR` take away the folders that it
 * would fall back on. `NODE_OPTIONS` preloads a file that exits.
 *
 * If the trial fails, `unpacked` tells whether the launcher got as far as Node. It looks for a folder with start.cjs that isn't older than
 * the copy: the launcher touches the folder that it uses.
 */
const SCRIPT = `
umask 077
mkdir -p "$1/$2" && cd "$1/$2" || exit ${NOT_STORED}
[ -x paceline ] && exit 0
new=paceline.$5
trap 'rm -f "$1/$2/$new" "$1/$2/$new.cjs"' EXIT
if [ "$3" = gzip ]; then gzip -dc > "$new"; else cat > "$new"; fi
[ "$(($(wc -c < "$new")))" = "$4" ] && chmod 700 "$new" && echo 'process.exit()' > "$new.cjs" || exit ${NOT_STORED}

unpacked() {
  for start in "$1"/*/start.cjs; do
    [ "\${start%/*}" -ot "$new" ] && continue
    [ -e "$start" ] && return 0
  done
  return 1
}
if ! PACELINE_HOME=$(cd .. && pwd -P) HOME= XDG_CACHE_HOME= TMPDIR=/dev/null NODE_OPTIONS="-r ./$new.cjs" "./$new" --version; then
  unpacked "$1" && exit ${NOT_RUN}
  echo 'it cannot be unpacked there' >&2
  exit ${NOT_STORED}
fi
mv "$new" paceline || exit ${NOT_STORED}
cd .. && ls -dt *-${'?'.repeat(HASH_CHARS)}/ | tail -n +${VERSIONS_KEPT + 1} | while read -r old; do
  [ -f "$old/paceline" ] && rm -rf "./$old"
done
exit 0
`

/** Of each step of zlib. Its default would make thousands, and on a busy machine each waits for its turn. */
const COMPRESSED_BYTES = 16 * 1024 ** 2

const packed = new Map<string, Promise<Buffer>>()

/**
 * Copies the program to a host that doesn't have this version, and tries it. Returns why the folder can't hold it, or null. Throws a
 * PacelineError `NOT_INSTALLED` if another folder wouldn't help.
 */
export async function installProgram(
  host: Host,
  facts: HostFacts & Pick<Home, 'home'>,
  { file, version }: Program,
): Promise<string | null> {
  const bytes = await contentOf(file, facts.hasGzip)
  const { size } = await stat(file)
  const args = [facts.home, version, facts.hasGzip ? 'gzip' : 'plain', String(size), randomUUID()]
  const output = await host.run(SCRIPT, args, pieces(bytes))
  if (output.code === 0) return null
  if (output.code === NOT_STORED) return whyFailed(output)

  const text =
    output.code === NOT_RUN
      ? `the program doesn't start: ${whyFailed(output)}; check that the host has glibc ${GLIBC_MIN} or later, and "ulimit -a" there`
      : `cannot copy the program to ${facts.home}/${version}: ${whyFailed(output)}; check the connection, and try again`
  throw new HostError('NOT_INSTALLED', host.target, text)
}

/** Reads the program, and compresses it if asked. It does that once for all hosts. */
function contentOf(file: string, isCompressed: boolean): Promise<Buffer> {
  return packed.getOrInsertComputed(`${isCompressed} ${file}`, async () => {
    const plain = await readFile(file)
    return isCompressed ? await compress(plain, { level: 1, chunkSize: COMPRESSED_BYTES }) : plain
  })
}

const PIECE_BYTES = 256 * 1024

function* pieces(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) yield bytes.subarray(at, at + PIECE_BYTES)
}
