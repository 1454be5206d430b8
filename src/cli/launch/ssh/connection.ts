/**
 * One SSH connection that scripts and tunnels share: a ControlMaster that Paceline has opened, or the user's own.
 * The shell function `unattended` (unattended.ts) keeps a login from asking for passwords. It sets `$batch` to flags for ssh, and `$helpers`
 * to a temporary folder with its scripts, which also gets the reason for a refusal.
 */

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { orElse } from '../../../shared/io-errors.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { KeptProgram } from '../remote/keeper.ts'
import { runClient } from '../remote/launcher.ts'
import { LoginError } from './login-error.ts'
import { type Route, sshOptions, sshWords } from './route.ts'
import { REFUSAL_FILE, unattendedFunction } from './unattended.ts'

/** The user's master may have no keep-alives. It counts as broken if a new session has had no answer for this long. */
const SILENCE_MS = 30_000

/** A master creates its socket once it has logged in. It is looked for this often. */
const LOGIN_POLL_MS = 10
/** After a failed login, its last messages get this long. A daemon that a ProxyCommand has started may keep their pipe open. */
const MESSAGES_MS = 2000

/** Leaves out the forwardings of the user's configuration, because the login has set them up. */
const ONLY_A_SESSION = sshOptions({ ClearAllForwardings: 'yes' })

/** Makes a session fail if the master doesn't take it. It would otherwise log in by itself, past the pacing and after a refusal. */
const NO_LOGIN = sshOptions({ ProxyCommand: 'false', ProxyUseFdpass: 'no' })

/** A socket's path may have about 100 characters, and ssh gives a meaning to some. */
const FIT_FOR_SOCKETS = /^[\w./-]{1,60}$/

/** How long a master waits for the watcher of a killed command. */
const OUTLIVE_SECONDS = 60

/** `$1`: the folder of the socket, others: arguments of ssh. `Connection.open` describes its steps. */
const BECOME_MASTER = `
folder=$1; shift
unattended "$folder" && (echo "$helpers") && read -r _ || { rm -rf "$folder" "$helpers"; exit 1; }
exec ssh $batch "$@" < /dev/null > /dev/null
`

/**
 * `$1`: the prefix of our masters' folders, `$2`: the user's socket or "none", others: arguments of ssh. Only logs in if no master
 * takes the session. It removes our masters' folders, which ends them. It skips folders of other users, who could use the same prefix.
 */
const LAST_SESSION = `
prefix=$1 usual=$2 has_run=; shift 2
for folder in "$prefix"*; do
  [ -O "$folder" ] && [ ! -L "$folder" ] || continue
  if [ -z "$has_run" ] && ssh -S "$folder/c" ${NO_LOGIN.join(' ')} "$@"; then has_run=yes; fi
  rm -rf "$folder"
done
[ -z "$has_run" ] || exit 0
unattended "\${prefix%/*}" || exec ssh -S "$usual" ${NO_LOGIN.join(' ')} "$@"
# This also waits for the ssh of a jump host.
said=$(ssh $batch -S "$usual" "$@" 2>&1)
code=$?
printf '%s\\n' "$said" >&2
[ -z "$helpers" ] || cat "$helpers/${REFUSAL_FILE}" >&2 2> /dev/null
rm -rf "$helpers"
exit $code
`

/** Returns a new, random path in the temp folder, with which the paths of all SSH control sockets for one host begin. */
export function newSocketPrefix(): string {
  const temp = FIT_FOR_SOCKETS.test(tmpdir()) ? tmpdir() : '/tmp'
  // Node warns if the prefix of a temp folder ends with X.
  return path.join(temp, `pl-ssh-${randomBytes(4).toString('hex')}`)
}

/** Returns an ssh command line, up to the remote command, that still works after this process has ended. It runs `LAST_SESSION`. */
export function lastSession(route: Route, socketPrefix: string, flags: readonly string[]): string[] {
  const words = sshWords(route, [...ONLY_A_SESSION, ...flags])
  return [
    'sh',
    '-c',
    unattendedFunction(route) + LAST_SESSION,
    'sh',
    socketPrefix,
    route.controlPath ?? 'none',
    ...words,
  ]
}

export class Connection {
  /** It is the user's, so it stays open. */
  readonly isBorrowed: boolean
  /** It has ended because the user's master was silent for `SILENCE_MS`. */
  hasStalled = false
  readonly #route: Route
  readonly #socket: string
  readonly #ended = new AbortController()
  #silenceTimer: NodeJS.Timeout | undefined
  /** Our own master. */
  #master: KeptProgram | null = null
  /** By the port on the host. */
  readonly #forwards = new Map<number, Promise<string | null>>()

  private constructor(route: Route, socket: string, isBorrowed: boolean) {
    this.#route = route
    this.#socket = socket
    this.isBorrowed = isBorrowed
  }

