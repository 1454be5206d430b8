/**
 * What this machine remembers about a run until its results have arrived. This includes the key of the run, so only its
 * user can read it.
 */

import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import path from 'node:path'
import { z } from 'zod'
import { siteSchema } from './launcher.ts'

/** How a host was when the run began. */
const atStartSchema = z.object({
  addresses: z.array(z.string()).readonly(),
  /** Mount points of its agent's storage. */
  mounts: z.array(z.string()).readonly(),
  isBetweenBoots: z.boolean(),
})

export type AtStart = z.output<typeof atStartSchema>

const stateSchema = z.object({
  run: z.string(),
  secret: z.string().nullable(),
  port: z.number().int(),
  site: siteSchema,
  /** `folder`: of the peer on the host. */
  hosts: z.array(z.strictObject({ target: z.string(), name: z.string(), folder: z.string() })),
  /** By agent, if the plan has `rejoin`. */
  atStart: z.record(z.string(), atStartSchema).optional(),
  /** The group has decided the end of the plan. A peer that still works was cut off, and hasn't heard of it. */
  isOver: z.boolean().optional(),
})

export type RunState = z.output<typeof stateSchema>

/** A path in this user's cache on this machine. */
export function inCache(name: string): string {
  return path.join(process.env.XDG_CACHE_HOME || path.join(homedir(), '.cache'), 'paceline', name)
}

/** Writes a file atomically, so that nobody sees half of it, and creates its folder. Only this user can read the file. */
export async function writePrivate(file: string, text: string): Promise<void> {
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 })
  await writeFile(`${file}.part`, text, { mode: 0o600 })
  await rename(`${file}.part`, file)
}

const fileOf = (run: string): string => inCache(`detached/${run}.json`)

/** Saves a run's hosts and key in this user's cache, so that `--attach` and `abort` find the run later. */
export async function saveRun(state: RunState): Promise<void> {
  await writePrivate(fileOf(state.run), JSON.stringify(state))
}

/** Reads what this machine has saved about the run with this ID. Null if this user hasn't started it here. */
export async function loadRun(run: string): Promise<RunState | null> {
  try {
    // Release 0.1.0 saved `ssh` instead of `site`.
    const { ssh, ...saved } = JSON.parse(await readFile(fileOf(run), 'utf8'))
    return stateSchema.parse({ site: { kind: 'ssh', ...ssh }, ...saved })
  } catch {
    return null
  }
}

/** The runs that this user has started here, and whose end this machine hasn't seen. */
export async function loadOpenRuns(): Promise<RunState[]> {
  const files = await readdir(inCache('detached')).catch(() => [])
  const states = await Promise.all(files.map((file) => loadRun(path.basename(file, '.json'))))
  return states.flatMap((state) => (state?.secret == null ? [] : state))
}

/** Tells whether any of these folders is the folder of a peer of the saved run. That tells the run from another one with the same ID. */
export function hasPeerIn({ hosts }: RunState, folders: readonly string[]): boolean {
  return hosts.some(({ folder }) => folders.includes(folder))
}

/**
 * Marks a saved run as over, and drops its key, which nobody needs after the end. `folders`: those of its peers, which tell it from another
 * run with the same ID.
 */
export async function noteEnd(run: string, folders: readonly string[]): Promise<void> {
  const state = await loadRun(run)
  if (state !== null && hasPeerIn(state, folders))
    await saveRun({ ...state, secret: null, isOver: true }).catch(() => {})
}

/**
 * Removes from a run's saved state the peers with these folders, and those on the hosts that are `gone`. Deletes the state if no peer is
 * left.
 */
export async function forgetPeers(run: string, folders: readonly string[], gone: readonly string[]): Promise<void> {
  const state = await loadRun(run)
  if (state === null) return
  const hosts = state.hosts.filter(({ folder, target }) => !folders.includes(folder) && !gone.includes(target))
  if (hosts.length === 0) await rm(fileOf(run), { force: true })
  // A peer that stays in the file is only asked once more.
  else if (hosts.length < state.hosts.length) await saveRun({ ...state, hosts }).catch(() => {})
}
