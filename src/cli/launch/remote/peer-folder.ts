/** What a command can ask about a peer on a host, whichever command has started it. The helper there does the work. */

import { existsSync } from 'node:fs'
import { chmod, mkdir, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { OWNER_ONLY } from '../../../results/mod.ts'
import { HostError, problemIn } from '../../../shared/system/host-error.ts'
import { PRIVATE_FOLDER, PRIVATE_FOLDER_MODE } from '../../../shared/system/private-folder.ts'
import { askHelper } from './helper/ask.ts'
import { NoAnswer } from './helper/connection.ts'
import type { AnswerTo } from './helper/requests.ts'
import type { Host } from './host.ts'
import type { Answer } from './launcher.ts'

export interface PeerFolder {
  readonly host: Host
  /** Name of the agent. */
  readonly name: string
  /** On the host. */
  readonly folder: string
}

/**
 * Returns the path of a peer's working folder on its host. No other peer has this folder, even if hosts share a home or an earlier run had
 * the same ID.
 */
export function peerFolder(home: string, run: string, startedAt: Date, name: string): string {
  return `${home}/runs/${run}@${startedAt.toISOString().replace(/[-:]|\.\d+/g, '')}@${name}`
}

/** helper/requests.ts explains the states. `unknown`: the host doesn't answer, or can't tell. */
export type PeerState = AnswerTo<'look'>['state'] | 'unknown'

/** Null if the host doesn't answer in time, or can't tell. */
export async function lookAt({ host, folder }: PeerFolder, limitMs?: number): Promise<AnswerTo<'look'> | null> {
  return await askHelper(host, { type: 'look', folder }, { limitMs }).catch(() => null)
}

export async function stateOf(peer: PeerFolder): Promise<PeerState> {
  return (await lookAt(peer))?.state ?? 'unknown'
}

/** Whether a peer has ended. `presumed`: only Slurm says so. `no`: it can't be ended, or its host can't be reached. */
export type Stopped = AnswerTo<'stop'>

/** Stops a peer's process on its host with SIGTERM, and then SIGKILL. */
export async function stopOnHost({ host, folder }: PeerFolder): Promise<Stopped> {
  return await askHelper(host, { type: 'stop', folder }).catch(() => 'no')
}

/** Null if the folder is gone, and undefined if the host doesn't answer. */
async function describe({ host, folder }: PeerFolder): Promise<AnswerTo<'describe'> | undefined> {
  return await askHelper(host, { type: 'describe', folder }).catch(() => undefined)
}

/** Asks a host whether its peer has begun a result folder. */
export async function hasResults(peer: PeerFolder): Promise<Answer> {
  const facts = await describe(peer)
  if (facts === undefined) return 'unknown'
  return facts?.recorded ? 'yes' : 'no'
}

export type Recorded = NonNullable<NonNullable<AnswerTo<'describe'>>['recorded']>

/**
 * Asks a host for the name of its peer's result folder, and for the number of decisions in it. Null if the peer has started no plan. Throws
 * a PacelineError `NOT_FETCHED` if that is unknown.
 */
export async function recordedBy(peer: PeerFolder): Promise<Recorded | null> {
  const facts = await describe(peer)
  if (facts == null) throw notFetched(peer.host)
  return facts.recorded
}

/** Returns the unique ID of the peer's plan, after which some stages name their files. Undefined if the host doesn't say it. */
export async function planIdOn(peer: PeerFolder): Promise<string | undefined> {
  return (await describe(peer))?.planId
}

/** Returns the text of started.json, which says how the run was started. Empty if the file is missing; null if the host doesn't say. */
export async function startedOn(peer: PeerFolder): Promise<string | null> {
  return (await describe(peer))?.started ?? null
}

/** Deletes a folder on a host with all that is in it. Rejects if the folder may still be there. */
export async function removeFolder(host: Host, folder: string): Promise<void> {
  await askHelper(host, { type: 'remove', folder }).catch((error: unknown) => {
    throw new Error(`${host.target}: cannot remove ${folder}: ${problemIn(error)}`)
  })
}

/**
 * Copies files from the folder of a peer. `patterns`: their names there, perhaps with `*`. `placeOf`: where they belong on this machine;
 * files that are there already stay. Throws a PacelineError `NOT_FETCHED` unless everything has arrived whole.
 */
export async function fetchFiles(
  { host, folder }: PeerFolder,
  patterns: readonly string[],
  placeOf: (name: string) => string,
): Promise<void> {
  await askHelper(
    host,
    { type: 'fetch', folder, patterns },
    { onFile: ({ name, isPrivate }, content) => save(placeOf(name), content, isPrivate) },
  ).catch((error: unknown) => {
    throw error instanceof NoAnswer ? notFetched(host) : error
  })
}

/** The file only gets its name once it is whole. */
async function save(file: string, content: AsyncIterable<Buffer>, isPrivate: boolean): Promise<void> {
  const parent = path.dirname(file)
  await mkdir(parent, { recursive: true })
  if (isPrivate && path.basename(parent) === PRIVATE_FOLDER) await chmod(parent, PRIVATE_FOLDER_MODE)

  const draft = `${file}.part`
  try {
    await writeFile(draft, content, { mode: isPrivate ? OWNER_ONLY : 0o666 })
    if (!existsSync(file)) await rename(draft, file)
  } finally {
    await rm(draft, { force: true })
  }
}

function notFetched({ target }: Host): HostError {
  return new HostError('NOT_FETCHED', target, 'its files did not arrive whole')
}
