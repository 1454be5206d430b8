/** A host on which Paceline runs shell scripts. SSH, Slurm and Kubernetes each provide a way to start them. */

import { type EventEmitter, once } from 'node:events'
import { type AddressInfo, createServer, isIP, type Server, type Socket } from 'node:net'
import { Readable, type Writable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import type { PacelineError } from '../../../shared/errors.ts'

/** Every script prints this first, because a login shell may print before it. The escapes keep it out of command lines. */
const OUTPUT_BEGINS = '\u0002paceline\u0003'
const PRINT_OUTPUT_BEGINS = "printf '\\002paceline\\003'\n"

/** The message for a script that exits with 0 before its answer. kubectl does that if its connection breaks. */
export const BROKEN_OFF = 'the connection ended before the answer'

const STDERR_CHARS_MAX = 1000

export type Input = Iterable<Buffer> | AsyncIterable<Buffer>

/** A child process, or what stands for one. It emits `close` with its exit code, or `error` if it can't be started. */
export interface Script extends EventEmitter {
  readonly stdin: Writable | null
  readonly stdout: Readable | null
  readonly stderr: Readable | null
  readonly exitCode: number | null
  kill(signal?: NodeJS.Signals): void
}

export interface Output {
  readonly code: number | null
  readonly stdout: Buffer
  readonly stderr: string
}

export interface ScriptEnd {
  /** Null if it couldn't be started, or was killed. */
  readonly code: number | null
  /** Only its last part. */
  readonly stderr: string
}

/** A line of the table of problems: what is wrong with a host, then a semicolon and the cure. */
export type Problem = readonly [target: string, problem: string]

export abstract class Host {
  /** The name that people know: a host name, an SSH alias, a Slurm node or a pod. */
  readonly target: string
  /** IP addresses that the launcher knows. If there are none, the host is asked. */
  readonly addresses: readonly string[]
  /** Set once the host can't be reached any more because a login was refused. No further login is tried. */
  refusal: PacelineError | null = null
  /** The helper (helper/connection.ts), while it waits for a request. It is ended when another script starts, because sshd may allow few sessions. */
  idle: { end(): Promise<void> } | null = null
  /** A check before the start hangs if it takes longer. A scheduler may need minutes to start a script. */
  readonly checkMs: number = 300_000
  readonly #servers: Server[] = []

  constructor(target: string, addresses: readonly string[] = []) {
    this.target = target
    this.addresses = addresses
  }

  /** Runs a program on the host, in its own session: the peers must be told about Ctrl-C before they end. */
  protected abstract spawn(words: readonly string[]): Script

  /** Whether this exit code of `spawn` means that the connection failed, so that the program may still run. `stderr`: its messages. */
  abstract isDisconnect(code: number, stderr?: string): boolean

  /** A multiaddr at which this machine reaches that port of the host. */
  abstract reach(port: number): Promise<string>

  /** Starts a POSIX shell script on the host. `args` become `$1`, `$2`, … */
  start(script: string, args: readonly string[] = []): Script {
    void this.idle?.end()
    return this.spawn(this.words(script, args))
  }

  /** A local program with its arguments that runs a script on the host, even after this process has ended. Null if there is none. */
  commandLine(_script: string, _args: readonly string[]): readonly string[] | null {
    return null
  }

  /** The program and arguments that run a script, as the host gets them. */
  protected words(script: string, args: readonly string[]): string[] {
    // Some login shells end a quoted word at a line break, so the script is sent as one escaped line, in `$0`.
    const line = escapedLine(`${PRINT_OUTPUT_BEGINS}${script.trim()}`)
    return ['sh', '-c', 'eval "$(printf %b "$0")"', line, ...args]
  }

  /** Runs a script to its end; `input` goes to its standard input. */
  async run(script: string, args: readonly string[] = [], input: Input = []): Promise<Output> {
    const child = this.start(script, args)
    return await outputOf(child, input, printedBy(child))
  }

  /** Opens a local port and passes each connection to `connect`. Returns its multiaddr. */
  protected async tunnel(connect: (socket: Socket) => Script): Promise<string> {
    const server = createServer((socket) => {
      const child = connect(socket)
      child.stdin?.on('error', () => {})
      socket.on('error', () => {})
      socket.on('close', () => {
        child.stdin?.end()
        child.kill()
      })
      child.on('error', () => socket.destroy())
      child.on('close', () => socket.destroy())
    })
    this.#servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return multiaddrOf('127.0.0.1', (server.address() as AddressInfo).port)
  }

  /** Drops a connection that scripts share, because the host has restarted. Later scripts and tunnels still work. */
  hangUp(): void {}

  async close(): Promise<void> {
    for (const server of this.#servers) server.close()
    await this.idle?.end()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** Escapes backslashes and line breaks, and so returns one line from which `printf %b` makes the text again. */
export function escapedLine(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')
}

/** Returns the libp2p address of a TCP port, such as `/ip4/10.0.0.1/tcp/4001`. `address`: an IP address or a host name. */
export function multiaddrOf(address: string, port: number): string {
  const ipVersion = isIP(address)
  const protocol = ipVersion === 0 ? 'dns' : `ip${ipVersion}`
  return `/${protocol}/${address}/tcp/${port}`
}

/** Writes `input` to a process, waits for its end, and returns its exit code and output. Rejects if it can't be started. */
export async function outputOf(
  child: Script,
  input: Input = [],
  printed: AsyncIterable<Buffer> | null = child.stdout,
): Promise<Output> {
  const stdout = buffer(printed ?? Readable.from([])).catch(() => Buffer.alloc(0))
  let stderr = ''
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text
  })
  const ended = new Promise<number | null>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', resolve)
  })
  // The process may end before it has read everything; its exit code says why.
  child.stdin?.on('error', () => {})
  for await (const chunk of input) {
    if (child.exitCode !== null || child.stdin?.writable !== true) break
    const { stdin } = child
    if (!stdin.write(chunk)) await Promise.race([new Promise((resolve) => stdin.once('drain', resolve)), ended])
  }
  child.stdin?.end()
  return { code: await ended, stdout: await stdout, stderr }
}

/** Resolves when a script has ended. Never rejects, and from now on a write to its closed input does no harm. */
export function watchScript(script: Script): Promise<ScriptEnd> {
  let stderr = ''
  script.stdin?.on('error', () => {})
  script.stderr?.on('data', (text) => {
    stderr = `${stderr}${text}`.slice(-STDERR_CHARS_MAX)
  })
  return new Promise((resolve) => {
    script.once('error', ({ message }) => resolve({ code: null, stderr: message }))
    script.once('close', (code) => resolve({ code, stderr }))
  })
}

/** The last line that a failed process printed to standard error, or its exit code. */
export function whyFailed({ code, stderr }: ScriptEnd): string {
  return stderr.trim().split('\n').at(-1) || `exit code ${code}`
}

/** The output of a script, without what the login shell printed before it. Empty if the script didn't start. */
export async function* printedBy({ stdout }: Script): AsyncGenerator<Buffer> {
  let skipped = Buffer.alloc(0)
  let hasBegun = false
  for await (const chunk of stdout ?? []) {
    if (hasBegun) {
      yield chunk
      continue
    }
    skipped = Buffer.concat([skipped, chunk])
    const at = skipped.indexOf(OUTPUT_BEGINS)
    hasBegun = at !== -1
    if (hasBegun) yield skipped.subarray(at + OUTPUT_BEGINS.length)
  }
}
