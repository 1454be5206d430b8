/** Fails the validation if this agent's version differs from the leader's: their results wouldn't be comparable. */

import { PacelineError } from '../shared/errors.ts'
import { failResult } from '../work/results/result.ts'
import type { StageResult } from '../work/types.ts'
import { ownAbout } from './own-about.ts'

/**
 * Fails a result with OTHER_VERSION if this agent runs another Paceline version than `leader`, the agent that started the plan. If the
 * leader's version isn't known any more (undefined), the check passes.
 */
export function failIfOtherVersion(result: StageResult, leader: string, theirs: string | undefined): StageResult {
  const { version } = ownAbout()
  if (theirs === undefined || theirs === version) return result

  const message = `This agent runs Paceline ${version}, but ${leader} runs ${theirs}: install the same version everywhere`
  return failResult(result, new PacelineError('OTHER_VERSION', message))
}

/** Throws the PacelineError OTHER_VERSION unless this agent runs `version`, which the earlier attempts of a resumed plan have used. */
export function checkVersionOfRun(version: string | undefined): void {
  const own = ownAbout().version
  if (version === own) return

  const message = `This agent runs Paceline ${own}, but the run used ${version}: install that version everywhere`
  throw new PacelineError('OTHER_VERSION', message)
}
