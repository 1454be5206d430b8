/** Checks the target of a command that makes its own plan, such as `profile`, and gives it the options of a run. `verb`: its name. */

import { randomBytes } from 'node:crypto'
import { realpath } from 'node:fs/promises'
import path from 'node:path'
import { checkUnclaimed, checkWritable, lacksBucket, lookAtDevice, resolveContainment } from '../../io/mod.ts'
import { safeguardsIn } from '../../plan/language/safeguards.ts'
import { inputError, type PacelineError } from '../../shared/errors.ts'
import { IoError } from '../../shared/io-errors.ts'
import { sizeText } from '../../shared/quantities.ts'
import { localPath } from '../../shared/schemes.ts'
import { devicePath } from '../../shared/system/paths.ts'
import { isRemote, uriFault } from '../../shared/uri.ts'
import { type Options, run } from '../arguments/command-table.ts'
import { flagWords } from '../arguments/parse-arguments.ts'
import { type hasLauncher, isSlurmTask, runsHere } from '../arguments/where.ts'
import { type Disk, lookAtDisk } from '../launch/disk.ts'
import { commandLine, placeFlags, srunWords } from '../session/command-lines.ts'
import { whileAnswering } from '../session/mounts.ts'
import { holdStop } from '../session/stop.ts'

export interface Endpoints {
  /** The run that works in them. */
  readonly command: Options<'run'> & { readonly runId: string }
  /** The folders in which the run makes its subfolder: all full paths, or all URIs of object storage. */
  readonly parents: readonly string[]
  /** For each parent, if they are folders of this machine. */
  readonly disks: readonly Disk[]
}

/**
 * Checks targets that lead to one storage (several mounts, or several endpoints), and returns them normalized, with the options of a new
 * run that works in them. Throws BAD_TARGET if they mix folders with object storage, or if a folder of this machine isn't writable.
 */
export async function endpointsOf(
  verb: string,
  targets: readonly string[],
  given: Options<'check' | 'diagnose' | 'accept'>,
): Promise<Endpoints> {
  const isHere = runsHere(given)
  const parents = [...new Set(targets.map((target) => folderOf(verb, target, isHere) ?? target.replace(/\/+$/, '')))]
  const folders = parents.filter((parent) => !isRemote(parent))
  if (folders.length > 0 && folders.length < parents.length) {
    const count = targets.length === 2 ? 'two' : 'only'
    throw badTarget(verb, targets.join(' and '), `name ${count} folders, or ${count} endpoints of one bucket`)
  }
  const disks: Disk[] = []
  if (isHere)
    for (const one of folders) disks.push(await writableDisk(verb, one, 'Name the folder that it is in', given.set))
  return { command: ownRun(verb, given, folders), parents, disks }
}

/** Returns the command with `count` agents, if they run on this machine and the user hasn't typed their number. */
export function withLocalAgents<Command extends Options<'run'>>(command: Command, count: number): Command {
  return runsHere(command) ? { ...command, agents: command.agents ?? count } : command
}

type Given = Partial<Options<'run'>> & Parameters<typeof hasLauncher>[0]

/** Returns the defaults of `paceline run` with the flags that the user has `given`. `folders`: those that the run works in or below. */
function ownRun(verb: string, given: Given, folders: readonly string[]): Endpoints['command'] {
  const { allow = [] } = given
  return {
    ...run.schema.parse({}).options,
    ...given,
    plan: `${verb}.yaml`,
    runId: newRunId(verb, isSlurmTask(given)),
    // Agents on other hosts get the folders as --allow by default. They then check that these exist, which finds a forgotten mount.
    allow: runsHere(given) || allow.length > 0 ? allow : folders,
    mount: given.mount ?? (given.kubernetes ? (folders[0] ?? null) : null),
  }
}

/** The one target of `profile` or `load`. */
export interface Target {
  readonly kind: 'files' | 'objects' | 'device'
  /** A full path, or a URI of object storage. */
  readonly place: string
  /** The agents run on this machine. By default, there is one. */
  readonly isHere: boolean
  readonly command: Endpoints['command']
}

/**
 * Finds out whether a target is a folder, object storage or a raw device, and returns it with the options of a new run that works on it.
 * Writes nothing. `mayBeDevice`: on other hosts, `--allow` for the path says that it is a device.
 */
