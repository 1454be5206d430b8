/** What a run couldn't remove although its stages are over: lock files, empty folders, and its own folder. */

import path from 'node:path'
import { someOf } from '../../barrier/mod.ts'
import type { Leftover, RunSummary } from '../../criteria/mod.ts'
import { localPath } from '../../shared/schemes.ts'
import { asFolder, parseUri } from '../../shared/uri.ts'
import { printable } from '../../shared/width.ts'
import { splitPlace } from '../../work/bucket-names.ts'
import { hasLauncher } from '../arguments/where.ts'
import { commandLine, type Started } from './command-lines.ts'
import { cleanupLine } from './leftovers.ts'
import type { Outcome } from './outcome.ts'
import { ownFolderName } from './own-folders.ts'

/** Describes a run's own folder that stays. */
export function leftFolder(folder: string): Leftover {
  return { folder: `file://${asFolder(path.dirname(folder))}`, names: [`${path.basename(folder)}/`] }
}

/** Returns the lock files that stay. Those in the run's own folder go with that folder, or stay with it. */
export function locksLeft({ locks = [], aftermath, summary }: Outcome): Leftover[] {
  const isOwnFolderTold = aftermath !== undefined && (aftermath.isRemoved || aftermath.left.length > 0)
  const own = `/${ownFolderName(summary?.run ?? '')}/`
  return locks.filter(({ folder }) => !isOwnFolderTold || !folder.includes(own))
}

/**
 * Returns lines that name the lock files and empty folders that stay, with the commands that remove them. `offersCleanup`: the screen has
 * a `--cleanup-run` command already, which removes the lock files too.
 */
export function describeLeftFiles(end: Outcome, runId: string, command: Started, offersCleanup: boolean): string[] {
  const folders = end.aftermath?.isRemoved === true ? [] : describeEmptyFolders(end.summary)
  const locks = locksLeft(end)
  if (locks.length === 0 || offersCleanup) return folders

  const uris = [...new Set(locks.flatMap(({ folder, names }) => names.map((name) => folder + name)))]
  const [what, them] =
    uris.length === 1 ? [`The lock file ${uris[0]} stays`, 'it'] : [`The lock files ${someOf(uris)} stay`, 'them']
  const files = uris.flatMap((uri) => localPath(uri) ?? [])
  const objects = uris.filter((uri) => localPath(uri) === null)

  // A plan without a cleanup keeps its objects on purpose, and `--cleanup-run` would delete them.
  const dir = end.source?.stages.some(({ cleans }) => cleans) === true ? end.results?.dir : undefined
  const ofObjects =
    dir === undefined ? objects.map((uri) => deleteLine(uri, end.summary)) : [cleanupLine(dir, end, runId, command)]
  const isHere = !('peer' in command || hasLauncher(command))
  const where =
    files.length === 0 || isHere
      ? ''
      : ` on the host of ${someOf([...new Set(locks.flatMap(({ agent }) => agent ?? []))])}`
  return [
    ...folders,
    printable(`${what}. To remove ${them}${where}:`),
    ...(files.length > 0 ? [commandLine(['rm', '-f', ...files])] : []),
    ...(objects.length > 0 ? ofObjects : []),
  ]
}

function describeEmptyFolders(summary: RunSummary | null): string[] {
  const causes =
    summary?.stages.flatMap(({ causes }) => causes.filter(({ code }) => code === 'FOLDER_NOT_REMOVED')) ?? []
  const folders = [...new Set(causes.flatMap(({ values }) => localPath(String(values.folder)) ?? []))]
  if (folders.length === 0) return []

  // The innermost go first.
  return ['To remove the empty folders that stay:', commandLine(['rmdir', ...folders.sort().reverse()])]
}

/** Returns the command with which the cloud's own program deletes one object. */
function deleteLine(uri: string, summary: RunSummary | null): string {
  const { scheme, path: place } = parseUri(uri)
  if (scheme === 'gs') return commandLine(['gcloud', 'storage', 'rm', uri])
  if (scheme === 'az') {
    const [account = '', container = '', ...name] = place.split('/')
    const blob = ['--account-name', account, '--container-name', container, '--name', name.join('/')]
    return commandLine(['az', 'storage', 'blob', 'delete', ...blob])
  }

  const { bucket, prefix } = splitPlace(uri)
  const server = summary?.storage.find((one) => uri.startsWith(one.uri) && /^https?:/.test(one.device))?.device
  const endpoint = server === undefined ? [] : ['--endpoint-url', server]
  return commandLine(['aws', 's3', 'rm', `s3://${bucket}/${prefix.replace(/\/$/, '')}`, ...endpoint])
}
