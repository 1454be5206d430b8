/** How much the kernel still has to send on each connection. It takes megabytes at once, so a slow upload shows its progress only there. */

import { readFile } from 'node:fs/promises'

const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6']
/** Local port, remote port and `tx_queue` of an established connection, in hex. */
const ROW = /^ *\d+: \w+:(\w+) \w+:(\w+) 01 (\w+):/gm

/** Returns the key of a TCP connection in the map of `readSendQueues`. */
export function portsKey(local: number | undefined, remote: number | undefined): string {
  return `${local} ${remote}`
}

/**
 * Reads from /proc how many bytes of each TCP connection the other side hasn't acknowledged, by `portsKey`. Empty if the system doesn't
 * tell.
 */
export async function readSendQueues(): Promise<Map<string, number>> {
  const queues = new Map<string, number>()
  for (const table of TABLES) {
    const text = await readFile(table, 'latin1').catch(() => '')
    for (const [, local, remote, bytes] of text.matchAll(ROW)) {
      queues.set(portsKey(Number(`0x${local}`), Number(`0x${remote}`)), Number(`0x${bytes}`))
    }
  }
  return queues
}
