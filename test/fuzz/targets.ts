/** Every decoder of outside data. It must refuse bad input with its own error, and write accepted input back unchanged. */

import { isDeepStrictEqual } from 'node:util'
import { parseNodeDocument, parseRequest } from '../../src/agent/control/client-protocol.ts'
import { agentProgressSchema } from '../../src/agent/control/feed.ts'
import { parseEntry } from '../../src/mesh/discovery/rendezvous.ts'
import { decodeBody, encodeFrame, FrameReader, headerBytes } from '../../src/mesh/messages/frames.ts'
import {
  type Checked,
  checkGossip,
  checkHello,
  checkIntroduced,
  checkMessage,
  checkNote,
} from '../../src/mesh/messages/wire.ts'
import { MeshError } from '../../src/mesh/mod.ts'
import { normalizeSecret } from '../../src/mesh/transport/secret.ts'
import { PlanError, parsePlan } from '../../src/plan/mod.ts'
import { IoError } from '../../src/shared/io-errors.ts'
import { decodeResult, encodeResult } from '../../src/work/results/result-codec.ts'
import { cut, parse, randomAnswer } from '../io/stores/http/answers.ts'
import type { Prng } from '../sim/prng.ts'
import { mutateBytes, mutateDocument, mutateText } from './mutate.ts'
import * as samples from './samples.ts'
import { serverTargets } from './server-targets.ts'

export interface Target {
  readonly name: string
  /** Makes one input and tries it. Throws if the decoder misbehaves. */
  attempt(prng: Prng): void
  /** The input of the last attempt as readable text. */
  last(): string
}

/** The longest CPU time that a decoder may need for any input, ms. */
const SLOW_MS = 2000

function target<T>(name: string, make: (prng: Prng) => T, take: (input: T) => void): Target {
  let last: T | undefined
  return {
    name,
    attempt(prng) {
      const input = make(prng)
      last = input
      const before = process.cpuUsage()
      take(input)
      const { user, system } = process.cpuUsage(before)
      const took = (user + system) / 1000
      if (took > SLOW_MS) throw new Error(`took ${Math.round(took)} ms`)
    },
    last: () =>
      last instanceof Uint8Array ? `base64 ${Buffer.from(last).toString('base64')}` : String(JSON.stringify(last)),
  }
}

function mustBe(condition: boolean, what: string): asserts condition {
  if (!condition) throw new Error(what)
}

/** Decoders of documents that arrive in frames. */
function framed(name: string, list: readonly unknown[], check: (document: unknown) => Checked<unknown> | null): Target {
  return target(
    name,
    (prng) => frameBody(list, prng),
    (body) => {
      let document: unknown
      try {
        document = decodeBody(body)
      } catch (error) {
        mustBe(error instanceof SyntaxError || error instanceof TypeError, `decodeBody threw ${error}`)
        return
      }
      const checked = check(document)
      if (checked === null) return
      if (!checked.ok) {
        mustBe(checked.fault.length > 0 && checked.fault.length <= 300, 'a refusal says why, in few words')
        return
      }
      const again = check(decodeBody(encodeFrame(checked.value).subarray(headerBytes)))
      mustBe(again?.ok === true, 'what was taken is taken again')
      mustBe(JSON.stringify(again.value) === JSON.stringify(checked.value), 'what was taken is said again the same')
    },
  )
}

function frameBody(list: readonly unknown[], prng: Prng): Uint8Array {
  if (prng.chance(0.6)) return encodeFrame(mutateDocument(list, prng)).subarray(headerBytes)
  return mutateBytes(
    list.map((one) => encodeFrame(one).subarray(headerBytes)),
    prng,
  )
}

const orNull = <T>(value: T | null): Checked<T> | null => (value === null ? null : { ok: true, value })

const frames = target(
  'frames',
  (prng) => {
    const bodies = Array.from({ length: prng.int(1, 4) }, () => encodeFrame(prng.pick(samples.messages)))
    return { bytes: mutateBytes([Buffer.concat(bodies)], prng), cuts: prng.fork() }
  },
  ({ bytes, cuts }) => {
    const whole = readFrames([bytes])
    const parts: Uint8Array[] = []
    for (let at = 0; at < bytes.length;) {
      const end = at + cuts.int(1, 300)
      parts.push(bytes.subarray(at, end))
      at = end
    }
    mustBe(isDeepStrictEqual(whole, readFrames(parts)), 'frames do not depend on how the bytes were cut')
  },
)

