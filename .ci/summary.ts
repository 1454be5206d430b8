/** The end of the output of .ci/run: times, skipped tests, and each failure with the command that repeats it. */

import process from 'node:process'
import { type Job, quoted } from './choose.ts'
import type { Suite, TestEvent } from './reporter.ts'

export interface Outcome {
  readonly job: Job
  readonly ms: number
  /** Null if the command ended with exit code 0. */
  readonly trouble: string | null
  readonly events: readonly TestEvent[]
}

const SLOWEST = 20
const FAILED_TESTS = 'It ended with exit code 1.'

/** Minutes and seconds: 2:05. */
export function clock(ms: number): string {
  const seconds = Math.round(ms / 1000)
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
}

const nameOf = ({ file, project }: Suite): string => `${file} (${project})`
const timeRow = (ms: number, name: string): string => `${clock(ms).padStart(7)}  ${name}`
const timeOf = (outcomes: readonly Outcome[]): number => outcomes.reduce((sum, { ms }) => sum + ms, 0)

/** A whole suite is repeated, because a test may depend on what those before it left. .ci/run provides the servers. */
function commandToRepeat(job: Job, suite: Suite | null): string {
  if (job.again !== undefined) return job.again
  if (!job.hasSuites) return job.command
  if (suite === null) return `.ci/run ${job.words}`

  const tags = / --tags-filter \S+/.exec(job.command)?.[0] ?? ''
  return `.ci/run ${quoted(suite.file)} --project ${quoted(suite.project)}${tags}`
}

/** One text for each failure. */
export function failuresOf({ job, trouble, events }: Outcome): string[] {
  const failures: string[] = []
  const variables = process.env.CI === 'true' ? 'CI=true ' : ''
  const add = (suite: Suite | null, name: string, why: string): void => {
    const firstLine = why.trim().split('\n')[0]?.slice(0, 200)
    failures.push(`FAILED ${job.part}: ${name}\n  ${firstLine}\n  again: ${variables}${commandToRepeat(job, suite)}`)
  }

  const running = new Map<string, Suite>()
  for (const event of events) {
    if (event.type === 'began') running.set(nameOf(event.suite), event.suite)
    if (event.type === 'ended') running.delete(nameOf(event.suite))
    if (event.type === 'failed') add(event.suite, `${event.suite?.file ?? 'Vitest'} > ${event.name}`, event.why)
  }
  for (const suite of running.values()) add(suite, suite.file, "The suite began, but didn't end.")

  const isExplained = trouble === FAILED_TESTS && failures.length > 0
  if (trouble !== null && !isExplained) add(null, job.command, trouble)

  const hasTests = events.some(({ type }) => type === 'passed' || type === 'skipped')
  if (job.hasSuites && !hasTests && failures.length === 0) add(null, job.command, 'It ran no test.')

  return failures
}

/** In the last line, a command without suites counts as one test. `totalMs` is less than the sum of the parts if they overlap. */
export function summaryOf(outcomes: readonly Outcome[], totalMs: number): string {
  const events = outcomes.flatMap((outcome) => outcome.events)
  const slowest = events
    .filter((event) => event.type === 'ended')
    .sort((a, b) => b.ms - a.ms)
    .slice(0, SLOWEST)
    .map(({ ms, suite }) => timeRow(ms, nameOf(suite)))
  const parts = [...Map.groupBy(outcomes, ({ job }) => job.part)].map(([part, own]) => timeRow(timeOf(own), part))

  const skipped = events.flatMap((event) =>
    event.type === 'skipped' ? `${event.suite?.file} > ${event.name}\n  ${event.why}` : [],
  )
  const failures = outcomes.flatMap(failuresOf)
  const passedTests = events.filter(({ type }) => type === 'passed').length
  const passedCommands = outcomes.filter(({ job, trouble }) => !job.hasSuites && trouble === null).length

  return [
    ...section('the slowest suites', slowest),
    ...section('times', [...parts, timeRow(totalMs, 'in all, without the setup')]),
    ...section('skipped', skipped),
    ...section('failures', failures),
    '',
    `${passedTests + passedCommands} passed, ${failures.length} failed`,
  ].join('\n')
}

function section(title: string, rows: readonly string[]): string[] {
  return rows.length === 0 ? [] : ['', `== ${title}`, ...rows]
}
