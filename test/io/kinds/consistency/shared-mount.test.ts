/** Agents that seem to be on different hosts, as pods do, compare their mounts before a check. */

import { expect, it } from 'vitest'
import { Channel } from '../../../../src/io/engine/channel/channel.ts'
import { faultOfSharedMount } from '../../../../src/io/kinds/consistency/shared-mount.ts'
import { soleMountTopic } from '../../../../src/work/kinds/consistency/topic.ts'

/** Returns whether each agent refuses. `mounts`: for each agent, the boot ID and device of its mounts. */
async function refusals(fileSystem: string, mounts: readonly string[][]): Promise<boolean[]> {
  const agents = mounts.map((_, at) => `pod-${at}`)
  const channels: Channel[] = agents.map(
    (agent) =>
      new Channel({
        id: 'plan',
        send: () => {},
        publish({ message }) {
          const state = soleMountTopic.schema.parse(message)
          for (const channel of channels) setImmediate(() => channel.receive(soleMountTopic, state, agent))
        },
      }),
  )
  const faults = channels.map((channel, at) => {
    const agent = `pod-${at}`
    const endpoints = (mounts[at] ?? []).map((through) => ({ base: 'file:///mnt/', host: agent, through, fileSystem }))
    return faultOfSharedMount(endpoints, 'abcdef012345', { agent, agents }, channel)
  })
  return (await Promise.all(faults)).map((fault) => fault !== null)
}

it.each([
  ['one mount of one node', 'nfs4', [['a 0:50'], ['a 0:50'], ['a 0:50']], true],
  ['two nodes', 'nfs4', [['a 0:50'], ['a 0:50'], ['b 0:50']], false],
  ['a second mount in one pod', 'nfs4', [['a 0:50'], ['a 0:50'], ['a 0:50', 'a 0:51']], false],
  ['a local disk', 'ext4', [['a 8:1'], ['a 8:1'], ['a 8:1']], false],
])('all pods decide alike about %s', async (_, fileSystem, mounts, isRefused) => {
  expect(await refusals(fileSystem, mounts)).toEqual([isRefused, isRefused, isRefused])
})
