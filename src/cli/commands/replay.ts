/** `paceline replay`: runs a plan that repeats the operations of a log or a trace. */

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
  readonly kind: 'operations' | 'captured' | 'trace'
  /** False if only the hosts have it. */
  readonly isHere: boolean
}

/** Runs `paceline replay`, and returns the exit code. A log that can't be played is refused before any agent starts. */
export async function replayLog(typed: Command): Promise<number> {
  const command = { ...typed, target: fullTarget(typed), set: typed.set.map(inItsStage) }
  const log = await lookAtLog(command)
  checkFlags(command, log)

  const { target, existing, copies } = command
  const hasOwnFolder = target !== null && !existing && log.kind !== 'trace'
  const storesNothing = target !== null && kindOf(target) === 'nothing'
  if (!hasOwnFolder || (storesNothing && copies === null)) return await replayInPlace(command, log)
  return await replayInOwnFolder(command, log, target)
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
    return { file, kind, isHere: true }
  }

  if (runsHere(command) || !path.isAbsolute(command.log))
    throw inputError('BAD_LOG', `Cannot read the log ${command.log}: there is no such file`)
  return { file, kind: isNamedLikeTrace(file) ? 'trace' : 'operations', isHere: false }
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
async function replayInPlace(command: Command, { file, kind, isHere }: Log): Promise<number> {
  const { speed, target, from, concurrency, cacheBlocks, blockSize, putSize } = command
  const isKnownLog = isHere && kind === 'operations'
  const uri = target === null ? null : asUri(target)
  if (isKnownLog) await refusing(readReplayLog({ ...specOf(command, file), target: uri }))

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
  // The plan doesn't know what its file is, and would also announce what a trace does.
  const isAnnounced = isKnownLog && (uri === null || kindOf(uri) !== 'nothing')
  const announcement = isAnnounced
    ? logSentence('The replay', { log: file, target }, 'What it writes stays there.')
    : undefined
  const made = { text, announcement, inputs: isHere ? [file] : [], isResumable: true }
  return await launch(withLogAllowed(asRun, file, isHere), made)
}

/** Returns how the agents will read the log. */
function specOf({ speed, from, putSize }: Command, file: string): Omit<LogOfCopies, 'base'> {
  return { log: file, speed: speed === 0 ? null : (speed ?? 1), from, ...(putSize !== null && { putBytes: putSize }) }
}

async function replayInOwnFolder(
  given: Command,
  { file, isHere, kind: logKind }: Log,
  target: string,
): Promise<number> {
  const { speed, from, concurrency, putSize, copies } = given
  const { log: _, ...flags } = given
  const settings = { speed: speed === 0 ? 'max' : speed, from, put_size: putSize, concurrency }
  const course = isHere ? await refusing(readCourse({ ...specOf(given, file), base: asUri(target) }, file)) : null
  const inputs = isHere ? [file] : []

  if (kindOf(target) === 'nothing') {
    const asRun = { ...run.schema.parse({}).options, ...flags, plan: 'replay.yaml' }
    const text = planOfCopies(file, target, copies, settings)
    return await launch(withLogAllowed(asRun, file, isHere), { text, inputs })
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
  return await launchInOwnFolder(withLogAllowed(command, file, isHere), made, [place])
}

const asUri = (target: string): string => (target.startsWith('/') ? `file://${target}` : target)

/** With --allow, agents that read the log themselves must also be allowed to. Other hosts get it from the command. */
function withLogAllowed<Run extends Options<'run'>>(command: Run, file: string, isHere: boolean): Run {
  const isBrought = isHere && hasLauncher(command)
  return command.allow.length === 0 || isBrought ? command : { ...command, allow: [...command.allow, `file://${file}`] }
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
function refusing<Read>(reading: Promise<Read>): Promise<Read> {
  return reading.catch((error: unknown) => {
    throw error instanceof IoError ? inputError('BAD_LOG', error.message) : error
  })
}
