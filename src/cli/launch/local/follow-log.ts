/** Reads the log of a local peer while the peer writes it. */

import { open } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LogLine } from '../../../agent/events.ts'
import { jsonIn } from '../../../shared/json-in.ts'

const POLL_MS = 20
const CHUNK_BYTES = 64 * 1024

/** Passes each event in a peer's JSON log to `take`, in order. Resolves after `exited`, once it has passed on the last whole line. */
export async function followLog(file: string, exited: Promise<unknown>, take: (event: LogLine) => void): Promise<void> {
  await using log = await open(file)
  const chunk = new Uint8Array(CHUNK_BYTES)
  const decoder = new TextDecoder()
  let unfinished = ''
  let hasExited = false
  void exited.then(() => {
    hasExited = true
  })

  for (;;) {
    const isComplete = hasExited
    const { bytesRead } = await log.read(chunk)
    if (bytesRead === 0 && isComplete) return
    if (bytesRead === 0) await sleep(POLL_MS)

    const lines = (unfinished + decoder.decode(chunk.subarray(0, bytesRead), { stream: true })).split('\n')
    unfinished = lines.pop() ?? ''
    // A full disk may have damaged a line. The results say that the log has lost some.
    for (const event of lines.map(jsonIn)) if (event !== undefined) take(event as LogLine)
  }
}
