/** Writes the plan into a result folder, and reads it with its private texts. */

import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { sha256 } from '../../shared/sha256.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { PRIVATE_FOLDER } from '../../shared/system/private-folder.ts'
import { damageError } from './damage.ts'
import { ResultsError } from './errors.ts'
import { writeWhole } from './files/atomic-files.ts'
import { readText } from './files/reading.ts'
import { OWNER_ONLY, PLAN, planFileIn, SHOWN_PLAN } from './plan-files.ts'
import { writePrivate } from './private-files.ts'
import { loadParser } from './reader.ts'

/** Has the SHA-256 of a plan.yaml with private texts, because the hash in the results doesn't cover those. */
const WHOLE_HASH = 'plan.sha256'

/** Writes the plan that was submitted into a new result folder. Throws ResultsError. */
export async function writePlan(dir: string, yaml: string): Promise<void> {
  const { shownPlan, storedPlan } = await loadParser()
  const stored = storedPlan(yaml)
  const shown = shownPlan(stored)
  if (shown === stored) return await writeWhole(path.join(dir, PLAN), stored)

  await writeWhole(path.join(dir, SHOWN_PLAN), shown)
  await writeWhole(path.join(dir, PLAN), stored, OWNER_ONLY)
  await writePrivate(dir, WHOLE_HASH, sha256(stored))
}

/** Reads plan.yaml, for a command that needs its private texts. `hash`: that of the folder's summary. Throws ResultsError. */
export async function readWholePlan(dir: string, hash: string | undefined): Promise<string> {
  const file = path.join(dir, PLAN)
  const yaml = await readFile(file, 'utf8').catch((error: unknown) => {
    const why = `Cannot read the plan (${describeFailure(error).message})`
    const advice =
      'If it has variables, headers or commands, only the user who ran it can read it. Ask that user for a copy'
    throw new ResultsError('RESULTS_MISSING', `${why}. ${advice}`, { exitCode: 2, cause: error })
  })

  if (hash === undefined || hash === sha256(yaml)) return yaml

  if (!(await isPlanOfRun(dir, yaml, hash))) throw damageError(dir, [{ file: PLAN, problem: 'damaged' }])
  return yaml
}

/** Tells whether a plan with private texts is the one that has run. Without the private folder, only its other parts can be checked. */
async function isPlanOfRun(dir: string, yaml: string, hash: string): Promise<boolean> {
  const wholeHash = await readText(path.join(dir, PRIVATE_FOLDER, WHOLE_HASH), '').catch(() => '')
  if (wholeHash !== '' && wholeHash !== sha256(yaml)) return false

  // The shown plan of an older folder has checksums, and so another hash.
  const { shownPlan } = await loadParser()
  const shown = await readText(planFileIn(dir), '')
  return shownPlan(yaml) === shownPlan(shown) && [shown, shownPlan(shown)].some((text) => sha256(text) === hash)
}
