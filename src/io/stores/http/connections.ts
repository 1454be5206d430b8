/**
 * The connections to one host. If its name has several addresses, requests take turns among them: each gets a ticket from addresses.ts,
 * and `ticket % addresses` is the position of its address. A survey (host-name.ts) looks the name up often enough to see all addresses.
 */

import type { LookupAddress } from 'node:dns'
import net, { type LookupFunction } from 'node:net'
import tls from 'node:tls'
import { IoError } from '../../../shared/io-errors.ts'
import { SILENCE_MS } from '../../../work/progress.ts'
import type { TlsUse } from '../../../work/results/evidence.ts'
import { sleep, within } from '../../system/clock.ts'
import { type Answer, lookUp, type Resolver } from '../look-up.ts'
import { Addresses } from './addresses.ts'
import type { TlsOptions } from './certificates.ts'
import { tlsUseOf } from './ciphers.ts'
import { Connection, type Dial } from './connection.ts'
import { transportError } from './faults.ts'
import { HostName } from './host-name.ts'
import { hostOf, openTunnel } from './proxy.ts'
import { SourceChooser, type Sources, watchAttempt } from './sources.ts'

/** How often the time limits of connections are checked, ms. */
const TICK_MS = 500
/** TCP asks after this time whether the other side is still there. */
const PROBE_AFTER_MS = 60_000
/** A load waits this long for connections that are opened ahead, and looks at them this often, ms. */
const AHEAD_MS = { most: 1000, look: 5 }
/** A stage waits this long for all addresses of a name that is `new` to its thread, or for changes of a `known` one, ms. */
const SURVEY_MS = { new: 5000, known: 250 }
/** A stage looks a new name up this often before it gives up. */
const LOOK_UPS_MAX = 3
/** A slower name server makes the pause of a failover noticeably longer, ms. */
const LATE_MS = 100

/** The addresses of a connection. */
export interface Ends {
  readonly local: string
  readonly remote: string
}

/** A request at one of several addresses of a name, or a turn that it missed because it took no connections. `ms`: null if it failed. */
export interface Attempt {
  readonly uri: string
  readonly address: string
  readonly request: string
  readonly bytes: number
  readonly ms: number | null
}

export interface AddressWatch {
  onConnect(ends: Ends): void
  onHandshake?(use: TlsUse): void
  /** A connection to this host wasn't made, while its name server was too slow to tell whether it has other addresses now. */
  onLateName?(host: string): void
  onAttempt(attempt: Attempt): void
}

type Way = Parameters<typeof openTunnel>[2]

/** Removes and returns the connection from this source address that was used last. */
function takeLast(idle: Connection[] | undefined, source: number): Connection | undefined {
  if (idle === undefined || idle.at(-1)?.source === source) return idle?.pop()

  const at = idle.findLastIndex((one) => one.source === source)
  return at < 0 ? undefined : idle.splice(at, 1)[0]
}

/** A pool of the connections to one host. If its name has several addresses, requests go to them round-robin. */
export class Connections {
  readonly #origin: string
  readonly #watch: AddressWatch | undefined
  readonly #host: string
  readonly #port: number
  /** Null for `http:`. */
  readonly #tls: tls.ConnectionOptions | null
  readonly #proxy: URL | null
  /** By the position of their address. Some may be closed by now. */
  #idle: Connection[][] = [[]]
  readonly #all = new Set<Connection>()
  #busy = 0
  /** While requests are under way, it keeps the thread alive. The sockets never do. */
  #ticks: ReturnType<typeof setInterval> | null = null
  readonly #addresses: Addresses
  /** Of the proxy if there is one, else of the host. Null for an IP address. */
  readonly #name: HostName | null
  /** Null unless the plan has chosen network interfaces. */
  readonly #sources: SourceChooser | null

