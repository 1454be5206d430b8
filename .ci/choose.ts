/** Turns the arguments of .ci/run into jobs. The top of that script lists their forms. */

import path from 'node:path'
import { type Part, type Step, suites } from './parts.ts'

export interface Job extends Step {
  readonly part: string
  /** Arguments of .ci/run that choose this job, and few others. */
  readonly words: string
  /** Only ends a job that hangs, so it is several times the longest time on a slow machine. */
  readonly limitMs: number
}

const LIMITS_MS = { gate: 20 * 60_000, rest: 120 * 60_000 }
const SCOPES = ['gate', 'rest', 'all']

/** One word for bash. */
export function quoted(word: string): string {
  return /^[\w./=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
}

/** Throws if the words name no part, or choose nothing. `changed`: the rest of a part only runs if it guards one of these files. */
export function chooseJobs(parts: readonly Part[], words: readonly string[], changed?: readonly string[]): Job[] {
  const [first = 'gate'] = words
  if (first.includes('/')) {
    const flags = words.map(quoted).join(' ')
    return [{ ...suites(flags), part: 'suites', words: flags, limitMs: LIMITS_MS.rest }]
  }

  const hasScope = SCOPES.includes(first)
  const scope = hasScope ? first : 'all'
  const names = hasScope ? words.slice(1) : words
  const known = parts.map(({ name }) => name)
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new Error(`There is no part "${unknown}". Choose from: ${known.join(' ')}`)

  const chosen = parts.filter(({ name, isExtra }) => (names.length === 0 ? !isExtra : names.includes(name)))
  const jobsOf = (share: 'gate' | 'rest'): Job[] => {
    if (scope !== 'all' && scope !== share) return []
    return chosen.flatMap((part) =>
      part[share].map((step) => ({
        ...step,
        part: part.name,
        words: `${share} ${part.name}`,
        limitMs: LIMITS_MS[share],
      })),
    )
  }

  const jobs = [...jobsOf('gate'), ...jobsOf('rest')]
  if (jobs.length === 0) throw new Error(`The ${scope} has nothing of ${names.join(' or ')}. Leave out "${scope}".`)
  if (changed === undefined) return jobs

  const unaffected = chosen.filter((part) => !changed.some((file) => isGuardedBy(part, file)))
  return jobs.filter((job) => !unaffected.some(({ name }) => job.words === `rest ${name}`))
}

function isGuardedBy({ guards }: Part, file: string): boolean {
  return guards.some((pattern) => path.matchesGlob(file, pattern))
}
