import { expect, it } from 'vitest'
import { workCells } from '../../../src/cli/commands/status.ts'
import { renderColumns } from '../../../src/shared/format.ts'

const self = { peer: 'id-a', name: 'a', incarnation: '1' }
const core = {
  self,
  role: 'follower',
  term: 1,
  leader: null,
  plan: { number: 1, uid: 'u' },
  sequence: 3,
  stage: 'read',
  members: [self],
  ready: [],
  submissions: [],
  unilateral: false,
  leaderless: null,
  peers: [],
  clock: null,
  rejected: {},
} as const
const progress = { seconds: 6, ops: 60_000, bytes: 0, errors: 1234, p99Ns: 0, done: 0.2 }
const rates = { opsPerSecond: 12_345_678, bytesPerSecond: 123 * 1024 ** 3 }
const status = { core, peers: [], version: '1', runtime: 'node', plan: null }
const work = { sequence: 3, progress: { ...progress, ...rates } }

it('a peer takes one line of 80 columns: progress, time left, rates, errors', () => {
  const name = 'a-very-long-host-name.rack-12.example'
  const cells = workCells({ name, gone: false, status: { ...status, work } })
  expect(cells).toEqual(['a-very-long-host-name.r…', 'running', '20%', '24 s', '12,300,000', '123 GiB/s', '1,234'])
  const heads = ['NAME', 'STATE', 'DONE', 'LEFT', 'OPS/S', 'THROUGHPUT', 'ERRORS']
  for (const line of renderColumns([heads, cells])) expect(line.length).toBeLessThanOrEqual(80)
})

it('peers that are done, preparing, idle or gone have no rates', () => {
  const done = { ...status, core: { ...core, ready: ['id-a'] }, work }
  expect(workCells({ name: 'a', gone: false, status: done })).toEqual(['a', 'done', '100%', '0 s', '0', '0', '1,234'])
  const proposed = { ...status, core: { ...core, sequence: 0, stage: null } }
  expect(workCells({ name: 'a', gone: false, status: proposed }).slice(0, 3)).toEqual(['a', 'preparing', '-'])
  const idle = { ...status, core: { ...core, plan: null } }
  expect(workCells({ name: 'a', gone: false, status: idle }).slice(0, 3)).toEqual(['a', 'idle', '-'])
  expect(workCells({ name: 'a', gone: true, status: null }).slice(0, 3)).toEqual(['a', 'gone', '-'])
})
