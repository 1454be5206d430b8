/**
 * `paceline replay`: runs a plan that repeats the operations of a log or a trace. It plays the log in one of two ways:
 * - In place: on the objects that the log names or `--existing` has, or a trace on blocks of its own.
 * - As copies: each gets the objects that the log expects, in a new folder of `--target` that is deleted at the end.
 */

import { existsSync } from 'node:fs'
import path from 'node:path'
import { describeBounds } from '../../criteria/mod.ts'
import { ABSENT, type Course, isCaptured, isKvTrace, readCourse, readReplayLog } from '../../io/mod.ts'
import { isNamedLikeTrace, logSentence, planOfCopies, planOfLog, REPLAY_STAGE } from '../../plan/mod.ts'
import { inputError, usageError } from '../../shared/errors.ts'
import { formatBytes, formatSeconds, plural } from '../../shared/format.ts'
import { IoError } from '../../shared/io-errors.ts'
import { kindOf, schemeOf } from '../../shared/schemes.ts'
import { isRemote } from '../../shared/uri.ts'
import type { LogOfCopies } from '../../work/kinds/replay/data.ts'
import { type Options, run } from '../arguments/command-table.ts'
import { hasLauncher, runsHere } from '../arguments/where.ts'
import { launch } from '../launch/launch.ts'
import { launchInOwnFolder } from '../launch/own-folder.ts'
import { checkAnswering } from '../session/mounts.ts'
import { ownFolderIn } from '../session/own-folders.ts'
import { badTarget, chooseTarget, folderOf, writableDisk } from './own-target.ts'

type Command = Options<'replay'>

interface Log {
  /** A full path. */
  readonly file: string
  /** A log of operations on objects, the file calls from `paceline capture`, or a trace of the requests to an inference server. */
  readonly kind: 'operations' | 'captured' | 'trace'
  /** The file is on this machine. False if only the hosts have it. */
  readonly isLocalFile: boolean
}

/** Runs `paceline replay`, and returns the exit code. A log that can't be played is refused before any agent starts. */
export async function replayLog(typed: Command): Promise<number> {
  const command = { ...typed, target: fullTarget(typed), set: typed.set.map(inItsStage) }
  const log = await lookAtLog(command)
  checkFlags(command, log)

  const { target, existing, copies } = command
  const isInPlace = target === null || existing || log.kind === 'trace'
  if (isInPlace) return await replayInPlace(command, log)

  // A target that stores nothing needs no objects, so only --copies makes a difference there.
  const needsNoCopy = kindOf(target) === 'nothing' && copies === null
  return await (needsNoCopy ? replayInPlace(command, log) : replayAsCopies(command, log, target))
}

/** Throws BAD_TARGET for an unknown scheme, or a relative path on other hosts. */
function fullTarget(command: Command): string | null {
  const { target } = command
  if (target === null || (kindOf(target) ?? 'files') !== 'files') return target

  const folder = folderOf('replay on', target, runsHere(command))
  return target.includes('://') ? target : folder
}

/** Limits belong to the stage that plays the log. */
const inItsStage = (setting: string): string => setting.replace(/^\s*(?=expect\b)/, `stages.${REPLAY_STAGE}.`)

async function lookAtLog(command: Command): Promise<Log> {
  const file = path.resolve(command.log)
  await checkAnswering(file)
  if (existsSync(file)) {
    const kind = (await isCaptured(file)) ? 'captured' : (await isKvTrace(file)) ? 'trace' : 'operations'
    return { file, kind, isLocalFile: true }
  }

  if (runsHere(command) || !path.isAbsolute(command.log))
    throw inputError('BAD_LOG', `Cannot read the log ${command.log}: there is no such file`)
  return { file, kind: isNamedLikeTrace(file) ? 'trace' : 'operations', isLocalFile: false }
}

function checkFlags({ log, target, existing, copies, from, concurrency }: Command, { kind }: Log): void {
  if (kind === 'trace' && copies !== null)
    throw usageError(`--copies: ${log} is a trace of requests, which has no copies. For more load, use --speed`)
  if (kind !== 'captured') return

  if (target === null || existing)
    throw usageError(
      `${log} is a captured log, which is played in a new folder. Give --target, and leave out --existing`,
    )
  if (kindOf(asUri(target)) !== 'files')
    throw badTarget('replay on', target, `${log} has a program's calls on files. Name a folder`)
  if (from !== null) throw usageError(`--from: ${log} is a captured log, whose names are below its folder already`)
  if (concurrency !== null)
    throw usageError(`--concurrency: ${log} is a captured log. Each of its threads gets one lane`)
}

