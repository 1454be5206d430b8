/** Finds the block devices that a fio job may write to, and takes each through the guard. If in doubt, a device counts. */

import { createReadStream, statSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { IoError, orElse } from '../../../shared/io-errors.ts'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { splitPaths, WITHOUT_FILES } from '../../../work/kinds/fio/file-names.ts'
import { type JobSection, optionOf, writes } from '../../../work/kinds/fio/job-file.ts'
import type { StageContext } from '../../../work/types.ts'
import type { PlanDevices } from '../../engine/targets/plan-devices.ts'
import { deviceNumberAt } from '../../stores/device/device.ts'
import { atEnd } from '../../system/disposables.ts'
import { filesOf, type PlacedJob, pathOf } from './paths.ts'

type Section = PlacedJob['sections'][number]

/** Stands for a `numjobs` or `nrfiles` that only fio can read, such as arithmetic. */
const UNKNOWN_COUNT = '256'
/** Options that name a file which fio writes to, whatever the section does. */
const SIDE_FILES: readonly string[] = ['write_iolog', 'merge_blktrace_file', 'donorname']

/**
 * Opens the block devices that a fio job may write to exclusively, for this stage. The returned signal is aborted if another program gets
 * one of them. Throws IoError if the job must not start.
 */
export async function holdDevicesOf(job: PlacedJob, context: StageContext, devices: PlanDevices): Promise<AbortSignal> {
  const losses: AbortSignal[] = []
  for (const device of await writtenDevices(job)) {
    const { lost } = await devices.hold(`file://${device}`, context, 'fio')
    devices.checkRecognized(`file://${device}`)
    losses.push(lost)
  }
  return AbortSignal.any(losses)
}

/**
 * Returns the paths of the block devices that a fio job may write to. Throws IoError BAD_JOB if the job would delete a device's name, or if
 * its devices can't be known.
 */
export async function writtenDevices({ sections, folder }: PlacedJob): Promise<string[]> {
  const all: string[][] = []
  for (const section of sections) {
    const memory = [...valuesOf(section, 'iomem'), ...valuesOf(section, 'mem')].map((one) => one.replace(/^[^:]*:/, ''))
    const beside = [...SIDE_FILES.flatMap((name) => valuesOf(section, name)), ...memory]
    all.push(beside.flatMap((name) => placesOf(section, folder, name)))
    const engine = optionOf(section, 'ioengine') ?? ''
    if (WITHOUT_FILES.has(engine)) continue
    const files = allFilesOf(section, folder)
    const replayed = await replayedBy(section, folder)
    checkNamesStay(section, [...files, ...replayed.named])
    const changes = writes(section) || (datalessEngine(engine)?.op ?? 'stat') !== 'stat'
    all.push(replayed.written, changes || replayed.written.length > 0 ? files : [])
  }
  return [...new Set(all.flat())].filter((file) => deviceNumberAt(file) !== null)
}

const valuesOf = ({ options }: JobSection, name: string): string[] =>
  options.flatMap((option) => (option.name === name ? (option.value ?? []) : []))

/** A name in fio's working folder, and in each `directory` of the section. */
function placesOf(section: JobSection, folder: string, name: string): string[] {
  return [undefined, ...valuesOf(section, 'directory').flatMap(splitPaths)].map((one) => pathOf(folder, one, name))
}

/** Each `filename` adds files to those before it, also to those of [global], with the `directory` that was set by then. */
function allFilesOf(section: Section, folder: string): string[] {
  const { options, from } = section
  const named = options.flatMap(({ name, value, line }) => {
    if (name !== 'filename') return []
    const hasDirectory = options.some((one) => one.name === 'directory' && (one.line < line || line > from))
    return splitPaths(value).flatMap((one) => placesOf(section, folder, one).slice(hasDirectory ? 1 : 0))
  })
  const unread = ['numjobs', 'nrfiles'].filter((name) => !/^\d+$/.test(optionOf(section, name) ?? '1'))
  const most = unread.map((name) => ({ name, value: UNKNOWN_COUNT, line: from }))
  const more = most.length === 0 ? [] : filesOf({ ...section, options: [...options, ...most] }, folder).files
  const byHeading = unread.length > 0 && named.length === 0 ? placesOf(section, folder, section.heading) : []
  return [...section.files, ...named, ...more, ...byHeading]
}

/** fio itself only unlinks regular files, unless its engine deletes, or `filetype` tells it that a device is one. */
function checkNamesStay(section: JobSection, files: readonly string[]): void {
  const deletes = datalessEngine(optionOf(section, 'ioengine'))?.does === 'delete'
  if (!deletes && optionOf(section, 'filetype') !== 'file') return
  const device = files.find((file) => {
    const stats = orElse(() => statSync(file, { throwIfNoEntry: false }), undefined)
    return stats?.isBlockDevice() === true || stats?.isCharacterDevice() === true
  })
  if (device === undefined) return
  const why = `${device} is a device, whose name must stay. Give this job regular files`
  throw new IoError(
    'BAD_JOB',
    `fio job ${section.name} can't use ${deletes ? 'an engine that deletes' : 'filetype=file'}: ${why}`,
  )
}

/** The files that the section's I/O logs use, and those of them that get writes or trims. */
async function replayedBy(section: JobSection, folder: string): Promise<{ named: string[]; written: string[] }> {
  const redirect = optionOf(section, 'replay_redirect')
  const [named, written] = [new Set<string>(), new Set<string>()]
  for (const log of splitPaths(optionOf(section, 'read_iolog'))) {
    const actions = await actionsIn(pathOf(folder, undefined, log))
    if (actions === null && redirect === null) {
      const why = `${log} isn't a text file in fio's format, so it may write to any device. Name one with replay_redirect`
      throw new IoError('BAD_JOB', `The I/O log of fio job ${section.name} can't be checked: ${why}`)
    }
    for (const [name, isWritten] of actions ?? [['', true] as const]) {
      named.add(redirect ?? name)
      if (isWritten) written.add(redirect ?? name)
    }
  }
  const placed = (names: Set<string>): string[] => [...names].flatMap((name) => placesOf(section, folder, name))
  return { named: placed(named), written: placed(written) }
}

/** For each name in a log, whether it is written. Null for a trace of blktrace, a pipe or a socket. */
async function actionsIn(log: string): Promise<Map<string, boolean> | null> {
  const actions = new Map<string, boolean>()
  const stats = statSync(log, { throwIfNoEntry: false })
  // An earlier stage may still write it. The job is checked again before it starts.
  if (stats === undefined) return actions
  if (!stats.isFile()) return null
  const input = createReadStream(log)
  using _open = atEnd(() => input.destroy())
  let version: string | undefined
  for await (const line of createInterface({ input })) {
    version ??= /^fio version ([23]) iolog/.exec(line)?.[1]
    if (version === undefined) return null
    // In version 3, a line begins with its time.
    const [name = '', action = ''] = line
      .trim()
      .replace(version === '3' ? /^[+-]?\d+\s*/ : '', '')
      .split(/\s+/)
    actions.set(name, actions.get(name) === true || action === 'write' || action === 'trim')
  }
  return actions
}
