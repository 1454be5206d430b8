/** Works out how much space the files of a fio job will take, and checks that they fit. */

import path from 'node:path'
import { isOfOneHost } from '../../../shared/file-systems.ts'
import { codeOf, IoError, messageOf } from '../../../shared/io-errors.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { isOn, type JobSection, jobVariables, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { msIn, numbersOf } from '../../../work/kinds/fio/values.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import { mayFill, type Safeguards } from '../../../work/safeguards.ts'
import type { Containment, StageContext } from '../../../work/types.ts'
import { checkFreeSpace, sizeOfFile } from '../../stores/free-space.ts'
import { mountOf } from '../../stores/mounts.ts'
import { jobsOf, namesDevice, type PlacedJob, type SectionFiles } from './paths.ts'

/** Checks that a job's files fit, beside the reserve of their file systems. Returns notes, or throws IoError NO_SPACE. */
export function checkSpaceOfJob(job: PlacedJob, context: StageContext, containment: Containment): AgentCause[] {
  const { safeguards } = containment
  const filling = job.sections.find((section) => isOn(section, 'fill_device') && !section.files.every(namesDevice))
  if (filling !== undefined && !mayFill(safeguards)) {
    const what = `fio job ${filling.name} has fill_device, so it would take all free space`
    throw new IoError('NO_SPACE', `${what}: give it a "size" instead, or add --set keep_free=0`)
  }
  return [...checkSpace(job, safeguards, () => 1), ...checkSpaceOfAll(job, context, containment)]
}

/** Agents on one file system each need space for their own files. Throws IoError NO_SPACE only if it is certain that they share it. */
function checkSpaceOfAll(
  job: PlacedJob,
  { agents, agentsOnHost = 1 }: StageContext,
  { currentFolder, safeguards }: Containment,
): AgentCause[] {
  if (agents.length === 1) return []

  const agentsAt = (file: string): number => {
    const fileSystem = mountOf(resolvePath(file))?.fileSystem
    return fileSystem === undefined || isOfOneHost(fileSystem) ? agentsOnHost : agents.length
  }
  try {
    checkSpace(job, safeguards, ({ overrides, files: [file] }) =>
      overrides?.filename_format && file ? agentsAt(file) : 1,
    )
    return []
  } catch (error) {
    // Elsewhere, one path may lead to several storages. Variables may differ between agents.
    const isCertain =
      currentFolder !== undefined && agentsOnHost === agents.length && jobVariables(job.text).length === 0
    if (isCertain || codeOf(error) !== 'NO_SPACE') throw error
    return [causeOf('FIO_SPACE_IF_SHARED', { reason: messageOf(error) })]
  }
}

/** Throws IoError NO_SPACE if there isn't enough space for fio's files. `copiesOf`: how many agents have files like those of a section. */
function checkSpace(
  { sections }: PlacedJob,
  safeguards: Safeguards | undefined,
  copiesOf: (section: JobSection & SectionFiles) => number,
): AgentCause[] {
  const sizes = new Map<string, { size: number; copies: number }>()
  const open: AgentCause[] = []
  for (const section of sections) {
    const bytes = spaceOfEach(section)
    if (bytes === null && section.bytes !== null && !section.files.every(namesDevice)) {
      open.push(causeOf('FIO_SPACE_UNCHECKED', { job: section.name }))
    }
    const copies = copiesOf(section)
    for (const file of section.files)
      sizes.set(file, { size: Math.max(sizes.get(file)?.size ?? 0, bytes ?? 0), copies })
  }
  const files = [...sizes].filter(([file]) => !namesDevice(file))
  const needs = [...Map.groupBy(files, ([file]) => path.dirname(file))].map(([folder, own]) => {
    const bytes = own.reduce((sum, [, { size, copies }]) => sum + copies * size, 0)
    const existing = (): number =>
      own.reduce((sum, [file, { size, copies }]) => sum + copies * Math.min(size, sizeOfFile(file)), 0)
    return { folder, bytes, existingShare: () => existing() / bytes }
  })
  return [...open, ...checkFreeSpace(needs, 'free some space, or lower "size" in the fio job', safeguards)]
}

/** Returns the bytes that each file of a fio section will take. Null if only fio can tell, or if it depends on the speed of the storage. */
export function spaceOfEach(section: JobSection & SectionFiles): number | null {
  const { bytes, files } = section
  const engine = datalessEngine(optionOf(section, 'ioengine'))
  if (engine?.does === 'create' || engine?.on === 'folders') return 0
  // Such a job is meant to end when the space does.
  if (bytes === null || isOn(section, 'fill_device')) return null
  if (!growsWithWrites(section)) return bytes
  if (engine?.op === 'truncate') return 0
  const written = writtenByThread(section)
  return written === null ? null : Math.min(bytes, Math.ceil((written * jobsOf(section)) / files.length))
}

/** False if fio allocates or fills the whole files before the job starts. */
function growsWithWrites(section: JobSection): boolean {
  if (!/^(rand)?(trim)?write(:|$)/.test(optionOf(section, 'rw') ?? '')) return false
  const allocates = !['none', '0', 'truncate'].includes(optionOf(section, 'fallocate') ?? 'native')
  return isOn(section, 'create_on_open') || !(allocates || isOn(section, 'overwrite'))
}

/** An upper bound in bytes. Null if the job ends after a time and has no rate. */
function writtenByThread(section: JobSection): number | null {
  const ofWrites = (name: string, usual = ''): number | null => numbersOf(section, name, usual)[1] || null
  const isMixed = ['bsrange', 'bssplit'].some((name) => optionOf(section, name) !== null)
  const block = isMixed ? null : ofWrites('bs', '4k')
  const inBlocks = (count: number | null): number | null => (count === null || block === null ? null : count * block)
  const loops = isOn(section, 'time_based') ? Number.POSITIVE_INFINITY : (ofWrites('loops') ?? 1)
  const amounts = [ofWrites('io_size'), inBlocks(ofWrites('number_ios'))].flatMap((one) => one ?? [])
  const amount = Math.min(...amounts) * loops
  const runtimeMs = msIn(optionOf(section, 'runtime') ?? '0')
  if (runtimeMs === 0) return amount
  const rate = ofWrites('rate') ?? inBlocks(ofWrites('rate_iops'))
  const rampMs = msIn(optionOf(section, 'ramp_time') ?? '0')
  if (rate === null || runtimeMs === null || rampMs === null) return null
  return Math.min(amount, (rate * (runtimeMs + rampMs)) / 1000)
}
