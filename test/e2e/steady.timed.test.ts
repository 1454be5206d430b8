/** Rounds of a stage on several peers: all end them together, although the leader dies in the first one. */

import { expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { Cluster } from './cluster.ts'

/** Any three rounds are steady, and no storage does as many operations as it expects. */
const PLAN = `
target: null://x/
workload: [{ op: put, path: d/, size: 1KiB }]
distributed:
  barrier_sync: { type: majority }
  stages:
    - name: settle
      order: 1
      type: execute
      until_steady: { round: 1s, window: 3, range: 1000%, slope: 1000%, at_most: 5 }
      expect: { ops_above: 1000000000, put: { errors_below: 1% } }
    - { name: after, order: 2, type: execute, duration: 100ms }
`

it('ends the rounds on all peers alike, and tells that an expectation is not met', async () => {
  const names = ['a', 'b', 'c']
  await using cluster = await Cluster.of(names, { args: ['--once'] })
  const leader = cluster.leader()
  const left = names.filter((name) => name !== leader)
  const submit = await cluster.submit(PLAN, ['--agents', '3'])
  await cluster.until('the first round runs', () => cluster.of('stage.started').length === names.length)
  await cluster.kill(leader)
  for (const name of left) expect(await cluster.ended(name)).toEqual({ code: 7, signal: null })
  expect((await submit.ended).code).toBe(7)

  const skipped = 'steady after 3 rounds'
  for (const name of left) {
    expect(cluster.of('stage.finished', name).map((event) => [event.stage, event.skipped])).toEqual([
      ['settle-round-1', undefined],
      ['settle-round-2', undefined],
      ['settle-round-3', undefined],
      ['settle-round-4', skipped],
      ['settle-round-5', skipped],
      ['after', undefined],
    ])
  }
  const { stages, answers } = await readSummary(await cluster.results())
  const [first, second, last] = stages
  expect([first, second]).toMatchObject(Array(2).fill({ steady: null, repeated: null }))
  expect(last).toMatchObject({
    steady: { rounds: 3, window: 3, isSteady: true },
    repeated: { runs: 3, ops: [{ op: 'put' }] },
  })
  expect(answers[0]).toMatchObject({
    expectations: [
      { text: 'ops/s above 1,000,000,000', isMet: false },
      // The errors of the lost agent are unknown.
      { text: 'put errors below 1 %', value: '0 %', isMet: false },
    ],
  })
  expect(submit.stdout).toMatch(/settle \| .*\n +round +time +op .*\n +1 .* put .*\n +2 .* put .*\n +3 .* put /)
  expect(submit.stdout).toMatch(/steady after 3 rounds: [\s\S]*✗ settle: expected ops\/s above 1,000,000,000, got /)
  expect(submit.stdout).toMatch(/settle: not checked: put errors below 1 %: 0 %, but the work of \w is missing/)
  // Rounds that were left out aren't problems, although an agent is missing.
  expect(submit.stdout).not.toMatch(/^ +4 .* of 3$/m)
  expect(submit.stderr).toMatch(/\nNOT MET {3}\S+\n$/)
})

it('a log has a line for each round of a load, and only the last table says whether the rounds were steady', async () => {
  await using cluster = await Cluster.create()
  const steady = 'until_steady={ round: 1s, window: 3, range: 1000%, slope: 1000%, at_most: 4 }'
  const load = cluster.command(['load', 'data', 'randread', '--size', '1m', '--io-rate', '50', '--set', steady])
  await load.ended

  expect(load.stderr.match(/(?<=^done: .*, round )\d/gm)).toEqual(['1', '2', '3'])
  expect(load.stderr).not.toContain('not steady')
  expect(load.stdout).toContain('steady after 3 rounds')
})
