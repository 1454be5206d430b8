/** Leaves out stages of a plan, as `--prepare-only` and its like ask for. */

import { type StageType, stageTypes } from '../kinds/mod.ts'

/** Flags that leave stages out of a plan. */
export interface Skipped {
  readonly prepareOnly: boolean
  readonly skipPrepare: boolean
  readonly noCleanup: boolean
  readonly cleanupRun?: string | null
}

export function skippedTypes({ prepareOnly, skipPrepare, noCleanup, cleanupRun }: Skipped): readonly StageType[] {
  if (cleanupRun != null) return stageTypes.filter((type) => type !== 'cleanup')
  if (prepareOnly) return stageTypes.filter((type) => type !== 'validation' && type !== 'prepare')
  return [...(skipPrepare ? (['prepare'] as const) : []), ...(noCleanup ? (['cleanup'] as const) : [])]
}

/** Plans of earlier releases can only name these types. */
const olderTypes: readonly StageType[] = ['validation', 'prepare', 'execute', 'hybrid', 'custom', 'fio', 'replay']

/** Whether everything but cleanup stages is left out. */
export function onlyCleans(skipped: readonly StageType[]): boolean {
  return !skipped.includes('cleanup') && olderTypes.every((type) => skipped.includes(type))
}
