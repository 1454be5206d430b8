/** Leaves out stages of a plan, as `--prepare-only` and its like ask for. */

import { type StageType, stageTypes } from '../kinds/mod.ts'

/** Flags that leave stages out of a plan. */
export interface Skipped {
  readonly prepareOnly: boolean
  readonly skipPrepare: boolean
  readonly noCleanup: boolean
  readonly cleanupRun?: string | null
}

const ALL_BUT_CLEANUP = stageTypes.filter((type) => type !== 'cleanup')
const AFTER_PREPARE = stageTypes.filter((type) => type !== 'validation' && type !== 'prepare')

/** Tells whether all types of stages but validation and prepare are skipped, as with `--prepare-only`. */
export function onlyPrepares(skipped: readonly StageType[]): boolean {
  return AFTER_PREPARE.every((type) => skipped.includes(type))
}

/** Returns the types of stages that these command-line flags leave out. */
export function skippedTypes({ prepareOnly, skipPrepare, noCleanup, cleanupRun }: Skipped): readonly StageType[] {
  if (cleanupRun != null) return ALL_BUT_CLEANUP
  if (prepareOnly) return AFTER_PREPARE
  return [...(skipPrepare ? (['prepare'] as const) : []), ...(noCleanup ? (['cleanup'] as const) : [])]
}

/**
 * Returns as `skip` the types of stages that a run leaves out: those in the plan's `skip` (`written`) and in `flags`. A run that only
 * cleans up skips all but cleanups and ignores `written`, because the plan of a run with --no-cleanup says that it skips its cleanup.
 * `implied` is the stage to add if none is left: `cleanup` for such a run, else null.
 */
export function skipOf(
  written: readonly StageType[],
  flags: readonly StageType[],
  cleanupRun: string | null,
): { readonly skip: readonly StageType[]; readonly implied: StageType | null } {
  const skip = cleanupRun !== null || onlyCleans(flags) ? ALL_BUT_CLEANUP : [...new Set([...written, ...flags])]
  return { skip, implied: onlyCleans(skip) ? 'cleanup' : null }
}

/** Plans of earlier releases can only name these types. */
const olderTypes: readonly StageType[] = ['validation', 'prepare', 'execute', 'hybrid', 'custom', 'fio', 'replay']

/** Whether everything but cleanup stages is left out. */
export function onlyCleans(skipped: readonly StageType[]): boolean {
  return !skipped.includes('cleanup') && olderTypes.every((type) => skipped.includes(type))
}
