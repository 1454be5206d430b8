/** Sends spans to a collector by OTLP over HTTP, as JSON. Logs a failure once until it works again. */

import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { gzipSync } from 'node:zlib'
import { Agent, request } from 'undici'
import { runtimeName } from '../../mesh/mod.ts'
import { orElse } from '../../shared/io-errors.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { ownVersion } from '../../shared/system/version.ts'
import { attributeList } from './span.ts'
import { PlanSpans } from './spans.ts'
import type { Tracing, TracingOptions } from './types.ts'

const SEND_EVERY_MS = 5000
/** Unless OTEL_EXPORTER_OTLP_TIMEOUT says more or less. */
const TIMEOUT_MS = 10_000
/** Longest wait for the collector when the node exits. */
const CLOSE_MS = 2000
/** The newest ones are kept for a collector that can't take them now. */
const SPANS_MAX = 2048

/** Returns an observer that makes spans from this node's events, and sends them in batches to the collector that the environment names. */
export function openTraces(options: TracingOptions): Tracing {
  const sender = new Sender(options)
  const spans = new PlanSpans({ ...options, done: (span) => sender.add(span) })
  return { meshEvent: (event) => spans.note(event), log: (event) => spans.take(event), close: () => sender.close() }
}

class Sender {
  readonly #options: TracingOptions
  readonly #resource: object
  readonly #end = new AbortController()
  #agent: Agent | null = null
  #waiting: object[] = []
  #timer: ReturnType<typeof setTimeout> | null = null
  /** One request at a time. */
  #sent: Promise<void> = Promise.resolve()
  #hasWarned = false

  constructor(options: TracingOptions) {
    const { env, runId, peer } = options
    this.#options = options
    const attributes = {
      'service.name': 'paceline',
      'service.version': ownVersion(),
      'service.instance.id': `${runId}/${peer}`,
      'host.name': hostname(),
      'process.pid': process.pid,
      'process.runtime.description': runtimeName(),
      ...pairsIn(env.OTEL_RESOURCE_ATTRIBUTES),
      ...(env.OTEL_SERVICE_NAME ? { 'service.name': env.OTEL_SERVICE_NAME } : {}),
    }
    this.#resource = { attributes: attributeList(attributes) }
    if (this.#setting('PROTOCOL') === 'grpc') {
      this.#warn('gRPC is not supported. Use the OTLP/HTTP endpoint of the collector (usually port 4318)')
    }
  }

  add(span: object): void {
    this.#waiting.push(span)
    this.#timer ??= setTimeout(() => this.#flush(), SEND_EVERY_MS).unref()
  }

  async close(): Promise<void> {
    if ((await atMost(CLOSE_MS, this.#flush())) === 'late') {
      this.#warn(`the collector did not answer within ${CLOSE_MS} ms`)
    }
    this.#end.abort()
  }

  #flush(): Promise<void> {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    this.#sent = this.#sent.then(() => this.#send())
    return this.#sent
  }

  async #send(): Promise<void> {
    const spans = this.#waiting
    if (spans.length === 0) return
    this.#waiting = []
    try {
      const status = await this.#post(spans)
      if (status < 300) {
        this.#hasWarned = false
        return
      }
      this.#warn(`the collector answered with status ${status}`)
      // It will not take them later either.
      if (status < 500 && status !== 429) return
    } catch (error) {
      const { code, message } = describeFailure(error)
      this.#warn(message === '' ? code : message)
    }
    for (const span of spans.concat(this.#waiting.splice(0)).slice(-SPANS_MAX)) this.add(span)
  }

  /** Resolves to the status of the answer. */
  async #post(spans: readonly object[]): Promise<number> {
    const { env } = this.#options
    const base = env.OTEL_EXPORTER_OTLP_ENDPOINT?.replace(/\/$/, '')
    const scope = { name: 'paceline', version: ownVersion() }
    const text = JSON.stringify({ resourceSpans: [{ resource: this.#resource, scopeSpans: [{ scope, spans }] }] })
    const isZipped = this.#setting('COMPRESSION') === 'gzip'
    const timeout = AbortSignal.timeout(Number(this.#setting('TIMEOUT')) || TIMEOUT_MS)
    this.#agent ??= new Agent({
      connect: { ca: this.#file('CERTIFICATE'), cert: this.#file('CLIENT_CERTIFICATE'), key: this.#file('CLIENT_KEY') },
    })
    const { statusCode, body } = await request(env.OTEL_EXPORTER_OTLP_TRACES_ENDPOINT || `${base}/v1/traces`, {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        'user-agent': `paceline/${ownVersion()}`,
        ...(isZipped ? { 'content-encoding': 'gzip' } : {}),
        ...pairsIn(env.OTEL_EXPORTER_OTLP_HEADERS),
        ...pairsIn(env.OTEL_EXPORTER_OTLP_TRACES_HEADERS),
      },
      body: isZipped ? gzipSync(text) : text,
      dispatcher: this.#agent,
      signal: AbortSignal.any([timeout, this.#end.signal]),
    })
    await body.dump()
    return statusCode
  }

  /** A setting for traces comes before the one for everything. */
  #setting(name: string): string | undefined {
    const { env } = this.#options
    return env[`OTEL_EXPORTER_OTLP_TRACES_${name}`] || env[`OTEL_EXPORTER_OTLP_${name}`]
  }

  #file(name: string): Buffer | undefined {
    const file = this.#setting(name)
    return file ? readFileSync(file) : undefined
  }

  #warn(why: string): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    const message = `Traces are not exported: ${why}`
    this.#options.log({ event: 'node.warning', code: 'TRACES_NOT_EXPORTED', message })
  }
}

/** Of `name=value,name=value`, where characters can be percent-encoded. */
function pairsIn(text = ''): Record<string, string> {
  const pairs = [...text.matchAll(/([^,=]+)=([^,]*)/g)]
  return Object.fromEntries(pairs.map(([, name = '', value = '']) => [decoded(name.trim()), decoded(value.trim())]))
}

function decoded(text: string): string {
  return orElse(() => decodeURIComponent(text), text)
}
