/** The judge of a diagnosis finds planted faults in noisy figures, and blames nobody else. */

import { describe, expect, it } from 'vitest'
import type { Bottleneck } from '../../../src/criteria/mod.ts'
import { diagnose, HEALTHY, type World } from './model.ts'

const answerOf = ({ cause, agents, endpoints }: Bottleneck): string =>
  [cause, ...agents, ...endpoints].join(' ').replace(':9000', '')
const TENTH = HEALTHY / 10
const link = { h2: { most: TENTH } }
const path = { h1: { times: 10, through: 'gw3' } }
const quota = { h2: { most: TENTH, throttled: 0.9 } }

const ROWS: readonly (readonly [name: string, world: World, answer: readonly string[]])[] = [
  ['hosts that add up', {}, ['clients']],
  ['one queue for all gateways', { most: HEALTHY }, ['shared']],
  ['a slow gateway', { slow: { gw3: 10 } }, ['endpoint gw3']],
  ['a slow gateway, seen from one machine', { isOneMachine: true, slow: { gw3: 10 } }, ['endpoint gw3']],
  ['a slow link', { odd: link }, ['link h2']],
  ['a slow link to NFS', { odd: link, all: { fileSystem: 'nfs4' } }, ['link h2']],
  ['a slow way in', { odd: { h2: { most: TENTH, only: 'large-reads' } } }, ['link h2']],
  ['a slow way out', { odd: { h2: { most: TENTH, only: 'large-writes' } } }, ['link h2']],
  ['a link that loses packets', { odd: { h2: { times: 3.5, loss: 0.05 } } }, ['link h2']],
  ['a CPU quota', { odd: quota }, ['host h2']],
  ['full CPUs on one host', { odd: { h2: { most: TENTH, busy: 1 } } }, ['host h2']],
  ['a slow path', { odd: path }, ['path h1 gw3']],
  ['a slow link and a slow gateway', { odd: link, slow: { gw3: 10 } }, ['link h2', 'endpoint gw3']],
  ['two slow paths to one gateway', { odd: { ...path, h2: path.h1 } }, ['path h1 gw3', 'path h2 gw3']],
  ['a failing host', { odd: { h2: { most: TENTH, fails: 0.5 } } }, ['host h2']],
  ['a failing gateway', { failing: { gw2: 0.5 } }, ['endpoint gw2']],
  ['a failing path', { odd: { h1: { fails: 0.5, through: 'gw3' } } }, ['path h1 gw3']],
  ['a host that dies', { odd: { h2: { diesIn: 'large-writes-together' } } }, ['clients', 'unknown h2']],
]

/** In 9 of 10 runs, all of `answer`. In no run another cause than these and `unknown`. */
function expectAnswers(world: World, answer: readonly string[], seeds: number): void {
  const all = Array.from({ length: seeds }, (_, seed) => diagnose(world, seed).map(answerOf))
  expect(all.flat().filter((one) => !answer.includes(one) && !one.startsWith('unknown'))).toEqual([])
  const right = all.filter((found) => answer.every((one) => found.includes(one)))
  expect(right.length).toBeGreaterThanOrEqual(0.9 * seeds)
}

describe('three hosts and three gateways', () => {
  it.each(ROWS)('%s', (_, world, answer) => expectAnswers(world, answer, 200))

  it('blames nobody in figures that vary by a quarter', () => {
    const causes = Array.from({ length: 300 }, (_, seed) => diagnose({ noise: 0.25 }, seed)).flat()
    expect(causes.filter(({ cause }) => !['clients', 'unknown'].includes(cause))).toEqual([])
  })
})

describe('40 hosts', () => {
  it.each(ROWS)('%s', (_, world, answer) => expectAnswers({ ...world, hosts: 40 }, answer, 30))

  it('names 14 slow hosts, and says that further ones were not measured alone', () => {
    const odd = Object.fromEntries(
      Array.from({ length: 16 }, (_, at) => [`h${at + 1}`, { most: TENTH, only: 'small' }]),
    )
    const found = diagnose({ hosts: 40, odd }, 1)
    expect(found.filter(({ cause }) => cause === 'link')).toHaveLength(14)
    expect(found.at(-1)).toMatchObject({ cause: 'unknown', agents: { length: 2 } })
  })
})

