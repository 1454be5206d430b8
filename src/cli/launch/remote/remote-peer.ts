/** One peer on a host: started, watched and ended with shell scripts. */

import { existsSync } from 'node:fs'
import { chmod, mkdir, open, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { OWNER_ONLY } from '../../../results/mod.ts'
import { PacelineError } from '../../../shared/errors.ts'
import { jsonIn } from '../../../shared/json-in.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { HostError } from '../../../shared/system/host-error.ts'
import { HERE, HERE_EVERY_MS, KILLED_SIGNAL, OWNS, STOP } from '../../../shared/system/parent.ts'
import { PRIVATE_FOLDER, PRIVATE_FOLDER_MODE } from '../../../shared/system/private-folder.ts'
import { say } from '../../terminal/say.ts'
import { HOMES } from './home.ts'
import { escapedLine, type Host, printedBy, type Script, whyFailed } from './host.ts'
import type { Answer } from './launcher.ts'

/** Time for a peer to leave the run and complete its results. */
const LEAVE_MS = 10_000

/** The port was free when the hosts were checked, so another agent of this run has probably taken it. */
const PORT_IN_USE =
  'its port is in use. If your list has this host under two names, leave one out. Otherwise choose another --port'

/**
 * `$1`: folder of the peer, others: the program and its arguments. The key comes through standard input and goes to the program
 * through a file descriptor: it is never on a command line or on the disk. A line for started.json follows it, then environment
 * variables with escaped line breaks, up to an empty line. Only the folder is private: the peer keeps the user's umask for its data.
 * The log of a process that this one replaces gets a number: log.1.jsonl.
 */
const START = `
(umask 077; mkdir -p "$1") && cd "$1" || exit 3
shift
paceline_a=1
while [ -e log.$paceline_a.jsonl ]; do paceline_a=$((paceline_a + 1)); done
[ ! -e log.jsonl ] || mv log.jsonl log.$paceline_a.jsonl || exit 3
read -r paceline_a; read -r paceline_b; read -r paceline_c
exec 3<<END
$paceline_a
$paceline_b
$paceline_c
END
read -r paceline_a
printf '%s\\n' "$paceline_a" > started.json
{ echo $$; uname -n; } > pid
exec > log.jsonl 2> errors.txt
while IFS= read -r paceline_a && [ -n "$paceline_a" ]; do
  paceline_a=$(printf %b. "$paceline_a")
  command export "\${paceline_a%.}" || exit 2
done
exec "$@" --secret-file /dev/fd/3
`

/** `$1`: folder of the peer. Prints why the program ended. */
const ERRORS = 'tail -c 2000 "$1/errors.txt" 2> /dev/null'

/** Ends a script without an answer if the folder of all runs is missing: the home may not be mounted. */
const HAS_HOME = '[ -d "${1%/*}" ] || exit 3'

/** Defines `works_in FOLDER` for the process `$pid`. After a restart of the host, another program may have a peer's number, but not its folder. */
export const WORKS_IN = `
works_in() { cwd=$(cd "/proc/$pid/cwd" 2> /dev/null && pwd -P) && [ "$cwd" = "$(cd "$1" && pwd -P)" ]; }
`

/**
 * The peer's number means nothing on another host with the same home, so the script ends there without an answer. Slurm sets `every_host`
 * if the peer's job has ended.
 */
export const IS_ALIVE = `
${HAS_HOME}
${WORKS_IN}
is_alive() {
  [ -e "$1/pid" ] || return 1
  { read -r pid && read -r node; } < "$1/pid" && [ -d /proc/self ] || exit 4
  [ -n "$every_host" ] || [ "$node" = "$(uname -n)" ] || exit 5
  works_in "$1"
}
`

/** Defines `last_event`, which reads a log. A peer that was cut off may be accepted again after it has finished, so its last event counts. */
export const LAST_EVENT = `
last_event() { grep -E '"event":"(plan.accepted|run.finished)"' | tail -n 1; }
`

/**
 * Defines `is_presumed FOLDER`, which tells whether only Slurm says that a working peer has ended. The script then runs on another machine,
 * and the peer may still run on a node that is cut off.
 */
const IS_PRESUMED = `
${LAST_EVENT}
is_presumed() { [ -n "$every_host" ] && cat "$1/log.jsonl" 2> /dev/null | last_event | grep -q plan.accepted; }
`

/** Asks the program to leave, then kills it. Prints nothing if it has ended, and otherwise "presumed" or "alive". */
const LEAVE = `
${IS_ALIVE}
${IS_PRESUMED}
is_alive "$1" || { ! is_presumed "$1" || echo presumed; exit 0; }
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

/** Tells the program that its command was killed. */
const TELL_OF_KILL = `
${IS_ALIVE}
! is_alive "$1" || kill -s ${KILLED_SIGNAL.replace('SIG', '')} "$pid"
`

/** The shell's pattern for the event of an end on which the group has agreed. */
export const DECIDED = `*'"status":"completed"'*'"unilateral":false'* | *'"status":"aborted"'*'"unilateral":false'*`

/** Prints a `Look`. */
const STATE = `
${IS_ALIVE}
${IS_PRESUMED}
[ -d "$1" ] || { echo gone; exit; }
if is_alive "$1"; then life=alive; else life=ended; fi
case $life$(last_event < "$1/log.jsonl") in
  ${DECIDED}) echo decided;;
  ended*) if is_presumed "$1"; then echo ended presumed; else echo ended; fi;;
  *'"event":"plan.accepted"'*) echo working $(grep -s ^voluntary_ctxt_switches "/proc/$pid/status" | cut -f 2);;
  *) echo idle;;
