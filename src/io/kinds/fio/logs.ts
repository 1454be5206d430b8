/** Lets fio write its logs into the agent's results. At the paths of the job, agents and groups would overwrite each other's logs. */

import { createReadStream, createWriteStream, existsSync, readdirSync, statSync } from 'node:fs'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { describeReason, IoError } from '../../../shared/io-errors.ts'
import { ownFileMode } from '../../../shared/system/user-umask.ts'
import { type JobSection, logsOf, optionOf, withOverrides } from '../../../work/kinds/fio/job-file.ts'
import type { FioWork, StageContext } from '../../../work/types.ts'
import type { LogFile } from '../../engine/plan/runtime.ts'
import type { PlacedJob } from './paths.ts'
import { type FioWatch, whileWorking } from './silence.ts'

/** Leaves room for both ends of the name within 255 bytes. */
const NAME_CHARS_MAX = 180

/** What fio adds to the name of a log of rates or latencies. */
const ENDING = /^_(bw|iops|[cs]?lat|clat_hist)(\.\d+)?\.log(\.fz)?$/

/** Returns the job with fio's logs redirected into this agent's results. If `logFile` has no place for logs, the job stays as it is. */
export async function withOwnLogs(
  job: PlacedJob,
  { phase }: FioWork,
  { sequence, incarnation = 0, agent, agentsOnHost = 1 }: StageContext,
  logFile: LogFile,
): Promise<PlacedJob> {
  if (job.sections.every((section) => logsOf(section).size === 0)) return job

  const measured = String(phase === 'layout' ? sequence + 1 : sequence).padStart(2, '0')
  const start = await logFile(`fio_${measured}${incarnation === 0 ? '' : `.${incarnation + 1}`}_`)
  if (start === null) return job

  const names = new Map<string, string>()
  const namedLogs = new Map<string, string>()
  const redirected = <Section extends JobSection>(section: Section): Section => {
    const values: Record<string, string> = {}
    for (const [option, written] of logsOf(section)) {
      const named = path.resolve(job.folder, written)
      const isIoLog = option === 'write_iolog'
      if (isIoLog && mayBeReadMeanwhile(named, job)) continue

      const name = names.getOrInsertComputed(named, () => freeName(named, [...names.values()]))
      values[option] = start + name
      // Agents of one host would overwrite each other's copies.
      if (isIoLog || agentsOnHost === 1 || named.includes(agent)) namedLogs.set(start + name, named)
    }
    return withOverrides(section, values)
  }
  return { ...job, sections: job.sections.map(redirected), namedLogs }
}

/** True for a pipe or a device, and if the group itself replays a log. */
function mayBeReadMeanwhile(ioLog: string, { sections }: PlacedJob): boolean {
  if (statSync(ioLog, { throwIfNoEntry: false })?.isFile() === false) return true
  return sections.some((section) => optionOf(section, 'read_iolog')?.includes(path.basename(ioLog)))
}

/** Logs in different folders may have the same name. */
function freeName(file: string, taken: readonly string[]): string {
  const base = path
    .basename(file)
    .replace(/[^\w.-]+/g, '_')
    .slice(0, NAME_CHARS_MAX)
  let name = base
  for (let number = 2; taken.includes(name); number++) name = `${base}-${number}`
  return name
}

/** Copies the logs to the paths that the job names, for the user's scripts and a later `read_iolog`. Throws IoError. */
export async function deliverLogs({ namedLogs, threadsBefore = 0 }: PlacedJob, watch: FioWatch): Promise<void> {
  for (const [own, named] of namedLogs ?? []) {
    // Only an I/O log has no ending. `exitall` may end its section before the start.
    if (existsSync(own)) {
      await copyLog(own, named, 'a', watch).catch((error: unknown) => {
        const text = `Cannot write fio's I/O log to ${named} (${describeReason(error)}). Change write_iolog, or use the copy in the results`
        throw new IoError('NOT_WRITABLE', text, { cause: error })
      })
    }

    for (const ending of endingsOf(own)) {
      // Each group has a fio of its own, which counts its threads from 1.
      const inWholeJob = ending.replace(/\d+/, (thread) => String(threadsBefore + Number(thread)))
      // Like fio, it appends to a log without a thread's number. The results have each log, so a failed copy loses nothing.
      await copyLog(own + ending, named + inWholeJob, /\d/.test(ending) ? 'w' : 'a', watch).catch(() => {})
    }
  }
}

function endingsOf(own: string): string[] {
  const start = path.basename(own)
  const names = readdirSync(path.dirname(own)).filter((name) => name.startsWith(start))
  return names.map((name) => name.slice(start.length)).filter((ending) => ENDING.test(ending))
}

async function copyLog(from: string, to: string, flags: 'a' | 'w', watch: FioWatch): Promise<void> {
  const target = createWriteStream(to, { flags, mode: ownFileMode() })
  const copy = (signal: AbortSignal): Promise<void> => pipeline(createReadStream(from), target, { signal })
  await whileWorking("Copying fio's log", watch, () => target.bytesWritten, copy)
}
