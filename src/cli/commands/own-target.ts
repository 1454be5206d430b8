/** Looks at the target of a command that works in a new subfolder, such as `profile`. `verb`: that command's name. */

import path from 'node:path'
import { isRemote, lacksBucket, uriFault } from '../../io/mod.ts'
import { type Disk, lookAtDisk } from '../launch/disk.ts'
import { PacelineError } from '../shared/errors.ts'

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
  return await lookAtDisk(folder).catch(({ code = '' }: NodeJS.ErrnoException) => {
    const whys: Record<string, string> = {
      ENOENT: 'this folder does not exist. Create it, or mount its file system',
      ENOTDIR: `it isn't a folder. ${ofFile}`,
    }
    const why = whys[code] ?? `no file can be created there (${code}). Choose a folder that you can write to`
    throw badTarget(verb, folder, why)
  })
}

export function badTarget(verb: string, target: string, why: string): PacelineError {
  return new PacelineError('BAD_TARGET', `Cannot ${verb} ${target}: ${why}`, { exitCode: 2 })
}
