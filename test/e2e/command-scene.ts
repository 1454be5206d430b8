/** A storage, and a command that reports to the test. Both write into one log, so its order needs no clocks. */

import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { answerAsBucket, BUCKET_ENVIRONMENT } from '../../bench/calibration/storage/bucket.ts'
import { Files } from '../../bench/calibration/storage/folder.ts'
import { CALL, mountFuse } from '../../bench/calibration/storage/fuse.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import type { Behavior } from '../../bench/calibration/storage/timetable.ts'
import { Cluster, type PeerOptions, type Program } from './cluster.ts'

/** One run of the command. */
export interface CommandRun {
  /** Its PACELINE_STAGE. */
  readonly step: string
  /** The requests that were open at any time while it ran. */
  readonly during: string[]
  /** The requests from its end to the next command, or to the end of the run. */
  readonly after: string[]
  /** Resolves when its process has ended. */
  readonly ended: Promise<unknown>
}

/** Long enough for an agent that doesn't wait to send a request. */
const COMMAND_MS = 300

/** A run renews its lock file all the time. On a bucket, its first renewal asks whether that leaves versions. */
const LOCK_RENEWAL = /\.paceline-in-use(-run-\w+)?$|\?versioning=$/

const CALL_NAMES = new Map<number, string>(Object.entries(CALL).map(([name, code]) => [code, name]))

export class CommandScene implements AsyncDisposable {
  readonly cluster: Cluster
  readonly service: Service
  readonly runs: CommandRun[] = []
  /** The command lasts until this settles, and its number is the exit code. `number`: 1 for the first run. */
  onCommand: (number: number) => Promise<unknown> = () => sleep(COMMAND_MS)
  /** The bucket takes no request before this settles. */
  stall: Promise<unknown> = Promise.resolve()
  readonly #servers: Server[] = []
  readonly #open = new Set<{ readonly text: string }>()
  readonly #running = new Set<CommandRun>()
  #endpoint = ''
  #unmount: (() => Promise<void>) | null = null

  private constructor(cluster: Cluster, service: Service) {
    this.cluster = cluster
    this.service = service
  }

  static async create(behavior: Behavior = { ms: 5 }): Promise<CommandScene> {
    const scene = new CommandScene(await Cluster.create(), new Service(behavior))
    await scene.#start()
    return scene
  }

  /** For `--before-each`. The shell starts a child. */
  get text(): string {
    return `"${process.execPath}" ${this.#script}; exit $?`
  }

  /** An entry of `before`. */
  get command(): { command: string; args: string[] } {
    return { command: 'sh', args: ['-c', this.text] }
  }

  /** With these variables, s3://bucket/ is this storage. */
  get env(): NodeJS.ProcessEnv {
    return { ...BUCKET_ENVIRONMENT, AWS_ENDPOINT_URL: this.#endpoint, AWS_ENDPOINT_URL_S3: this.#endpoint }
  }

  get #script(): string {
    return path.join(this.cluster.folder, 'command.mjs')
  }

  /** Runs `paceline load` with the command, on the bucket or else on the mounted folder. */
  load(line: string | readonly string[], options: PeerOptions = {}): Program {
    const target = this.#unmount === null ? ['s3://bucket/data', '--endpoint', this.#endpoint] : ['data']
    const words = typeof line === 'string' ? line.split(' ') : line
    const all = ['load', ...target, ...words, '--before-each', this.text, '--json']
    return this.cluster.command(all, { ...options, env: this.env })
  }

  /** Needs root. */
  async mount(): Promise<void> {
    const files = new Files(this.service, { isRemote: true })
    this.#unmount = await mountFuse(
      path.join(this.cluster.folder, 'data'),
      (call) => {
        const close = this.#note(`${CALL_NAMES.get(call.code) ?? call.code} ${files.pathOf(call)}`)
        files.serve({
          ...call,
          answer(answer) {
            close()
            call.answer(answer)
          },
        })
      },
      { servesOpens: true },
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#unmount?.()
    for (const server of this.#servers) server.close().closeAllConnections()
    await this.cluster[Symbol.asyncDispose]()
  }

  async #start(): Promise<void> {
    const answer = answerAsBucket(this.service)
    this.#endpoint = await this.#listen(async (request, response) => {
      const isListing = request.url?.includes('list-type') === true
      response.on('close', this.#note(`${isListing ? 'LIST' : request.method} ${request.url}`))
      await this.stall
      answer(request, response)
    })

    const control = await this.#listen(async (request, response) => {
      const step = decodeURIComponent(request.url?.slice(1) ?? '')
      const during = [...this.#open].map(({ text }) => text)
      const run: CommandRun = { step, during, after: [], ended: once(request.socket, 'close').catch(() => {}) }
      this.#running.add(run)
      const code = await Promise.race([this.onCommand(this.runs.push(run)), run.ended])
      this.#running.delete(run)
      response.end(String(typeof code === 'number' ? code : 0))
    })
    const script = `
      import { get } from 'node:http'
      get('${control}/' + encodeURIComponent(process.env.PACELINE_STAGE), (response) =>
        response.on('data', (code) => {
          if (Number(code) !== 0) console.error('the server said no')
          process.exit(Number(code))
        }),
      )`
    await writeFile(this.#script, script)
  }

  async #listen(listener: RequestListener): Promise<string> {
    const server = createServer({ keepAliveTimeout: 600_000 }, listener)
    this.#servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  /** Logs a request, and returns the function to call when it is answered. */
  #note(text: string): () => void {
    if (LOCK_RENEWAL.test(text)) return () => {}

    const request = { text }
    this.#open.add(request)
    for (const run of this.#running) run.during.push(text)
    if (this.#running.size === 0) this.runs.at(-1)?.after.push(text)
    return () => this.#open.delete(request)
  }
}
