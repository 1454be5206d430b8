/** Findings of fio jobs. Their sections are named parts of a stage, which results have for every kind. Pure. */

import { sizeText } from '../../../shared/quantities.ts'
import { numberIn } from '../../../work/kinds/fio/values.ts'
import { causeMakerOf, type Findings } from '../../findings.ts'
import type { Load } from '../../load.ts'

const causes = {
  FIO_VERSIONS_DIFFER: {
    severity: 'warning',
    merge: 'never',
    text: 'Agents run different versions of fio: {versions}',
  },
  FIO_COMPLETION_LATENCY: {
    severity: 'note',
    shown: 'in_comparisons',
    when: "An older Paceline version wrote these results, with fio's completion latency (clat) instead of total latency (lat)",
    text: "The latencies of fio are completion latencies (clat) here. Later releases show fio's total latency (lat), which includes the time to submit an operation",
  },
} as const

const causeOf = causeMakerOf<typeof causes>()

/** The options in a job's load that are amounts of bytes. */
const IN_BYTES = ['bs', 'size', 'rate']

/** To fio, 4k is 4,096 bytes and 4KiB is 4,000, and in a plan it is the other way round. A list or a range stays as it is. */
function sizesIn(load: Load): Load {
  const sizes = IN_BYTES.flatMap((option) => {
    const bytes = numberIn(load[option] ?? null, load.kb_base)
    return bytes === null ? [] : [[option, sizeText(bytes)]]
  })
  return Object.fromEntries(sizes)
}

export const fio = {
  causes,
  causesOfIteration(_, { all }) {
    const versions = Map.groupBy(
      all.filter(({ result }) => result.fioVersion !== undefined),
      ({ result }) => result.fioVersion,
    )
    const who = [...versions].map(([version, own]) => `${version} on ${own.map(({ agent }) => agent).join(', ')}`)
    return who.length < 2 ? [] : [causeOf('FIO_VERSIONS_DIFFER', { versions: who.join('; ') })]
  },
  respelled: (type, load) => (type === 'fio' ? sizesIn(load) : {}),
  inputOf: (type) => (type === 'fio' ? 'job' : undefined),
  mayBeEmpty: (type, { operations }) => type === 'fio' && operations === 'none',
  isAfterPauses: true,
  files: [{ field: 'fioJson', ending: 'fio.json' }],
} as const satisfies Findings
