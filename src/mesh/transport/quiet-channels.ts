/**
 * libp2p's peer store opens a `BroadcastChannel` that it never closes. On Node it doesn't keep the process alive. On Deno only the
 * class of `node:worker_threads` behaves like that, so it replaces the global one while libp2p starts.
 */

import worker from 'node:worker_threads'

const usual = globalThis.BroadcastChannel
let starting = 0

export async function withQuietChannels<T>(start: () => Promise<T>): Promise<T> {
  if (process.versions.deno === undefined) return await start()
  starting += 1
  Object.assign(globalThis, { BroadcastChannel: worker.BroadcastChannel })
  try {
    return await start()
  } finally {
    starting -= 1
    if (starting === 0) Object.assign(globalThis, { BroadcastChannel: usual })
  }
}
