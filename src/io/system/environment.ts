/** The environment of commands that a plan runs. */

import { tmpdir } from 'node:os'
import process from 'node:process'
import { orElse } from '../../shared/io-errors.ts'
import type { StageContext } from '../../work/types.ts'

/**
 * Returns the environment for a command of a plan: `env`, and the PACELINE_ variables of the stage. Of this node's environment it only has
 * what most programs need: PATH, HOME and TMPDIR.
 */
export function commandEnvironment(
  env: Readonly<Record<string, string>>,
  context: StageContext,
): Record<string, string> {
  const kept = ['PATH', 'HOME'].flatMap((name) => {
    const value = process.env[name]
    return value === undefined ? [] : [[name, value]]
  })
  return {
    ...Object.fromEntries(kept),
    TMPDIR: tmpdir(),
    ...env,
    PACELINE_RUN_ID: context.run,
    PACELINE_PEER: context.agent,
    PACELINE_PLAN: String(context.plan),
    PACELINE_STAGE: context.stage,
    PACELINE_SEQUENCE: String(context.sequence),
    PACELINE_MEMBERS: context.agents.join(','),
  }
}

/** All variables of this process, for commands that a user runs on their own host. With a list in `--allow-env`, Deno can only be asked by name. */
export function userEnvironment(): Record<string, string> {
  const names = orElse(() => Object.keys(process.env), ['SSH_AUTH_SOCK'])
  return Object.fromEntries(
    names.flatMap((name) => {
      const value = orElse(() => process.env[name], undefined)
      return value === undefined ? [] : [[name, value]]
    }),
  )
}

/** Shorter values, such as `1` or `root`, also occur in ordinary messages. */
const HIDDEN_CHARS_MIN = 6

/**
 * Replaces the values of `env` with their names in output that goes into the results: with TOKEN=abc123, "abc123 has expired" becomes
 * "$TOKEN has expired". Short values stay.
 */
export function withoutValues(output: string, env: Readonly<Record<string, string>>): string {
  const variables = Object.entries(env)
    .map(([name, value]) => ({ name, value: value.trim() }))
    .filter(({ value }) => value.length >= HIDDEN_CHARS_MIN)

  // The longest first, because one value may contain another.
  variables.sort((a, b) => b.value.length - a.value.length)
  return variables.reduce((text, { name, value }) => text.replaceAll(value, () => `$${name}`), output)
}
