/** One result folder is made from those of the hosts. */

import path from 'node:path'
import { expect, it } from 'vitest'
import { witnessesOf } from '../../../../src/agent/editions/witnesses.ts'
import { collectResults } from '../../../../src/cli/launch/remote/collect-results.ts'
import { HostedPeer } from '../../../../src/cli/launch/remote/hosted-peer.ts'
import { tempFolder } from '../../../io/helpers.ts'
import { openResults } from '../../../results/outlined.ts'
import { gets, planOf } from '../../../results/runs.ts'
import { madeUpRun } from '../../../results/samples.ts'
import { FakeHost, FakeLauncher } from '../fake-launcher.ts'

it('a large plan without a majority keeps the work of a host that is gone, which only its witnesses have', async () => {
  const root = tempFolder()
  const agents = Array.from({ length: 16 }, (_, at) => `host-${at}`)
  const works = Object.fromEntries(agents.map((name) => [name, gets(10)]))
  const { start, decisions } = madeUpRun({
    agents,
    yaml: planOf('{ name: read, type: execute }'),
    stages: [{ name: 'read', leader: 'host-0', term: 1, works }],
  })
  const reports = decisions.flatMap((decision) => (decision.kind === 'start' ? [] : decision.reports))

  // The folder of host-1 is fetched whole. Only host-4 has the work of the hosts 0, 8 and 12.
  const peers: HostedPeer[] = []
  for (const name of ['host-1', 'host-4']) {
    const folder = path.join(root, name)
    const results = await openResults({ out: path.join(folder, 'results'), runId: 'made-up', start })
    await results.recordDecision(start, { unilateral: false, waitedMs: 1 })
    const isKept = (agent: string) => agent === name || witnessesOf(agent, agents, () => true).includes(name)
    for (const report of reports.filter((one) => isKept(one.name))) results.addUndelivered(report)
    await results.finish({ status: 'quorum_lost', ending: { code: 'other', text: 'alone' }, unilateral: false })

    const peer = new HostedPeer({ host: new FakeHost(name, root, () => null), name, folder }, new FakeLauncher(root))
    await peer.look()
    peers.push(peer)
  }

  const { summary } = await collectResults(peers, { runId: 'made-up', out: root }, null)
  const numbers = summary?.stages[0]?.agents.map(({ name }) => Number(name.slice('host-'.length)))
  expect(numbers?.sort((a, b) => a - b)).toEqual([0, 1, 4, 5, 8, 9, 12, 13])
})