describe('two hosts', () => {
  it.each<(typeof ROWS)[number]>([
    ['hosts that add up', {}, ['clients']],
    ['one queue', { most: HEALTHY }, ['shared']],
    ['a slow gateway', { slow: { gw3: 10 } }, ['endpoint gw3']],
    ['a slow path', { odd: path }, ['path h1 gw3']],
    ['a CPU quota, which is evidence by itself', { odd: quota }, ['host h2']],
    ['a slow link, which may as well be a fast other host', { odd: link }, ['unknown h2']],
  ])('%s', (_, world, answer) => expectAnswers({ ...world, hosts: 2 }, answer, 200))
})

describe('the answer is unknown for', () => {
  it.each<readonly [string, World, string]>([
    ['agents on one machine with full CPUs', { isOneMachine: true, most: HEALTHY, all: { busy: 1 } }, 'unknown'],
    [
      'agents on one machine that hides its CPUs',
      { isOneMachine: true, most: HEALTHY, all: { busy: null } },
      'unknown',
    ],
    ['a slow turn on one full machine', { isOneMachine: true, slow: { gw3: 10 }, all: { busy: 1 } }, 'unknown gw3'],
    ['a slow agent on the machine of the others', { isOneMachine: true, odd: link }, 'unknown h2'],
    ['a slow host that hides its CPUs', { odd: { h2: { most: TENTH, busy: null } } }, 'unknown h2'],
    ['a slow disk of one host', { odd: link, all: { fileSystem: 'ext4' } }, 'unknown h2'],
    ['one host', { hosts: 1 }, 'unknown'],
    ['one host of five that is much faster', { hosts: 5, odd: { h3: { times: 0.1 } } }, 'unknown h3'],
    [
      'hosts that are slower than the one on the server',
      { odd: { h3: { times: 0.1, interface: 'lo' } } },
      'unknown h1',
    ],
    ['operations that fail everywhere', { odd: link, all: { fails: 0.5 } }, 'unknown'],
  ])('%s', (_, world, answer) => expectAnswers(world, [answer], 100))
})

describe('a diagnosis', () => {
  it('clears a host that was slow only once', () => {
    expectAnswers({ odd: { h2: { times: 10, slowIn: 'large-reads-alone' } } }, ['clients'], 50)
  })

  it('names a host that loses packets and is a third slower, but not one that keeps up', () => {
    expectAnswers({ noise: 0.05, odd: { h2: { times: 1.5, loss: 0.04 } } }, ['link h2'], 100)
    expectAnswers({ odd: { h2: { loss: 0.04 } } }, ['clients'], 100)
  })

  it("doesn't advise more hosts while one loses packets and is slow at times", () => {
    const h2 = { times: 1.4, loss: 0.04, slowIn: 'large-reads-together' }
    expect(diagnose({ noise: 0.02, odd: { h2 } }, 1).map(answerOf)).toEqual(['unknown h2'])
  })

  it('finds a slow link that a shared limit hides when all hosts work', () => {
    expectAnswers({ hosts: 6, most: HEALTHY, odd: { h2: { most: HEALTHY / 4 } } }, ['link h2'], 50)
  })

  it('finds a slow link with a single target', () => expectAnswers({ gateways: 1, odd: link }, ['link h2'], 50))

  it('names a link that is full, also if all hosts are alike', () => {
    const [found, ...more] = diagnose({ noise: 0.01, all: { most: 112, speedMbps: 1000 } }, 1)
    expect(found).toMatchObject({ cause: 'link', agents: ['h1', 'h2', 'h3'] })
    expect(found?.text).toContain('the link of h1, h2, h3 (eth1, 1 Gb/s)')
    expect(more).toEqual([])
  })

  it('says each cause once, with its loads and figures', () => {
    expect(diagnose({ noise: 0, odd: quota }, 1)).toEqual([
      {
        ...{ cause: 'host', agents: ['h2'], endpoints: [], loads: ['large-reads', 'large-writes', 'small-reads'] },
        text: 'Limit: the CPU quota of h2 (0.5 cores). It gets 80.0 MiB/s of large reads alone, where the others reach 800 MiB/s. Raise the CPU limit of the pod, container or service',
      },
    ])
  })
})
