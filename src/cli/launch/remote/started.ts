/** How a run was started. Each peer's folder has this, so that `--attach` knows it on any machine. Pure. */

import path from 'node:path'
import { z } from 'zod'
import type { Options } from '../../arguments/command-table.ts'
import { flagWords, parseCommandLine } from '../../arguments/parse-arguments.ts'
import { placeFlags } from '../../session/leftovers.ts'
import { shellWord } from '../../shared/width.ts'

export interface HowStarted {
  /** Only the flags that choose hosts and storage are set. */
  readonly command: Options<'run'>
  /** A folder on the storage that only this run uses, and that is removed at the end. */
  readonly ownFolder: string | null
}

const schema = z.object({ flags: z.array(z.string()), ownFolder: z.string().nullable() })

/** One line of JSON. It names the files with credentials, and has none of their content. */
export function startedText({ command, ownFolder }: HowStarted): string {
  return JSON.stringify({ flags: flagWords(placeFlags(command)), ownFolder })
}

/** Null unless `startedText` has made the text for this run. */
export function readStarted(text: string, runId: string): HowStarted | null {
  try {
    const { flags, ownFolder } = schema.parse(JSON.parse(text))
    const line = parseCommandLine(['run', ...flags], {})
    const isOwn =
      ownFolder === null || (path.isAbsolute(ownFolder) && path.basename(ownFolder) === ownFolderName(runId))
    return line.name === 'run' && isOwn ? { command: line.options, ownFolder } : null
  } catch {
    return null
  }
}

export function ownFolderName(runId: string): string {
  return `paceline-${runId}`
}

export function removalCommand(folder: string): string {
  return `rm -rf ${shellWord(folder)}`
}
