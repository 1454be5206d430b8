/** One peer on a host: started, watched and ended with shell scripts. */

import type { ChildProcess } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, open, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { atMost } from '../../shared/at-most.ts'
import { PacelineError } from '../../shared/errors.ts'
import { HERE, HERE_EVERY_MS, STAY } from '../../shared/parent.ts'
import { type Host, printedBy } from './host.ts'
import { HOME } from './survey.ts'

/** Time for a peer to leave the run and complete its results. */
const LEAVE_MS = 10_000

/**
 * `$1`: folder of the peer, others: the program and its arguments. The key comes through standard input and goes to the program
 * through a file descriptor: it is never on a command line or on the disk. Environment variables follow it, up to an empty line.
 */
const START = `
umask 077
mkdir -p "$1" && cd "$1" || exit 3
shift
read -r a; read -r b; read -r c
while read -r setting && [ -n "$setting" ]; do export "$setting"; done
{ echo $$; uname -n; } > pid
exec 3<<END
$a
$b
$c
END
exec "$@" --secret-file /dev/fd/3 > log.jsonl 2> errors.txt
`

/** `$1`: folder of the peer. Prints why the program ended. */
const ERRORS = 'tail -c 2000 "$1/errors.txt" 2> /dev/null'

/** After a restart of the host, another program may have the peer's number: only the peer works in its folder. */
const IS_ALIVE = `
is_alive() {
  pid=$(head -n 1 "$1/pid" 2> /dev/null) &&
  [ "$(cd "/proc/$pid/cwd" 2> /dev/null && pwd -P)" = "$(cd "$1" && pwd -P)" ]
}
`

/** Asks the program to leave, then kills it, and prints "alive" if even that failed. */
const LEAVE = `
${IS_ALIVE}
is_alive "$1" || exit 0
for signal in TERM KILL; do
  kill -s $signal "$pid" 2> /dev/null
  tries=0
  while [ $tries -lt 50 ]; do
    kill -0 "$pid" 2> /dev/null || exit 0
    sleep 0.1
    tries=$((tries + 1))
  done
done
echo alive
`

/** Prints what the peer does. */
const STATE = `
${IS_ALIVE}
if [ ! -d "$1" ]; then echo gone
elif ! is_alive "$1"; then echo ended
elif grep -q '"run.finished"' "$1/log.jsonl"; then echo idle
else echo working; fi
`

/** `$1`: run. Prints the folders of this host's peers: other hosts may share its home. Slurm sets `every_host` to get them all. */
const FIND = `
${HOME}
for folder in "$home/runs/$1"@*; do
  [ -f "$folder/pid" ] && { [ -n "$every_host" ] || [ "$(tail -n 1 "$folder/pid")" = "$(uname -n)" ]; } && echo "$folder"
done
exit 0
`

/** Each file: a line with its length and name, then its content. `$1`: folder of the peer, others: patterns of names. */
const FETCH = `
cd "$1" || exit 3
shift
for pattern; do
  for file in $pattern; do
    [ -f "$file" ] || continue
    size=$(wc -c < "$file") || exit 4
    echo "$((size)) $file"
    head -c "$((size))" < "$file"
  done
done
echo end
`

export interface PeerFolder {
  readonly host: Host
  /** Name of the agent. */
  readonly name: string
  /** On the host. */
  readonly folder: string
}

/** No other peer has this folder, even if hosts share a home or an earlier run had the same ID. */
export function peerFolder(home: string, run: string, startedAt: Date, name: string): string {
  return `${home}/runs/${run}@${startedAt.toISOString().replace(/[-:]|\.\d+/g, '')}@${name}`
}

/** The peers of a run on these hosts. If there were several runs with this ID: those of the last one. */
export async function findPeers(hosts: readonly Host[], run: string): Promise<PeerFolder[]> {
  const found = await Promise.all(
    hosts.map(async (host) => {
      const lines = (await host.run(FIND, [run])).stdout.toString('utf8').matchAll(/^.*@(.+)@(.+)$/gm)
      return [...lines].map(([folder, startedAt = '', name = '']) => ({ host, folder, startedAt, name }))
    }),
  )
  const peers = found.flat()
  const times = peers.map(({ startedAt }) => startedAt).sort()
  return peers.filter(({ startedAt }) => startedAt === times.at(-1))
}

export class RemotePeer {
  readonly at: PeerFolder
  readonly #child: ChildProcess
  readonly #ended: Promise<number | null>
  readonly #signs: NodeJS.Timeout

