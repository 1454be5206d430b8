/** A span, and its form in OTLP as JSON. Times are milliseconds since 1970. */

import { randomBytes } from 'node:crypto'

export type Attributes = Readonly<Record<string, string | number | boolean | readonly string[]>>

export interface SpanOptions {
  readonly traceId: string
  readonly id: string
  readonly parentId: string | undefined
  readonly name: string
  readonly start: number
  readonly attributes: Attributes
  /** Gets the span when it has ended. */
  readonly done: (span: object) => void
}

const KIND_INTERNAL = 1
const STATUS_ERROR = 2

/** Collects the attributes, events and status of one span of a trace. `end` passes it to `done` in the JSON form of OTLP. */
export class Span {
  readonly #options: SpanOptions
  readonly #events: object[] = []
  #attributes: Attributes
  #status: { readonly code?: number; readonly message?: string } = {}

  constructor(options: SpanOptions) {
    this.#options = options
    this.#attributes = options.attributes
  }

  /** Starts a span below this one. */
  child(name: string, start: number, attributes: Attributes): Span {
    const id = randomBytes(8).toString('hex')
    return new Span({ ...this.#options, id, parentId: this.#options.id, name, start, attributes })
  }

  set(attributes: Attributes): void {
    this.#attributes = { ...this.#attributes, ...attributes }
  }

  fail(message: string): void {
    this.#status = { code: STATUS_ERROR, message }
  }

  addEvent(name: string, attributes: Attributes, at: number): void {
    this.#events.push({ name, timeUnixNano: nanoseconds(at), attributes: attributeList(attributes) })
  }

  end(at: number): void {
    const { traceId, id, parentId, name, start, done } = this.#options
    done({
      traceId,
      spanId: id,
      parentSpanId: parentId,
      name,
      kind: KIND_INTERNAL,
      startTimeUnixNano: nanoseconds(start),
      endTimeUnixNano: nanoseconds(at),
      attributes: attributeList(this.#attributes),
      events: this.#events,
      status: this.#status,
    })
  }
}

/** In whole microseconds, because a number can't hold today's nanoseconds. */
const nanoseconds = (ms: number): string => `${Math.round(ms * 1000)}000`

/** Converts attributes to OTLP's list of keys and typed values. */
export const attributeList = (attributes: Attributes): object[] =>
  Object.entries(attributes).map(([key, value]) => ({ key, value: anyValue(value) }))

function anyValue(value: Attributes[string]): object {
  if (typeof value === 'string') return { stringValue: value }
  if (typeof value === 'boolean') return { boolValue: value }
  if (typeof value === 'number') return Number.isInteger(value) ? { intValue: value } : { doubleValue: value }
  return { arrayValue: { values: value.map(anyValue) } }
}
