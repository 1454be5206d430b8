import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { SendOrder } from '../../../../src/io/stores/http/send-order.ts'

it('runs one burst at a time, and one of each sender in each turn of the event loop', async () => {
  const order = new SendOrder()
  const events: string[] = []
  const send = (name: string, bursts: number): void =>
    order.add(() => {
      events.push(`${name}(`)
      process.nextTick(() => {
        events.push(')')
        if (bursts > 1) send(name, bursts - 1)
        order.startNext()
      })
    })
  send('a', 2)
  send('b', 1)
  send('c', 2)

  await nextTurn()
  expect(events.join('')).toBe('a()b()c()')
  await nextTurn()
  expect(events.join('')).toBe('a()b()c()a()c()')
})

it('reaches all senders within ten turns if a thousand sockets are full, and then starts the next round', async () => {
  const order = new SendOrder()
  const started: number[] = []
  for (let sender = 0; sender < 1000; sender++) order.add(() => started.push(sender))
  await nextTurn()
  order.add(() => started.push(1000))
  order.add(() => started.push(1001))

  for (let turn = 1; turn < 10; turn++) await nextTurn()
  expect(started).toEqual([...Array(1000).keys()])
  await nextTurn()
  expect(started.slice(1000)).toEqual([1000])
})
