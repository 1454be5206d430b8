/** How much space the files of a fio job will take. Pure. */

import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { isOn, type JobSection, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { msIn, numbersOf } from '../../../work/kinds/fio/values.ts'
import { jobsOf, type SectionFiles } from './paths.ts'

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
