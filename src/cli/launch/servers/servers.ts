/**
 * Reads the machines of `--servers` while a command follows a plan, and passes their rows to the result folder and the live view.
 * A round reads all servers once. It comes each second, sooner at an edge (the start or end of a stage), and later if it costs too much.
 */

import type { NodeDocument } from '../../../agent/control/client-protocol.ts'
import { ClockWatch } from '../../../agent/control/clock-watch.ts'
import type { PeerInfo } from '../../../mesh/mod.ts'
import { ServerFile } from '../../../results/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import type { ServerReading, ServerSession } from '../../session/server-reading.ts'
import { secondsOfRound } from './pace.ts'
import { type RowOrGap, Server } from './server.ts'
import type { Source } from './source.ts'

const USUAL_SECONDS = 1
/** A reading at the edge of a stage comes no sooner after the one before it. */
const EDGE_SECONDS_MIN = 0.2
/** Stages of a few milliseconds must not multiply the readings. Each usual round allows one more edge, up to this many. */
const EDGES_MAX = 8
/** The results wait this long for the last reading. A server that hasn't answered by then has a gap. */
const LAST_READING_MS = 1500
/** A little less, so that the last reading surely counts as overdue when that wait ends. */
const OVERDUE_MS = 0.9 * LAST_READING_MS
/** The terminal names this many gaps. The page has all. */
const NOTES_MAX = 5

export interface NamedSource {
  readonly name: string
  readonly isSsh: boolean
  readonly source: Source
}

/** No failure of a server, or of its file, leaves this class: it only leads to a gap and a note. */
export class Servers implements ServerReading {
  readonly all: readonly Server[]
  readonly #overSsh: readonly Server[]
  readonly #file = new ServerFile()
  #session: ServerSession | null = null
  #clock: ClockWatch | null = null
  /** Records are dropped before the plan, then held until our clock was compared with an agent's, and passed on after that. */
  #phase: 'before_plan' | 'holding' | 'passing' = 'before_plan'
  readonly #held: RowOrGap[] = []
  #timer: NodeJS.Timeout | undefined
  /** When the last round began, by `performance.now()`, and the size of the file before it. */
  #lastRound = { at: 0, fileBytes: 0 }
  /** What the round before it has added to the file. */
  #previousRoundBytes = 0
  #edgesLeft = EDGES_MAX
  #lastCommandsPost = ''
  /** What the terminal was told, each by a key. */
  readonly #told = new Set<string>()
  #gapsTold = 0
  /** By server: the start of its last gap, by this clock and by the leader's. The live view knows a gap by its start. */
  readonly #gapStarts = new Map<string, { readonly own: number; readonly ofLeader: number }>()
  #finished: Promise<void> | null = null

