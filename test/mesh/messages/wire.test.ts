/** Messages are read as they were written; anything else is refused with a reason. */

import { describe, expect, it } from 'vitest'
import { barrierLimits } from '../../../src/barrier/mod.ts'
import { decodeBody, encodeFrame, FrameReader, headerBytes } from '../../../src/mesh/messages/frames.ts'
import { address, checkGossip, checkHello, checkMessage } from '../../../src/mesh/messages/wire.ts'
import { decisions, hello, messages } from '../samples.ts'

const bodyOf = (document: unknown) => encodeFrame(document).subarray(headerBytes)

describe('messages', () => {
  it.each(messages.map((message) => [message.type, message] as const))('%s comes out as it went in', (_, message) => {
    expect(checkMessage(decodeBody(bodyOf(message)))).toEqual({ ok: true, value: message })
  })

  it.each(Object.entries(decisions))('a %s decision comes out as it went in', (_, decision) => {
    const message = { type: 'decision', decision, startAt: null }
    expect(checkMessage(decodeBody(bodyOf(message)))).toEqual({ ok: true, value: message })
  })

  it('hello and gossip are read as they were written', () => {
    expect(checkHello(decodeBody(bodyOf(hello)))).toEqual({ ok: true, value: hello })
    for (const message of messages) {
      const document = { type: 'message', run: 'r1', incarnation: 'e1', number: 7, message }
      expect(checkGossip(decodeBody(bodyOf(document)))).toEqual({ ok: true, value: document })
    }
  })

  it.each([
    ['no object', 7],
    ['an unknown type', { type: 'obey' }],
    ['a field too many', { type: 'leave', now: true }],
    ['a field too few', { type: 'handover' }],
    ['a negative term', { type: 'handover', ballot: { term: -1, peer: 'a' } }],
    ['a term with a fraction', { type: 'handover', ballot: { term: 1.5, peer: 'a' } }],
    ['a term beyond all terms', { type: 'handover', ballot: { term: 2 ** 53, peer: 'a' } }],
    ['an endless ID', { type: 'handover', ballot: { term: 1, peer: 'a'.repeat(1000) } }],
    ['a sequence beyond all meetings', { type: 'catchup', plan: { number: 1, uid: 'u' }, sequence: 2 ** 49 }],
    ['another incarnation of Object', JSON.parse('{"type":"leave","__proto__":{"x":1}}')],
  ])('%s is refused, and the error says where it is', (_, document) => {
    const checked = checkMessage(document)
    expect(checked.ok).toBe(false)
    if (!checked.ok) expect(checked.fault.length).toBeGreaterThan(0)
  })

  it('a long address is refused without parsing it, which would take seconds for one as long as a frame', () => {
    const faults = (text: string) => address.safeParse(text).error?.issues.map(({ code }) => code)
    expect(faults('no address')).toEqual(['custom'])
    expect(faults('no address'.repeat(100))).toEqual(['too_big'])
  })

  it('a result larger than allowed is refused', () => {
    const ready = messages.find(({ type }) => type === 'ready')
    expect(checkMessage({ ...ready, payload: 'x'.repeat(barrierLimits.payloadCharsMax) }).ok).toBe(true)
    expect(checkMessage({ ...ready, payload: 'x'.repeat(barrierLimits.payloadCharsMax + 1) }).ok).toBe(false)
  })
})

describe('frames', () => {
  it('are read correctly however the bytes are split', () => {
    const documents = [...messages, 'ü€😀'.repeat(1000), null, []]
    const frames = documents.map((document) => encodeFrame(document))
    const all = Buffer.concat(frames)
    for (const size of [1, 3, 7, 64, 1000, all.length]) {
      const reader = new FrameReader(all.length)
      const bodies: Uint8Array[] = []
      for (let at = 0; at < all.length; at += size)
        for (const body of reader.push(all.subarray(at, at + size))) bodies.push(body)
      expect(bodies.map((body) => decodeBody(body))).toEqual(documents)
    }
  })

  it('one that announces too many bytes is refused before they arrive', () => {
    const reader = new FrameReader(1000)
    expect([...reader.push(new Uint8Array([0, 0, 3]))]).toEqual([])
    expect(() => [...reader.push(new Uint8Array([0xe9]))]).toThrow(RangeError)
  })

  it('bytes that are not UTF-8 or not JSON throw an error', () => {
    expect(() => decodeBody(new Uint8Array([0xff, 0xfe]))).toThrow(TypeError)
    expect(() => decodeBody(new TextEncoder().encode('{"a":'))).toThrow(SyntaxError)
  })
})
