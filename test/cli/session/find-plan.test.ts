/** What `--attach` says if it finds no plan. */

import { expect, it } from 'vitest'
import { findPlan } from '../../../src/cli/session/find-plan.ts'
import type { PeerInfo } from '../../../src/mesh/mod.ts'

it('names a peer that is there but does not answer', async () => {
  const peer: PeerInfo = {
    peerId: 'id-a',
    name: 'a',
    incarnation: '1',
    role: 'agent',
    version: '1',
    runtime: 'node',
    addrs: [],
    connected: true,
  }
  const findAmong = (peers: PeerInfo[]) =>
    findPlan({ peerId: 'own', peers: () => peers, openClient: () => Promise.reject(new Error('timed out')) }, 'r')
  await expect(findAmong([peer])).rejects.toThrow("a didn't answer")
  await expect(findAmong([])).rejects.toThrow('No peer of run "r" knows of a plan')
})
