/** Reads a server through one shell on one SSH connection, which takes the same route as that to an agent's host. */

import { unlessAborted } from '../../../shared/system/at-most.ts'
import type { Host, Script } from '../remote/host.ts'
import type { Launcher } from '../remote/launcher.ts'
import { READ_SCRIPT, REPLY_END, type ShellReply, shellReplyIn } from './shell-reply.ts'
import { REPLY_BYTES_MAX, type Reply, type Source, TOO_LARGE } from './source.ts'

/** The speed of a link may change without a change of the devices. */
const FACTS_EVERY_MS = 60_000
const NOT_FOUND = 127

/** After a failure, it drops the connection, and logs in again for the next reading. */
export class SshSource implements Source {
  readonly #target: string
  readonly #launcher: Pick<Launcher, 'connect'>
  #host: Promise<Host> | null = null
  #shell: Shell | null = null
  #last: ShellReply | null = null
  /** By `performance.now()`. */
  #factsDueAt = 0

  constructor(target: string, launcher: Pick<Launcher, 'connect'>) {
    this.#target = target
    this.#launcher = launcher
  }

  /** The first reply also waits for the login shell, and has the facts. */
  async connect(signal: AbortSignal): Promise<void> {
    if (this.#shell !== null) return

    this.#host ??= this.#launcher.connect(this.#target).catch((error: unknown) => {
      this.#host = null
      throw error
    })
    const host = await unlessAborted(signal, this.#host)
    this.#shell = new Shell(host)
    this.#factsDueAt = 0
    await this.read(signal).catch(async (error: unknown) => {
      if (host.refusal === null) throw error
      // A host that was refused is of no further use. The launcher decides when a new one may log in.
      this.#host = null
      await host.close()
      throw host.refusal
    })
  }

  async read(signal: AbortSignal): Promise<Reply> {
    if (this.#shell === null) throw new Error('the SSH connection has ended')

    const wantsFacts = performance.now() >= this.#factsDueAt
    try {
      const text = await unlessAborted(signal, this.#shell.ask(wantsFacts ? 'facts' : ''))
      const reply = shellReplyIn(text, this.#last?.facts)
      if (!reply.cores?.size) throw new Error('it has no counters in /proc/stat; over SSH, Paceline only reads Linux')

      if (wantsFacts) this.#factsDueAt = performance.now() + FACTS_EVERY_MS
      else if (reply.devices !== this.#last?.devices) this.#factsDueAt = 0
      this.#last = reply
      return reply
    } catch (error) {
      this.#endShell()
      throw error
    }
  }

  #endShell(): void {
    this.#shell?.end()
    this.#shell = null
  }

  async close(): Promise<void> {
    this.#endShell()
    // A login that is still under way ends with this process.
    void this.#host?.then((host) => host.close()).catch(() => {})
  }
}

/** `READ_SCRIPT` on a host. */
class Shell {
  readonly #host: Host
  readonly #script: Script
  #chunks: string[] = []
  #bytes = 0
  /** The last characters so far, because the end of a reply may be split. */
  #tail = ''
  #reply: PromiseWithResolvers<string> | null = null
  #failure: Error | null = null

  constructor(host: Host) {
    this.#host = host
    this.#script = host.start(READ_SCRIPT)
    let said = ''
    this.#script.stdin?.on('error', () => {})
    this.#script.stdout?.setEncoding('utf8').on('data', (text: string) => this.#take(text))
    this.#script.stderr?.setEncoding('utf8').on('data', (text: string) => {
      said += text
    })
    this.#script.once('close', (code: number | null) => this.#fail(new Error(this.#whyEnded(code, said))))
  }

  /** Returns the reply to one line. Rejects if the shell has ended, or has sent too much. */
  async ask(request: string): Promise<string> {
    if (this.#failure !== null) throw this.#failure

    this.#reply = Promise.withResolvers()
    this.#script.stdin?.write(`${request}\n`)
    return await this.#reply.promise
  }

  #take(text: string): void {
    if (this.#failure !== null) return
    this.#bytes += text.length
    if (this.#bytes > REPLY_BYTES_MAX) return this.#fail(new Error(TOO_LARGE))

    this.#chunks.push(text)
    this.#tail = (this.#tail + text.slice(-REPLY_END.length)).slice(-REPLY_END.length)
    if (this.#tail !== REPLY_END || this.#reply === null) return

    this.#reply.resolve(this.#chunks.join(''))
    this.#reply = null
    this.#chunks = []
    this.#bytes = 0
  }

  #whyEnded(code: number | null, said: string): string {
    const lastLine = said.trim().split('\n').at(-1)
    if (lastLine) return lastLine
    if (code === null || this.#host.isDisconnect(code)) return 'the SSH connection has ended'
    return code === NOT_FOUND
      ? 'it lacks the program "head"'
      : `its shell ended with the code ${code}; check that this user may run "sh" there`
  }

  #fail(error: Error): void {
    if (this.#failure !== null) return
    this.#failure = error
    this.#reply?.reject(error)
    this.end()
  }

  /** A connection that hangs is of no use, so it ends too. */
  end(): void {
    this.#failure ??= new Error('the SSH connection has ended')
    this.#chunks = []
    this.#script.stdin?.end()
    this.#script.kill()
    this.#host.hangUp()
  }
}
