/** Findings of fio jobs. Their sections are named parts of a stage, which results have for every kind. Pure. */

import { causeMakerOf, type Findings } from '../../findings.ts'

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

/** The output of a validation stage that has checked a job. */
const VERSION = /^fio-[\w.-]+$/

export const fio = {
  causes,
  causesOfIteration(_, { all }) {
    const versions = Map.groupBy(
      all.filter(({ result }) => VERSION.test(result.output)),
      ({ result }) => result.output,
    )
    const who = [...versions].map(([version, own]) => `${version} on ${own.map(({ agent }) => agent).join(', ')}`)
    return who.length < 2 ? [] : [causeOf('FIO_VERSIONS_DIFFER', { versions: who.join('; ') })]
  },
  hidesFailures: (type) => type === 'fio',
  isAfterPauses: true,
  files: [{ field: 'fioJson', ending: 'fio.json' }],
} as const satisfies Findings
