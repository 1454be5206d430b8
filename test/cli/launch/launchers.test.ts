/** Host lists, the flags of launchers, and the manifests of pods. test/clusters runs them on real clusters. */

import { describe, expect, it } from 'vitest'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { readPods } from '../../../src/cli/launch/kubernetes/pod-status.ts'
import { podList, runLabel } from '../../../src/cli/launch/kubernetes/pods.ts'
import { readHostList } from '../../../src/cli/launch/remote/host-list.ts'
import { readHostsFile } from '../../../src/cli/launch/remote/hosts-file.ts'
import { planHosts } from '../../../src/cli/launch/remote/plan-hosts.ts'

describe('a list of hosts', () => {
  it.each([
    ['node[08-11]', 'node08 node09 node10 node11'],
    ['a,me@n[1-2,7].example.com b # c', 'a me@n1.example.com me@n2.example.com me@n7.example.com b'],
    ['r[1-2]n[9-10]', 'r1n9 r1n10 r2n9 r2n10'],
    ['fd00::1,[fd00::2]', 'fd00::1 [fd00::2]'],
  ])('%s is %s', (text, hosts) => {
    expect(readHostList(text).join(' ')).toBe(hosts)
  })

  it.each([
    ['n[3-1]', 'not a rising range'],
    ['n[a-c]', 'not a range'],
    ['a port=2222', 'not the name of a host'],
    ['n[1-999999999]', 'more than 1000 hosts'],
  ])('%s is refused', (text, why) => {
    expect(() => readHostList(text)).toThrow(why)
  })

  it('may be a file of MPI or PBS', () => {
    const lines = ['a slots=4', 'b slots = 2 max_slots=8 # c', 'd:16', 'e', 'e', 'fd00::1']
    expect(readHostsFile(lines.join('\r\n')).targets).toEqual(['a', 'b', 'd', 'e', 'fd00::1'])
  })

  it.each([
    ['n1.east n1.west n1-2', '', 'n1 n1-3 n1-2'],
    ['n1.east n1.west', 'n1 n2', 'n1 n2'],
    ['n1.east n1.west', 'n1.west n1', 'n1 n1.west'],
  ])('%s with the agents "%s" has the agents %s', (hosts, agents, names) => {
    const planned = planHosts(hosts.split(' '), agents.split(' ').filter(Boolean))
    expect(planned.map(({ name }) => name).join(' ')).toBe(names)
  })
})

it.each([
  ['--slurm --kubernetes', 'choose one of'],
  ['--slurm --agents 2', 'use --nodes'],
  ['--nodes 2', 'needs --slurm'],
  ['--claim data', 'need --kubernetes'],
  ['--kubernetes --claim a --storage-class b', 'cannot be combined'],
  ['--kubernetes --run-as 0', 'above 0'],
  ['--kubernetes --namespace=-x', 'lower-case'],
  ['--detach', '--detach needs'],
])('run %s is refused', (flags, why) => {
  expect(() => parseCommandLine(['run', ...flags.split(' ')], {})).toThrow(why)
})

describe('pods', () => {
  const options = { agents: 2, image: 'x', user: { uid: 7, gid: 8 }, template: {} }

  it('change the owner of files only on volumes of their own', () => {
    const volumes = [
      { claim: 'data', path: '/data' },
      { storageClass: 'fast', size: '1Gi', path: '/data' },
    ]
    const texts = volumes.map((volume) => JSON.stringify(podList('run', { ...options, volume })))
    expect(texts.map((text) => text.includes('"fsGroup":8'))).toEqual([false, true])
  })

  it('of different runs have different, valid labels', () => {
    const labels = ['a-b', 'a_b', 'A.b', 'a-', 'x'.repeat(64), 'x'.repeat(63)].map(runLabel)
    expect(new Set(labels).size).toBe(labels.length)
    for (const label of labels) expect(label).toMatch(/^[a-z0-9][a-z0-9-]{0,38}[a-z0-9]$/)
  })

  it("say why they can't be scheduled", () => {
    const conditions = [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: 'Insufficient cpu' }]
    const items = [{ metadata: { name: 'p' }, spec: {}, status: { phase: 'Pending', conditions } }]
    expect(readPods(JSON.stringify({ items }))).toMatchObject([
      { state: 'unschedulable', reason: 'Unschedulable: Insufficient cpu' },
    ])
  })
})
