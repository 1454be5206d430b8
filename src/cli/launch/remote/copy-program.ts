/** Copies the executable to a host, and tries it there. */

import { randomUUID } from 'node:crypto'
import { readFile, stat } from 'node:fs/promises'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { HostError } from '../../../shared/system/host-error.ts'
import type { Home } from './home.ts'
import { type Host, whyFailed } from './host.ts'
import { GLIBC_MIN, HASH_CHARS, type Program } from './program.ts'
import type { HostFacts } from './survey.ts'

const compress = promisify(gzip)

/** How many versions stay on each host. The executable's start script keeps the same number of unpacked ones. */
const VERSIONS_KEPT = 3

/** More copies at once aren't faster, and could fill the line until connections count as dead. */
export const COPIES_AT_ONCE = 16

/** Exit codes of the script. */
const NOT_STORED = 3
const NOT_RUN = 4

/**
 * `$1`: folder for all versions, `$2`: this version, `$3`: "gzip" or "plain", `$4`: bytes, `$5`: a name that no other host uses,
 * because hosts may share the folder. The file appears under its name once it has unpacked itself there and its Node has started.
 * That Node exits at once, because loading the program takes much longer. The versions that were used last stay.
 *
 * For that trial, `PACELINE_HOME` makes the executable unpack into `$1`. `HOME`, `XDG_CACHE_HOME` and `TMPDIR` take away the folders that it
 * would fall back on. `NODE_OPTIONS` preloads a file that exits.
 *
 * If the trial fails, `unpacked` tells whether the executable got as far as Node. It looks for a folder with start.cjs that isn't older than
 * the copy: the executable touches the folder that it uses.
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

/** Returns why the folder can't hold the program, or null. Throws a PacelineError `NOT_INSTALLED` if another folder wouldn't help. */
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
