/** Keeps a network namespace alive until its parent disconnects. For each message, it hands the parent a socket that listens in there. */

import { createServer } from 'node:net'
import process from 'node:process'

process.on('message', () => {
  const server = createServer()
  server.listen(0, '127.0.0.1', () => process.send?.('socket', server, () => server.close()))
})
process.send?.('ready')
