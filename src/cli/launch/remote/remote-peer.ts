/** Starts the process of a peer on a host. peer-folder.ts has all that other commands can do with that peer too. */

import { PacelineError } from '../../../shared/errors.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { HERE, HERE_EVERY_MS, OWNS, STOP } from '../../../shared/system/parent.ts'
import { say } from '../../terminal/say.ts'
import { escapedLine, type Script, type ScriptEnd, watchScript } from './host.ts'
import { type PeerFolder, type Stopped, stopOnHost } from './peer-folder.ts'

/** Time for a peer to leave the run and complete its results. */
const LEAVE_MS = 10_000

/** The port was free when the hosts were checked, so another agent of this run has probably taken it. */
const PORT_IN_USE =
  'its port is in use. If your list has this host under two names, leave one out. Otherwise choose another --port'

/**
 * `$1`: folder of the peer, others: the program and its arguments. The script first reads these lines from standard input:
 *
 * 1. The three lines of the key. The program gets them through a file descriptor, so they are never on a command line or on the disk.
 * 2. The line for started.json.
 * 3. Environment variables with escaped line breaks, up to an empty line.
 *
 * Only the folder is private: the peer keeps the user's umask for its data. The log of a process that this one replaces gets a number,
 * as in log.1.jsonl. The script's variables have a prefix, so that they hide none of the user's.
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

/** `$1`: folder of the peer. Prints why the program ended. The helper can't do that, because it may fail for the same reason. */
const ERRORS = 'tail -c 2000 "$1/errors.txt" 2> /dev/null'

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

/** Starts one agent's process on a host, sends it the key and signs of life through its standard input, and notices when it ends. */
export class RemotePeer {
  readonly at: PeerFolder
  readonly #child: Script
  readonly #ended: Promise<ScriptEnd>
  readonly #signs: NodeJS.Timeout
  #exitCode: number | null = null

  /** `words`: the program with its arguments. */
  constructor(at: PeerFolder, words: readonly string[], { secret, started, environment, ownFolders }: PeerInput) {
    this.at = at
    this.#child = at.host.start(START, [at.folder, ...words])
    this.#ended = watchScript(this.#child)

    const settings = Object.entries(environment).map(([name, value = '']) => `${name}=${escapedLine(value)}\n`)
    this.#child.stdin?.write(`${secret}${started}\n${settings.join('')}\n${HERE}\n`)
    for (const folder of ownFolders) this.#child.stdin?.write(`${OWNS}${JSON.stringify(folder)}\n`)
    this.#signs = setInterval(() => this.#child.stdin?.write(`${HERE}\n`), HERE_EVERY_MS)

    void this.isCutOff().then(async (isCutOff) => {
      clearInterval(this.#signs)
      if (!isCutOff) this.#exitCode = (await this.#ended).code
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
    const { code } = await this.#ended
    const { host, name, folder } = this.at
    const output = await host.run(ERRORS, [folder]).catch(() => null)
    const errors = output?.stdout.toString('utf8').trim() ?? ''
    // A node advises --listen, which the user's command doesn't take.
    const words = errors.includes('[MESH_PORT_IN_USE]') ? `${PORT_IN_USE} [MESH_PORT_IN_USE]` : errors
    const text = `${name} ended with exit code ${code}${words === '' ? '' : `: ${words}`}`
    return new PacelineError('PEER_NOT_STARTED', text, { exitCode: code === 2 ? 2 : 1 })
  }

  /** Resolves once it has ended: to true if that isn't known, because the connection failed. */
  async isCutOff(): Promise<boolean> {
    // The agent's own errors go into a file, so these are from ssh, srun or kubectl.
    const { code, stderr } = await this.#ended
    return code === null || this.at.host.isDisconnect(code, stderr)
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
