/** Advises the `--set` that an unknown flag stands for, but only after trying it on the plan of the line. */

import { NO_FILE, planOfText, readPlanFile, skippedTypes } from '../../plan/mod.ts'
import { PacelineError, usageError } from '../../shared/errors.ts'
import { parseCommandLine, UnknownKeyFlag } from '../arguments/parse-arguments.ts'
import type { KeySetting } from '../arguments/set-keys.ts'
import { isFile } from '../session/mounts.ts'
import { checkedPlan } from './load/checked-plan.ts'
import { checkLine } from './load/refusals.ts'
import { chooseTargets, siteOf } from './load/site.ts'
import { stagesOfLine } from './load/translate.ts'
import { CLEANUP, planText } from './own-plan.ts'
import { folderOf } from './own-target.ts'

type Environment = Parameters<typeof parseCommandLine>[1]

/** Each further flag multiplies the trials. */
const FLAGS_MAX = 6

/**
 * Returns the refusal of an unknown flag, with the `--set` that the line accepts in its place. If it accepts none, the refusal stays as it
 * is: the plan's own complaint may suggest further settings that nobody has tried.
 */
export async function withTriedAdvice(error: UnknownKeyFlag, env: Environment): Promise<PacelineError> {
  const settings = await tryInstead(error, env, 1)
  if (settings === null) return error

  const others = settings.length > 1 ? ', in place of it and the other unknown flags' : ''
  return usageError(`${error.fault}: use ${settings.map(({ shown }) => shown).join(' ')}${others}`)
}

/** Returns a setting for this unknown flag and for each later one, with which the line is accepted. Null if none are found. */
async function tryInstead({ guesses }: UnknownKeyFlag, env: Environment, flags: number): Promise<KeySetting[] | null> {
  for (const { setting, argv } of guesses) {
    const later = await tryLine(argv, env, flags)
    if (later !== null) return [setting, ...later]
  }
  return null
}

async function tryLine(argv: readonly string[], env: Environment, flags: number): Promise<KeySetting[] | null> {
  try {
    return (await checkPlanOf(argv, env)) ? [] : null
  } catch (error) {
    if (error instanceof UnknownKeyFlag && flags < FLAGS_MAX) return await tryInstead(error, env, flags + 1)
    if (error instanceof PacelineError) return null
    throw error
  }
}

/** Checks the plan of a line without writing anything. Throws as the command would, and returns false if it can't get at the plan. */
async function checkPlanOf(argv: readonly string[], env: Environment): Promise<boolean> {
  const line = parseCommandLine(argv, env)
  switch (line.name) {
    case 'run':
    case 'submit':
    case 'validate': {
      const { plan, set } = line.options
      // Reading a pipe may wait forever.
      if (plan === null || !(await isFile(plan))) return false
      await readPlanFile(plan, skippedTypes(line.options), null, set)
      return true
    }
    case 'load': {
      const { targets, neighbour, agents } = await chooseTargets(line.options)
      const site = siteOf(line.options, targets, agents, neighbour)
      checkLine(line.options, site)
      await checkedPlan(line.options, site, stagesOfLine(line.options, site))
      return true
    }
    case 'profile':
    case 'check':
    case 'diagnose':
    case 'accept': {
      const { target, set } = line.options
      if (target === null) return false
      await planOfText(standInPlan(line.name, target), NO_FILE, [], null, set)
      return true
    }
    default:
      return false
  }
}

/** These commands probe their target before they make their plan. Their keys are about requests, so any plan with puts takes the same. */
function standInPlan(verb: string, target: string): string {
  const place = `${(folderOf(verb, target, true) ?? target).replace(/\/+$/, '')}/`
  const put = { type: 'execute', duration: '1s', workload: [{ op: 'put', path: 'objects/', size: '1MiB' }] }
  return planText('profile', { target: place }, [put, CLEANUP])
}
