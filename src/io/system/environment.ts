/** What this process knows about its surroundings, and the environment of commands that a plan runs. */

import { hostname, tmpdir } from 'node:os'
import process from 'node:process'
import { orElse } from '../../shared/io-errors.ts'
import type { StageContext } from '../../work/types.ts'
import { readTextOrEmpty } from './cpu.ts'

/** Returns the name of this host, or '' if the runtime hides it. */
export const hostName = (): string => orElse(hostname, '')

/** Returns the ID that the kernel has drawn at its start, or '' if the system doesn't say. Containers of one host share it. */
export const bootId = (): string => readTextOrEmpty('/proc/sys/kernel/random/boot_id').trim()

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
