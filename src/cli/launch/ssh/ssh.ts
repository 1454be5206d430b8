/** One host reached by the system's `ssh`, with the user's own configuration. After a broken connection, it logs in again. */

import { setTimeout as sleep } from 'node:timers/promises'
import { say } from '../../terminal/say.ts'
import { Host, type Output, printedBy, type Script } from '../remote/host.ts'
import { inRanges } from '../remote/host-list.ts'
import type { Launcher } from '../remote/launcher.ts'
import { BRIDGE, UNTIL_LISTENING } from './bridge.ts'
import { routeTo } from './configuration.ts'
import { Connection, lastSession, newSocketPrefix } from './connection.ts'
import { LoginError } from './login-error.ts'
import { Logins } from './logins.ts'
import { quoted, type Route, type SshSettings } from './route.ts'
import { type Request, Session, SSH_FAILED, type Tried } from './session.ts'

export const USUAL_SSH: SshSettings = { user: null, keyFile: null, knownHosts: null }

/** The limit for a check of the host. It is short, because the login is done by then, and no scheduler stands between. */
const CHECK_MS = 30_000
/** After a failed login, the next one waits this long. */
const LOGIN_PAUSE_MS = 1000
/** After the user's master has been silent, this many logins of our own come before the next try of it. */
const LOGINS_AFTER_STALL = 6
/** With `MaxSessions 1`, that is enough for the agent, a tunnel and two scripts. */
const CONNECTIONS_MAX = 4
/** If all connections are full, a script waits for a free session: this often, and this long each time. */
const FULL_TRIES = 20
const FULL_PAUSE_MS = 250
const NO_SESSION = 'sshd opens no further session; close other sessions, or raise MaxSessions in its sshd_config'

/** Returns the launcher for a fixed list of hosts. `targets`: names, addresses or aliases of the SSH configuration, as the user wrote them. */
export function sshLauncher(targets: readonly string[], settings: SshSettings, logins = new Logins()): Launcher {
  return {
    site: { kind: 'ssh', ...settings },
    acquire: async () => targets,
    find: async () => targets,
    connect: async (target) => await SshHost.connect(await routeTo(target, settings), logins),
    release: async () => {},
    goneOf: async () => [],
    whyEnded: async () => null,
    flagsFor: (some) => ({ hosts: inRanges(some).join(',') }),
  }
}

/**
 * Whether sshd forwards ports. A client can't tell forbidden forwarding from a closed port. So after a first denial, we wait until the port
 * listens (`suspect`), and only a second denial means `forbidden`. Any answer through a forwarding means `allowed`.
 */
type Forwarding = 'unknown' | 'suspect' | 'allowed' | 'forbidden'

class SshHost extends Host {
  override readonly checkMs = CHECK_MS
  readonly #socketPrefix = newSocketPrefix()
  readonly #route: Route
  readonly #logins: Logins
  readonly #closed = new AbortController()
  /** More than one only if sshd limits the sessions of each. */
  readonly #connections = new Set<Connection>()
  /** All who need a connection meanwhile wait for this one. */
  #addingConnection: Promise<Connection> | null = null
  #nextLoginAt = 0
  /** While this is above 0, we log in ourselves instead of borrowing the user's master, which has stalled. */
  #loginsBeforeBorrowing = 0
  #listening: Promise<Output> | null = null
  #hasWarnedOfFull = false
  /** A command line was given out that needs the connections after this process has ended. */
  #hasLastSession = false
  #forwarding: Forwarding = 'unknown'

  private constructor(route: Route, logins: Logins) {
    super(route.target)
    this.#route = route
    this.#logins = logins
  }

  /** Throws a PacelineError `SSH_FAILED` or `LOGIN_REFUSED` with the message of ssh. */
  static async connect(route: Route, logins: Logins): Promise<SshHost> {
    const host = new SshHost(route, logins)
    await host.#connection()
    return host
  }

