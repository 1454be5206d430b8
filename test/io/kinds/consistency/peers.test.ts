import { expect, it } from 'vitest'
import { Peer } from '../../../../src/io/kinds/consistency/peers.ts'

const HOUR = 3_600_000

it("keeps the offset of the quickest exchange, until the agent's clock contradicts it", () => {
  const peer = new Peer(1)

  peer.learn(0, { heard: HOUR + 1, answered: HOUR + 1 }, 2)
  peer.learn(100, { heard: HOUR + 130, answered: HOUR + 130 }, 140)
  expect(peer.offset.ms).toBe(HOUR)

  peer.learn(200, { heard: 5 * HOUR + 220, answered: 5 * HOUR + 220 }, 240)
  expect(peer.offset.ms).toBe(5 * HOUR)
})
