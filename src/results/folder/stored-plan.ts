/** Writes the plan into a result folder, and reads it with its private texts. */

import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { sha256 } from '../../shared/sha256.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { damageError } from './damage.ts'
import { ResultsError } from './errors.ts'
import { writeWhole } from './files/atomic-files.ts'
import { OWNER_ONLY, PLAN, SHOWN_PLAN } from './plan-files.ts'
import { loadParser } from './reader.ts'

/** Writes the plan that was submitted into a new result folder. Throws ResultsError. */
export async function writePlan(dir: string, yaml: string): Promise<void> {
  const { shownPlan, storedPlan } = await loadParser()
  const stored = storedPlan(yaml)
  const shown = shownPlan(stored)
  if (shown === stored) return await writeWhole(path.join(dir, PLAN), stored)

  await writeWhole(path.join(dir, SHOWN_PLAN), shown)
  await writeWhole(path.join(dir, PLAN), stored, OWNER_ONLY)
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

  const { shownPlan } = await loadParser()
  if (hash !== sha256(shownPlan(yaml))) throw damageError(dir, [{ file: PLAN, problem: 'damaged' }])
  return yaml
}
