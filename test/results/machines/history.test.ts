import { expect, it } from 'vitest'
import { MachineHistory } from '../../../src/results/machines/history.ts'
import { FigureMean, MachineTracks } from '../../../src/results/machines/tracks.ts'
import { sum } from '../../../src/shared/numbers.ts'
import { STARTED_AT } from '../samples.ts'

const DAY = 86_400

/** Adds the row that begins at this second. */
function addCpu(tracks: MachineTracks, name: string, second: number, share: number, seconds = 1): void {
  const cpu = { cores: 1, busySeconds: share * seconds, busiestCore: share }
  tracks.add({ name, endedAt: STARTED_AT + 1000 * (second + seconds), sample: { seconds, cpu } })
}

it('keeps few rows of a day, with all its time and its mean', () => {
  const tracks = new MachineTracks()
  for (let second = 0; second < DAY; second++) addCpu(tracks, 'a', second, second % 4 === 0 ? 1 : 0)

  const rows = [...tracks.rowsOf('a')]
  expect(rows.length).toBeGreaterThan(1200)
  expect(rows.length).toBeLessThanOrEqual(2400)
  expect(sum(rows, ({ readMs }) => readMs)).toBe(1000 * DAY)
  expect(sum(rows, ({ figures, readMs }) => readMs * (figures.get('cpu')?.value ?? 0)) / 1000 / DAY).toBeCloseTo(0.25)
})

it('keeps fewer rows of each machine if they are many, also if they come one machine after the other', () => {
  const tracks = new MachineTracks()
  for (let machine = 0; machine < 200; machine++) {
    for (let second = 0; second < 350; second++) addCpu(tracks, `m${machine}`, second, 0.5)
  }
  expect(sum(tracks.names, (name) => [...tracks.rowsOf(name)].length)).toBeLessThanOrEqual(60_000)
})

it("doesn't join the rows of a short stage with those of its long neighbours", () => {
  const tracks = new MachineTracks()
  for (const second of [10_003, 10_006]) tracks.cutAt(STARTED_AT + 1000 * second)
  for (let second = 0; second < 20_000; second++)
    addCpu(tracks, 'a', second, Number(second >= 10_003 && second < 10_006))

  const busy = [...tracks.rowsOf('a')].filter(({ figures }) => figures.get('cpu')?.value !== 0)
  expect(busy.map(({ readMs, figures }) => [readMs, figures.get('cpu')?.value])).toEqual([[3000, 1]])
})

it('counts a time once if two agents of a host tell it', () => {
  const tracks = new MachineTracks()
  for (const share of [0.4, 0.6]) addCpu(tracks, 'a', 0, share)
  expect([...tracks.rowsOf('a')].map(({ readMs, figures }) => [readMs, figures.get('cpu')?.value])).toEqual([
    [1000, 0.5],
  ])
})

it('names the disk that is slow all the time, and not one with a single peak', () => {
  const mean = new FigureMean().add({ value: 30, device: 'sda' }, 1000)
  for (let second = 0; second < 10; second++) mean.add({ value: 8, device: 'sdb' }, 1000)
  expect(mean.add({ value: 30, device: 'sdc' }, 1000).device).toBe('sdb')
})

it('lengthens a gap that goes on, and keeps the longest of very many', () => {
  const history = new MachineHistory()
  for (const until of [1, 2, 900]) history.addGap({ name: 'a', from: 0, until, reason: 'no reply' })
  expect(history.gaps).toEqual([{ name: 'a', from: 0, until: 900, reason: 'no reply' }])

  for (let at = 1; at <= 5000; at++)
    history.addGap({ name: 'a', from: 1000 * at, until: 1000 * at + 1, reason: 'late' })
  expect(history.gaps.length).toBeLessThanOrEqual(1001)
  expect(history.gaps.length + history.gapsLeftOut).toBe(5001)
  expect(history.gaps[0]?.until).toBe(900)
})
