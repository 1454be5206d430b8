import { appendFile, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { NO_OUTLINE } from '../../../src/criteria/mod.ts'
import { machinesOverTime, reportOf, stageSeries, withMachines } from '../../../src/report/mod.ts'
import { highestPoints, whoStandsOut } from '../../../src/report/page/charts/highest-machine.ts'
import type { FigureSeries, MachineValues } from '../../../src/report/timeline/machine-types.ts'
import type { StageSeries } from '../../../src/report/types.ts'
import { MachineHistory } from '../../../src/results/machines/history.ts'
import { ResultsSoFar, SERVERS_FILE } from '../../../src/results/mod.ts'
import { EMPTY_SAMPLE } from '../../../src/work/results/rows.ts'
import { historyOfServers, type MachinesSketch, USUAL, writeServers } from '../../results/made-up-machines.ts'
import { madeUpRun, STARTED_AT } from '../../results/samples.ts'

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `store${at + 1}`)

function stageOf(seconds: number, step = 1): StageSeries {
  const rows = [{ ...EMPTY_SAMPLE, from: 0, second: seconds }]
  return stageSeries({ sequence: 1, from: 0, step, rows, agents: [] })
}

function drawn(given: MachinesSketch, step = 1) {
  const stage = stageOf(given.seconds, step)
  const machines = machinesOverTime(historyOfServers(given), [stage], STARTED_AT)
  const who = (series?: FigureSeries): string =>
    whoStandsOut(highestPoints({ stages: [stage], zoom: null, seriesIn: () => series }))
  return { ...machines, servers: machines?.stages[0]?.servers ?? {}, who }
}

const positionsOf = (values: MachineValues = [], wanted: number | null): number[] =>
  values.flatMap((value, at) => (value === wanted ? at : []))

it('has nothing for a run without machines', () => {
  expect(machinesOverTime(new MachineHistory(), [stageOf(10)], STARTED_AT)).toBeUndefined()
})

it('gives each of a few machines a line, with a gap where it has no reading', () => {
  const { servers, gaps } = drawn({
    servers: namesOf(2),
    seconds: 10,
    plants: [{ kind: 'unread', name: 'store2', from: 4, until: 7, reason: 'no reply' }],
  })
  expect(servers.cpu?.each?.map(({ name, values }) => [name, positionsOf(values, null)])).toEqual([
    ['store1', []],
    ['store2', [4, 5, 6]],
  ])
  // The missing server doesn't pull the median down.
  expect(servers.cpu?.median[5]).toBe(servers.cpu?.each?.[0]?.values[5])
  expect(gaps).toEqual([{ from: 4, to: 7, names: ['store2'], reason: 'no reply' }])
})

it('tells a zero from a missing reading', () => {
  const { servers } = drawn({ servers: namesOf(1), seconds: 2, loadAt: () => 0 })
  expect(servers.diskRead?.highest).toEqual([0, 0])
  expect(servers.diskTime).toBeUndefined()
})

it("shows a missing reading that straddles two of the load's intervals", () => {
  const history = new MachineHistory()
  const sample = { seconds: 1, cpu: { cores: 1, busySeconds: 1, busiestCore: 1 } }
  for (const second of [0.5, 1.5, 3.5, 4.5]) history.servers.add({ name: 'a', endedAt: 1000 * second, sample })
  expect(machinesOverTime(history, [stageOf(4)], 0)?.stages[0]?.servers.cpu?.highest).toEqual([1, null, null, 1])
})

it('draws the median and the highest of many machines, and names the highest with its disk', () => {
  const { servers, who } = drawn({
    servers: namesOf(20),
    seconds: 60,
    plants: [
      { kind: 'full cpu', name: 'store7', from: 10, until: 13 },
      { kind: 'slow disk', name: 'store12', disk: 'nvme2n1', from: 0, until: 60 },
    ],
  })
  expect(servers.cpu?.each).toBeUndefined()
  expect(positionsOf(servers.cpu?.highest, 1)).toEqual([10, 11, 12])
  for (const median of servers.cpu?.median ?? []) expect(median).toBeCloseTo(USUAL.servers.cpu, 1)

  expect(who(servers.cpu)).toBe('mostly store7')
  expect(who(servers.diskTime)).toBe('store12 nvme2n1')
  expect(who(servers.link)).toMatch(/^peak on store\d+ eth0$/)
  expect(who(servers.diskWritten)).toBe('')
})

it('keeps an hour of trouble in its place in a week', () => {
  const HOUR = 3600
  const plants = [{ kind: 'full cpu', name: 'store1', from: 100 * HOUR, until: 101 * HOUR }] as const
  const { servers } = drawn({ servers: namesOf(1), seconds: 168 * HOUR, intervalSeconds: 30, plants }, 600)
  const high = (servers.cpu?.highest ?? []).flatMap((value, at) => ((value ?? 0) > 0.7 ? at : []))
  expect(high).toEqual([600, 601, 602, 603, 604, 605])
})

it('gives one note to servers that have the same gap', () => {
  const plants = namesOf(12).map(
    (name, at) => ({ kind: 'unread', name, from: 2, until: at === 0 ? 20 : 5, reason: 'no route' }) as const,
  )
  const { gaps } = drawn({ servers: namesOf(12), seconds: 20, plants })
  expect(gaps?.map(({ names }) => names)).toEqual([['store1'], namesOf(12).slice(1)])
})

it("keeps a folder's servers beside the load after a leader with another clock has taken over, and counts damaged lines", async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'paceline-machine-series-'))
  onTestFinished(() => rm(dir, { recursive: true, force: true }))
  const work = { seconds: 10, latenciesNs: new Array<number>(100).fill(1e6) }
  const works = { a: work, b: work }
  const { start, decisions } = madeUpRun({
    agents: ['a', 'b'],
    skewMs: { b: 3_600_000 },
    stages: [
      { name: 'one', leader: 'a', term: 1, works },
      { name: 'two', leader: 'b', term: 2, works },
      { name: 'three', leader: 'b', term: 2, works },
    ],
  })
  const results = new ResultsSoFar('run', start, NO_OUTLINE)
  for (const decision of decisions) results.add(decision, false, 1)

  // The third stage begins after 20.5 s.
  const plants = [{ kind: 'full cpu', name: 'store1', from: 24.5, until: 26.5 }] as const
  await writeServers(dir, { servers: namesOf(1), seconds: 31, intervalSeconds: 0.5, plants }, 'a')
  await appendFile(path.join(dir, SERVERS_FILE), 'not JSON\n')
  const folder = await withMachines(dir, results.folder({ status: 'completed', ending: null, unilateral: false }))
  const { machines } = reportOf(folder, { madeBy: '0.1.0' })

  expect(machines?.stages.map(({ servers }) => positionsOf(servers.cpu?.highest, 1))).toEqual([[], [], [4, 5]])
  expect(machines?.damagedLines).toBe(1)
})