const FRAME_MAX = 64 * 1024

function readFrames(parts: readonly Uint8Array[]): unknown[] {
  const reader = new FrameReader(FRAME_MAX)
  const bodies: unknown[] = []
  try {
    for (const part of parts) for (const body of reader.push(part)) bodies.push(Buffer.from(body).toString('hex'))
  } catch (error) {
    mustBe(error instanceof RangeError, `FrameReader threw ${error}`)
    bodies.push('refused')
  }
  mustBe(reader.held <= FRAME_MAX, 'no more is held than a frame')
  return bodies
}

const http = target(
  'http',
  (prng) => {
    const [one, other] = [randomAnswer(prng), randomAnswer(prng)]
    return { bytes: mutateBytes([one.bytes, other.bytes], prng), isForHead: one.isForHead, cuts: prng.fork() }
  },
  ({ bytes, isForHead, cuts }) => {
    const whole = parse([bytes], isForHead)
    const inPieces = parse(cut(bytes, cuts), isForHead)
    mustBe(whole.body.length + whole.stray <= bytes.length, 'an answer has no more bytes than arrived')
    const isComplete = [whole, inPieces].some(({ end }) => end === 'keeps' || end === 'closes')
    // A broken answer may be refused sooner or later.
    const same = isComplete ? inPieces : { ...inPieces, end: whole.end }
    mustBe(isDeepStrictEqual(whole, same), 'an answer does not depend on how the bytes were cut')
  },
)

/** Keys may be in any order: a failure of an older format gets its `class` at the end, and has it in the middle when it is read again. */
function isSameJson(a: unknown, b: unknown): boolean {
  return isDeepStrictEqual(JSON.parse(JSON.stringify(a)), JSON.parse(JSON.stringify(b)))
}

const results = target(
  'results',
  (prng) => {
    if (prng.chance(0.4)) return mutateText(samples.resultTexts, prng)
    return samples.deflated(mutateDocument(samples.results, prng))
  },
  (text) => {
    try {
      const result = decodeResult(text)
      const again = decodeResult(encodeResult(result))
      mustBe(isSameJson(again, result), 'a result is said again the same')
    } catch (error) {
      mustBe(error instanceof IoError, `decodeResult threw ${error}`)
    }
  },
)

const plans = target(
  'plans',
  (prng) => mutateText(samples.plans, prng),
  (text) => {
    try {
      parsePlan(text, 'the plan')
    } catch (error) {
      mustBe(error instanceof PlanError, `parsePlan threw ${error instanceof Error ? error.stack : error}`)
    }
  },
)

const rendezvous = target(
  'rendezvous',
  (prng) =>
    prng.chance(0.5)
      ? mutateText(samples.entries, prng)
      : (JSON.stringify(mutateDocument(samples.entryDocuments, prng)) ?? ''),
  (text) => {
    const entry = parseEntry(text)
    if (entry === undefined) return
    mustBe(isDeepStrictEqual(parseEntry(JSON.stringify(entry)), entry), 'an entry is said again the same')
  },
)

const secrets = target(
  'secrets',
  (prng) => mutateBytes(samples.secrets, prng),
  (bytes) => {
    try {
      const key = normalizeSecret(bytes)
      mustBe(isDeepStrictEqual(normalizeSecret(key), key), 'a key stays the same key')
    } catch (error) {
      mustBe(error instanceof MeshError, `normalizeSecret threw ${error}`)
    }
  },
)

export const targets: readonly Target[] = [
  framed('messages', samples.messages, checkMessage),
  framed('hellos', samples.hellos, checkHello),
  framed('introductions', samples.introductions, checkIntroduced),
  framed('notes', samples.notes, checkNote),
  framed('gossip', samples.gossip, checkGossip),
  framed('requests', samples.requests, (document) => orNull(parseRequest(document))),
  framed('answers', samples.answers, (document) => orNull(parseNodeDocument(document))),
  framed('progress', samples.progress, (document) => orNull(agentProgressSchema.safeParse(document).data ?? null)),
  frames,
  http,
  results,
  plans,
  rendezvous,
  secrets,
  ...serverTargets.map(({ name, make, take }) => target(name, make, take)),
]
