/** Calls between threads get their own answers, keep the codes of their errors, and end with their line. */

import { MessageChannel } from 'node:worker_threads'
import { expect, it } from 'vitest'
import { type Calls, ThreadLine } from '../../../src/io/system/thread-line.ts'
import { causeCodeOf, classOf, IoError } from '../../../src/shared/io-errors.ts'
import { onCleanup } from '../helpers.ts'

function lineTo<Theirs extends Calls>(calls: Theirs): ThreadLine<Theirs> {
  const { port1, port2 } = new MessageChannel()
  const caller = new ThreadLine<Theirs>(port1, {})
  const called = new ThreadLine(port2, calls)
  port1.on('message', (message) => caller.receive(message))
  port2.on('message', (message) => called.receive(message))
  onCleanup(() => port1.close())
  return caller
}

it('a later call may be answered first', async () => {
  const slow = Promise.withResolvers<string>()
  const line = lineTo({
    slow: () => slow.promise,
    double: (value: number) => 2 * value,
    end: () => slow.resolve('late'),
  })

  const first = line.call('slow')
  expect(await line.call('double', 21)).toBe(42)
  line.tell('end')
  expect([line.pending, await first, line.pending]).toEqual([1, 'late', 0])
})

it('an error arrives with its code, its class and the code of its cause', async () => {
  const cause = Object.assign(new Error('denied'), { code: 'EACCES' })
  const line = lineTo({ write: () => Promise.reject(new IoError('NOT_WRITABLE', 'Cannot write', { cause })) })

  const error = await line.call('write').catch((thrown) => thrown)
  expect(error).toBeInstanceOf(IoError)
  expect(error).toMatchObject({ code: 'NOT_WRITABLE', message: 'Cannot write' })
  expect([classOf(error), causeCodeOf(error)]).toEqual(['denied', 'EACCES'])
})

it("a result that can't be copied fails its call", async () => {
  await expect(lineTo({ make: () => () => {} }).call('make')).rejects.toThrow('could not be cloned')
})

it('memory moves without a copy', async () => {
  const memory = new ArrayBuffer(16)
  const [back] = await lineTo({ echo: (given: ArrayBuffer) => [given] }).call('echo', memory)
  expect([memory.byteLength, back?.byteLength]).toEqual([0, 16])
})

it('a closed line rejects the calls that wait, and later ones, with its first reason', async () => {
  const line = lineTo({ hang: () => new Promise(() => {}) })
  const waiting = line.call('hang')
  line.close(new Error('first'))
  line.close(new Error('second'))

  await expect(waiting).rejects.toThrow('first')
  await expect(line.call('hang')).rejects.toThrow('first')
})
