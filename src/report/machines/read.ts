/** Reads the rows of a result folder's clients and servers as streams, and puts them on the clock of the run's first leader. */

import { stat } from 'node:fs/promises'
import path from 'node:path'
import { SERVERS_FILE } from '../../results/folder/servers/records.ts'
import { agentRowsIn } from '../../results/folder/stage-rows.ts'
import { ClientRows, clientRowsOf } from '../../results/machines/clients.ts'
import { MachineHistory } from '../../results/machines/history.ts'
import {
  type LogComparison,
  type ResultFolder,
  type RunSummary,
  readDecisions,
  readLogComparison,
  readPerf,
  serverBatchesIn,
} from '../../results/mod.ts'
import type { MachineRow } from '../../work/machines/sample.ts'
import type { ShownMachines } from '../shown.ts'
import { type TimedStage, timedStagesOf } from '../window/run-times.ts'
import type { Windows } from '../window/types.ts'
import { MeasuredMachines, type MeasuredRow } from './rows.ts'
import { shownMachines } from './shown.ts'
import type { Side } from './types.ts'
import { WindowMachines } from './windows.ts'

/** Offsets of one clock are measured again in each stage. A smaller difference than this is no other clock, ms. */
const SAME_CLOCK_MS = 20

/** The contents of a result folder for a page. */
export interface PageFolder extends ResultFolder {
  readonly shownMachines?: ShownMachines | undefined
  /** Only if a command has compared the agents' decision logs. */
  readonly comparedLogs?: LogComparison | undefined
}

type Run = Pick<ResultFolder, 'summary' | 'decisions' | 'perf'>
type Sink = (side: Side, row: MachineRow) => void

/** The table of the newest page. The last screen has the same table, and a second pass over a long run would take minutes. */
let newest: { readonly version: string; readonly shown: ShownMachines | undefined } | undefined

/** Returns the contents of the folder `dir` with what only a page needs: what its machines did, and the comparison of the decision logs. */
export async function withMachines(dir: string, folder: ResultFolder): Promise<PageFolder> {
  const version = await versionOf(dir)
  const machines = new MachineHistory()
  const shown = shownMachines(await readMeasuredRows(dir, folder, machines))

  if (version !== null) newest = { version, shown }
  return { ...folder, machines, shownMachines: shown, comparedLogs: await readLogComparison(dir) }
}

/** Returns the table of the machines for a terminal, or nothing in a run without `--servers`. Throws ResultsError. */
export async function readShownMachines(dir: string, summary: RunSummary): Promise<ShownMachines | undefined> {
  const version = await versionOf(dir)
  if (version === null) return undefined
  if (version === newest?.version) return newest.shown

  const run = { summary, decisions: await readDecisions(dir), perf: await readPerf(dir, summary) }
  return shownMachines(await readMeasuredRows(dir, run))
}

/** Returns a text that changes with the folder's results. Null if it has no file of servers. */
async function versionOf(dir: string): Promise<string | null> {
  const files = [SERVERS_FILE, 'summary.json'].map((name) => stat(path.join(dir, name)).catch(() => null))
  const [servers, summary] = await Promise.all(files)
  return servers ? JSON.stringify([path.resolve(dir), servers.size, summary?.size, summary?.mtimeMs]) : null
}

/** Returns what the machines did for each measured row. `history` gets the same rows, in the same pass. */
export async function readMeasuredRows(dir: string, run: Run, history?: MachineHistory): Promise<MeasuredRow[]> {
  const { summary, decisions } = run
  const stages = timedStagesOf(summary, decisions)
  for (const time of stages.flatMap(({ from, until }) => [from, until])) history?.cutAt(time)

  const measured = new MeasuredMachines(summary, stages)
  const add = onFirstClock(stages, (side, row) => {
    measured.add(side, row)
    history?.[side].add(row)
  })
  for (const row of clientRowsOf(summary, run.perf)) add('clients', row)
  return measured.rows(await readServers(dir, summary, stages, add, history))
}

/**
 * Returns these windows of a run with what its machines did in them. Without `--servers`, it returns them as they are: the clients' figures
 * alone aren't worth a pass over the rows of each agent. Throws ResultsError.
 */
export async function withMachinesInWindows(
  dir: string,
  { summary, decisions }: Omit<Run, 'perf'>,
  windows: Windows,
): Promise<Windows> {
  const stages = timedStagesOf(summary, decisions)
  const machines = new WindowMachines(windows, stages)
  const add = onFirstClock(stages, (side, row) => machines.add(side, row))
  const servers = await readServers(dir, summary, stages, add)
  if (servers.length === 0) return windows

  const clients = new ClientRows(summary)
  for await (const rows of agentRowsIn(dir, summary)) {
    for (const row of rows.flatMap((one) => clients.add(one) ?? [])) add('clients', row)
  }
  for (const row of clients.finish()) add('clients', row)
  return machines.windows(servers)
}

/** Hands the servers' rows to `sink`, and their gaps to `history`. Returns the names of all servers, also of those without a row. */
async function readServers(
  dir: string,
  summary: RunSummary,
  stages: readonly TimedStage[],
  sink: Sink,
  history?: MachineHistory,
): Promise<readonly string[]> {
  const shiftAt = shiftsOf(stages)
  let servers: readonly string[] = []

  for await (const { names, rows, gaps, damagedLines } of serverBatchesIn(dir, summary)) {
    servers = names
    history?.servers.expect(names)
    for (const row of rows) sink('servers', row)
    if (history === undefined) continue

    history.damagedLines += damagedLines
    for (const gap of gaps)
      history.addGap({ ...gap, from: gap.from + shiftAt(gap.from), until: gap.until + shiftAt(gap.until) })
  }
  return servers
}

/** Returns a sink that moves each row to the clock of the first leader, and hands it to `sink`. */
function onFirstClock(stages: readonly TimedStage[], sink: Sink): Sink {
  const shiftAt = shiftsOf(stages)
  return (side, row) => sink(side, { ...row, endedAt: row.endedAt + shiftAt(row.endedAt) })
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
