/** Fails the validation if this agent's version differs from the leader's: their results wouldn't be comparable. */

import { PacelineError } from '../shared/errors.ts'
import { failResult } from '../work/results/result.ts'
import type { ArmedStage } from '../work/types.ts'
import { ownAbout } from './own-about.ts'

/**
 * Wraps a stage so that it fails with OTHER_VERSION if this agent runs another Paceline version than `leader`, the agent that started the
 * plan. If the leader's version isn't known any more (undefined), the check passes.
 */
export function withSameVersion(
  stage: ArmedStage,
  leader: { readonly name: string; readonly version: () => string | undefined },
): ArmedStage {
  return {
    run: async (options) => {
      const result = await stage.run(options)
      const { version } = ownAbout()
      const theirs = leader.version() ?? version
      if (theirs === version) return result
      const message = `This agent runs Paceline ${version}, but ${leader.name} runs ${theirs}: install the same version everywhere`
      return failResult(result, new PacelineError('OTHER_VERSION', message))
    },
  }
}

/** Throws the PacelineError OTHER_VERSION unless this agent runs `version`, which the earlier attempts of a resumed plan have used. */
export function checkVersionOfRun(version: string | undefined): void {
  const own = ownAbout().version
  if (version === own) return

  const message = `This agent runs Paceline ${own}, but the run used ${version}: install that version everywhere`
  throw new PacelineError('OTHER_VERSION', message)
}
