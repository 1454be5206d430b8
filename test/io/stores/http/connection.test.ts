import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { connect as connectSecurely } from 'node:tls'
import { describe, expect, it, vi } from 'vitest'
import { Connection } from '../../../../src/io/stores/http/connection.ts'
import { Endpoint } from '../../../../src/io/stores/http/endpoint.ts'
import { transportError } from '../../../../src/io/stores/http/faults.ts'
import type { HttpRequest, HttpResponse } from '../../../../src/io/stores/http/operation.ts'
import { onCleanup } from '../../helpers.ts'

const OK = 'HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok'
/** More than the buffers of two sockets hold. */
const LARGE = 64 * 2 ** 20

interface Rig {
  readonly port: number
  /** The server's side of each connection. */
  readonly sockets: Socket[]
  readonly heads: string[]
  repeats: number
  send(more?: Partial<HttpRequest>): Promise<HttpResponse>
}

/** `answer` is called for each head of a request. */
async function start(
  answer: (socket: Socket, count: number) => unknown,
  attempts = 1,
  host = '127.0.0.1',
): Promise<Rig> {
  const server = createServer((socket) => {
    rig.sockets.push(socket.on('error', () => {}))
    // A head may arrive in pieces, or together with the end of a body. Bodies are zeros.
    let text = ''
    socket.on('data', (data: Buffer) => {
      if (data[0] === 0 && data.at(-1) === 0 && !data.includes('/')) return
      const heads = (text + data.toString('latin1').replaceAll('\0', '')).split('\r\n\r\n')
      text = heads.pop() ?? ''
      for (const head of heads) answer(socket, rig.heads.push(head))
    })
  })
  await once(server.listen(0, host), 'listening')
  const { port } = server.address() as AddressInfo
  const access = { attempts, backoffMs: 1, throttledBackoffMs: 1, caFile: null, expiresAt: null }
  const url = `http://${host.includes(':') ? `[${host}]` : host}:${port}`
  const endpoint = new Endpoint(
    { url, access, headers: [], timeoutMs: null, onRepeat: () => rig.repeats++ },
    { secrets: [], headersFor: (_request, more) => more.flat() },
  )
  const send: Rig['send'] = (more) => endpoint.request({ kind: 'set', method: 'GET', path: '/a', query: '', ...more })
  const rig: Rig = { port, sockets: [], heads: [], repeats: 0, send }
  onCleanup(() => {
    endpoint.close()
    server.close()
    for (const socket of rig.sockets) socket.destroy()
  })
  return rig
}

function largePut(): Partial<HttpRequest> & { readonly sent: () => number } {
  const chunk = Buffer.alloc(2 ** 18)
  let chunks = 0
  const open = () => ({ next: () => chunk, release: () => chunks++ })
  return { method: 'PUT', body: { length: LARGE, open }, sent: () => chunks * chunk.length }
}

function useFakeTicks(): void {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onCleanup(() => void vi.useRealTimers())
}

const closed = (socket: Socket | undefined): Promise<unknown> =>
  new Promise((resolve) => socket?.once('close', resolve))

