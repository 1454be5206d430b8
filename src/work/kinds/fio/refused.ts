/** Options of fio that can't work if several hosts run a job in step. Pure. */

import { JobLineError, type JobSection } from './job-file.ts'

const NO_LATENCIES = 'without it there are no latencies to add up over the hosts; remove it'
const OWN_START = 'Paceline uses it to start all hosts together; run such commands in a custom stage before this one'
const ONE_CONTROLLER = 'Paceline starts fio on every host itself; remove it'

interface Refusal {
  readonly why: string
  /** Harmless values of the option. */
  readonly unless?: readonly string[]
}

const REFUSED: Readonly<Record<string, Refusal>> = {
  gtod_reduce: { why: NO_LATENCIES, unless: ['0'] },
  disable_lat: { why: NO_LATENCIES, unless: ['0'] },
  unified_rw_reporting: { why: 'reads and writes are reported separately; remove it', unless: ['0', 'none'] },
  ramp_size: { why: "Paceline can't tell when such a ramp ends on each host; use ramp_time", unless: ['0'] },
  exec_prerun: { why: OWN_START },
  client: { why: ONE_CONTROLLER },
  server: { why: ONE_CONTROLLER },
  daemonize: { why: ONE_CONTROLLER },
  include: { why: 'other hosts do not have that file; put its text into this job' },
}

/**
 * Returns why an option of a fio job can't work if several hosts run the job in step. Null for all other options, also unknown ones.
 * `value` is null for an option without one.
 */
export function refusalOf(name: string, value: string | null): string | null {
  const refusal = Object.hasOwn(REFUSED, name) ? REFUSED[name] : undefined
  return refusal === undefined || refusal.unless?.includes(value ?? '') ? null : refusal.why
}

/** Throws IoError BAD_JOB for the first option that can't work if several hosts run the job in step: see `refusalOf`. */
export function checkOptions(sections: readonly JobSection[]): void {
  for (const { options } of sections) {
    for (const name of Object.keys(REFUSED)) {
      const last = options.findLast((option) => option.name === name)
      const why = last === undefined ? null : refusalOf(name, last.value)
      if (last === undefined || why === null) continue
      throw new JobLineError(
        last.line,
        `${last.value === null ? name : `${name}=${last.value}`} is not supported: ${why}`,
      )
    }
  }
}
