import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, it } from 'vitest'
import { AddressBook } from '../../../src/mesh/discovery/address-book.ts'
import { Paths } from '../../../src/mesh/links/paths.ts'
import { PeerRecord } from '../../../src/mesh/links/peer-record.ts'
import { answerTo, echoKey } from '../../../src/mesh/transport/echo.ts'
import { userKey } from '../../../src/mesh/transport/user-key.ts'

it('reports that a path carries large packets again, so that a later outage is not blamed on the MTU', async () => {
  const keys = [echoKey(userKey().secret, 'peer')]
  await using server = createServer((socket) => {
    socket.on('error', () => {})
    socket.once('data', (question: Buffer) => {
      socket.write(answerTo(question, keys) ?? '')
      socket.pipe(socket)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`

  const book = new AddressBook()
  book.triedLargePackets(address, 'lost')
  const dialer = { targets: () => [address], hangUp: () => {}, dialSoon: () => {} }
  const news: unknown[] = []
  const events = { onPath: (one: unknown) => news.push(one) }
  const parts = { book, dialer, secret: userKey().secret, isAgent: true, events, closing: new AbortController().signal }
  const paths = new Paths(parts as unknown as ConstructorParameters<typeof Paths>[0])

  await paths.find(new PeerRecord('peer'))
  expect(news).toEqual([{ type: 'path_tried', peer: 'peer', largePackets: 'passed' }])
})