describe('a connection', () => {
  it('keeps the pieces of a text apart, although all of them arrive in one buffer', async () => {
    const rig = await start((socket, count) => {
      socket.write(`HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\netag: ${count}\r\n\r\n1\r\n${count}\r\n`)
      if (count < 2) return
      setTimeout(() => {
        for (const one of rig.sockets) one.write(`64\r\n${'x'.repeat(100)}\r\n0\r\n\r\n`)
      }, 20)
    })
    const answers = await Promise.all([rig.send(), rig.send()])
    for (const { text, headers } of answers) expect(text).toBe(`${headers.etag}${'x'.repeat(100)}`)
  })

  it.each([
    ['ends with the connection', 'HTTP/1.1 200 OK\r\n\r\nok', true],
    ['says close', OK.replace('\r\n', '\r\nconnection: close\r\n'), false],
    ['allows only a second of rest', OK.replace('\r\n', '\r\nkeep-alive: timeout=1\r\n'), false],
    ['has another one behind it', OK + OK.replace('ok', 'no'), false],
  ])('is not used again if an answer %s', async (_what, answer, ends) => {
    const rig = await start((socket) => (ends ? socket.end(answer) : socket.write(answer)))
    expect([(await rig.send()).text, (await rig.send()).text, rig.sockets.length]).toEqual(['ok', 'ok', 2])
  })

  it.each(['end', 'write'] as const)(
    'is replaced without an error after an unasked %s of the server',
    async (action) => {
      const rig = await start((socket) => socket.write(OK))
      await rig.send()
      rig.sockets[0]?.[action](action === 'end' ? '' : 'HTTP/1.1 408 Timeout\r\ncontent-length: 0\r\n\r\n')
      await closed(rig.sockets[0])
      expect([(await rig.send()).text, rig.sockets.length, rig.repeats]).toEqual(['ok', 2, 0])
    },
  )

  it('that the server closes just as a request leaves costs one counted repetition', async () => {
    const rig = await start((socket) => socket.write(OK), 2)
    await rig.send()
    rig.sockets[0]?.destroy()
    expect([(await rig.send()).text, rig.repeats]).toEqual(['ok', 1])
  })

  it('is closed before the server would close it, and if an answer stalls', async () => {
    useFakeTicks()
    const rig = await start((socket, count) =>
      count < 3 ? socket.write(OK.replace('\r\n', '\r\nkeep-alive: timeout=5\r\n')) : vi.advanceTimersByTime(61_000),
    )
    await rig.send()
    vi.advanceTimersByTime(2000)
    await rig.send()
    expect(rig.sockets).toHaveLength(1)
    vi.advanceTimersByTime(3000)
    await closed(rig.sockets[0])
    await expect(rig.send()).rejects.toMatchObject({
      code: 'TIMED_OUT',
      message: 'no progress for 60 s: check the storage, or raise op_timeout',
    })
  })

  it('gives up if it is not made within 10 s', async () => {
    useFakeTicks()
    const sent = (await start(() => {})).send()
    vi.advanceTimersByTime(10_500)
    await expect(sent).rejects.toMatchObject({ code: 'CONNECTION_LOST', message: 'no connection within 10 s' })
  })

  it('stops a put that is refused early', async () => {
    const rig = await start((socket, count) =>
      count === 1 ? socket.pause().write('HTTP/1.1 403 No\r\ncontent-length: 0\r\n\r\n') : socket.write(OK),
    )
    const put = largePut()
    await expect(rig.send(put)).rejects.toMatchObject({ code: 'FORBIDDEN' })
    expect(put.sent()).toBeLessThan(LARGE)
    expect([(await rig.send()).text, rig.sockets.length]).toEqual(['ok', 2])
  })

  it('sends a large body while the server has stopped reading another', async () => {
    const rig = await start((socket, count) => (count === 1 ? socket.pause() : socket.write(OK)))
    const puts = [largePut(), largePut()]
    await Promise.race(puts.map(rig.send))
    expect(puts.filter((put) => put.sent() === LARGE)).toHaveLength(1)
  })

  it('counts an early success only after the whole body is sent', async () => {
    const rig = await start((socket, count) => (count < 3 ? socket.write(OK) : socket.end(OK)))
    const put = largePut()
    await rig.send(put)
    await rig.send()
    expect([put.sent(), rig.sockets.length]).toEqual([LARGE, 1])
    await expect(rig.send(largePut())).rejects.toThrow('answered with 200, but did not take all of the data')
  })

  it.each([
    ['SSH-2.0-x', 'CONNECTION_LOST', 'not valid HTTP/1.1'],
    [`HTTP/1.1 200 OK\r\na: ${'a'.repeat(70_000)}`, 'CONNECTION_LOST', 'more than 64 KiB'],
    [
      'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\nz\r\n',
      'TRUNCATED',
      "can't be read, after 1 bytes",
    ],
  ])('reports a malformed answer (%#)', async (answer, code, words) => {
    const rig = await start((socket) => socket.write(answer))
    await expect(rig.send()).rejects.toMatchObject({ code, message: expect.stringContaining(words) })
  })

  it.each([
    [Buffer.from(OK), /^the server does not speak TLS on this port: .* http:\/\/ \(ERR_SSL_\w+\)$/],
    // A record of TLS with the alert "handshake failure".
    [Buffer.of(21, 3, 3, 0, 2, 2, 40), /^TLS failed: [^:]*\(ERR_SSL_.*HANDSHAKE_FAILURE\)$/],
  ])('explains a failed handshake in words that are the same each time (%#)', async (answer, words) => {
    const server = createServer((socket) => socket.on('error', () => {}).once('data', () => socket.end(answer)))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onCleanup(() => void server.close())
    const [error] = await once(connectSecurely((server.address() as AddressInfo).port, '127.0.0.1'), 'error')
    expect(transportError(error).message).toMatch(words)
  })

  it('sends nothing that could add a header or a request, and names no value', async () => {
    const rig = await start((socket) => socket.write(OK), 3)
    await rig.send({ headers: [['token', 'good']] })
    const wrong: Partial<HttpRequest>[] = [
      ...['secret\r\nb: c', 'secret\n', 'secret\0', 'secret\u010a'].map((value) => ({
        headers: [['token', value] as const],
      })),
      ...['a: b\r\nc', '', 'Content-Length', 'host'].map((name) => ({ headers: [[name, 'secret'] as const] })),
      ...['secret HTTP/1.1', 'secret\r\n', 'secret\u010a'].map((query) => ({ query })),
    ]
    for (const error of await Promise.all(wrong.map((request) => rig.send(request).catch((error: unknown) => error))))
      expect(error).toMatchObject({ code: 'BAD_WORK', message: expect.not.stringContaining('secret') })
    expect([rig.heads.length, rig.repeats]).toEqual([1, 0])
  })

  it('reaches an IPv6 address, and gives an empty put a length', async ({ skip }) => {
    const rig = await start((socket) => socket.write(OK), 1, '::1').catch(() => skip('this machine has no IPv6'))
    await rig.send({ method: 'PUT', headers: [['if-none-match', '*']] })
    expect(rig.heads).toEqual([`PUT /a HTTP/1.1\r\nhost: [::1]:${rig.port}\r\nif-none-match: *\r\ncontent-length: 0`])
  })

  it('also reads from a socket without onread', async () => {
    const { port } = await start((socket) => socket.write(OK))
    const connection = new Connection((_onread, onReady) => connect(port, '127.0.0.1', onReady), 0)
    onCleanup(() => connection.close())
    let text = ''
    await new Promise<void>((onEnd, onError) => {
      const onBody = (bytes: Buffer, from: number, to: number): void => {
        text += bytes.toString('latin1', from, to)
      }
      connection.send('GET / HTTP/1.1\r\n\r\n', undefined, false, { onHead: () => {}, onBody, onEnd, onError })
    })
    expect(text).toBe('ok')
  })
})