esac
`

const ACCEPTED = `grep -h '"event":"plan.accepted"' "$1"/log*.jsonl | head -n 1`

/** Prints the name of the result folder, the number of its decisions, and how many of these the peer has made alone. */
const DECISIONS = `
cd "$1" || exit 3
for file in results/*/decisions.jsonl; do
  [ -f "$file" ] || continue
  folder=\${file%/*}
  lines=$(wc -l < "$file") || exit 4
  echo "\${folder#*/} $((lines)) $(head -n $((lines)) "$file" | grep -c '"unilateral":true')"
  exit 0
done
echo none
`

const HAS_RESULTS = `
${HAS_HOME}
for file in "$1"/results/*/decisions.jsonl; do [ -e "$file" ] && echo yes && exit; done
echo no
`

/** Prints nothing for the peers of releases that didn't write the file. */
const STARTED = 'cd "$1" && { [ ! -e started.json ] || cat started.json; }'

/** On shared storage, other hosts may still write into the folder, or remove it too. */
const REMOVE = 'for pause in 0 1 2; do sleep $pause; rm -rf -- "$1"; [ -e "$1" ] || exit 0; done; exit 1'

/** `$1`: run. Prints the folders of this host's peers: other hosts may share its home. With `every_host`, it prints all as "any". */
const FIND = `
${HOMES}
run=$1 own_node=$(uname -n)
find_in() {
  for folder in "$1/runs/$run"@*; do
    [ -f "$folder/pid" ] || continue
    { read -r _; read -r node; true; } < "$folder/pid" || exit 4
    if [ -n "$every_host" ]; then echo "any $folder"; elif [ "$node" = "$own_node" ]; then echo "own $folder"; fi
  done
}
each_home find_in
`

/**
 * Each file: a line with its length and name, then its content. The line of a file that only its owner may read begins with "private". `$1`: folder of
 * the peer, others: patterns of names.
 */
