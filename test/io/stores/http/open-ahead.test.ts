import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, it } from 'vitest'
import { Connections } from '../../../../src/io/stores/http/connections.ts'

it('gives requests the connections that were opened ahead, unless these have failed', async () => {
  const server = createServer((socket) => socket.resume())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const connections = new Connections(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, null)
  const areNew = (count: number): boolean[] => {
    const taken = Array.from({ length: count }, () => connections.take())
    const states = taken.map(({ isConnecting }) => isConnecting)
    for (const connection of taken) connections.giveBack(connection, false)
    return states
  }

  await connections.openAhead(2)
  expect(areNew(3)).toEqual([false, false, true])

  await once(server.close(), 'close')
  await connections.openAhead(2)
  expect(areNew(1)).toEqual([true])
  connections.close()
})
