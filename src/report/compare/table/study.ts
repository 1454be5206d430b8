/** Sorts runs into groups and rows. The comparison and the CSV file both start from here. Pure. */

import { LANES } from '../../../criteria/mod.ts'
import { type Group, groupsOf } from '../groups.ts'
import { type MatchedStep, matchedSteps } from './matching.ts'
import type { MeasuredRun } from './runs.ts'
import { differingSettings, type Settings } from './settings.ts'

export interface Study {
  readonly groups: readonly Group[]
  readonly steps: readonly MatchedStep[]
  /** Without the keys that only spell out a sweep: a loop and a list have different plans for the same loads. */
  settingsOf(run: MeasuredRun): Settings
}

/** The keys in the stages of a line that are no part of its load. The default count depends on the lists. */
const OF_LENGTH = ['duration', 'max_duration', 'warmup_period']
const OF_COUNT = ['count', 'expected_tasks']

/**
 * Sorts runs, given in order of time, into groups, and matches their loads. `baseline`: the name of the group that comes first. Throws a
 * PacelineError if no group has it.
 */
export function studyOf(runs: readonly MeasuredRun[], baseline: string | null): Study {
  const groups = groupsOf(runs, baseline)
  const steps = matchedSteps(runs, groups)
  const varying = new Set(
    steps.flatMap((step) => step.varying.flatMap((part) => (LANES.includes(part) ? LANES : part))),
  )
  if (varying.size === 0 || groups.every(({ label }) => label === null)) {
    return { groups, steps, settingsOf: ({ settings }) => settings }
  }

  const inLabels = groups.flatMap((group) => differingSettings(group.runs.map(({ settings }) => settings)))
  const swept = new Set(inLabels.flatMap(({ key }) => (varying.has(nameOf(key)) || /\bsteps\./.test(key) ? key : [])))
  const hasOneCount = groups.every((group) => new Set(group.runs.flatMap((run) => valuesOf(run, OF_COUNT))).size <= 1)
  const ofLines = hasOneCount ? [...OF_LENGTH, ...OF_COUNT] : OF_LENGTH

  const settingsOf = (run: MeasuredRun): Settings => {
    const { plan, found } = run.settings
    const isOfLine = run.steps.some((step) => step.isOfLine)
    const kept = [...(plan ?? [])].filter(([key]) => !swept.has(key) && !(isOfLine && key.startsWith('stages[')))
    const joined = isOfLine ? ofLines.map((name) => [name, valuesOf(run, [name]).join(' + ')] as const) : []

    return {
      plan: plan && new Map([...kept, ...joined.filter(([, value]) => value !== '')]),
      found: new Map([...found].filter(([key]) => !varying.has(key))),
    }
  }
  return { groups, steps, settingsOf }
}

/** "size" for stages[put].workload[0].size. */
function nameOf(key: string): string {
  return /\bio_rate\b/.test(key) ? 'io_rate' : key.slice(key.lastIndexOf('.') + 1).replace('object_size', 'size')
}

function valuesOf({ settings }: MeasuredRun, names: readonly string[]): string[] {
  return [...new Set([...(settings.plan ?? [])].flatMap(([key, value]) => (names.includes(nameOf(key)) ? value : [])))]
}
