/** `paceline on-host`: the helper. It runs on a host, and answers a command's requests about the peers there. */

import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { messageOf } from '../../../../shared/io-errors.ts'
import { atMost, untilAborted } from '../../../../shared/system/at-most.ts'
import { removeApart } from '../../../../shared/system/remove-apart.ts'
import { describeFolder, filesIn } from './peer-files.ts'
import { PeerProcess } from './peer-process.ts'
import { IDLE_MS, type Reply, type Request, requestSchema } from './requests.ts'

/** On shared storage, other hosts may still write into a folder, or remove it too. */
const REMOVE_AGAIN_MS = 300

/** Runs the helper on the standard streams, and returns its exit code. The scripts of Slurm set the variable. */
export async function runHelper(): Promise<number> {
  await serveRequests(process.stdin, process.stdout, process.env.every_host !== undefined)
  return 0
}

/**
 * Answers requests until the connection ends, also in the middle of one. `isElsewhere`: Slurm has ended the peers' job, so this runs on
 * another machine that shares their home.
 */
export async function serveRequests(input: Readable, output: Writable, isElsewhere: boolean): Promise<void> {
  const closed = new AbortController()
  const lines = createInterface(input)
  lines.on('close', () => closed.abort()).on('error', () => closed.abort())
  output.on('error', () => closed.abort())

  const requests = lines[Symbol.asyncIterator]()
  while (!closed.signal.aborted) {
    const line = await atMost(IDLE_MS, requests.next(), closed.signal)
    if (line === 'late' || line.done) return
    await untilAborted(closed.signal, reply(requestSchema.parse(JSON.parse(line.value)), output, isElsewhere))
  }
}

/** Rejects if a file breaks off, because no line can follow then. */
async function reply(request: Request, output: Writable, isElsewhere: boolean): Promise<void> {
  const send = (reply: Reply): void => void output.write(`${JSON.stringify(reply)}\n`)

  if (request.type === 'fetch') {
    for await (const { header, content } of filesIn(request.folder, request.patterns)) {
      send({ type: 'file', ...header })
      for await (const piece of content) if (!output.write(piece)) await once(output, 'drain')
    }
  }

  try {
    send({ type: 'answer', answer: await answerTo(request, isElsewhere) })
  } catch (error) {
    send({ type: 'error', message: messageOf(error) })
  }
}

async function answerTo(request: Request, isElsewhere: boolean): Promise<unknown> {
  const peer = new PeerProcess(request.folder, isElsewhere)
  switch (request.type) {
    case 'look':
      return await peer.look()
    case 'stop':
      return await peer.stop()
    case 'abort':
      return await peer.abort(request.reason, request.waitMs)
    case 'describe':
      return await describeFolder(request.folder)
    case 'fetch':
      return null
    case 'remove':
      await removeApart(request.folder, REMOVE_AGAIN_MS)
      return null
  }
}
