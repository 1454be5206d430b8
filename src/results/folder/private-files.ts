/** Writes the files in the private subfolder of a result folder, which users leave out when they pass results on. */

import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { PRIVATE_FOLDER, PRIVATE_FOLDER_MODE } from '../../shared/system/private-folder.ts'
import type { Printed } from '../reports/printed.ts'
import { safeName } from '../tables/safe-name.ts'
import { stagePrefix, unwritableError } from './files/atomic-files.ts'
import { OWNER_ONLY } from './plan-files.ts'

/** Writes a private file of the result folder `dir`. It isn't synced, because a load may be running. Throws ResultsError. */
export async function writePrivate(dir: string, name: string, text: string): Promise<void> {
  const file = path.join(dir, PRIVATE_FOLDER, name)
  try {
    await mkdir(path.dirname(file), { recursive: true, mode: PRIVATE_FOLDER_MODE })
    await writeFile(file, text, { mode: OWNER_ONLY })
  } catch (error) {
    throw unwritableError(file, error)
  }
}

/** Writes what an agent's commands have printed in one iteration, as private/02_login_agent-1.txt. Throws ResultsError. */
export async function writePrinted(
  dir: string,
  { sequence, name }: { readonly sequence: number; readonly name: string },
  agent: string,
  all: readonly Printed[],
): Promise<void> {
  if (all.length === 0) return

  const texts = all.map((one) => (one.name === undefined ? one.text : `${one.name} printed: ${one.text}\n`))
  await writePrivate(dir, `${stagePrefix(sequence, name)}_${safeName(agent)}.txt`, texts.join('\n'))
}
