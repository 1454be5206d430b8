/** Agents may share a file system, so the names that fio generates begin with the agent's name, as with `fio --client`. */

import { type Stats, statSync } from 'node:fs'
import { orElse } from '../../../shared/io-errors.ts'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { type Option, takesPrefix } from '../../../work/kinds/fio/file-names.ts'
import {
  isOn,
  type JobSection,
  optionOf,
  readJobFile,
  withOverrides,
  writes,
} from '../../../work/kinds/fio/job-file.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { StageContext } from '../../../work/types.ts'
import { deletesFiles } from './folder.ts'
import { DEFAULT_FORMAT, filesOf, namesDevice, type PlacedJob, type SectionFiles } from './paths.ts'

type Section = JobSection & SectionFiles

/** About this many files of a section are looked at, because each look blocks the agent. */
const LOOKS_MAX = 200

/**
 * Returns these sections of a fio job, each with the paths of its files on this agent. With several agents, the names that fio generates
 * begin with the agent's name. `folder`: fio's working folder.
 */
export function withFiles(sections: readonly JobSection[], folder: string, context: StageContext): Section[] {
  // The last agent that is left keeps its names.
  const isAlone = context.agents.length + (context.gone?.length ?? 0) <= 1
  const placed = (section: JobSection): Section => ({ ...section, ...filesOf(section, folder) })

  const choices = sections.map((section) => {
    const plain = placed(section)
    const format = ownFormat(plain, context.agent)
    const own = format === null ? plain : placed(withOverrides(section, { filename_format: format }))
    return { plain, own, usual: isAlone ? plain : own }
  })
  const written = new Set(choices.flatMap(({ usual }) => (onlyReads(usual) ? [] : usual.files)))
  const isWritten = ({ files }: Section): boolean => files.some((file) => written.has(file))

  return choices.map(({ plain, own, usual }) => {
    if (own === plain || !onlyReads(plain) || optionOf(plain, 'filename_format') === null) return usual
    return [own, plain].find(isWritten) ?? existingOf(own, plain) ?? usual
  })
}

/**
 * Returns a warning if several agents use the same file, because a section has a `filename` and a `directory`. Such a name gets no prefix
 * here, whereas it does under `fio --client`.
 */
export function sharedFileNotes({ text, sections }: PlacedJob, { agents }: StageContext): AgentCause[] {
  if (agents.length <= 1) return []

  const asWritten = readJobFile(text)
  const shared = sections.find((section, at) => {
    const names = ['directory', 'filename'].map((name) => optionOf(asWritten[at] ?? section, name))
    const isCommon = names.every((name) => name && !name.includes('{PACELINE_PEER}'))
    return isCommon && optionOf(section, 'unique_filename') !== '0' && !samplesOf(section).every(isDevice)
  })
  const [file] = shared?.files ?? []
  return file === undefined ? [] : [causeOf('FIO_SHARED_FILE', { file })]
}

/** Null if all agents use the same names. */
function ownFormat(section: Section, agent: string): string | null {
  const option: Option = (name) => optionOf(section, name)
  const format = option('filename_format')
  if (option('filename') !== null) return null
  if (format === null) return option('unique_filename') === '0' ? null : `${agent}.${DEFAULT_FORMAT}`

  // With a prefix, fio would create a regular file beside the device.
  const hasPrefix = takesPrefix(option) && !samplesOf(section).some(isDevice)
  const own = (hasPrefix ? `${agent}.` : '') + format.replace(/\$clientuid/gi, () => agent)
  return own === format ? null : own
}

function onlyReads(section: JobSection): boolean {
  if (deletesFiles(section) || datalessEngine(optionOf(section, 'ioengine'))?.does !== undefined) return false
  return !writes(section) || isOn(section, 'verify_only')
}

/** The files that were written last. Common ones only count if fio needn't lay any of them out. */
function existingOf(own: Section, plain: Section): Section | null {
  const ownStats = samplesOf(own).map(statsOf)
  const plainStats = samplesOf(plain).map(statsOf)
  const newest = (all: readonly (Stats | undefined)[]): number => Math.max(...all.map((one) => one?.mtimeMs ?? -1))
  if (newest(ownStats) >= Math.max(0, newest(plainStats))) return own

  // fio rounds a file's share down.
  const needed = (plain.bytes ?? 0) - 1
  return plainStats.every((one) => one !== undefined && (!one.isFile() || one.size >= needed)) ? plain : null
}

function samplesOf({ files }: Section): string[] {
  const step = Math.ceil(files.length / LOOKS_MAX)
  return files.filter((_, at) => at % step === 0 || at === files.length - 1)
}

function isDevice(file: string): boolean {
  return namesDevice(file) || statsOf(file)?.isCharacterDevice() === true
}

/** fio itself reports a file that is out of reach. */
function statsOf(file: string): Stats | undefined {
  return orElse(() => statSync(file, { throwIfNoEntry: false }), undefined)
}
