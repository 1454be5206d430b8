/** A command brings the rows of its log to its hosts. The plan keeps the log's own path, so that runs can be compared and resumed. */

import { createReadStream, existsSync } from 'node:fs'
import path from 'node:path'
import { pipeline, Readable } from 'node:stream'
import { createGzip } from 'node:zlib'
import { sha256 } from '../../../shared/sha256.ts'
import { readReplayRows } from '../../engine/scripts/log-rows.ts'
import { textOfRows } from '../../engine/scripts/sent-rows.ts'
import { TRACE_FORMATS } from '../traces.ts'
import { isCaptured } from './captured/course.ts'

/** Returns the path that a brought log has below the working folder of an agent. */
export const broughtPath = (log: string): string => `brought-logs/${sha256(log).slice(0, 16)}.rows`

/** Returns the file in which this agent has a log of its plan. */
export function fileOfLog(log: string): string {
  const brought = path.resolve(broughtPath(log))
  return existsSync(brought) ? brought : log
}

/** Returns what hosts get of a log. Captured logs and traces have nothing but their rows. Throws IoError BAD_LOG. */
export async function logForHosts(log: string): Promise<() => Readable> {
  const isPlain = (
    await Promise.all([isCaptured(log), ...TRACE_FORMATS.map((format) => format.matches(log))])
  ).includes(true)
  if (isPlain) return () => createReadStream(log)

  const rows = await readReplayRows(log)
  // Whoever reads the packed text gets its errors.
  return () => pipeline(Readable.from(textOfRows(rows)), createGzip({ level: 1 }), () => {})
}
