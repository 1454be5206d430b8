/** No flag of a line wins over another: a `--set` that contradicts a flag is refused, in every command. Pure. */

import type { Plan } from '../../plan/mod.ts'
import { mostAgents } from '../../plan/wanted.ts'
import { type PacelineError, usageError } from '../../shared/errors.ts'
import { printable } from '../../shared/width.ts'
import type { FlagSpec } from './command-table.ts'

/** Returns the error for `--set KEY` and the flag with this name. */
export function contradiction(key: string, flag: string): PacelineError {
  return usageError(printable(`--set ${key} contradicts --${flag}. Leave one out`))
}

/** Throws if a KEY=VALUE of `--set` has one of the `planKeys` of the flags that are `given`. */
export function checkSettingsAgree(given: readonly FlagSpec[], settings: readonly string[]): void {
  for (const word of settings) {
    const cut = word.indexOf('=')
    const key = word.slice(0, cut).trim()
    const plainKey = key.replace(/^(stages\.\*\.)?(workload\.\*\.)?/, '')
    const value = word.slice(cut + 1).trim()

    const flag = given.find(({ planKeys = [] }) =>
      planKeys.some((one) => one.key === plainKey && (one.against?.(value) ?? true)),
    )
    if (flag !== undefined) throw contradiction(key, flag.name)
  }
}

interface AgentFlags {
  readonly agents: number | null
  readonly set: readonly string[]
}

/** Throws if `--set` has given the plan another list of agents than `--agents` counts, or steps that need more. */
export function checkAgentsAgree({ agents, set }: AgentFlags, { wanted, stages }: Plan): void {
  if (agents === null || wanted.kind === 'all') return

  const planned = wanted.kind === 'names' ? wanted.names.length : wanted.count
  for (const word of set) {
    const key = word.slice(0, word.indexOf('=')).trim()
    const setsList = key === 'distributed.agents' || (key === 'distributed' && /\bagents\b/.test(word))
    const setsSteps = /\bsteps\b.*\bagents\b/.test(word)
    if ((setsList && planned !== agents) || (setsSteps && mostAgents(stages) > agents))
      throw contradiction(key, 'agents')
  }
}
