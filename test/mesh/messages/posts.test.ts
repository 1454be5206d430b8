import { expect, it, vi } from 'vitest'
import { limits } from '../../../src/mesh/limits.ts'
import { Guard } from '../../../src/mesh/links/guard.ts'
import { PostOffice } from '../../../src/mesh/messages/posts.ts'
import type { PeerInfo } from '../../../src/mesh/mod.ts'

/** An office whose link to `b` leads back to itself. */
function open() {
  const link = { backlog: 0, frames: 0, heard: [] as string[], refused: [] as string[], guard: new Guard() }
  const b = { peerId: 'b' } as PeerInfo
  const links = {
    kept: { keep: () => {} },
    backlogOf: () => link.backlog,
    guardOf: () => link.guard,
    receiver: { refuse: (_: string, reason: string) => void link.refused.push(reason) },
    send: (_: string, document: unknown) => {
      link.frames++
      office.receive(b, document, 0)
    },
  }
  const office: PostOffice = new PostOffice(links, new Set(['b']))
  office.onPost((_, text) => link.heard.push(text))
  return { office, link, b }
}

it('a sender that is faster than the allowed rate of frames loses nothing, and keeps its order', async () => {
  const { office, link } = open()
  const texts = Array.from({ length: 4000 }, (_, at) => `${at}`)
  for (const text of texts) await Promise.resolve(office.send('b', text))
  await vi.waitFor(() => expect(link.heard).toEqual(texts), 10_000)
})

it.each([
  ['long', 1024, limits.postCharsMax / 1024],
  ['short', 8, limits.postsMax],
])('only the newest %s texts wait for a slow receiver', async (_, length, kept) => {
  const { office, link } = open()
  link.backlog = limits.postBacklogBytesMax + 1
  const texts = Array.from({ length: 5000 }, (_, at) => `${at}`.padEnd(length))
  for (const text of texts) await Promise.resolve(office.send('b', text))
  expect(link.frames).toBe(0)
  link.backlog = 0
  await vi.waitFor(() => expect(link.heard).toEqual(texts.slice(-kept)), 10_000)
})

it('sends nothing to a peer that is not here, or has gone', async () => {
  const { office, link } = open()
  office.send('stranger', 'x')
  office.send('b', 'x')
  office.forget('b')
  await Promise.resolve()
  expect(link.frames).toBe(0)
})

it('the posts of a long suspension leave the budget of other messages alone, and malformed ones are refused', () => {
  const { office, link, b } = open()
  for (let at = 0; at < 3 * limits.messageBurst; at++) {
    expect(link.guard.messages.take()).toBe(true)
    office.receive(b, { type: 'posts', texts: [] }, 0)
  }
  office.receive(b, { type: 'posts', texts: [1] }, 0)
  expect(link).toMatchObject({ heard: [], refused: ['malformed'] })
})