  /** An open connection that isn't among `full`. Throws if that needs a login, and the login fails. */
  async #connection(full: ReadonlySet<Connection> = new Set()): Promise<Connection> {
    this.#closed.signal.throwIfAborted()
    const open = this.#connections.values().find((one) => !full.has(one))
    if (open !== undefined) return open
    if (this.#connections.size >= CONNECTIONS_MAX) throw new Error('all SSH connections are full')

    this.#addingConnection ??= this.#addConnection().finally(() => {
      this.#addingConnection = null
    })
    return await this.#addingConnection
  }

  async #addConnection(): Promise<Connection> {
    const connection = this.#connections.size === 0 ? await this.#borrowOrLogIn() : await this.#logIn()
    if (this.#closed.signal.aborted) connection.end()
    connection.ended.throwIfAborted()

    this.#connections.add(connection)
    if (this.#hasLastSession) connection.outlive()
    connection.ended.addEventListener('abort', () => {
      this.#connections.delete(connection)
      if (connection.hasStalled) this.#loginsBeforeBorrowing = LOGINS_AFTER_STALL
    })
    return connection
  }

  async #borrowOrLogIn(): Promise<Connection> {
    const borrowed = await Connection.borrow(this.#route)
    if (borrowed !== null && this.#loginsBeforeBorrowing <= 0) return borrowed

    this.#loginsBeforeBorrowing -= 1
    try {
      return await this.#logIn()
    } catch (error) {
      if (!(error instanceof LoginError) || error.outcome !== 'refused') throw error
      // The stalled master is then the only way in, and may recover when the network is back.
      if (borrowed !== null) return borrowed
      this.refusal = error
      throw error
    }
  }

  async #logIn(): Promise<Connection> {
    await sleep(Math.max(0, this.#nextLoginAt - performance.now()))
    try {
      return await this.#logins.pace(this.#route, () =>
        Connection.open(this.#route, this.#socketPrefix, this.#closed.signal),
      )
    } catch (error) {
      this.#nextLoginAt = performance.now() + LOGIN_PAUSE_MS
      throw error
    }
  }

  protected spawn(words: readonly string[]): Script {
    return new Session((session) => this.#execute(session, requestFor(words)))
  }

  override commandLine(script: string, args: readonly string[]): readonly string[] {
    this.#hasLastSession = true
    for (const connection of this.#connections) connection.outlive()

    const { flags, command } = requestFor(this.words(script, args))
    return [...lastSession(this.#route, this.#socketPrefix, flags), ...command]
  }

  /** Runs a command on the first connection that has a session for it. */
  async #execute(session: Session, request: Request): Promise<Tried> {
    const full = new Set<Connection>()
    for (let tries = 0; tries < FULL_TRIES; tries++) {
      const connection = await this.#connection(full).catch((error: unknown) => {
        if (full.size === 0) throw error
        return null
      })
      if (connection === null) {
        // All connections are full, and no further one can be opened. A session may end meanwhile.
        full.clear()
        await sleep(FULL_PAUSE_MS)
        continue
      }

      const tried = await session.tryOn(connection, request)
      if (tried.outcome === 'ended') return tried
      if (tried.outcome === 'denied') full.add(connection)
      else connection.end()
    }

    // A tunnel has no other way to tell why it fails.
    if (!this.#hasWarnedOfFull) say(`warning: ${this.target}: ${NO_SESSION}`)
    this.#hasWarnedOfFull = true
    throw new Error(NO_SESSION)
  }

  isDisconnect(code: number): boolean {
    return code === SSH_FAILED
  }

  async reach(port: number): Promise<string> {
    return await this.tunnel((socket) => {
      const session = new Session((own) => this.#connectToPort(own, port))
      socket.pipe(session.stdin)
      session.stdout.pipe(socket)
      return session
    })
  }

  /** Connects a session to a port of the host: by forwarding, which needs no process there, or else through the script `BRIDGE`. */
  async #connectToPort(session: Session, port: number): Promise<Tried> {
    while (this.#forwarding !== 'forbidden') {
      const before = this.#forwarding
      const connection = await this.#connection()
      const tried = await session.tryPort(connection, port).finally(() => {
        if (session.hasAnswer) this.#forwarding = 'allowed'
      })
      if (tried.outcome === 'gone') connection.end()
      if (tried.outcome !== 'denied' || before === 'allowed') return tried

      if (before === 'suspect') this.#forwarding = 'forbidden'
      else if (await this.#untilListening(port)) this.#forwarding = 'suspect'
      else return tried
    }
    return await this.#execute(session, { ...requestFor(this.words(BRIDGE, [String(port)])), printed: printedBy })
  }

  /** Dials that overlap share one script. */
  async #untilListening(port: number): Promise<boolean> {
    this.#listening ??= this.run(UNTIL_LISTENING, [String(port)]).finally(() => {
      this.#listening = null
    })
    return (await this.#listening).code === 0
  }

  override hangUp(): void {
    for (const connection of this.#connections) connection.end()
  }

  /** Ends everything that still uses a connection. The user's own master stays open. */
  override async close(): Promise<void> {
    await super.close()
    this.#closed.abort(new Error('the SSH connection was closed'))
    this.hangUp()
  }
}

function requestFor(words: readonly string[]): Request {
  return { flags: ['-T'], command: [`exec ${words.map(quoted).join(' ')}`] }
}
