/** Reads the job files that a plan names. That happens before the plan is parsed, because a dead mount must not block the thread. */

import { createReadStream } from 'node:fs'
import path from 'node:path'
import { atMost } from '../shared/system/at-most.ts'
import { decoderFor, readWithin } from '../shared/system/text-files.ts'
import { checkPlan } from './keys/check-keys.ts'
import { PlanError } from './language/errors.ts'
import type { JobFiles } from './language/job-files.ts'
import { type ChangedFrom, PlanSource, planBytesMax } from './language/source.ts'

/** As long as a command waits for the mount of its plan, ms. */
const PATIENCE_MS = 15_000

/**
 * Reads the fio job files that the YAML text `plan` names, and returns their texts by name. Relative names start in the folder of `file`.
 * `shown`: how messages name the plan. Throws PlanError.
 */
export async function readJobFiles(plan: string, file: string, shown: string | ChangedFrom = file): Promise<JobFiles> {
  const jobs = new Map<string, string>()
  if (!plan.includes('job_file')) return jobs

  const { stages = [], distributed } = checkPlan(new PlanSource(plan, shown))
  for (const stage of [...stages, ...(distributed.stages ?? [])]) {
    const name = 'job_file' in stage ? stage.job_file : undefined
    if (typeof name !== 'string' || jobs.has(name)) continue

    jobs.set(name, await readJob(path.resolve(path.dirname(file), name)))
  }
  return jobs
}

async function readJob(place: string): Promise<string> {
  try {
    const bytes = await atMost(PATIENCE_MS, readWithin(createReadStream(place), planBytesMax))
    if (bytes === 'late')
      throw new Error(`its file system gave no answer for ${PATIENCE_MS / 1000} s. Check its server`)
    if (bytes === null) throw new Error(`it has more than ${planBytesMax} bytes`)

    return `${decoderFor(bytes, true).decode(bytes).trimEnd()}\n`
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error)
    throw new PlanError('PLAN_UNREADABLE', `Cannot read the fio job file ${place}: ${why}`, { cause: error })
  }
}
