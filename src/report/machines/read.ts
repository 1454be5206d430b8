/** Reads the rows of a result folder's clients and servers as streams, and puts them on the clock of the run's first leader. */

import { MachineHistory } from '../../results/machines/history.ts'
import { type ResultFolder, serverBatchesIn } from '../../results/mod.ts'
import { type TimedStage, timedStagesOf } from '../window/run-times.ts'

/** Offsets of one clock are measured again in each stage. A smaller difference than this is no other clock, ms. */
const SAME_CLOCK_MS = 20

/** Returns the contents of the folder `dir` with what its machines did over time, for a page. */
export async function withMachines(dir: string, folder: ResultFolder): Promise<ResultFolder> {
  const { summary, decisions } = folder
  const stages = timedStagesOf(summary, decisions)
  const shiftAt = shiftsOf(stages)
  const machines = new MachineHistory()
  for (const time of stages.flatMap(({ from, until }) => [from, until])) machines.cutAt(time)

  for await (const { names, rows, gaps, damagedLines } of serverBatchesIn(dir, summary)) {
    machines.servers.expect(names)
    machines.damagedLines += damagedLines
    for (const row of rows) machines.servers.add({ ...row, endedAt: row.endedAt + shiftAt(row.endedAt) })
    for (const gap of gaps)
      machines.addGap({ ...gap, from: gap.from + shiftAt(gap.from), until: gap.until + shiftAt(gap.until) })
  }
  return { ...folder, machines }
}

/** A row has the clock of the leader that started its stage. Returns a function that tells what to add to such a time, ms. */
function shiftsOf(stages: readonly TimedStage[]): (time: number) => number {
  const clocks: TimedStage[] = []
  for (const stage of stages) {
    if (Math.abs(stage.shiftMs - (clocks.at(-1)?.shiftMs ?? Number.POSITIVE_INFINITY)) > SAME_CLOCK_MS)
      clocks.push(stage)
  }
  return (time) => (clocks.findLast(({ from, shiftMs }) => from - shiftMs <= time) ?? clocks[0])?.shiftMs ?? 0
}
