/**
 * Tells the task of srun that prints the verdict which folders stay on the other nodes. The agents have ended by then, and the nodes may
 * share no folder. So that task listens on its agent's port, which the others are known to reach.
 */

import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import { untilAborted } from '../../../shared/system/at-most.ts'

const newsSchema = z.object({ name: z.string(), left: z.array(z.string()) })

/** The folders that stay on the node of the agent `name`. */
export type News = z.infer<typeof newsSchema>

export interface Line {
  readonly port: number
  /** The run's key, with which each message is signed. */
  readonly secret: Uint8Array
  /** How long to wait for the other side, ms. */
  readonly patienceMs: number
  /** Ends the wait. */
  readonly quit?: AbortSignal | undefined
}

const GREETING = 'paceline-removal '
const HEARD = 'heard'
const LINE_CHARS_MAX = 1024 * 1024
/** A connection that is silent for this long is closed, and the task tries again. */
const SILENCE_MS = 5000
const RETRY_MS = 250

/**
 * Returns the folders that stay, by the name of each task in `awaited` that has told them. The patience counts from the last task that has.
 * Throws if it can't listen.
 */
export async function hearNews(awaited: readonly string[], line: Line): Promise<Map<string, readonly string[]>> {
  const heard = new Map<string, readonly string[]>()
  if (awaited.length === 0) return heard

  const over = Promise.withResolvers<void>()
  const patience = setTimeout(over.resolve, line.patienceMs)
  const sockets = new Set<Socket>()
  const server = createServer(async (socket) => {
    sockets.add(socket)
    const news = await receive(socket, line.secret).catch(() => null)
    if (news === null || !awaited.includes(news.name)) return void socket.destroy()

    if (!heard.has(news.name)) patience.refresh()
    heard.set(news.name, news.left)
    sockets.delete(socket)
    socket.end(`${HEARD}\n`)
    if (heard.size === awaited.length) over.resolve()
  })

  try {
    await once(server.on('error', over.reject).listen(line.port), 'listening').catch(() => {})
    await untilAborted(line.quit, over.promise)
    return heard
  } finally {
    clearTimeout(patience)
    server.close()
    for (const socket of sockets) socket.destroy()
  }
}

/** Tells the task on `host`, which may not listen yet. Resolves when it has heard, or when the patience is over. */
export async function tellNews(news: News, host: string, line: Line): Promise<void> {
  const giveUpAt = performance.now() + line.patienceMs

  while (performance.now() < giveUpAt) {
    const socket = connect(line.port, host)
    const isHeard = await untilAborted(
      line.quit,
      send(socket, news, line.secret).catch(() => false),
    )
    socket.destroy()
    if (isHeard !== false) return
    await sleep(RETRY_MS)
  }
}

/** The greeting has a random number, so that no message of an earlier plan counts. Null if the message isn't signed with the key. */
async function receive(socket: Socket, secret: Uint8Array): Promise<News | null> {
  const greeting = GREETING + randomBytes(16).toString('hex')
  const [signature = '', text = ''] = (await answerTo(guarded(socket), greeting)).split('\t')
  const [given, right] = [Buffer.from(signature), Buffer.from(sign(secret, greeting, text))]
  return given.length === right.length && timingSafeEqual(given, right) ? newsSchema.parse(JSON.parse(text)) : null
}

/** It says nothing before the greeting, because the agent may still have the port. */
async function send(socket: Socket, news: News, secret: Uint8Array): Promise<boolean> {
  const greeting = await nextLine(guarded(socket))
  if (!greeting.startsWith(GREETING)) return false

  const text = JSON.stringify(news)
  return (await answerTo(socket, `${sign(secret, greeting, text)}\t${text}`)) === HEARD
}

function sign(secret: Uint8Array, greeting: string, text: string): string {
  return createHmac('sha256', secret).update(`${greeting}\n${text}`).digest('hex')
}

/** After an error or a silence, the socket just closes. */
function guarded(socket: Socket): Socket {
  socket.setEncoding('utf8').on('error', () => {})
  return socket.setTimeout(SILENCE_MS, () => socket.destroy())
}

function answerTo(socket: Socket, text: string): Promise<string> {
  socket.write(`${text}\n`)
  return nextLine(socket)
}

/** The two sides take turns, so nothing follows a line. Empty if the socket closes first. */
function nextLine(socket: Socket): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>()
  let text = ''
  const add = (chunk: string): void => {
    text += chunk
    if (chunk.includes('\n')) resolve(text.slice(0, text.indexOf('\n')))
    else if (text.length > LINE_CHARS_MAX) socket.destroy()
  }
  socket.on('data', add).once('close', () => resolve(''))
  return promise.finally(() => socket.off('data', add))
}
