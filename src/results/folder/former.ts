/**
 * An agent that comes back writes a new result folder, because its former process may still be alive. The former folder moves into
 * the new one, so that each agent has one folder for a plan, and nothing that only the former process knew is lost.
 */

import { constants, copyFile, open, readdir, readFile, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { jsonIn } from '../../shared/json-in.ts'
import { TOPICS } from '../../work/kinds/topics.ts'
import { agentFolder, makeFolder, writeWhole } from './files/atomic-files.ts'
import { readHeard } from './heard-log.ts'
import type { OpenFolder } from './types.ts'

/** Names the plan and the agent, because several agents and the submitter may share the parent folder. */
const OWNER = 'owner.json'

/** Files in an agent's folder that no other peer has: operation logs, fio's logs, kept samples, and reports that were too large to send. */
export const OWN_FILES = /\.tsv\.zst$|^(fio|samples)_|_whole\.json$/

const ownerSchema = z.object({
  planId: z.string(),
  agent: z.string(),
  process: z.object({ peer: z.string().min(1).max(128), incarnation: z.string().min(1).max(128) }).optional(),
})
export type Owner = z.infer<typeof ownerSchema>

const textOf = (owner: Owner): string => `${JSON.stringify(owner)}\n`

/** The folders below `out` that processes of this agent have written for this plan, the oldest first. Throws if `out` can't be read. */
export async function ownersIn(out: string, { planId, agent }: Owner): Promise<(Owner & { readonly dir: string })[]> {
  const owners: (Owner & { readonly dir: string })[] = []
  for (const name of (await readdir(out)).sort()) {
    const dir = path.join(out, name)
    const owner = ownerSchema.safeParse(jsonIn(await readFile(path.join(dir, OWNER), 'utf8').catch(() => ''))).data
    if (owner?.planId === planId && owner.agent === agent) owners.push({ ...owner, dir })
  }
  return owners
}

/**
 * Tells whether this result folder is gone, and a later process of the same agent has one beside it. A folder that a person has deleted has
 * no heir.
 */
export async function hasHeir(dir: string, owner: Owner): Promise<boolean> {
  if (await isOwn(dir, owner)) return false
  return (await ownersIn(path.dirname(dir), owner).catch(() => [])).length > 0
}

async function isOwn(dir: string, owner: Owner): Promise<boolean> {
  return await readFile(path.join(dir, OWNER), 'utf8').then(
    (text) => text === textOf(owner),
    (error: NodeJS.ErrnoException) => error.code !== 'ENOENT',
  )
}

/** Writes owner.json into a result folder, so that a later process of this agent can find it. Throws ResultsError. */
export async function markOwner(dir: string, owner: Owner): Promise<void> {
  await writeWhole(path.join(dir, OWNER), textOf(owner))
}

/**
 * Tells whether a later process has moved this result folder into its own. If so, it also deletes what this process has written to the old
 * path since.
 */
export async function wasTakenOver(folder: Pick<OpenFolder, 'dir' | 'saveHeard'>, owner: Owner): Promise<boolean> {
  if (await isOwn(folder.dir, owner)) return false
  if ((await readdir(folder.dir).catch((): string[] => [])).includes('plan.yaml')) return false
  // No timer may write after this.
  await folder.saveHeard().catch(() => {})
  await rm(folder.dir, { recursive: true, force: true }).catch(() => {})
  return true
}

/**
 * Moves the result folders that former processes of this agent have left beside `folder` into it, as `former-1` and so on, and returns
 * their new paths. `folder` also gets the states that those processes had heard from other agents. Throws if a folder can't be moved.
 */
export async function takeOverFormer(folder: Pick<OpenFolder, 'dir' | 'addPost'>, owner: Owner): Promise<string[]> {
  const { dir } = folder
  // All folders of a plan have the same name up to their time.
  const start = path.basename(dir).replace(/\d{8}T\d{6}Z(-\d+)?$/, '')
  const taken: string[] = []
  let count = 0
  for (const { dir: former } of await ownersIn(path.dirname(dir), owner)) {
    if (former === dir || !path.basename(former).startsWith(start)) continue
    // Damaged states stay in the former folder, and the other agents have heard them too.
    const heard = await readHeard(former).catch(() => null)
    for (const topic of TOPICS) {
      for (const message of heard?.statesOf(topic) ?? []) folder.addPost({ topic: topic.name, message })
    }
    const earlier = (await readdir(former)).filter((one) => /^former-\d+$/.test(one))
    for (const one of earlier.sort((a, b) => a.length - b.length || a.localeCompare(b))) {
      await rename(path.join(former, one), path.join(dir, `former-${++count}`))
    }
    const moved = path.join(dir, `former-${++count}`)
    await rename(former, moved)
    for (const log of await readdir(moved)) if (log.endsWith('.jsonl')) await detach(path.join(moved, log))
    await moveOwnFiles(moved, dir, owner.agent, count)
    taken.push(moved)
  }
  return taken
}

/** The former process may wake up and append to a log that it has open, so a copy takes its place. On a full disk, the log stays. */
async function detach(log: string): Promise<void> {
  const copy = `${log}.tmp`
  try {
    await copyFile(log, copy, constants.COPYFILE_FICLONE)
    const handle = await open(copy, 'r+')
    await handle.sync().finally(() => handle.close())
    await rename(copy, log)
  } catch {
    await rm(copy, { force: true })
  }
}

/** The operation log of process 1 becomes op_log.1.tsv.zst. */
async function moveOwnFiles(former: string, dir: string, agent: string, number: number): Promise<void> {
  const [from, to] = [path.join(former, agentFolder(agent)), path.join(dir, agentFolder(agent))]
  // An agent that was lost early has no such folder.
  for (const name of (await readdir(from).catch(() => [])).filter((one) => OWN_FILES.test(one))) {
    await makeFolder(to)
    const numbered = name.replace(/(?<!\.\d+)\.tsv\.zst$/, `.${number}$&`)
    await rename(path.join(from, name), path.join(to, numbered))
    if (numbered !== name) await detach(path.join(to, numbered))
  }
}