  /** `words`: the program with its arguments. `secret`: text of a key file. `env`: variables that it gets, one line each. */
  constructor(
    at: PeerFolder,
    words: readonly string[],
    secret: string,
    env: Readonly<Record<string, string | undefined>>,
  ) {
    this.at = at
    this.#child = at.host.start(START, [at.folder, ...words])
    this.#child.stdin?.on('error', () => {})
    const settings = Object.entries(env).map(([name, value]) => `${name}=${(value ?? '').replaceAll('\n', ' ')}\n`)
    this.#child.stdin?.write(`${secret}${settings.join('')}\n${HERE}\n`)
    this.#signs = setInterval(() => this.#child.stdin?.write(`${HERE}\n`), HERE_EVERY_MS)
    this.#ended = new Promise((resolve) => {
      this.#child.once('error', () => resolve(null))
      this.#child.once('close', resolve)
    })
    void this.#ended.then(() => clearInterval(this.#signs))
  }

  /** Resolves if it ends, with its error messages. */
  async failure(): Promise<PacelineError> {
    const code = await this.#ended
    const { host, name, folder } = this.at
    const words = await host.run(ERRORS, [folder]).then(({ stdout }) => stdout.toString('utf8').trim())
    const text = `${name} ended with exit code ${code}${words === '' ? '' : `: ${words}`}`
    return new PacelineError('PEER_NOT_STARTED', text, { exitCode: code === 2 ? 2 : 1 })
  }

  /** Resolves once it has ended: to true if that isn't known, because the connection failed. */
  async isCutOff(): Promise<boolean> {
    const code = await this.#ended
    return code === null || this.at.host.isDisconnect(code)
  }

  /** The peer keeps running when the connection ends. */
  async detach(): Promise<void> {
    clearInterval(this.#signs)
    await new Promise<void>((resolve) => this.#child.stdin?.write(`${STAY}\n`, () => resolve()))
    // The line has arrived by the time a later command has been answered.
    await this.at.host.run('exit 0')
  }

  /** Asks it to leave. Resolves to false if it may still run. */
  async stop(): Promise<boolean> {
    clearInterval(this.#signs)
    this.#child.stdin?.end()
    return (await atMost(LEAVE_MS, this.isCutOff())) === false || (await leaveRun(this.at))
  }
}

/** False if it can't be ended, or its host can't be reached. */
export async function leaveRun({ host, folder }: PeerFolder): Promise<boolean> {
  const { code, stdout } = await host.run(LEAVE, [folder])
  return code === 0 && !stdout.toString('utf8').includes('alive')
}

/** `idle`: its plan has ended, and it waits for another one. `gone`: nothing is left of it, or its host can't be reached. */
export async function stateOf({ host, folder }: PeerFolder): Promise<'working' | 'idle' | 'ended' | 'gone'> {
  const { stdout } = await host.run(STATE, [folder])
  const word = stdout.toString('utf8').trim()
  return word === 'working' || word === 'idle' || word === 'ended' ? word : 'gone'
}

export async function removeRun({ host, folder }: PeerFolder): Promise<void> {
  await host.run('rm -rf -- "$1"', [folder])
}

/**
 * Copies files from the folder of a peer. `patterns`: their names there, perhaps with `*`. `placeOf`: where they belong on this machine;
 * files that are there already stay. Throws a PacelineError `NOT_FETCHED` unless everything has arrived whole.
 */
export async function fetchFiles(
  { host, folder }: PeerFolder,
  patterns: readonly string[],
  placeOf: (name: string) => string,
): Promise<void> {
  const child = host.start(FETCH, [folder, ...patterns])
  child.stdin?.on('error', () => {}).end()
  const parcel = new Parcel(host, printedBy(child))
  for (let line = await parcel.line(); line !== 'end'; line = await parcel.line()) {
    const [, size, name = '..'] = /^(\d+) (.+)$/.exec(line) ?? []
    if (name.split('/').includes('..')) throw notFetched(host)
    const file = placeOf(name)
    const draft = `${file}.part`
    await mkdir(path.dirname(file), { recursive: true })
    try {
      const handle = await open(draft, 'w')
      try {
        for await (const piece of parcel.content(Number(size))) await handle.writeFile(piece)
      } finally {
        await handle.close()
      }
      if (!existsSync(file)) await rename(draft, file)
    } finally {
      await rm(draft, { force: true })
    }
  }
}

function notFetched({ target }: Host): PacelineError {
  return new PacelineError('NOT_FETCHED', `${target}: its files did not arrive whole`)
}

/** The output of `FETCH`. Every method throws if it ends too early. */
class Parcel {
  readonly #from: Host
  readonly #pieces: AsyncGenerator<Buffer>
  #rest: Buffer = Buffer.alloc(0)

  constructor(from: Host, pieces: AsyncGenerator<Buffer>) {
    this.#from = from
    this.#pieces = pieces
  }

  async line(): Promise<string> {
    while (!this.#rest.includes('\n')) this.#rest = Buffer.concat([this.#rest, await this.#next()])
    return this.#take(this.#rest.indexOf('\n') + 1)
      .toString('utf8')
      .trimEnd()
  }

  async *content(bytes: number): AsyncGenerator<Buffer> {
    for (let left = bytes; left > 0; ) {
      if (this.#rest.length === 0) this.#rest = await this.#next()
      const piece = this.#take(left)
      left -= piece.length
      yield piece
    }
  }

  #take(bytes: number): Buffer {
    const taken = this.#rest.subarray(0, bytes)
    this.#rest = this.#rest.subarray(bytes)
    return taken
  }

  async #next(): Promise<Buffer> {
    const { done, value } = await this.#pieces.next()
    if (done === true) throw notFetched(this.#from)
    return value
  }
}