  /** Returns a connection through the user's own ControlMaster. Null unless the user has an open one for the host. */
  static async borrow(route: Route): Promise<Connection | null> {
    if (route.controlPath === null) return null
    const { code } = await runClient('ssh', sshWords(route, ['-S', route.controlPath, '-O', 'check']))
    return code === 0 ? new Connection(route, route.controlPath, true) : null
  }

  /**
   * Logs in once, or throws a LoginError. The master runs no command (-N), because that would stay on the host if the network fails. So it
   * doesn't end with our input, and the keeper (remote/keeper.ts) must end it if this process is killed. The steps:
   *
   * 1. `BECOME_MASTER` prints the folder of its helpers, and waits.
   * 2. We register it with the keeper, and answer with a line. The script then becomes ssh.
   * 3. The socket appears once ssh has logged in. If the connection ends first, the login has failed or was cancelled.
   */
  static async open(route: Route, socketPrefix: string, cancelled: AbortSignal): Promise<Connection> {
    cancelled.throwIfAborted()
    const folder = await mkdtemp(socketPrefix)
    const connection = new Connection(route, path.join(folder, 'c'), false)
    const master = sshOptions({ ControlMaster: 'yes' })
    const words = sshWords(route, ['-S', connection.#socket, '-N', ...master])
    const script = unattendedFunction(route) + BECOME_MASTER
    const child = spawn('sh', ['-c', script, 'sh', folder, ...words], { stdio: 'pipe', detached: true })
    const closed = new Promise((resolve) => child.once('close', resolve))

    let stderr = ''
    let refusal = ''
    let helpersFolder = ''
    const end = (): void => connection.end()
    child.once('exit', end).once('error', ({ message }) => {
      stderr += message
      end()
    })
    child.stdin.on('error', () => {})
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr += text
    })
    createInterface(child.stdout).once('line', (line) => {
      if (connection.ended.aborted || child.pid === undefined) return
      helpersFolder = line
      connection.#master = new KeptProgram(child.pid, [folder, helpersFolder].filter(Boolean))
      child.stdin.end('\n')
    })

    cancelled.addEventListener('abort', end)
    connection.ended.addEventListener('abort', () => {
      cancelled.removeEventListener('abort', end)
      if (helpersFolder !== '') refusal = orElse(() => readFileSync(path.join(helpersFolder, REFUSAL_FILE), 'utf8'), '')
      // The ssh of a jump host may still be logging in, so the whole process group ends before the helpers go.
      connection.#master?.end()
      child.stdin.end()
    })
    if (cancelled.aborted) end()

    while (!connection.ended.aborted && !existsSync(connection.#socket)) await sleep(LOGIN_POLL_MS)
    if (connection.ended.aborted) {
      await atMost(MESSAGES_MS, closed)
      child.stderr.destroy()
      throw new LoginError(route, stderr + refusal)
    }

    child.stderr.removeAllListeners('data').resume()
    return connection
  }

  /** Aborts when the connection has ended. Its sessions must end with this signal: the user's master wouldn't end them. */
  get ended(): AbortSignal {
    return this.#ended.signal
  }

  /** Starts a client of the master. It has a session of its own, so Ctrl-C doesn't reach it. */
  spawn(flags: readonly string[], command: readonly string[]): ChildProcessWithoutNullStreams {
    if (this.isBorrowed) this.#silenceTimer ??= setTimeout(() => this.#stall(), SILENCE_MS).unref()
    const words = sshWords(this.#route, ['-S', this.#socket, ...NO_LOGIN, ...ONLY_A_SESSION, ...flags])
    return spawn('ssh', [...words, ...command], { stdio: 'pipe', detached: true })
  }

  /** Returns a local socket that leads to a port of the host, or null. The user's master isn't asked: it would keep the socket after the run. */
  async forward(port: number): Promise<string | null> {
    if (this.isBorrowed) return null
    return await this.#forwards.getOrInsertComputed(port, () => this.#askToForward(port))
  }

  async #askToForward(port: number): Promise<string | null> {
    const file = path.join(path.dirname(this.#socket), String(port))
    // With the user's configuration, ssh would also ask for the forwardings in it.
    const words = ['-F', '/dev/null', '-S', this.#socket, '-O', 'forward', '-L', `${file}:127.0.0.1:${port}`, 'host']
    const output = await runClient('ssh', words).catch(() => null)
    return output?.code === 0 && existsSync(file) ? file : null
  }

  /** If this process is killed, the connection stays open for `lastSession`: a new login may need a password or a second factor. */
  outlive(): void {
    this.#master?.outlive(OUTLIVE_SECONDS)
  }

  /** Stops the timer that takes a silent connection for broken. Call this whenever the host has answered. */
  heard(): void {
    clearTimeout(this.#silenceTimer)
    this.#silenceTimer = undefined
  }

  #stall(): void {
    this.hasStalled = true
    this.end()
  }

  end(): void {
    clearTimeout(this.#silenceTimer)
    this.#ended.abort(new Error('the SSH connection is silent or has ended'))
  }
}
