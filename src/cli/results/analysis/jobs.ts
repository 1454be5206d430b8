/** Results of fio jobs: the sections of a job file, and fio's own output. Pure. */

import { mergeStats, type OpStats } from '../../../io/mod.ts'

/** The results of an operation with all sections of the job added up. */
export function withoutJobs(stats: readonly OpStats[]): readonly OpStats[] {
  if (stats.every(({ job }) => job === undefined)) return stats
  return mergeStats([stats.map(({ job: _, ...rest }) => rest)])
}

export interface JobStats {
  readonly name: string
  /** Measured time of the section on its slowest agent. */
  readonly seconds: number
  readonly stats: readonly OpStats[]
}

/** Sections in the order of their names; empty for stages that aren't fio jobs. */
export function jobsIn(stats: readonly OpStats[]): JobStats[] {
  const names = [...new Set(stats.flatMap(({ job }) => job ?? []))].sort()
  return names.map((name) => {
    const own = stats.filter(({ job }) => job === name)
    return { name, seconds: Math.max(0, ...own.map(({ seconds }) => seconds ?? 0)), stats: withoutJobs(own) }
  })
}

const FIO_VERSION = /^fio-[\w.-]+$/

/** Which agents run which version of fio; null if all run the same. `outputs`: by agent. */
export function fioVersions(outputs: ReadonlyMap<string, string>): string | null {
  const versions = Map.groupBy(
    [...outputs].filter(([, text]) => FIO_VERSION.test(text)),
    ([, version]) => version,
  )
  const who = [...versions].map(([version, own]) => `${version} on ${own.map(([agent]) => agent).join(', ')}`)
  return who.length < 2 ? null : who.join('; ')
}
