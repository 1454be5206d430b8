/** Pods as hosts, through the user's kubectl and its current context. */

import { type ChildProcess, spawn } from 'node:child_process'
import { createReadStream } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { connect } from 'node:net'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { PacelineError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/failure.ts'
import { plural, renderColumns } from '../../shared/format.ts'
import { shellWord } from '../../shared/width.ts'
import { Host, WHILE_INPUT_IS_OPEN, whyFailed } from '../remote/host.ts'
import { attachCommand, type HostFlags, type Launcher, runClient, type Site, say } from '../remote/launcher.ts'
import { inputsToCopy, type Pod, type PodOptions, podList, RUN_LABEL, readPods, runLabel } from './pods.ts'

const POLL_MS = 500
/** Time for pulling an image and attaching volumes. */
const START_MS = 300_000
/** Time for new volumes to be bound, or for other pods to make room. */
const SCHEDULE_MS = 60_000
/** After this time, the user is told what the pods are waiting for. */
const TELL_AFTER_MS = 5000

/** Some container runtimes kill a command when its connection ends, but not its children. */
const IN_BACKGROUND = 'exec 4<&0; "$@" <&4 4<&- & wait $!'

export interface KubernetesOptions {
  readonly runId: string
  /** Null: the pods exist already. */
  readonly pods: PodOptions | null
  /** Null: the current one. */
  readonly context: string | null
  readonly namespace: string | null
}

export class KubernetesLauncher implements Launcher {
  readonly isQueued = false
  readonly #options: KubernetesOptions
  readonly #selector: string
  #context: string | null
  #namespace: string | null
  #pods: readonly Pod[] = []
  /** Settles when the pods of this run exist; null while this command owns none. */
  #created: Promise<unknown> | null = null
  #isReleased = false

  constructor(options: KubernetesOptions) {
    this.#options = options
    this.#context = options.context
    this.#namespace = options.namespace
    this.#selector = `--selector=${RUN_LABEL}=${runLabel(options.runId)}`
  }

  get site(): Site {
    return { kind: 'kubernetes', context: this.#context, namespace: this.#namespace }
  }

  get #flags(): string[] {
    return [
      ...(this.#context === null ? [] : [`--context=${this.#context}`]),
      ...(this.#namespace === null ? [] : [`--namespace=${this.#namespace}`]),
    ]
  }

  /** Throws a PacelineError `KUBERNETES_FAILED` with the message of kubectl. */
  async #kubectl(purpose: string, args: readonly string[], input?: string): Promise<string> {
    const output = await runClient('kubectl', [...this.#flags, ...args], input)
    if (output.code === 0) return output.stdout.toString('utf8')
    throw failed(`Cannot ${purpose}: ${whyFailed(output)}`)
  }

  async acquire(): Promise<readonly string[]> {
    const { runId, pods } = this.#options
    if (pods === null) return await this.find()
    const { agents, volume } = pods
    await this.#keepContext()
    if ((await this.#list()).length > 0) {
      const text = `Run "${runId}" still has pods. Fetch its results with "${attachCommand(runId, this.flagsFor())}", or choose another --run-id`
      throw new PacelineError('KUBERNETES_FAILED', text, { exitCode: 4 })
    }
    if (volume !== null && 'claim' in volume) await this.#kubectl('use the claim', ['get', 'pvc', volume.claim])
    if (this.#isReleased) return []
    say(`Starting ${plural(agents, 'pod')}${volume === null ? '' : `, with the volume at ${volume.path}`}`)
    this.#created = this.#kubectl('create the pods', ['create', '-f', '-'], JSON.stringify(podList(runId, pods)))
    await this.#created
    await this.#started()
    if (this.#isReleased) return []
    const nodes = new Set(this.#pods.map(({ node }) => node)).size
    if (nodes < agents)
      say(`warning: ${agents} pods run on ${plural(nodes, 'node')}, so some share processors and network`)
    await Promise.all(this.#pods.map(async ({ name }) => await copyTo(await this.connect(name), inputsToCopy(pods))))
    return this.#pods.map(({ name }) => name)
  }

  /** The user may switch to another context during the run. Inside a cluster there is none. */
  async #keepContext(): Promise<void> {
    const format = 'jsonpath={.current-context}{"\\n"}{.contexts[0].context.namespace}'
    const { stdout } = await runClient('kubectl', [...this.#flags, 'config', 'view', '--minify', '-o', format])
    const [context, namespace] = stdout.toString('utf8').split('\n')
    this.#context ??= context || null
    this.#namespace ??= namespace || null
  }

  async #list(): Promise<readonly Pod[]> {
    this.#pods = readPods(await this.#kubectl('list the pods', ['get', 'pods', this.#selector, '-o', 'json']))
    return this.#pods
  }

  /** Throws a PacelineError `PODS_NOT_STARTED` with the reason for each pod. */
  async #started(): Promise<void> {
    const since = performance.now()
    const told = new Set<string>()
    while (!this.#isReleased) {
      const waiting = (await this.#list()).filter(({ state }) => state !== 'running')
      if (waiting.length === 0) return
      const waitedMs = performance.now() - since
      const limits = { running: 0, failed: 0, unschedulable: SCHEDULE_MS, starting: START_MS }
      if (waiting.some(({ state }) => waitedMs > limits[state])) throw await this.#notStarted(waiting)
      for (const { name, reason } of waitedMs > TELL_AFTER_MS ? waiting : []) {
        if (!told.has(reason)) say(`waiting for ${name}: ${reason}`)
        told.add(reason)
      }
      await sleep(POLL_MS + waitedMs / 20)
    }
  }

  async #notStarted(pods: readonly Pod[]): Promise<PacelineError> {
    // Only events say why a volume can't be mounted or created.
    const format = 'jsonpath={range .items[*]}{.involvedObject.name}{"\\t"}{.reason}{": "}{.message}{"\\n"}{end}'
    const args = ['get', 'events', '--field-selector=type=Warning', '-o', format]
    const events = (await this.#kubectl('list events', args).catch(() => ''))
      .split('\n')
      .map((line) => line.split('\t'))
    const rows = pods.map(({ name, state, reason }) => {
      const event = events.findLast(([object]) => object === name || object === `${name}-storage`)?.[1]
      const isNews = state !== 'failed' && event !== undefined && !reason.endsWith(event.slice(-40))
      return [name, isNews ? `${reason}; ${event}` : reason]
    })
    const table = renderColumns([['pod', 'problem'], ...rows]).join('\n')
    const text = `Cannot start: ${pods.length} of ${this.#pods.length} pods did not start\n${table}`
    return new PacelineError('PODS_NOT_STARTED', text)
  }

  async find(): Promise<readonly string[]> {
    const pods = await this.#list()
    this.#created = Promise.resolve()
    return pods.map(({ name }) => name)
  }

  async connect(target: string): Promise<Host> {
    const pod = this.#pods.find(({ name }) => name === target)
    if (pod?.state === 'running') return new PodHost(pod, this.#flags)
    throw failed(`${target}: the pod ${pod === undefined ? 'is gone' : `is not running: ${pod.reason}`}`)
  }

  async release(kept: readonly string[]): Promise<void> {
    this.#isReleased = true
    if (this.#created === null) return
    await this.#created.catch(() => {})
    const args = ['delete', 'pods', this.#selector]
    if (kept.length > 0) args.push(`--field-selector=${kept.map((pod) => `metadata.name!=${pod}`).join(',')}`)
    await this.#kubectl('delete the pods', [...args, '--timeout=20s']).catch((error: unknown) => {
      say(
        `warning: ${describeFailure(error).message}. Run "kubectl ${[...this.#flags, ...args].map(shellWord).join(' ')}"`,
      )
    })
  }

  async goneOf(targets: readonly string[]): Promise<readonly string[]> {
    const pods = await this.#list().catch(() => null)
    if (pods === null) return []
    return targets.filter((target) => !pods.some(({ name, state }) => name === target && state !== 'failed'))
  }

  async whyEnded(): Promise<string | null> {
    return null
  }

  flagsFor(): HostFlags {
    return { kubernetes: true, namespace: this.#namespace }
  }
}

function failed(text: string): PacelineError {
  return new PacelineError('KUBERNETES_FAILED', text)
}

async function filesOf(input: string): Promise<string[]> {
  if (!(await stat(input)).isDirectory()) return [input]
  const entries = await readdir(input, { recursive: true, withFileTypes: true })
  return entries.filter((one) => one.isFile()).map((one) => path.join(one.parentPath, one.name))
}

async function copyTo(pod: Host, inputs: readonly string[]): Promise<void> {
  for (const file of (await Promise.all(inputs.map(filesOf))).flat()) {
    const copied = await pod.run('mkdir -p "${1%/*}" && cat > "$1"', [file], createReadStream(file))
    if (copied.code !== 0) throw failed(`Cannot copy ${file} to ${pod.target}: ${whyFailed(copied)}`)
  }
}

class PodHost extends Host {
  readonly #flags: readonly string[]

  constructor({ name, address }: Pod, flags: readonly string[]) {
    super(name, address === null ? [] : [address])
    this.#flags = flags
  }

  protected spawn(words: readonly string[]): ChildProcess {
    const exec = ['exec', '-i', this.target, '-c', 'peer', '--', 'sh', '-c', IN_BACKGROUND, 'sh']
    return spawn('kubectl', [...this.#flags, ...exec, ...words], { stdio: 'pipe', detached: true })
  }

  isDisconnect(code: number): boolean {
    return code === 1
  }

  /** `kubectl port-forward` ends when a connection is refused, so each connection gets its own. */
  async reach(port: number): Promise<string> {
    return await this.tunnel((socket) => {
      const words = ['kubectl', ...this.#flags, 'port-forward', '--address=127.0.0.1', this.target, `:${port}`]
      const child = spawn('sh', ['-c', WHILE_INPUT_IS_OPEN, 'sh', ...words], {
        stdio: ['pipe', 'pipe', 'ignore'],
        detached: true,
      })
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
