/** Sorts runs into groups by their labels and settings, names the groups, and chooses what is compared with what. Pure. */

import { usageError } from '../../shared/errors.ts'
import { listed } from '../../shared/format.ts'
import type { MatchedStep } from './table/matching.ts'
import { isSound, type MeasuredRun } from './table/runs.ts'
import {
  areAlike,
  type DifferingSetting,
  differingSettings,
  inBrief,
  joinedSettings,
  NOT_SET,
  type Settings,
} from './table/settings.ts'
import type { TableColumn } from './types.ts'

export interface Group {
  readonly name: string
  readonly label: string | null
  /** In order of time. */
  readonly runs: readonly MeasuredRun[]
  readonly settings: Settings
}

interface Gathered {
  readonly label: string | null
  readonly runs: MeasuredRun[]
  settings: Settings
}

/** If several settings tell groups apart equally well, these say most. */
const TELLING = ['name', 'target', 'endpoint']

/**
 * Sorts runs into named groups by their labels, or by their settings if they have none. The group called `baseline` comes first, and the
 * others follow by their oldest runs. Throws a PacelineError if no group has that name.
 */
export function groupsOf(runs: readonly MeasuredRun[], baseline: string | null): Group[] {
  const groups = named(gathered(runs))
  if (baseline === null) return groups

  const chosen = groups.find(({ name }) => name === baseline)
  if (chosen !== undefined) return [chosen, ...groups.filter((group) => group !== chosen)]

  const names = listed(
    groups.map(({ name }) => `"${name}"`),
    12,
  )
  throw usageError(`--baseline: no run has the label "${baseline}". Choose one of ${names}`)
}

function gathered(runs: readonly MeasuredRun[]): Gathered[] {
  const groups: Gathered[] = []

  for (const run of runs) {
    const { label = null } = run.about
    const group = groups.find((one) => one.label === label && (label !== null || areAlike(one.settings, run.settings)))
    if (group === undefined) {
      groups.push({ label, runs: [run], settings: run.settings })
      continue
    }

    group.runs.push(run)
    group.settings = joinedSettings(group.settings, run.settings)
  }
  return groups
}

function named(groups: readonly Gathered[]): Group[] {
  const unlabelled = groups.filter(({ label }) => label === null)
  const rivals = unlabelled.length > 1 ? unlabelled : groups
  const telling = tellingSettings(differingSettings(rivals.map(({ settings }) => settings)).map(inBrief))
  const taken = new Set(groups.map(({ label }) => label))

  return groups.map((group) => {
    if (group.label !== null) return { ...group, name: group.label }

    const at = rivals.indexOf(group)
    const known = telling.flatMap(({ key, values }) => (values[at] == null ? [] : { key, value: values[at] }))
    // Runs of different loads lack most of each other's keys.
    const given = known.filter(({ value }) => value !== NOT_SET)
    const words = (given.length > 0 ? given : known.slice(0, 1)).map(({ key, value }) => settingInName(key, value))
    const plain = words.join(' ') || 'no label'

    let name = plain
    for (let nth = 2; taken.has(name); nth += 1) name = `${plain} (${nth})`
    taken.add(name)
    return { ...group, name }
  })
}

/** A few settings that are enough to tell the groups apart. A folder and a bucket differ in dozens. */
function tellingSettings(all: readonly DifferingSetting[]): DifferingSetting[] {
  const groupsBy = (settings: readonly DifferingSetting[]): number =>
    new Set(all[0]?.values.map((_, at) => JSON.stringify(settings.map(({ values }) => values[at])))).size
  const ranked = all
    .map((setting) => ({ setting, rank: 2 * groupsBy([setting]) + Number(TELLING.includes(setting.key)) }))
    .sort((a, b) => b.rank - a.rank)

  const chosen: DifferingSetting[] = []
  for (const { setting } of ranked) if (groupsBy([...chosen, setting]) > groupsBy(chosen)) chosen.push(setting)
  return chosen
}

/** "concurrency=8" for stages[read].concurrency. Some values speak for themselves. */
function settingInName(key: string, value: string): string {
  const isPlain = [...TELLING, 'mount_options'].includes(key) && value !== NOT_SET
  return isPlain ? value : `${key.slice(key.lastIndexOf('.') + 1)}=${value}`
}

/**
 * Assigns the runs of a single group, given in order of time, to the columns of a comparison: "A", "B" and so on. A run without a label or
 * without a measured load gets a new column. A labelled run goes into the column after the last one that has any of its loads, or else into
 * the first. So a shell loop that ran once for each load, on three nights, gives three columns.
 */
export function columnsOfOneGroup(runs: readonly MeasuredRun[], steps: readonly MatchedStep[]): Group[] {
  const rows = steps.filter(({ newest }) => newest.main.length > 0)
  const next = new Map<MatchedStep, number>()
  const columns: MeasuredRun[][] = []

  for (const run of runs) {
    const own = rows.filter(({ inRuns }) => inRuns.has(run))
    const isAlone = own.length === 0 || run.about.label === undefined
    const at = isAlone ? columns.length : Math.max(...own.map((row) => next.get(row) ?? 0))
    columns[at] = [...(columns[at] ?? []), run]
    for (const row of isAlone ? rows : own) next.set(row, at + 1)
  }

  return columns.map((own, at) => ({
    name: letterOf(at, columns.length),
    label: null,
    runs: own,
    settings: own.map(({ settings }) => settings).reduce(joinedSettings),
  }))
}

/** Returns the name of the column at index `at`: "A", "B" and so on, or "run 1", "run 2" if there are more than 26 runs. */
export function letterOf(at: number, runs: number): string {
  return runs <= 26 ? String.fromCharCode(65 + at) : `run ${at + 1}`
}

/**
 * Returns the state of a group of runs: `failed` if a run failed or lost data, or if none ended with complete results; `passed` if all runs
 * passed without a degraded stage; otherwise `doubtful`. So a run that somebody stopped doesn't fail a group that has a complete run.
 */
export function stateOf({ runs }: Group): TableColumn['state'] {
  const verdicts = runs.map(({ about }) => about.verdict)
  if (!runs.some(isSound) || verdicts.includes('failed') || verdicts.includes('data_lost')) return 'failed'

  // A run passes if it loses an agent on purpose, but its figures still lack that work.
  return runs.every(({ about, troubled }) => about.verdict === 'passed' && troubled.length === 0)
    ? 'passed'
    : 'doubtful'
}
