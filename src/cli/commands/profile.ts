/** `paceline profile`: measures a folder or a bucket with a generated plan, in a new subfolder that it always removes. */

import { randomBytes } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { isRemote, uriFault } from '../../io/mod.ts'
import { type Options, run } from '../arguments/command-table.ts'
import { hasLauncher, isSlurmTask } from '../arguments/where.ts'
import { type Disk, lookAtDisk } from '../launch/disk.ts'
import { launch } from '../launch/launch.ts'
import { tellEnd } from '../session/ending.ts'
import { describeLeftovers } from '../session/leftovers.ts'
import type { SessionEnd } from '../session/session.ts'
import { PacelineError } from '../shared/errors.ts'
import { describeFailure } from '../shared/failure.ts'
import { formatBytes } from '../shared/format.ts'
import { planOfProfile } from './profile-plan.ts'

/** For each agent. On other hosts the free space is unknown, so less is used there. */
const USUAL_BYTES = { here: 4 * 2 ** 30, elsewhere: 2 ** 30 }
const BYTES_MIN = 4 * 2 ** 20

export async function profileTarget(given: Options<'profile'>): Promise<number> {
  const isTask = isSlurmTask(given)
  const isHere = !hasLauncher(given) && !isTask
  // All tasks of srun must make the same plan.
  const { SLURM_JOB_ID, SLURM_STEP_ID } = process.env
  const runId = `profile-${isTask ? `${SLURM_JOB_ID}-${SLURM_STEP_ID}` : randomBytes(4).toString('hex')}`
  const agents = isHere ? (given.agents ?? 1) : given.agents
  const parent = folderOf(given.target, isHere)
  const disk = parent !== null && isHere ? await checkedDisk(parent) : null
  const scheme = given.buffered || disk?.hasDirect === false ? 'file' : 'direct'
  const own = parent === null ? null : path.join(parent, `paceline-${runId}`)
  const target = own === null ? `${given.target.replace(/\/+$/, '')}/paceline-${runId}/` : `${scheme}://${own}/`
  const bytes = bytesOf(given, disk, agents ?? 1, isHere || parent === null)
  const files = disk?.freeFiles == null ? null : disk.freeFiles / (agents ?? 1)
  const text = planOfProfile({ target, timeMs: given.time, bytes, files })
  const command = {
    ...run.schema.parse({}).options,
    ...given,
    ...{ plan: 'profile.yaml', runId, agents },
    // On other hosts this also checks that the folder exists, which finds a forgotten mount.
    allow: isHere || parent === null ? [] : [parent],
    mount: given.mount ?? (given.kubernetes ? parent : null),
  }
  const removeHere = async (): Promise<void> => {
    if (own !== null && isHere) await rm(own, { recursive: true, force: true, maxRetries: 3 })
  }
  const ended: { unfinished?: SessionEnd } = {}
  const tell = (end: SessionEnd): void => {
    if (isTask || end.status === 'accepted' || !mayHaveLeft(end, command, parent)) tellEnd(end, runId, command)
    else ended.unfinished = end
  }
  const exit = await launch(command, { text, tell }).finally(removeHere)
  if (ended.unfinished === undefined) return exit
  const { source: _, ...tidy } = ended.unfinished
  // After a second Ctrl-C, the user doesn't want to wait for another run.
  const isTidy = (own !== null && isHere) || (tidy.status !== 'interrupted' && (await cleanUp(command, text)))
  tellEnd(isTidy ? tidy : ended.unfinished, runId, command)
  return exit
}

/** Null for object storage. */
function folderOf(target: string, isHere: boolean): string | null {
  if (isRemote(target)) {
    const fault = uriFault(`${target.replace(/\/+$/, '')}/`)
    if (fault !== null) throw refusal(target, fault)
    return null
  }
  const folder = target.replace(/^(file|direct):\/\/(?=\/)/, '')
  if (/^\w+:\/\//.test(folder))
    throw refusal(target, 'name a folder, s3://bucket, az://account/container or gs://bucket')
  if (!isHere && !path.isAbsolute(folder)) throw refusal(target, 'on other hosts, it must be a full path')
  return path.resolve(folder)
}

async function checkedDisk(folder: string): Promise<Disk> {
  const disk = await lookAtDisk(folder).catch((error: NodeJS.ErrnoException) => {
    const whys: Record<string, string> = {
      ENOENT: 'this folder does not exist. Create it, or mount its file system',
      ENOTDIR: "it isn't a folder. For a single file or a block device, use a fio job",
    }
    throw refusal(
      folder,
      whys[error.code ?? ''] ?? `no file can be created there (${error.code}). Choose a folder that you can write to`,
    )
  })
  if (disk.isMemory) process.stderr.write(`note: ${folder} is in memory, not on a disk\n`)
  else if (!disk.hasDirect) {
    process.stderr.write(
      `note: ${folder} has no direct I/O, so writes are synced, and the cache is dropped before reads\n`,
    )
  }
  return disk
}

/** Without `--size`, all agents together use at most half of the free space. */
function bytesOf({ size, target }: Options<'profile'>, disk: Disk | null, agents: number, isRoomy: boolean): number {
  const free = disk?.freeBytes ?? Number.POSITIVE_INFINITY
  const bytes = size ?? Math.min(isRoomy ? USUAL_BYTES.here : USUAL_BYTES.elsewhere, free / agents / 2)
  if (bytes >= BYTES_MIN && bytes * agents <= free) return bytes
  const needed = formatBytes(agents * (size ?? 2 * BYTES_MIN))
  const advice = size === null ? 'Free some space' : 'Use a smaller --size'
  throw refusal(target, `${needed} are needed, but only ${formatBytes(free)} are free. ${advice}`)
}

/** Even a plan that ended in its first stage has created folders. */
function mayHaveLeft(end: SessionEnd, command: Options<'run'>, parent: string | null): boolean {
  const hasFolders = parent !== null && end.plan > 0 && end.status !== 'completed'
  return hasFolders || describeLeftovers(end, command.runId ?? '', command).length > 0
}

/** Runs the plan's cleanup alone. False if that failed. */
async function cleanUp(command: Options<'run'>, text: string): Promise<boolean> {
  process.stderr.write('Removing what the profile has written; press Ctrl-C to quit now\n')
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-profile-'))
  try {
    const cleanup = { ...command, cleanupRun: command.runId, runId: null, out, json: true }
    let isClean = false
    const tell = ({ summary }: SessionEnd): void => {
      isClean = summary?.verdict === 'passed'
    }
    await launch(cleanup, { text, tell })
    return isClean
  } catch (error) {
    process.stderr.write(`warning: ${describeFailure(error).message}\n`)
    return false
  } finally {
    await rm(out, { recursive: true, force: true })
  }
}

function refusal(target: string, why: string): PacelineError {
  return new PacelineError('BAD_TARGET', `Cannot profile ${target}: ${why}`, { exitCode: 2 })
}
