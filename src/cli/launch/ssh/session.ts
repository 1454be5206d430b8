/**
 * A script or a tunnel on an SSH host. It looks like a process from the start, but may first wait for a login, and may need several
 * tries. Each try gets the input from its beginning.
 */

import { EventEmitter, once } from 'node:events'
import { connect } from 'node:net'
import { PassThrough, type Readable, type Writable } from 'node:stream'
import { unlessAborted } from '../../../shared/system/at-most.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import type { Script } from '../remote/host.ts'
import type { Connection } from './connection.ts'

/** Exit code of ssh if the connection failed. */
export const SSH_FAILED = 255

/** This much output may stay unread without blocking. Some callers never read it, and a login shell may print a greeting. */
const UNREAD_BYTES = 1024 ** 2

/** Only the last lines of errors say why a session ended. */
const STDERR_CHARS_MAX = 64 * 1024

export interface Request {
  readonly flags: readonly string[]
  readonly command: readonly string[]
  /** Chooses the output that counts. By default, all does. */
  readonly printed?: (client: Script) => AsyncIterable<Buffer>
}

export interface Tried {
  /** Nothing has run on the host if sshd has `denied` the request, or if the master was `gone`. */
  readonly outcome: 'ended' | 'denied' | 'gone'
  readonly code: number | null
  readonly stderr: string
}

export class Session extends EventEmitter implements Script {
  readonly stdin = new PassThrough()
  readonly stdout = new PassThrough({ highWaterMark: UNREAD_BYTES })
  readonly stderr = new PassThrough()
  exitCode: number | null = null
  readonly #killed = new AbortController()
  /** The host has sent output. No further try follows that. */
  #hasAnswer = false
  /** The input so far, for the next try. It is only kept until the host answers. */
  readonly #keptInput: Buffer[] = []

  /** `work` makes the tries and returns the last one. If it throws, the session ends like a failed connection. */
  constructor(work: (session: Session) => Promise<Tried>) {
    super()
    void unlessAborted(this.#killed.signal, work(this)).then(
      ({ code, stderr }) => this.#end(code, stderr),
      (error: unknown) => this.#end(SSH_FAILED, describeFailure(error).message),
    )
  }

  get hasAnswer(): boolean {
    return this.#hasAnswer
  }

  kill(): void {
    this.#killed.abort(new Error('the session was ended'))
  }

  /** Makes one try: runs a client of the connection's master to its end. */
  async tryOn(connection: Connection, { flags, command, printed }: Request): Promise<Tried> {
    this.#killed.signal.throwIfAborted()
    if (connection.ended.aborted) return { outcome: 'gone', code: SSH_FAILED, stderr: '' }

    const client = connection.spawn(flags, command)
    // The clients of our own master end with it, after the output that has arrived.
    const stop = AbortSignal.any([this.#killed.signal, ...(connection.isBorrowed ? [connection.ended] : [])])
    const stopFeeding = this.#feed(client.stdin)
    try {
      const output = this.#passOn(printed?.(client) ?? client.stdout, connection, stop)
      const [[code], stderr] = await unlessAborted(
        stop,
        Promise.all([once(client, 'exit'), lastTextOf(client.stderr), output]),
      )
      connection.heard()
      const mayNotHaveRun = code === SSH_FAILED && !this.hasAnswer
      return { outcome: mayNotHaveRun ? outcomeOf(stderr) : 'ended', code, stderr }
    } finally {
      stopFeeding()
      client.kill()
      // The master has copies of these, so they don't close with the client.
      for (const stream of [client.stdin, client.stdout, client.stderr]) stream.destroy()
    }
  }

  /** Connects to a port of the host. If the master forwards it and sshd denies that, the socket only closes without an answer. */
  async tryPort(connection: Connection, port: number): Promise<Tried> {
    const file = await connection.forward(port)
    if (file === null) return await this.tryOn(connection, { flags: ['-W', `127.0.0.1:${port}`], command: [] })

    const { signal } = this.#killed
    signal.throwIfAborted()
    const socket = connect(file)
    const stopFeeding = this.#feed(socket)
    try {
      await unlessAborted(signal, this.#passOn(socket, connection, signal))
    } catch (error) {
      signal.throwIfAborted()
      const { code } = describeFailure(error)
      if (code === 'ENOENT' || code === 'ECONNREFUSED') return { outcome: 'gone', code: SSH_FAILED, stderr: '' }
    } finally {
      stopFeeding()
      socket.destroy()
    }

    if (this.hasAnswer) return { outcome: 'ended', code: 0, stderr: '' }
    return { outcome: connection.ended.aborted ? 'gone' : 'denied', code: SSH_FAILED, stderr: '' }
  }

  /** Writes the kept input to a try, and then all that follows. Returns a function that stops this. */
  #feed(stdin: Writable): () => void {
    const keep = (chunk: Buffer): void => {
      if (!this.#hasAnswer) this.#keptInput.push(chunk)
    }
    stdin.on('error', () => {})
    for (const chunk of this.#keptInput) stdin.write(chunk)
    this.stdin.on('data', keep).pipe(stdin)
    return () => this.stdin.unpipe(stdin).pause().off('data', keep)
  }

  async #passOn(output: AsyncIterable<Buffer>, connection: Connection, signal: AbortSignal): Promise<void> {
    for await (const chunk of output) {
      signal.throwIfAborted()
      connection.heard()
      this.#hasAnswer = true
      this.#keptInput.length = 0
      if (!this.stdout.write(chunk)) await once(this.stdout, 'drain', { signal })
    }
  }

  #end(code: number | null, stderr: string): void {
    this.exitCode = code
    this.stdin.resume()
    this.stdout.end()
    this.stderr.end(stderr)
    // As with a process, listeners get the output first.
    setImmediate(() => this.emit('close', code))
  }
}

/** A host may print errors without end. */
async function lastTextOf(stderr: Readable): Promise<string> {
  let last = ''
  for await (const text of stderr.setEncoding('utf8')) last = (last + text).slice(-STDERR_CHARS_MAX)
  return last
}

function outcomeOf(stderr: string): Tried['outcome'] {
  if (stderr.includes('open refused by peer')) return 'denied'
  // Without a master, the client has tried its ProxyCommand.
  return /exchange_identification|UNKNOWN port/.test(stderr) ? 'gone' : 'ended'
}
