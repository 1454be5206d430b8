/** Reads a server through the URL of its node_exporter. */

import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { listed } from '../../../shared/format.ts'
import { unlessAborted } from '../../../shared/system/at-most.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { exporterReadingIn } from '../../../work/machines/exporter.ts'
import { countedOnce } from '../../../work/machines/stacks.ts'
import { REPLY_BYTES_MAX, type Reply, type Source, TOO_LARGE } from './source.ts'

const OK = 200
const BAD_REQUEST = 400

const COLLECT = 'collect[]'
/** node_exporter's answer to a `collect[]` that it doesn't have. FreeBSD's has no `diskstats`, for example. */
const NO_COLLECTOR = /(?:disabled|missing) collector: (\w{1,64})/
/** The warning for an exporter that sees other network interfaces than the host's. */
const OTHER_LINKS =
  "its link is unknown, because node_exporter doesn't count the host's interfaces. If it runs in a container, give that the host's network; otherwise check its --collector.netdev flags"

const HEADERS = { accept: 'text/plain;version=0.0.4', 'accept-encoding': 'identity' }

/** The kernel computes the time of the boot from its clock, so a correction of the clock moves it a little. */
const SAME_BOOT_SECONDS = 2

/** Each pattern is for the code and the message of an error, because Deno often has no code. */
const CAUSES: readonly (readonly [RegExp, string])[] = [
  [/ECONNREFUSED/, 'it refused the connection; check the port, and that node_exporter runs'],
  [/ECONNRESET/, 'it closed the connection'],
  [/ENOTFOUND|EAI_AGAIN|failed to lookup/, "its name wasn't found; check the name"],
  [/EHOSTUNREACH|ENETUNREACH/, "this machine can't reach it; check the address, and the firewall"],
  [
    /wrong version number|packet length too long|corrupt message/,
    "it doesn't use TLS; write http:// instead of https://",
  ],
  [/^HPE_/, "its reply isn't HTTP; check the port, which is usually 9100"],
  [
    /SELF_SIGNED|UNABLE_TO_GET_ISSUER|UNABLE_TO_VERIFY_LEAF|UnknownIssuer/,
    `its certificate isn't trusted; set ${'Deno' in globalThis ? 'DENO_CERT' : 'NODE_EXTRA_CA_CERTS'} to the file of its authority`,
  ],
]

/** Asks over one connection that stays open. It uses no proxy, and follows no redirect. */
export class ExporterSource implements Source {
  /** Without the collectors that the server has refused. */
  readonly #url: URL
  readonly #refused: string[] = []
  readonly #client: typeof http | typeof https
  readonly #agent: http.Agent
  #boot: { readonly id: string; readonly seconds: number } | null = null

  constructor(url: URL) {
    this.#url = new URL(url)
    this.#client = url.protocol === 'https:' ? https : http
    this.#agent = new this.#client.Agent({ keepAlive: true })
  }

  async connect(): Promise<void> {}

  async read(signal: AbortSignal): Promise<Reply> {
    const body = await this.#getAllowed(signal).catch((error: unknown) => {
      throw signal.aborted ? signal.reason : new Error(causeOf(error))
    })

    const { hasRepeats, hasOtherLinks, facts, bootSeconds, atSeconds, ...counters } = exporterReadingIn(
      body.toString('utf8'),
    )
    if (hasRepeats)
      throw new Error('its reply has the counters of several machines; give the URL of each node_exporter')
    if ((counters.cores ?? counters.disks ?? counters.links) === undefined) {
      throw new Error(
        "its reply has no counters of node_exporter, such as node_cpu_seconds_total; check the URL's port and path",
      )
    }
    const counted = countedOnce({ ...counters, atSeconds: 0 }, facts)
    const warnings = hasOtherLinks ? [OTHER_LINKS] : []
    if (this.#refused.length > 0)
      warnings.push(`node_exporter refuses ${COLLECT} for ${listed(this.#refused)}, so Paceline asks without that`)
    return { ...counted, atSeconds, bootId: this.#bootIdOf(bootSeconds), bytes: body.length, warnings }
  }

  /** Returns an ID that only changes when the server restarts. node_exporter has none, so it is made from the time of the boot. */
  #bootIdOf(seconds: number | undefined): string | undefined {
    if (seconds === undefined) return this.#boot?.id

    const same = this.#boot !== null && Math.abs(seconds - this.#boot.seconds) <= SAME_BOOT_SECONDS ? this.#boot : null
    this.#boot = { id: same?.id ?? `${this.#url.href} ${seconds}`, seconds }
    return this.#boot.id
  }

  /** Asks again without each `collect[]` that the server refuses, or without all if it names none. */
  async #getAllowed(signal: AbortSignal): Promise<Buffer> {
    const { status, body } = await this.#get(signal)
    if (status === OK) return body

    const asked = this.#url.searchParams.getAll(COLLECT)
    if (asked.length === 0) throw new Error(refusalOf(status))

    const named = NO_COLLECTOR.exec(body.toString('utf8'))?.[1] ?? ''
    const refused = asked.includes(named) ? [named] : asked
    for (const name of refused) this.#url.searchParams.delete(COLLECT, name)
    this.#refused.push(...refused)
    return await this.#getAllowed(signal)
  }

  async #get(signal: AbortSignal): Promise<Answer> {
    const request = this.#client.get(this.#url, { agent: this.#agent, headers: HEADERS })
    const answer = new Promise<Answer>((resolve, reject) => {
      request.on('error', reject).once('response', (response) => answerOf(response).then(resolve, reject))
    })
    try {
      return await unlessAborted(signal, answer)
    } catch (error) {
      request.destroy()
      // A server may close an idle connection just when it is used again.
      if (request.reusedSocket && describeFailure(error).code === 'ECONNRESET') return await this.#get(signal)
      throw error
    }
  }

  async close(): Promise<void> {
    this.#agent.destroy()
  }
}

function causeOf(error: unknown): string {
  const { code, message } = describeFailure(error)
  const [, cause] = CAUSES.find(([pattern]) => pattern.test(`${code} ${message}`)) ?? []
  return cause ?? (message.trim() || code)
}

interface Answer {
  readonly status: number
  readonly body: Buffer
}

/** Reads a response. It rejects any status but 200 and 400, whose body may name a refused collector. */
function answerOf(response: IncomingMessage): Promise<Answer> {
  const { statusCode: status = 0 } = response
  const chunks: Buffer[] = []
  let bytes = 0
  return new Promise((resolve, reject) => {
    response.on('error', reject)
    if (status !== OK && status !== BAD_REQUEST) return reject(new Error(refusalOf(status)))

    response.on('data', (chunk: Buffer) => {
      bytes += chunk.length
      if (bytes > REPLY_BYTES_MAX) reject(new Error(TOO_LARGE))
      else chunks.push(chunk)
    })
    response.once('end', () => resolve({ status, body: Buffer.concat(chunks) }))
  })
}

function refusalOf(status: number): string {
  const answered = `it answered with the status ${status}`
  if (status >= 300 && status < 400) return `${answered}, and Paceline follows no redirect; give the final URL`
  if (status === BAD_REQUEST) return `${answered}; check the port, and whether it needs https://`
  // An S3 endpoint answers like this too.
  if (status === 401 || status === 403) {
    return `${answered}, and Paceline sends no password; check that this is node_exporter's port, or read this server over SSH`
  }
  return status === 404 ? `${answered}; node_exporter's path is usually /metrics` : answered
}
