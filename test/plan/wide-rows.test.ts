import { expect, it } from 'vitest'
import { describePlan, parsePlan, unfetchedRowsNotice } from '../../src/plan/mod.ts'

const planOf = (duration: string, more = '') =>
  parsePlan(`target: null://x/\nduration: ${duration}\nworkload: [{ op: put, path: d/, size: 1KiB }]\n${more}`)
const rowNotes = (duration: string, agents: number, more = ''): string[] =>
  describePlan(planOf(duration, more), agents).notices.filter((text) => text.includes('row'))

it.each([
  ['24h', 1, '32 s'],
  ['8h', 64, '1m 04s'],
  ['60s', 1000, '2 s'],
])('a stage of %s on %i agents announces rows of %s, unless the plan writes an interval', (duration, agents, width) => {
  const advice = 'For one a second, add --set perf_log.interval=1s'
  expect(rowNotes(duration, agents)).toEqual([expect.stringContaining(`will cover at least ${width}. ${advice}`)])
  expect(unfetchedRowsNotice(planOf(duration), agents)).toBeNull()

  const written = 'perf_log: { interval: 1s }'
  expect(rowNotes(duration, agents, written)).toEqual([])
  expect(unfetchedRowsNotice(planOf(duration, written), agents)).toContain(
    `will cover at least ${width}. Each node keeps`,
  )
})

it('a stage whose rows all fit has no note', () => {
  expect(rowNotes('59m', 1)).toEqual([])
  expect(unfetchedRowsNotice(planOf('59m', 'perf_log: { interval: 1s }'), 1)).toBeNull()
})

it('a short interval is noted for a stage that always has one row a second', () => {
  const stages = 'distributed: { stages: [{ name: test, order: 1, type: integrity, duration: 10s }] }'
  const { notices } = describePlan(parsePlan(`target: file:///mnt/x/\nperf_log: { interval: 100ms }\n${stages}`), 1)
  expect(notices).toContain('perf_log.interval only applies to workloads: stage "test" has one row a second')
})
