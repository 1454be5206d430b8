/** Reads a plan from a file, a pipe, or standard input. */

import { type FileHandle, open } from 'node:fs/promises'
import { decoderFor, readWithin } from '../shared/system/text-files.ts'
import { isJobFile } from '../work/kinds/fio/job-file.ts'
import { lacksPrivateText, PRIVATE } from '../work/private-texts.ts'
import { withChanges } from './changes.ts'
import { lackingVariables, withInherited } from './inherited.ts'
import type { StageType } from './kinds/mod.ts'
import { PlanError } from './language/errors.ts'
import { checkAsWritten, NO_FILE, PlanSource, planBytesMax } from './language/source.ts'
import { refuseOtherResults, refuseOtherWorkload } from './other-tools.ts'
import { parsePlan } from './parse.ts'
import { readJobFiles } from './read-jobs.ts'
import { checkEffects } from './set/check-effects.ts'
import { checkOtherPlaces } from './set/other-places.ts'
import { readSettings } from './set/settings.ts'
import { planOfJob, unsetError } from './stages/one-stage.ts'
import { onlyCleans } from './stages/skip.ts'
import type { Plan } from './types.ts'

/** Names of standard input. We read the stream, as opening /dev/stdin fails if it is a socket. */
const STDIN_NAMES: ReadonlySet<string> = new Set(['-', '/dev/stdin'])
/** Starts the keys of `--set` that are options of a job file. */
const OF_FIO = 'fio.'

/**
 * Reads a plan or a fio job file. `skipped` and `cleanupRun`: as for `parsePlan`. `set`: each KEY=VALUE of `--set`.
 * Throws PlanError if it can't be read, is too large, or isn't valid.
 */
export async function readPlanFile(
  file: string,
  skipped: readonly StageType[] = [],
  cleanupRun: string | null = null,
  set: readonly string[] = [],
): Promise<Plan> {
  const shown = shownName(file)
  const text = await readPlanText(file, shown)
  if (!isJobFile(text)) {
    const plan = await planOfText(withInherited(text, process.env), file, skipped, cleanupRun, set)
    refuseShownPlan(plan, shown)
    return plan
  }

  const options = set.flatMap((word) => (word.startsWith(OF_FIO) ? word.slice(OF_FIO.length) : []))
  const others = set.filter((word) => !word.startsWith(OF_FIO))
  return await planOfText(planOfJob(text, shown, process.env, options), NO_FILE, skipped, cleanupRun, others)
}

/** A plan from a result folder or a page may lack its private texts. Commands must not run with what stands in their place. */
function refuseShownPlan({ yaml, stages }: Plan, shown: string): void {
  const unset = lackingVariables(yaml)
  // A cleanup runs no fio job, so it needs none of its variables.
  if (unset.length > 0 && !stages.every(({ cleans }) => cleans)) throw unsetError(shown, unset)
  if (!lacksPrivateText(withInherited(yaml, Object.fromEntries(unset.map((name) => [name, '']))))) return

  const advice = "Write the texts there, or use the plan.yaml of the run's result folder"
  throw new PlanError('PLAN_INVALID', `${shown} has "${PRIVATE}" or a checksum in place of private texts. ${advice}`)
}

/**
 * Parses a plan that was read from `file`: applies each KEY=VALUE of `set`, and reads the fio job files that the plan names. `skipped` and
 * `cleanupRun`: as for `parsePlan`. Throws PlanError, also for a setting without effect, and for all that a run wouldn't do as it is written.
 */
export async function planOfText(
  text: string,
  file: string,
  skipped: readonly StageType[],
  cleanupRun: string | null,
  set: readonly string[],
): Promise<Plan> {
  const plan = await planWithSettings(text, file, skipped, cleanupRun, set)
  // The data of an earlier run must be deletable with its plan, whatever that says about the load.
  if (plan.cleanupRun === undefined && !onlyCleans(skipped)) checkAsWritten(plan.notices)
  return plan
}

async function planWithSettings(
  text: string,
  file: string,
  skipped: readonly StageType[],
  cleanupRun: string | null,
  set: readonly string[],
): Promise<Plan> {
  const shown = shownName(file)
  if (set.length === 0) return parsePlan(text, shown, await readJobFiles(text, file, shown), skipped, cleanupRun)

  const original = new PlanSource(text, shown)
  const settings = readSettings(original.value, set)
  const flags = settings.flatMap(({ key, changes }) => changes.map((change) => ({ ...change, name: `--set ${key}` })))
  const changed = withChanges(text, flags)

  const jobFiles = await readJobFiles(changed, file, { original, flags })
  const plan = parsePlan(changed, { original, flags }, jobFiles, skipped, cleanupRun)

  const experiment = { original: original.value, settings, jobFiles }
  checkOtherPlaces(experiment)
  return { ...plan, notices: [...checkEffects(experiment), ...plan.notices] }
}

function shownName(file: string): string {
  return file === '-' ? '<stdin>' : file
}

/**
 * Reads the text of a plan or fio job from a file, a pipe, or standard input ("-"). `shown`: how messages name the file. Throws PlanError
 * if it is unreadable, too large, not text, or a file of another benchmark.
 */
export async function readPlanText(file: string, shown = file): Promise<string> {
  refuseOtherResults(file)
  const bytes = await readBytes(file, shown)
  if (bytes === null) throw tooLarge(shown, 'more')

  const text = decode(bytes, shown)
  if (!isJobFile(text)) refuseOtherWorkload(text, shown)
  return text
}

/** Null if a pipe has too many. */
async function readBytes(file: string, shown: string): Promise<Buffer | null> {
  try {
    if (STDIN_NAMES.has(file)) return await readWithin(process.stdin, planBytesMax)
    const handle = await open(file, 'r')
    try {
      await checkKind(handle, shown)
      return await readWithin(chunksOf(handle), planBytesMax)
    } finally {
      await handle.close()
    }
  } catch (error) {
    if (error instanceof PlanError) throw error
    const missing = error instanceof Error && 'code' in error && error.code === 'ENOENT'
    const why = missing ? 'the file does not exist' : error instanceof Error ? error.message : String(error)
    throw new PlanError('PLAN_UNREADABLE', `Cannot read ${shown}: ${why}`, { cause: error })
  }
}

async function checkKind(handle: FileHandle, shown: string): Promise<void> {
  const stats = await handle.stat()
  if (!stats.isFile() && !stats.isFIFO() && !stats.isCharacterDevice()) {
    throw new PlanError('PLAN_UNREADABLE', `${shown} is not a file: name a plan in YAML`)
  }
  if (stats.size > planBytesMax) throw tooLarge(shown, `${stats.size} bytes`)
}

async function* chunksOf(handle: FileHandle): AsyncGenerator<Buffer> {
  while (true) {
    const { bytesRead, buffer } = await handle.read(Buffer.alloc(65_536), 0, 65_536, null)
    if (bytesRead === 0) return
    yield buffer.subarray(0, bytesRead)
  }
}

function tooLarge(shown: string, has: string): PlanError {
  return new PlanError(
    'PLAN_TOO_LARGE',
    `${shown} is too large: it has ${has}, and a plan can have at most ${planBytesMax}`,
  )
}

function decode(bytes: Buffer, shown: string): string {
  const decoder = decoderFor(bytes, true)
  try {
    return decoder.decode(bytes)
  } catch (error) {
    const encoding = decoder.encoding.toUpperCase()
    throw new PlanError('PLAN_NOT_TEXT', `${shown} is not ${encoding} text. Save the plan as UTF-8.`, { cause: error })
  }
}
