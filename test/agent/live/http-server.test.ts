/** The web server when a page fails. */

import { expect, it, vi } from 'vitest'
import { EventHub } from '../../../src/agent/live/hub.ts'
import { startHttp } from '../../../src/agent/live/mod.ts'

it('reports a failing page to the client and to the node', async () => {
  const server = await startHttp({ host: '127.0.0.1', port: 0, tokenFile: null })
  const told: unknown[] = []
  const broken = new Error('no such figure')
  const fail = () => {
    throw broken
  }
  expect((await fetch(`${server.url}/`)).status).toBe(503)
  server.open(new Map([['/', fail]]), (error) => told.push(error))
  const response = await fetch(`${server.url}/`)
  expect([response.status, await response.text()]).toEqual([500, expect.stringContaining('no such figure')])
  expect(told).toEqual([broken])
  await server.close()
})

it('still sends the other documents if one fails', async () => {
  const server = await startHttp({ host: '127.0.0.1', port: 0, tokenFile: null })
  const told: unknown[] = []
  const broken = new Error('no such figure')
  const report = () => {
    throw broken
  }
  const hub = new EventHub({ report, now: () => ({ fine: true }) }, (error) => told.push(error), 10)
  server.open(new Map([['/events', (request, response) => hub.connect(request, response)]]), () => {})
  const response = await fetch(`${server.url}/events`)
  expect(told).toEqual([broken])
  hub.changed('report')
  await vi.waitFor(() => expect(told).toEqual([broken, broken]))
  hub.close()
  expect(await response.text()).toContain('event: now\ndata: {"fine":true}')
  await server.close()
})
