/** One pod as a host. Scripts run through `kubectl exec`, and tunnels through `kubectl port-forward`. */

import { type ChildProcess, spawn } from 'node:child_process'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { HostError } from '../../../shared/system/host-error.ts'
import { printable } from '../../../shared/width.ts'
import { BROKEN_OFF, Host, type Input, type Output } from '../remote/host.ts'
import { KeptProgram } from '../remote/keeper.ts'
import type { Pod } from './pod-status.ts'
import { CONTAINER } from './pod-template.ts'

/** Some container runtimes kill a command when its connection ends, but not its children. */
const IN_BACKGROUND = 'exec 4<&0; "$@" <&4 4<&- & wait $!'

/** A script prints this after its success, because kubectl also exits with 0 if its connection breaks. */
const DONE = '[paceline: done]'

/** What kubectl says if the user's token has expired, or if the program that renews it fails, as after the end of a single sign-on. */
export const LOGGED_OUT = /^error: You must be logged in|getting credentials: exec/m
const FORBIDDEN = /^Error from server \(Forbidden\)/
export const LOG_IN = 'Log in to the cluster again, so that "kubectl get pods" works'

export class PodHost extends Host {
  readonly #flags: readonly string[]

  constructor({ name, address }: Pod, flags: readonly string[]) {
    super(name, address === null ? [] : [address])
    this.#flags = flags
  }

  #execArguments(words: readonly string[]): string[] {
    return [...this.#flags, 'exec', '-i', this.target, '-c', CONTAINER, '--', 'sh', '-c', IN_BACKGROUND, 'sh', ...words]
  }

  protected spawn(words: readonly string[]): ChildProcess {
    const child = spawn('kubectl', this.#execArguments(words), { stdio: 'pipe', detached: true })
    createInterface(child.stderr).on('line', (line) => {
      if (LOGGED_OUT.test(line))
        this.refusal ??= new HostError('KUBERNETES_FAILED', this.target, `${printable(line)}. ${LOG_IN}`)
      if (FORBIDDEN.test(line)) this.refusal ??= new HostError('KUBERNETES_FAILED', this.target, printable(line))
    })
    return child
  }

  /** The code is only 0 if the whole output has arrived. */
  override async run(script: string, args?: readonly string[], input?: Input): Promise<Output> {
    const output = await super.run(`(\n${script}\n) && printf '${DONE}'`, args, input)
    const end = output.stdout.lastIndexOf(DONE)
    if (end !== -1) return { ...output, stdout: output.stdout.subarray(0, end) }
    return output.code === 0 ? { ...output, code: null, stderr: BROKEN_OFF } : output
  }

  override commandLine(script: string, args: readonly string[]): readonly string[] {
    return ['kubectl', ...this.#execArguments(this.words(script, args))]
  }

  /** kubectl may also end with 0 if its connection is closed. */
  isDisconnect(code: number): boolean {
    return code === 0 || code === 1
  }

  /** `kubectl port-forward` ends when a connection is refused, so each connection gets its own. */
  async reach(port: number): Promise<string> {
    return await this.tunnel((socket) => {
      const words = [...this.#flags, 'port-forward', '--address=127.0.0.1', this.target, `:${port}`]
      const child = spawn('kubectl', words, { stdio: ['ignore', 'pipe', 'ignore'], detached: true })
      if (child.pid === undefined) return child
      const kept = new KeptProgram(child.pid)
      child.once('exit', () => kept.end())

      createInterface(child.stdout).once('line', (line) => {
        const local = Number(/127\.0\.0\.1:(\d+)/.exec(line)?.[1] ?? 0)
        if (local === 0) return void socket.destroy()
        const forwarded = connect(local, '127.0.0.1').setNoDelay()
        forwarded.on('error', () => socket.destroy())
        socket.pipe(forwarded).pipe(socket)
      })
      return child
    })
  }
}