  constructor(
    origin: string,
    trust: TlsOptions | null,
    proxy: URL | null = null,
    watch?: AddressWatch,
    resolver: Resolver = lookUp,
    sources?: Sources,
  ) {
    const { protocol, hostname, port } = new URL(origin)
    const isSecure = protocol === 'https:'
    this.#host = hostOf({ hostname })
    this.#port = port === '' ? (isSecure ? 443 : 80) : Number(port)
    // TLS doesn't allow an IP address as the name of a server.
    const name = net.isIP(this.#host) === 0 ? { servername: this.#host } : {}
    this.#tls = isSecure ? { ...trust, ...name, ALPNProtocols: ['http/1.1'] } : null
    this.#proxy = proxy
    this.#origin = origin
    this.#watch = watch
    const dialled = hostOf(proxy ?? { hostname })
    this.#name = net.isIP(dialled) === 0 ? HostName.use(dialled, resolver, this) : null
    this.#sources = sources === undefined ? null : new SourceChooser(sources)
    const onMissed = (address: string): void =>
      watch?.onAttempt({ uri: origin, address, request: 'connect', bytes: 0, ms: null })
    this.#addresses = new Addresses(this.#port, onMissed, sources?.addresses[0])
  }

  /** The start of a request, for `noteEnd`. Only requests to a name with several addresses are timed; others get 0. */
  startTime(): number {
    return this.#watch !== undefined && this.#idle.length > 1 ? performance.now() : 0
  }

  noteEnd({ address }: Connection, request: string, since: number, bytes: number, isAnswered: boolean): void {
    const ms = isAnswered ? performance.now() - since : null
    if (address !== undefined) this.#watch?.onAttempt({ uri: this.#origin, address, request, bytes, ms })
  }

  /** An unused connection to the next address. Give it back after one request. */
  take(): Connection {
    const ticket = this.#addresses.nextTicket()
    const idle = this.#idle[ticket % this.#idle.length]
    const source = this.#sources?.choose() ?? 0
    let connection = takeLast(idle, source)
    while (connection?.isClosed === true) connection = takeLast(idle, source)
    connection ??= this.#open(ticket, source)
    this.#sources?.count(source, 1)
    this.#ticks ??= setInterval(() => this.#tick(), TICK_MS)
    if (this.#busy++ === 0) this.#ticks.ref()
    return connection
  }

  /** Returns a connection to the pool. `isClean`: its answer is complete; otherwise it is closed. */
  giveBack(connection: Connection, isClean: boolean): void {
    if (--this.#busy === 0) this.#ticks?.unref()
    this.#sources?.count(connection.source, -1)
    if (!isClean) connection.close()
    if (!isClean && !connection.hasOpened) this.#noteLateName()
    if (connection.isClosed) this.#all.delete(connection)
    else this.#idle[connection.ticket % this.#idle.length]?.push(connection)
  }

  /** Looks the name up before requests need it. Resolves with an error if it has no address, else with null. */
  async lookUpAhead(signal: AbortSignal): Promise<IoError | null> {
    const name = this.#name
    if (name === null) return null

    for (let attempt = 0; attempt < LOOK_UPS_MAX; attempt++) {
      // A survey that takes longer goes on in the background.
      const hasEnded = await within(name.isKnown ? SURVEY_MS.known : SURVEY_MS.new, name.surveyAhead(), signal).then(
        () => true,
        () => false,
      )
      if (name.isKnown || !hasEnded) break
    }

    try {
      await within(SILENCE_MS, name.nextAnswer(), signal)
      return null
    } catch (error) {
      const reason = error instanceof IoError ? 'the name server does not answer' : transportError(error).message
      const advice = "Check the name, and the DNS settings of the agent's host"
      return new IoError('NOT_REACHABLE', `Cannot look up ${name.host}: ${reason}. ${advice}`)
    }
  }

  /** Is added to the error of a request that got no answer. */
  get lookUpNote(): string {
    const name = this.#name
    return name?.isKnown === false ? ` (DNS has given no address for ${name.host})` : ''
  }

  /** Opens `count` connections before a load, so that its first requests needn't wait for them. */
  async openAhead(count: number): Promise<void> {
    const opened = Array.from({ length: count }, () => this.take())
    const until = performance.now() + AHEAD_MS.most
    while (opened.some(({ isConnecting }) => isConnecting) && performance.now() < until) await sleep(AHEAD_MS.look)

    for (const connection of opened) this.giveBack(connection, true)
  }

  /** Closes the unused connections, and ends the look-ups. */
  close(): void {
    for (const connection of this.#idle.flat()) connection.close()
    this.#addresses.close()
    this.#name?.release(this)
    this.#forgetClosed()
  }

  #tick(): void {
    for (const connection of [...this.#all]) connection.age(TICK_MS)
    this.#forgetClosed()
  }

  #forgetClosed(): void {
    for (const connection of this.#all) if (connection.isClosed) this.#all.delete(connection)
    this.#idle = this.#idle.map((idle) => idle.filter(({ isClosed }) => !isClosed))
    if (this.#all.size > 0 || this.#ticks === null) return
    clearInterval(this.#ticks)
    this.#ticks = null
  }

  /** Opens a connection to the ticket's address, or else to the following ones. `source`: the position of the local address to use. */
  #open(ticket: number, source: number): Connection {
    /** The addresses in the order in which they are tried. */
    let order: Answer = []
    /** Those of them that are left for its current socket, because earlier ones have given up the others. */
    let left: LookupAddress[] = []
    const givenUp: string[] = []
    const lookup = this.#lookUp(ticket, (addresses) => {
      order = addresses
      void this.#leaveIfOutdated(connection, addresses)
      left = addresses.filter(({ address }) => !givenUp.includes(address))
      return left.length > 0 ? left : [...addresses]
    })
    const tryNext = (): void => {
      const [tried, next] = left
      if (tried === undefined || next === undefined || !connection.isConnecting) return
      givenUp.push(tried.address)
      connection.leaveAddress()
    }
    const way = { lookup, localAddress: this.#sources?.addresses[source] }
    const dial = this.#dial(way, tryNext, ({ localAddress: local, remoteAddress: remote }) => {
      if (local === undefined || remote === undefined) return
      this.#watch?.onConnect({ local, remote })
      if (this.#proxy === null) connection.ticket = this.#addresses.connected(order, remote, ticket)
    })
    const connection = new Connection(dial, ticket, source)
    this.#all.add(connection)
    return connection
  }

  /** A connection uses an earlier answer, so that it needn't wait. This checks afterwards that the name still has its address. */
  async #leaveIfOutdated(connection: Connection, order: Answer): Promise<void> {
    const name = this.#name
    if (name === null) return

    do {
      const isComplete = await name.nextSurvey()
      const used = order.filter(({ address }) => connection.isConnecting || address === connection.address)
      if (connection.isClosed || used.length === 0) return

      if (isComplete && !used.some(({ address }) => name.has(address))) {
        if (connection.isConnecting) this.#noteLateName()
        return connection.leaveAddress()
      }
    } while (connection.isConnecting)
  }

  /** After a connection wasn't made: reports if the name server was too slow to tell of other addresses. */
  #noteLateName(): void {
    if (this.#name !== null && this.#name.lagMs > LATE_MS) this.#watch?.onLateName?.(this.#name.host)
  }

  /** Returns the function that opens a socket: plain, with TLS, or through a proxy. `tryNext` is for one with a source address. */
  #dial(way: Way, tryNext: () => void, onConnect: (socket: net.Socket) => void): Dial {
    return (onread, onOpen, onLayer) => {
      const onReady = (): void => {
        onConnect(socket)
        onOpen()
      }
      const [host, port, secure] = [this.#host, this.#port, this.#tls]
      const connect = (options: net.TcpNetConnectOpts & tls.ConnectionOptions): net.Socket => {
        if (secure === null) return net.connect(options, onReady)
        const layer = tls.connect({ ...secure, ...options }, () => {
          this.#watch?.onHandshake?.(tlsUseOf(layer))
          onReady()
        })
        return layer.on('session', (session) => {
          secure.session = session
        })
      }
      const onTunnel = (): void => (secure === null ? onReady() : onLayer(connect({ host, port, socket }).unref()))
      const { attemptMs = net.getDefaultAutoSelectFamilyAttemptTimeout() } = this.#addresses
      const choice = { ...way, autoSelectFamily: true, autoSelectFamilyAttemptTimeout: attemptMs }
      const socket: net.Socket =
        this.#proxy === null
          ? connect({ host, port, ...choice, onread })
          : openTunnel(this.#proxy, `${net.isIPv6(host) ? `[${host}]` : host}:${port}`, way, onTunnel)
      if (way.localAddress !== undefined) watchAttempt(socket, attemptMs, tryNext)
      return socket.setNoDelay(true).setKeepAlive(true, PROBE_AFTER_MS).unref()
    }
  }

  /** Puts the address of this ticket first. The socket tries the others if that one doesn't answer. `onOrder` returns those to try. */
  #lookUp(ticket: number, onOrder: (addresses: Answer) => LookupAddress[]): LookupFunction {
    return (_host, options, done) => {
      const onAnswer = (all: Answer): void => {
        const ofSources = all.filter(({ family }) => family === this.#sources?.family)
        const answer = ofSources.length > 0 ? ofSources : all
        const ordered = onOrder(this.#proxy === null ? this.#addresses.ordered(answer, ticket) : answer)
        while (this.#idle.length < this.#addresses.count) this.#idle.push([])
        if (options.all === true) done(null, ordered)
        else done(null, ordered[0]?.address ?? '', ordered[0]?.family)
      }
      this.#name?.nextAnswer().then(onAnswer, (error) => done(error, ''))
    }
  }
}