  constructor(sources: readonly NamedSource[]) {
    this.all = sources.map(({ name, source }) => new Server(name, source, (record) => this.#keep(record)))
    this.#overSsh = this.all.filter((_, at) => sources[at]?.isSsh)
  }

  /** The readings begin before the plan does, so that a row covers its first moment. */
  follow(session: ServerSession): void {
    this.#session = session
    this.#file.add({ type: 'servers', at: Date.now(), names: this.all.map(({ name }) => name) })
    this.#clock = new ClockWatch(session.mesh, (comparison) => this.#file.add({ type: 'clock', ...comparison }))
    this.#readAll()
  }

  take(document: NodeDocument, from: PeerInfo): void {
    if (this.#clock === null || this.#finished !== null) return

    if (document.type === 'decision' && document.decision.kind === 'start') {
      this.#start(this.#clock.begin(document.decision.members, from))
    }
    this.#clock.heard(from)
    if (this.#isEdge(document) && this.#edgesLeft > 0) this.#schedule(Math.max(EDGE_SECONDS_MIN, this.#leastSeconds()))
  }

  #start(compared: Promise<void>): void {
    if (this.#phase !== 'before_plan') return
    this.#phase = 'holding'
    void compared.then(() => this.#releaseHeld())
  }

  #releaseHeld(): void {
    if (this.#phase !== 'holding') return
    this.#phase = 'passing'
    for (const record of this.#held.splice(0)) this.#keep(record)
  }

  /** A stage begins or ends with a decision, and a load may wait for commands. A reading then keeps the work of two stages apart. */
  #isEdge(document: NodeDocument): boolean {
    if (document.type !== 'post' || document.post.topic !== 'commands') return document.type === 'decision'

    const post = JSON.stringify(document.post.message)
    const isNew = post !== this.#lastCommandsPost
    this.#lastCommandsPost = post
    return isNew
  }

  /** The shortest time between two rounds that their cost allows. */
  #leastSeconds(): number {
    const round = {
      servers: this.all.length,
      replyBytes: sum(this.all, ({ replyBytes }) => replyBytes),
      sshBytes: Math.max(0, ...this.#overSsh.map(({ replyBytes }) => replyBytes)),
      fileBytes: Math.max(this.#previousRoundBytes, this.#file.bytes - this.#lastRound.fileBytes),
    }
    return secondsOfRound(round, this.#file.bytesPerSecondMax)
  }

  /** Lets the next round begin this long after the last one. */
  #schedule(seconds: number): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(
      () => this.#readIfDue(seconds),
      Math.max(0, this.#lastRound.at + 1000 * seconds - performance.now()),
    )
  }

  /** Begins the round that was scheduled `seconds` after the last one, or delays it: the last one's cost is only known now. */
  #readIfDue(seconds: number): void {
    const least = this.#leastSeconds()
    if (least <= seconds) {
      const isForEdge = seconds < USUAL_SECONDS
      this.#edgesLeft = Math.min(EDGES_MAX, this.#edgesLeft + (isForEdge ? -1 : 1))
      return this.#readAll()
    }

    const slower = Math.ceil(least)
    if (slower > USUAL_SECONDS) {
      this.#tell(
        'slower',
        `note: reading the servers each second would cost too much, so they are read every ${slower} s or less often`,
      )
    }
    this.#schedule(slower)
  }

  #readAll(): void {
    this.#previousRoundBytes = this.#file.bytes - this.#lastRound.fileBytes
    this.#lastRound = { at: performance.now(), fileBytes: this.#file.bytes }
    for (const server of this.all) void server.read()
    this.#schedule(USUAL_SECONDS)
    void this.#flush()
  }

  #keep(record: RowOrGap): void {
    if (this.#phase === 'before_plan') return
    if (this.#phase === 'holding') return void this.#held.push(record)

    this.#file.add(record)
    if (record.type === 'gap') this.#tellGap(record.name, record.reason)

    // The live view has the leader's clock.
    const ahead = this.#clock?.leaderAheadMs ?? null
    if (ahead === null) return
    const { watcher } = this.#session ?? {}
    if (record.type === 'row') watcher?.takeServerRow({ ...record, endedAt: record.endedAt + ahead })
    else watcher?.takeServerGap({ ...record, from: this.#liveStartOf(record, ahead), until: record.until + ahead })
  }

  #liveStartOf({ name, from }: { readonly name: string; readonly from: number }, ahead: number): number {
    const known = this.#gapStarts.get(name)
    const start = known?.own === from ? known : { own: from, ofLeader: from + ahead }
    this.#gapStarts.set(name, start)
    return start.ofLeader
  }

  #tellGap(name: string, reason: string): void {
    const key = `${name} ${reason}`
    if (this.#gapsTold > NOTES_MAX || this.#told.has(key)) return

    this.#gapsTold += 1
    if (this.#gapsTold > NOTES_MAX) this.#tell(key, "note: the servers' figures have more gaps. The report lists them")
    else this.#tell(key, `note: the figures of the server ${name} have a gap: ${reason}`)
  }

  #tell(key: string, line: string): void {
    if (!this.#told.has(key)) this.#session?.tell(line)
    this.#told.add(key)
  }

  async #flush(): Promise<void> {
    const dir = this.#session?.folder() ?? null
    if (dir === null) return

    await this.#file.flush(dir).catch((error: unknown) => {
      this.#tell('unwritten', `warning: the servers' rows may be incomplete: ${describeFailure(error).message}`)
    })
    if (this.#file.hasDropped)
      this.#tell('dropped', "warning: some of the servers' rows couldn't be written, and are lost")
  }

  async finish(quit: AbortSignal): Promise<void> {
    this.#finished ??= this.#finish(quit)
    await this.#finished
  }

  async #finish(quit: AbortSignal): Promise<void> {
    clearTimeout(this.#timer)
    if (this.#phase !== 'before_plan') {
      const readings = this.all.filter(({ hasGap }) => !hasGap).map((server) => server.read())
      await atMost(LAST_READING_MS, Promise.all([...readings, this.#clock?.settled]), quit)
    }
    this.#releaseHeld()
    await this.close()
    await this.#flush()
  }

  /** Ends all connections, and with them all that runs on the servers. */
  async close(): Promise<void> {
    clearTimeout(this.#timer)
    this.#clock?.close()
    await Promise.all(this.all.map((server) => server.close(OVERDUE_MS)))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
