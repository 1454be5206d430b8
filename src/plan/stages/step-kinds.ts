/** Decides whether the steps of a stage are turns, a search or a list. Agents, results and `validate` follow that decision. Pure. */

import type { StepKind } from '../../criteria/mod.ts'
import type { WrittenRepeats } from '../kinds/mod.ts'

export interface ClassifiedSteps {
  /** Null without steps. */
  readonly kind: StepKind | null
  /** The settings that only say whose turn it is. Beside another setting, each turn has a whole list. */
  readonly turns: readonly string[]
}

interface Surroundings {
  /** The stage has `before` or `during`. */
  readonly hasCommands: boolean
  /** A variable can change the load of this kind of stage. */
  readonly takesVariables: boolean
  /** The variables that the load is known to read. Nobody knows those of a custom command. */
  readonly variables: readonly string[]
}

/**
 * Returns the `kind` of a stage's steps: `search` with `stop_when`, `answer: peak` or an `auto`; `turns` if they only choose one agent,
 * endpoint or fault at a time; else `list`; null without steps. `turns` has the settings that choose so. A search may stop early and leave
 * out turns, so the caller refuses steps that have both.
 */
export function classifySteps(
  { steps = {}, stop_when: rule, answer }: WrittenRepeats,
  stage: Surroundings,
): ClassifiedSteps {
  const settings = Object.keys(steps)
  if (settings.length === 0) return { kind: null, turns: [] }

  const isSearch = rule !== undefined || answer === 'peak' || Object.values(steps).includes('auto')
  const turns = settings.filter((setting) => isTurn(setting, isSearch, stage))
  if (isSearch) return { kind: 'search', turns }

  return { kind: turns.length === settings.length ? 'turns' : 'list', turns }
}

function isTurn(setting: string, isSearch: boolean, { hasCommands, takesVariables, variables }: Surroundings): boolean {
  if (setting === 'agent' || setting === 'endpoint') return true
  if (!setting.startsWith('env.') || !hasCommands) return false

  // With `stop_when`, the plan says that the variable changes the load.
  if (isSearch && takesVariables) return false

  return !variables.includes(setting.slice('env.'.length))
}