/** Plays a log on the objects that are there, or a trace on blocks of its own. */
async function replayInPlace(command: Command, { file, kind, isLocalFile }: Log): Promise<number> {
  const { speed, target, from, concurrency, cacheBlocks, blockSize, putSize } = command
  const isReadableLog = isLocalFile && kind === 'operations'
  const uri = target === null ? null : asUri(target)
  if (isReadableLog) await asInputError(readReplayLog({ ...specOf(command, file), target: uri }))

  const settings = {
    speed: speed === 0 ? 'max' : speed,
    target,
    from,
    put_size: putSize,
    concurrency,
    cache_blocks: cacheBlocks,
    block_size: blockSize,
  }
  const asRun = { ...run.schema.parse({}).options, ...command, plan: 'replay.yaml' }
  const text = planOfLog(file, settings, kind === 'trace')
  // The plan's own announcement doesn't know the kind of its file, so it would also say what a trace does.
  const isAnnounced = isReadableLog && (uri === null || kindOf(uri) !== 'nothing')
  const announcement = isAnnounced
    ? logSentence('The replay', { log: file, target }, 'What it writes stays there.')
    : undefined
  const made = { text, announcement, inputs: isLocalFile ? [file] : [], isResumable: true }
  return await launch(withLogAllowed(asRun, file, isLocalFile), made)
}

/** Returns how the agents will read the log. */
function specOf({ speed, from, putSize }: Command, file: string): Omit<LogOfCopies, 'base'> {
  return { log: file, speed: speed === 0 ? null : (speed ?? 1), from, ...(putSize !== null && { putBytes: putSize }) }
}

async function replayAsCopies(
  given: Command,
  { file, isLocalFile, kind: logKind }: Log,
  target: string,
): Promise<number> {
  const { speed, from, concurrency, putSize, copies } = given
  const { log: _, ...flags } = given
  const settings = { speed: speed === 0 ? 'max' : speed, from, put_size: putSize, concurrency }
  // What the log needs and does, for the announcement. Reading it also finds its faults.
  const course = isLocalFile
    ? await asInputError(readCourse({ ...specOf(given, file), base: asUri(target) }, file))
    : null
  const inputs = isLocalFile ? [file] : []

  if (kindOf(target) === 'nothing') {
    const asRun = { ...run.schema.parse({}).options, ...flags, plan: 'replay.yaml' }
    const text = planOfCopies(file, target, copies, settings)
    return await launch(withLogAllowed(asRun, file, isLocalFile), { text, inputs })
  }

  const { kind, place, isHere: runsLocally, command } = await chooseTarget('replay', target, flags, false)
  if (kind === 'device') throw badTarget('replay on', target, 'it is a device. Name a folder or a bucket')
  if (kind === 'files' && runsLocally) {
    await checkAnswering(place)
    // The agents create a folder that is missing.
    if (existsSync(place)) await writableDisk('replay on', place, 'Name the folder that it is in', given.set)
  }

  // A plain path would mean direct I/O, but a captured log decides that for each file.
  const uri = logKind === 'captured' ? `file://${place}` : target
  const scheme = isRemote(place) || uri.startsWith('/') ? '' : `${schemeOf(uri)}://`
  const folder = `${scheme}${ownFolderIn(place, command.runId)}/`
  const made = {
    text: planOfCopies(file, folder, copies, settings),
    announcement: announcementOf(course, folder),
    inputs,
  }
  return await launchInOwnFolder(withLogAllowed(command, file, isLocalFile), made, [place])
}

const asUri = (target: string): string => (target.startsWith('/') ? `file://${target}` : target)

/** Adds the log to `--allow`, if that flag is given, so that the agents may read it. A log that is sent to the hosts doesn't need that. */
function withLogAllowed<Run extends Options<'run'>>(command: Run, file: string, isLocalFile: boolean): Run {
  const isSentToHosts = isLocalFile && hasLauncher(command)
  return command.allow.length === 0 || isSentToHosts
    ? command
    : { ...command, allow: [...command.allow, `file://${file}`] }
}

function announcementOf(course: Course | null, folder: string): string {
  const where = `The replay works in a new folder, which is deleted at the end: ${folder}`
  if (course === null) return where

  const { log, before, recordedMs } = course
  const time = recordedMs === null ? '' : ` in ${describeBounds(recordedMs, (ms) => formatSeconds(ms / 1000))}`
  const expected = before.filter((size) => size !== ABSENT)
  const things = plural(expected.length, isRemote(folder) ? 'object' : 'file')
  const bytes = formatBytes(expected.reduce((sum, size) => sum + size, 0))
  const created = expected.length === 0 ? '' : ` It expects ${things} of ${bytes} in all, which each copy gets first.`
  return `The log has ${plural(log.count, 'operation')}${time}.${created}\n${where}`
}

/** Turns the fault of a log into a refusal of the command line. */
function asInputError<Read>(reading: Promise<Read>): Promise<Read> {
  return reading.catch((error: unknown) => {
    throw error instanceof IoError ? inputError('BAD_LOG', error.message) : error
  })
}
