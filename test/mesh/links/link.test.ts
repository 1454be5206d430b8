/** The queue for a slow peer is limited: what doesn't fit is dropped, and the stream stays open. */

import type { Stream } from '@libp2p/interface'
import { expect, it } from 'vitest'
import { limits } from '../../../src/mesh/limits.ts'
import { Link } from '../../../src/mesh/links/link.ts'

/** A stream whose other side doesn't read. */
function stuckStream(): Stream & { aborted: boolean } {
  const stream = {
    status: 'open',
    writeBufferLength: 0,
    aborted: false,
    send: (data: Uint8Array) => {
      stream.writeBufferLength += data.length
      return false
    },
    abort: () => {
      stream.aborted = true
    },
  }
  return stream as unknown as Stream & { aborted: boolean }
}

it('one large frame and small ones fit into the queue; a second large one is dropped, and the stream stays open', () => {
  const stream = stuckStream()
  const link = new Link(stream)
  const large = new Uint8Array(limits.frameBytesMax)
  expect(link.send(large)).toBe(true)
  link.flush()
  expect(link.send(large)).toBe(false)
  expect(link.send(new Uint8Array(1000))).toBe(true)
  link.flush()
  expect(stream.writeBufferLength).toBe(limits.frameBytesMax + 1000)
  expect(stream.aborted).toBe(false)
})
