/** How a run was started. Each peer's folder has this, so that `--attach` knows it on any machine. Pure. */

import { z } from 'zod'
import type { Options } from '../../arguments/command-table.ts'
import { flagWords, parseCommandLine } from '../../arguments/parse-arguments.ts'
import { placeFlags } from '../../session/command-lines.ts'
import { isOwnFolder } from '../../session/own-folders.ts'

export interface HowStarted {
  /** Only the flags that choose hosts and storage are set. */
  readonly command: Options<'run'>
  /** Folders on the storage that only this run uses, and that are removed at the end. */
  readonly ownFolders: readonly string[]
}

/** Earlier releases only know the first own folder. */
const schema = z.object({
  flags: z.array(z.string()),
  ownFolder: z.string().nullable(),
  more: z.array(z.string()).default([]),
})

/**
 * Returns the content of started.json, one line of JSON that says how a run was started. It names the files with credentials, and has none
 * of their content.
 */
export function startedText({ command, ownFolders }: HowStarted): string {
  const [ownFolder = null, ...more] = ownFolders
  return JSON.stringify({ flags: flagWords(placeFlags(command)), ownFolder, more })
}

/** Parses the content of started.json. Null unless `startedText` has made the text for this run. */
export function readStarted(text: string, runId: string): HowStarted | null {
  try {
    const { flags, ownFolder, more } = schema.parse(JSON.parse(text))
    const ownFolders = ownFolder === null ? [] : [ownFolder, ...more]
    const line = parseCommandLine(['run', ...flags], {})
    const isOwn = ownFolders.every((one) => isOwnFolder(one, runId))
    return line.name === 'run' && isOwn ? { command: line.options, ownFolders } : null
  } catch {
    return null
  }
}
