/** Released types that Paceline itself no longer uses. */

import type { ExecuteWork, StageResult } from './shared/types.ts'

/** @deprecated Use `ExecuteWork`, which has these fields. */
export interface AiWork extends Pick<ExecuteWork, 'checkpoint' | 'pace' | 'isEpoch' | 'kvCache'> {}

/** @deprecated Use `StageResult`, which has these fields. */
export interface AiResults extends Pick<StageResult, 'checkpoint' | 'accelerators' | 'kvCache'> {}
