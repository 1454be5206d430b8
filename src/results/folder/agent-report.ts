/** What an agent reported about a stage. All other results can be made from these files again. */

import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { describeFailure } from '../../shared/system/failure.ts'
import { withoutPrinted } from '../reports/printed.ts'
import { ResultsError } from './errors.ts'
import { agentFolder, stagePrefix } from './files/atomic-files.ts'
import { readText } from './files/reading.ts'
import { checkJson } from './reader.ts'

export interface AgentReport {
  readonly agent: string
  /** The peer ID, which tells the processes of one agent apart. Missing up to format 5. */
  readonly process?: string | undefined
  readonly sequence: number
  /** It came after the barrier was released. */
  readonly late: boolean
  /** No decision contained it. */
  readonly undelivered: boolean
  /** Text of `encodeReport`. */
  readonly payload: string
}

const agentReportSchema = z
  .object({
    agent: z.string().max(256),
    process: z.string().max(256).optional(),
    sequence: z.number().int().min(1),
    late: z.boolean(),
    undelivered: z.literal(true).optional(),
    report: z.unknown(),
  })
  .transform(
    ({ report, undelivered = false, ...rest }): AgentReport => ({
      ...rest,
      undelivered,
      payload: JSON.stringify(report),
    }),
  )

/**
 * Returns the path of an agent's report in a result folder, without the ending `_report.json`. An agent may have several reports of a
 * stage: 02_load_report.json, 02_load.2_report.json, and so on. `index` counts from 0.
 */
export function reportStem(agent: string, sequence: number, stage: string, index: number): string {
  return `${agentFolder(agent)}/${stagePrefix(sequence, stage)}${index === 0 ? '' : `.${index + 1}`}`
}

/** Returns the contents of a report's file: one line of JSON. */
export function agentReportText({ payload, undelivered, ...rest }: AgentReport): string {
  const head = JSON.stringify({ ...rest, ...(undelivered ? { undelivered } : {}) })
  // The payload is a large JSON document that was read before, so it is copied as text.
  return `${head.slice(0, -1)},"report":${withoutPrinted(payload)}}\n`
}

/** Paths in `dir` of all reports, by sequence: those of a long run don't fit into memory together. Throws ResultsError. */
export async function reportFilesIn(dir: string): Promise<Map<number, string[]>> {
  const agents = path.join(dir, 'agents')
  const names = await readdir(agents, { recursive: true }).catch((error: unknown) => {
    const { code, message } = describeFailure(error)
    if (code === 'ENOENT') return []
    throw new ResultsError('RESULTS_MISSING', `Cannot read ${agents}: ${message}`)
  })
  const files = names.filter((name) => /^\d+_.*_report\.json$/.test(path.basename(name))).sort()
  return Map.groupBy(
    files.map((name) => path.join('agents', name)),
    (name) => Number.parseInt(path.basename(name), 10),
  )
}

/** Reads and checks these report files, whose paths are relative to `dir`. Throws ResultsError. */
export async function readReports(dir: string, files: readonly string[]): Promise<AgentReport[]> {
  return await Promise.all(
    files.map(async (file) => checkJson(dir, file, agentReportSchema, await readText(path.join(dir, file), null))),
  )
}

/** Reads the report files of all agents about the iteration `sequence` from a result folder. Throws ResultsError. */
export async function readReportsOf(dir: string, sequence: number): Promise<AgentReport[]> {
  return await readReports(dir, (await reportFilesIn(dir)).get(sequence) ?? [])
}