export async function chooseTarget(verb: string, target: string, given: Given, mayBeDevice = true): Promise<Target> {
  const { allow = [] } = given
  const isHere = runsHere(given)
  const flags = { ...given, agents: isHere ? (given.agents ?? 1) : given.agents }

  const folder = folderOf(verb, target, isHere)
  if (folder === null) return { kind: 'objects', place: target, isHere, command: ownRun(verb, flags, []) }

  const device = await deviceNamed(folder, isHere, mayBeDevice ? allow : [])
  if (device === null) return { kind: 'files', place: folder, isHere, command: ownRun(verb, flags, [folder]) }
  return { kind: 'device', place: device, isHere, command: ownRun(verb, flags, []) }
}

/** Returns the device that a full path or a link stands for; null for a folder. On other hosts, a path in `allow` counts as a device. */
async function deviceNamed(place: string, isHere: boolean, allow: readonly string[]): Promise<string | null> {
  const resolved = () => realpath(place).catch(() => place)
  if (isHere) return devicePath(`file://${place}`) ?? devicePath(`file://${await whileAnswering(place, resolved())}`)
  return allow.some((one) => (localPath(one) ?? one) === place) ? place : devicePath(`file://${place}`)
}

/** Returns a device's path as a plan's target. It gets `direct://` in front if a plan would take it for a folder, as outside /dev. */
export function deviceUri(place: string): string {
  return devicePath(`file://${place}`) === null ? `direct://${place}` : place
}

/**
 * Checks a block device of this machine, and returns its facts, such as its size. Throws BAD_TARGET if it is in use, or if `allow` doesn't
 * permit writing to it. An empty `allow` means a read-only run, and skips that second check. The agents check the same, but this needs no
 * run to say what is wrong.
 */
export function checkLocalDevice(place: string, allow: readonly string[]): ReturnType<typeof lookAtDevice> {
  try {
    const device = lookAtDevice(place)
    checkUnclaimed(device)
    if (allow.length > 0) checkWritable(device, resolveContainment(allow, false))
    return device
  } catch (error) {
    throw error instanceof IoError ? inputError('BAD_TARGET', error.message) : error
  }
}

/** Offers the command that fills the devices, after a run that has only read them. `bytes`: the part that it has read; null: all. */
export function adviceOnFill(
  targets: readonly [Target, ...Target[]],
  bytes: number | null,
  notShared = false,
): string[] {
  const [{ command }] = targets
  const places = targets.map(({ place }) => place)
  const size = bytes === null ? null : sizeText(bytes)
  const agents = command.kubernetes ? (command.agents?.toString() ?? null) : null
  const flags = flagWords({ once: true, size, notShared, ...placeFlags(command), agents, allow: places })

  return [
    places.length > 1
      ? 'To fill the devices first, which destroys their data:'
      : 'To fill the device first, which destroys its data:',
    commandLine([...srunWords(command), 'paceline', 'load', ...places, 'write', ...flags]),
  ]
}

/** Returns a target's full path, or null for object storage. Throws BAD_TARGET for a wrong URI, or a relative path on other hosts. */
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

/**
 * Probes a folder of this machine with a small file, and returns what its file system offers. Throws BAD_TARGET if no file can be created
 * there, or if its mount is missing. `ofFile`: the advice to give if the path is a file. `settings`: the words of `--set`.
 */
export async function writableDisk(
  verb: string,
  folder: string,
  ofFile: string,
  settings: readonly string[],
): Promise<Disk> {
  using _whileProbing = holdStop()
  const looking = lookAtDisk(folder, safeguardsIn(settings)).catch(({ code = '', message }: NodeJS.ErrnoException) => {
    const whys: Record<string, string> = {
      ENOENT: 'this folder does not exist. Create it, or mount its file system',
      NOT_MOUNTED: message,
      ENOTDIR: `it isn't a folder. ${ofFile}`,
    }
    const why = whys[code] ?? `no file can be created there (${code}). Choose a folder that you can write to`
    throw badTarget(verb, folder, why)
  })
  return await whileAnswering(folder, looking)
}

/** Returns the error BAD_TARGET with the message "Cannot VERB TARGET: WHY". */
export function badTarget(verb: string, target: string, why: string): PacelineError {
  return inputError('BAD_TARGET', `Cannot ${verb} ${target}: ${why}`)
}

/** Returns a new run ID that begins with `name`. All tasks of srun (`isTask`) get the same ID, because they must make the same plan. */
function newRunId(name: string, isTask: boolean): string {
  const { SLURM_JOB_ID, SLURM_STEP_ID } = process.env
  return `${name}-${isTask ? `${SLURM_JOB_ID}-${SLURM_STEP_ID}` : randomBytes(4).toString('hex')}`
}
