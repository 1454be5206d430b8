/**
 * Starts the process of a peer on a host, through a script that stays connected to it. The script's input carries the key and then signs of
 * life, and the script's end tells that the peer has ended. peer-folder.ts has all that any command can do with that peer.
 */

import { PacelineError } from '../../../shared/errors.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { HERE, HERE_EVERY_MS, OWNS, STOP } from '../../../shared/system/parent.ts'
import type { Variables } from '../../session/env-file.ts'
import { escapedLine, type Script, type ScriptEnd, watchScript } from './host.ts'
import { type PeerFolder, type Stopped, stopOnHost } from './peer-folder.ts'

/** Time for a peer to leave the run and complete its results. */
const LEAVE_MS = 10_000

/** The port was free when the hosts were checked, so another agent of this run has probably taken it. */
const PORT_IN_USE =
  'its port is in use. If your list has this host under two names, leave one out. Otherwise choose another --port'

/**
 * Makes the peer's folder, and becomes the peer. `$1`: that folder, others: the program and its arguments. The script's variables have a
 * prefix, so that they hide none of the user's. Only the folder is private: the peer keeps the user's umask for its data.
 */
const START = [
  '(umask 077; mkdir -p "$1") && cd "$1" || exit 3',
  'shift',

  // The log of a process that this one replaces gets a number, as in log.1.jsonl.
  'paceline_n=1',
  'while [ -e log.$paceline_n.jsonl ]; do paceline_n=$((paceline_n + 1)); done',
  '[ ! -e log.jsonl ] || mv log.jsonl log.$paceline_n.jsonl || exit 3',

  // The input begins with the three lines of the key. They go into descriptor 3, so they are never on a command line or on the disk.
  'read -r paceline_a; read -r paceline_b; read -r paceline_c',
  'exec 3<<END\n$paceline_a\n$paceline_b\n$paceline_c\nEND',

  // The next line says how the run was started.
  'read -r paceline_a',
  `printf '%s\\n' "$paceline_a" > started.json`,
  '{ echo $$; uname -n; } > pid',
  'exec > log.jsonl 2> errors.txt',

  // Environment variables follow, up to an empty line. Their line breaks are escaped, and the dot keeps a last one from being cut off.
  'while IFS= read -r paceline_a && [ -n "$paceline_a" ]; do',
  '  paceline_a=$(printf %b. "$paceline_a")',
  '  command export "${paceline_a%.}" || exit 2',
  'done',

  'exec "$@" --secret-file /dev/fd/3',
].join('\n')

/** `$1`: folder of the peer. Prints why the program ended. The helper can't do that, because it may fail for the same reason. */
const ERRORS = 'tail -c 2000 "$1/errors.txt" 2> /dev/null'

export interface PeerInput {
  /** Text of a key file. */
  readonly secret: string
  /** One line for started.json. */
  readonly started: string
  readonly environment: Variables
  /** Folders on the storage that the peer removes when its plan has ended. */
  readonly ownFolders: readonly string[]
}

/** How the script of a peer has ended. If it was `cut off`, only its connection has failed, and the peer may still run. */
type PeerEnd = 'exited' | 'cut off'

/** Starts one agent's process on a host, sends it the key and signs of life through its standard input, and notices when it ends. */
export class RemotePeer {
  readonly at: PeerFolder
  readonly end: Promise<PeerEnd>
  readonly #script: Script
  readonly #scriptEnd: Promise<ScriptEnd>
  readonly #signsOfLife: NodeJS.Timeout
  #exitCode: number | null = null

  /** `words`: the program with its arguments. */
  constructor(at: PeerFolder, words: readonly string[], input: PeerInput) {
    this.at = at
    this.#script = at.host.start(START, [at.folder, ...words])
    this.#scriptEnd = watchScript(this.#script)
    this.#script.stdin?.write(firstInput(input))
    this.#signsOfLife = setInterval(() => this.#script.stdin?.write(`${HERE}\n`), HERE_EVERY_MS)
    this.end = this.#scriptEnd.then((end) => this.#noteEnd(end))
  }

  #noteEnd({ code, stderr }: ScriptEnd): PeerEnd {
    clearInterval(this.#signsOfLife)
    // The agent's own errors go into a file, so `stderr` is from ssh, srun or kubectl.
    if (code === null || this.at.host.isDisconnect(code, stderr)) return 'cut off'
    this.#exitCode = code
    return 'exited'
  }

  /** Null unless the peer has `exited`. */
  get exitCode(): number | null {
    return this.#exitCode
  }

  /** Waits for the script's end, and returns it as the error of a failed start, with the peer's last messages. */
  async startError(): Promise<PacelineError> {
    const { code } = await this.#scriptEnd
    const { host, name, folder } = this.at
    const output = await host.run(ERRORS, [folder]).catch(() => null)
    const errors = output?.stdout.toString('utf8').trim() ?? ''

    // A node advises --listen, which the user's command doesn't take.
    const words = errors.includes('[MESH_PORT_IN_USE]') ? `${PORT_IN_USE} [MESH_PORT_IN_USE]` : errors
    const text = `${name} ended with exit code ${code}${words === '' ? '' : `: ${words}`}`
    return new PacelineError('PEER_NOT_STARTED', text, { exitCode: code === 2 ? 2 : 1 })
  }

  /** Ends the local side of the script. Call it for a peer that has ended: after a power cut, its connection may stay open without a word. */
  hangUp(): void {
    this.#script.stdin?.end()
    this.#script.kill()
  }

  /** Asks the peer to leave. If it doesn't exit in time, the helper on its host stops it. Returns whether it has ended. */
  async stop(): Promise<Stopped> {
    clearInterval(this.#signsOfLife)
    this.#script.stdin?.end(`${STOP}\n`)
    return (await atMost(LEAVE_MS, this.end)) === 'exited' ? 'yes' : await stopOnHost(this.at)
  }
}

/** Returns the lines that `START` reads, and then the first ones for the peer itself: a sign of life, and its own folders. */
function firstInput({ secret, started, environment, ownFolders }: PeerInput): string {
  const variables = Object.entries(environment).map(([name, value = '']) => `${name}=${escapedLine(value)}`)
  const folders = ownFolders.map((folder) => OWNS + JSON.stringify(folder))
  return `${secret}${[started, ...variables, '', HERE, ...folders].join('\n')}\n`
}
