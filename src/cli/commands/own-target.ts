/** Looks at the target of a command that works in a new subfolder, such as `profile`. `verb`: that command's name. */

import path from 'node:path'
import { isRemote, lacksBucket, uriFault } from '../../io/mod.ts'
import { type Options, run } from '../arguments/command-table.ts'
import { hasLauncher, isSlurmTask } from '../arguments/where.ts'
import { type Disk, lookAtDisk } from '../launch/disk.ts'
import { newRunId } from '../launch/own-folder.ts'
import { whileAnswering } from '../session/mounts.ts'
import { PacelineError } from '../shared/errors.ts'

export interface Ways {
  /** The run that works in them. */
  readonly command: Options<'run'> & { readonly runId: string }
  /** All full paths, or all URIs of object storage. */
  readonly parents: readonly string[]
  /** For each parent, if they are folders of this machine. */
  readonly disks: readonly Disk[]
}

/** For targets that are ways to one storage: mounts, or endpoints. */
export async function waysOf(
  verb: string,
  ways: readonly string[],
  given: Options<'check' | 'diagnose' | 'accept'>,
): Promise<Ways> {
  const isTask = isSlurmTask(given)
  const isHere = !hasLauncher(given) && !isTask
  const parents = [...new Set(ways.map((way) => folderOf(verb, way, isHere) ?? way.replace(/\/+$/, '')))]
  const folders = parents.filter((parent) => !isRemote(parent))
  if (folders.length > 0 && folders.length < parents.length) {
    const count = ways.length === 2 ? 'two' : 'only'
    throw badTarget(verb, ways.join(' and '), `name ${count} folders, or ${count} endpoints of one bucket`)
  }
  const disks: Disk[] = []
  if (isHere) for (const one of folders) disks.push(await writableDisk(verb, one, 'Name the folder that it is in'))
  const command = {
    ...run.schema.parse({}).options,
    ...given,
    ...{ plan: `${verb}.yaml`, runId: newRunId(verb, isTask) },
    // On other hosts this also checks that the folders exist, which finds a forgotten mount.
    allow: isHere ? [] : folders,
    mount: given.mount ?? (given.kubernetes ? (folders[0] ?? null) : null),
  }
  return { command, parents, disks }
}

/** A full path; null for object storage. */
export function folderOf(verb: string, target: string, isHere: boolean): string | null {
  if (isRemote(target)) {
    const fault = uriFault(`${target.replace(/\/+$/, '')}/`)
    if (fault !== null) throw badTarget(verb, target, fault)
    if (lacksBucket(target))
      throw badTarget(verb, target, `the bucket is missing. Write ${target.replace(/\/+$/, '')}/BUCKET`)
    return null
  }
  const folder = target.replace(/^(file|direct):\/\/(?=\/)/, '')
  if (/^\w+:\/\//.test(folder))
    throw badTarget(verb, target, 'name a folder, s3://bucket, az://account/container or gs://bucket')
  if (!isHere && !path.isAbsolute(folder)) throw badTarget(verb, target, 'on other hosts, it must be a full path')
  return path.resolve(folder)
}

/** For a folder of this machine. `ofFile`: what to do if it is a file. */
export async function writableDisk(verb: string, folder: string, ofFile: string): Promise<Disk> {
  const looking = lookAtDisk(folder).catch(({ code = '' }: NodeJS.ErrnoException) => {
    const whys: Record<string, string> = {
      ENOENT: 'this folder does not exist. Create it, or mount its file system',
      ENOTDIR: `it isn't a folder. ${ofFile}`,
    }
    const why = whys[code] ?? `no file can be created there (${code}). Choose a folder that you can write to`
    throw badTarget(verb, folder, why)
  })
  return await whileAnswering(folder, looking)
}

export function badTarget(verb: string, target: string, why: string): PacelineError {
  return new PacelineError('BAD_TARGET', `Cannot ${verb} ${target}: ${why}`, { exitCode: 2 })
}