const FETCH = `
cd "$1" || exit 3
shift
for pattern; do
  for file in $pattern; do
    [ -f "$file" ] || continue
    size=$(wc -c < "$file") || exit 4
    case $file in */plan.yaml) [ ! -f "\${file%.yaml}-shown.yaml" ] || printf 'private ' ;; results/*/private/*.txt) printf 'private ' ;; esac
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

/**
 * Returns the path of a peer's working folder on its host. No other peer has this folder, even if hosts share a home or an earlier run had
 * the same ID.
 */
export function peerFolder(home: string, run: string, startedAt: Date, name: string): string {
  return `${home}/runs/${run}@${startedAt.toISOString().replace(/[-:]|\.\d+/g, '')}@${name}`
}

/** What a script has printed; null if it has failed or its host hasn't answered. */
async function ask(host: Host, script: string, argument: string): Promise<string | null> {
  const output = await host.run(script, [argument]).catch(() => null)
  return output?.code === 0 ? output.stdout.toString('utf8').trim() : null
}

/**
 * Searches these hosts for the folders of a run's peers. Returns those peers, and as `silent` the hosts that didn't answer or whose answer
 * is unclear. If several runs had this ID, only the last one counts.
 * `unreached`: the run's hosts without a connection. While a host is unreached or silent, a folder only counts on the host that made it,
 * because hosts may share a home.
 */
export async function findPeers(
  hosts: readonly Host[],
  run: string,
  unreached: readonly string[],
): Promise<{ readonly peers: PeerFolder[]; readonly silent: string[] }> {
  const answers = await Promise.all(hosts.map((host) => ask(host, FIND, run)))
  const found = hosts.flatMap((host, at) => {
    const lines = (answers[at] ?? '').matchAll(/^(own|any) (.*@(.+)@(.+))$/gm)
    return [...lines].map(([, whose, folder = '', startedAt = '', name = '']) => ({
      host,
      folder,
      startedAt,
      name,
      isOwn: whose === 'own',
    }))
  })
  const lastStart = found
    .map(({ startedAt }) => startedAt)
    .sort()
    .at(-1)
  const last = found.filter(({ startedAt }) => startedAt === lastStart)
  const own = last.filter(({ isOwn }) => isOwn)
  const unclaimed = last.filter(({ folder }) => !own.some((peer) => peer.folder === folder))
  const others = [...new Map(unclaimed.map((peer) => [peer.folder, peer])).values()]
  const silent = hosts.filter((_, at) => answers[at] === null).map(({ target }) => target)
  if (silent.length + unreached.length === 0) return { peers: [...own, ...others], silent }
  // These may be the folders of peers that still run on a silent host.
  return { peers: own, silent: [...silent, ...others.map(({ host }) => host.target)] }
}

type Variables = Readonly<Record<string, string | undefined>>

/** Returns the environment variables whose names a shell can set. Paceline reads no others, so those are left out with a warning. */
export function shellVariables(variables: Variables): Variables {
  const others = Object.keys(variables).filter((name) => !/^[A-Za-z_]\w*$/.test(name))
  if (others.length > 0) {
    say(`warning: --env-file: the hosts don't get ${others.join(', ')}, because a shell can't set such a name`)
  }
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !others.includes(name)))
}

export interface PeerInput {
  /** Text of a key file. */
  readonly secret: string
  /** One line for started.json. */
  readonly started: string
  readonly environment: Variables
  /** Folders on the storage that the peer removes when its plan has ended. */
  readonly ownFolders: readonly string[]
}

const COMPLAINT_CHARS_MAX = 1000

/** Starts one agent's process on a host, sends it the key and signs of life through its standard input, and notices when it ends. */
export class RemotePeer {
  readonly at: PeerFolder
  readonly #child: Script
  readonly #ended: Promise<number | null>
  readonly #signs: NodeJS.Timeout
  #exitCode: number | null = null
  /** The end of what ssh, srun or kubectl has printed. The agent's own errors go into a file. */
  #complaints = ''

  /** `words`: the program with its arguments. */
  constructor(at: PeerFolder, words: readonly string[], { secret, started, environment, ownFolders }: PeerInput) {
    this.at = at
    this.#child = at.host.start(START, [at.folder, ...words])
    this.#child.stdin?.on('error', () => {})
    this.#child.stderr?.on('data', (text) => {
      this.#complaints = `${this.#complaints}${text}`.slice(-COMPLAINT_CHARS_MAX)
    })
    const settings = Object.entries(environment).map(([name, value = '']) => `${name}=${escapedLine(value)}\n`)
    this.#child.stdin?.write(`${secret}${started}\n${settings.join('')}\n${HERE}\n`)
    for (const folder of ownFolders) this.#child.stdin?.write(`${OWNS}${JSON.stringify(folder)}\n`)
    this.#signs = setInterval(() => this.#child.stdin?.write(`${HERE}\n`), HERE_EVERY_MS)
    this.#ended = new Promise((resolve) => {
      this.#child.once('error', () => resolve(null))
      this.#child.once('close', resolve)
    })
    void this.isCutOff().then(async (isCutOff) => {
      clearInterval(this.#signs)
      if (!isCutOff) this.#exitCode = await this.#ended
    })
  }

  /** Its exit code has arrived. */
  get hasEnded(): boolean {
    return this.#exitCode !== null
  }

  /** Null while it runs, and if its connection has failed. */
  get exitCode(): number | null {
    return this.#exitCode
  }

  /** Resolves if it ends, with its error messages. */
  async failure(): Promise<PacelineError> {
    const code = await this.#ended
    const { host, name, folder } = this.at
    const errors = (await ask(host, ERRORS, folder)) ?? ''
    // A node advises --listen, which the user's command doesn't take.
    const words = errors.includes('[MESH_PORT_IN_USE]') ? `${PORT_IN_USE} [MESH_PORT_IN_USE]` : errors
    const text = `${name} ended with exit code ${code}${words === '' ? '' : `: ${words}`}`
    return new PacelineError('PEER_NOT_STARTED', text, { exitCode: code === 2 ? 2 : 1 })
  }

  /** Resolves once it has ended: to true if that isn't known, because the connection failed. */
  async isCutOff(): Promise<boolean> {
    const code = await this.#ended
    return code === null || this.at.host.isDisconnect(code, this.#complaints)
  }

  /** For a peer that has ended: after a power cut, its connection may stay open without a word. */
  hangUp(): void {
    this.#child.stdin?.end()
    this.#child.kill()
  }

  /** Asks it to leave. */
  async stop(): Promise<Stopped> {
    clearInterval(this.#signs)
    this.#child.stdin?.end(`${STOP}\n`)
    return (await atMost(LEAVE_MS, this.isCutOff())) === false ? 'yes' : await stopOnHost(this.at)
  }
}

/** Whether a peer has ended. `presumed`: only Slurm says so. `no`: it can't be ended, or its host can't be reached. */
export type Stopped = 'yes' | 'presumed' | 'no'

/** Stops a peer's process on its host with SIGTERM, and then SIGKILL. */
export async function stopOnHost({ host, folder }: PeerFolder): Promise<Stopped> {
  const answer = await ask(host, LEAVE, folder)
  if (answer === '') return 'yes'
  return answer === 'presumed' ? answer : 'no'
}

/**
 * Returns a local command that signals the peer to abort its plan and end, and that still works after this process is gone. Null if the
 * host has no such command.
 */
export function stopCommand({ host, folder }: PeerFolder): readonly string[] | null {
  return host.commandLine(TELL_OF_KILL, [folder])
}

/**
 * `idle`: it runs, but has no plan. `decided`: it has written the end on which its group agreed. `ended`: its process has ended without
 * that. `gone`: nothing is left of it.
 */
const PEER_STATES = ['working', 'idle', 'decided', 'ended', 'gone'] as const

export type PeerState = (typeof PEER_STATES)[number] | 'unknown'

export interface Look {
  readonly state: PeerState
  /** How often the main thread of a working peer has waited for an event. Null if the kernel doesn't count that. */
  readonly pulse: number | null
  /** Only Slurm says that it has `ended`. */
  readonly isPresumed: boolean
}

/** Asks a host for the state of its peer. The state is `unknown` if the host doesn't answer. */
export async function lookAt({ host, folder }: PeerFolder): Promise<Look> {
  const [word, detail] = ((await ask(host, STATE, folder)) ?? '').split(' ')
  return {
    state: PEER_STATES.find((state) => state === word) ?? 'unknown',
    pulse: Number(detail) || null,
    isPresumed: detail === 'presumed',
  }
}

/**
 * Asks a host whether its peer is `working`, `idle` (no plan), `decided` (it has written the agreed end of its plan), `ended` (without that
 * end) or `gone` (nothing is left of it); `unknown` if the host doesn't answer.
 */
export async function stateOf(peer: PeerFolder): Promise<PeerState> {
  return (await lookAt(peer)).state
}

/** Asks a host whether its peer has begun a result folder; `unknown` if the host doesn't answer. */
export async function hasResults({ host, folder }: PeerFolder): Promise<Answer> {
  const word = await ask(host, HAS_RESULTS, folder)
  return word === 'yes' || word === 'no' ? word : 'unknown'
}

export interface Recorded {
  /** Name of its result folder. */
  readonly folder: string
  /** Number of its decisions: of the group, and without the others. */
  readonly agreed: number
  readonly alone: number
}

/**
 * Asks a host for the name of its peer's result folder, and for the number of decisions in it. Null if the peer has started no plan. Throws
 * a PacelineError `NOT_FETCHED` if that is unknown.
 */
export async function recordedBy({ host, folder: own }: PeerFolder): Promise<Recorded | null> {
  const answer = await ask(host, DECISIONS, own)
  if (answer === 'none') return null

  const [, folder, all, alone] = /^([^/]+) (\d+) (\d+)$/.exec(answer ?? '') ?? []
  if (folder === undefined || folder === '..') throw notFetched(host)
  return { folder, agreed: Number(all) - Number(alone), alone: Number(alone) }
}

/**
 * Reads from a peer's log the unique ID of the plan that it has accepted. Some stages name their files after that ID. Undefined if the host
 * hasn't answered, and for peers of earlier releases.
 */
export async function planIdOn({ host, folder }: PeerFolder): Promise<string | undefined> {
  const event = jsonIn((await ask(host, ACCEPTED, folder)) ?? '')
  return z.object({ uid: z.string() }).safeParse(event).data?.uid
}

/**
 * Reads started.json, which says how the run was started, from a peer's folder. Empty if the file is missing; null if the host hasn't
 * answered.
 */
export async function startedOn({ host, folder }: PeerFolder): Promise<string | null> {
  return await ask(host, STARTED, folder)
}

/** Deletes a folder on a host with all that is in it. Rejects if the folder may still be there. */
export async function removeFolder(host: Host, folder: string): Promise<void> {
  const output = await host.run(REMOVE, [folder])
  if (output.code !== 0) throw new Error(`${host.target}: cannot remove ${folder}: ${whyFailed(output)}`)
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
  // A client that can't be started prints nothing.
  child.on('error', () => {})
  child.stdin?.on('error', () => {}).end()
  const parcel = new Parcel(host, printedBy(child))
  for (let line = await parcel.line(); line !== 'end'; line = await parcel.line()) {
    const [, isPrivate, size, name = '..'] = /^(private )?(\d+) (.+)$/.exec(line) ?? []
    if (name.split('/').includes('..')) throw notFetched(host)
    const file = placeOf(name)
    const draft = `${file}.part`
    const parent = path.dirname(file)
    await mkdir(parent, { recursive: true })
    if (isPrivate && path.basename(parent) === PRIVATE_FOLDER) await chmod(parent, PRIVATE_FOLDER_MODE)
    try {
      const handle = await open(draft, 'w', isPrivate ? OWNER_ONLY : 0o666)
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
  return new HostError('NOT_FETCHED', target, 'its files did not arrive whole')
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
    for (let left = bytes; left > 0;) {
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
