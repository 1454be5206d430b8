/** A peer that runs for weeks doesn't remember every peer that has ever joined. */

import { expect, it, vi } from 'vitest'
import { Records } from '../../../src/mesh/links/peer-records.ts'
import { met, World } from '../helpers.ts'

vi.mock('../../../src/mesh/limits.ts', async (load) => {
  const real = await load<typeof import('../../../src/mesh/limits.ts')>()
  return { ...real, limits: { ...real.limits, peersMax: 3, hearsayMax: 2 } }
})

it('a peer remembers those that left last, up to a limit', async () => {
  await using world = await World.create()
  const a = await world.peer('a', { rendezvousDir: null })
  const names = ['b', 'c', 'd', 'e', 'f', 'g']
  for (const name of names) {
    const other = await world.peer(name, { rendezvousDir: null, join: [a.address] })
    await met([a, other])
    await other.mesh.leave()
    await a.until(`${name} has left`, () => !a.connected().includes(name))
  }
  await vi.waitFor(() => expect(a.mesh.peers().map(({ name }) => name)).toEqual(['a', 'e', 'f', 'g']), 5000)
})

it('names of peers that do not exist leave room for real ones', () => {
  const records = new Records()
  const there = records.of(peer('here'))
  there.becomeUp()
  const told = ['a', 'b', 'c', 'd'].map((name) => records.ofHearsay(peer(name)))
  expect(told).not.toContain(undefined)
  expect([...records.all()]).toEqual([there, told[2], told[3]])
  for (const record of told.slice(2)) record?.begin('dial')
  expect(records.ofHearsay(peer('e'))).toBeUndefined()
  expect(records.ofHearsay('nobody')).toBeUndefined()
})

/** A peer ID that ends with this text. */
function peer(end: string): string {
  const id = '12D3KooWQ3Yn8qzHxdfSpSU1YXWjds6d7z5F6h5tuhr31xkBW5H3'
  return `${id.slice(0, -end.length)}${end}`
}
