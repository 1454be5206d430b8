/**
 * What this machine remembers about a run that continues without it. This includes the key, so only its user can read
 * it.
 */

import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import path from 'node:path'
import { z } from 'zod'
import { siteSchema } from './launcher.ts'

const stateSchema = z.object({
  run: z.string(),
  secret: z.string(),
  port: z.number().int(),
  site: siteSchema,
  /** `folder`: of the peer on the host. */
  hosts: z.array(z.strictObject({ target: z.string(), name: z.string(), folder: z.string() })),
})

export type RunState = z.output<typeof stateSchema>

/** A path in this user's cache on this machine. */
export function inCache(name: string): string {
  return path.join(process.env.XDG_CACHE_HOME || path.join(homedir(), '.cache'), 'paceline', name)
}

/** Only this user can read the file, and nobody sees half of it. */
export async function writePrivate(file: string, text: string): Promise<void> {
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 })
  await writeFile(`${file}.part`, text, { mode: 0o600 })
  await rename(`${file}.part`, file)
}

const fileOf = (run: string): string => inCache(`detached/${run}.json`)

export async function saveRun(state: RunState): Promise<void> {
  await writePrivate(fileOf(state.run), JSON.stringify(state))
}

/** Null if this user hasn't detached it here. */
export async function loadRun(run: string): Promise<RunState | null> {
  try {
    // Release 0.1.0 saved `ssh` instead of `site`.
    const { ssh, ...saved } = JSON.parse(await readFile(fileOf(run), 'utf8'))
    return stateSchema.parse({ site: { kind: 'ssh', ...ssh }, ...saved })
  } catch {
    return null
  }
}

export async function forgetRun(run: string): Promise<void> {
  await rm(fileOf(run), { force: true })
}
