/** What two tests of integrity stages import. */

export type { StageResult } from '../work/types.ts'
export { createEngine, now } from './mod.ts'
