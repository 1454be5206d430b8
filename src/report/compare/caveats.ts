/** What to know before trusting a comparison: what failed, what can't be matched, and what the intervals can't see. Pure. */

import { isRoutinePutCheck, rowOf } from '../../criteria/mod.ts'
import { listed, plural } from '../../shared/format.ts'
import { PRIVATE } from '../../work/private-texts.ts'
import { mergedSentence } from '../warnings.ts'
import { countedRuns, isChange } from './difference.ts'
import { type Group, letterOf } from './groups.ts'
import { type Grid, isMeasured, isTelling, nameOfMetric } from './rows.ts'
import { droppedStepTest, type MatchedStep } from './table/matching.ts'
import { failureOf, type MeasuredRun } from './table/runs.ts'
import { differingSettings, inBrief, NOT_SET, type Settings } from './table/settings.ts'
import type { Study } from './table/study.ts'

/** What sentences call each run: by its column alone, and with its own name. */
export type RunNames = ReadonlyMap<MeasuredRun, { readonly column: string; readonly full: string }>

/** Returns what sentences call each run: the name of its column ("A"), and the same with the run's own name in brackets. */
export function runNamesOf(runs: readonly MeasuredRun[], columns: readonly Group[]): RunNames {
  const columnOf = new Map(columns.flatMap(({ name, runs: own }) => own.map((run) => [run, name])))

  return new Map(
    runs.map((run, at) => {
      // Plans are numbered from 1 again after a restart, so runs may have the same name.
      const { name, folder = name } = run.about
      const column = columnOf.get(run) ?? letterOf(at, runs.length)
      return [run, { column, full: `${column} (${runs.length > 2 ? folder : name})` }]
    }),
  )
}

/** Returns what a sentence calls a group: its name, or the full name of its run if it has only one. */
export function calledIn(names: RunNames, { name, runs: [only, ...others] }: Group): string {
  return only === undefined || others.length > 0 ? name : (names.get(only)?.full ?? name)
}

/**
 * Returns the warnings of a comparison: sentences about failed runs, missing figures, and differences that make the runs less comparable.
 */
export function warningsOf(grid: Grid, { groups, steps, settingsOf }: Study, names: RunNames): string[] {
  const sweepsAgents = steps.some(({ varying }) => varying.includes('agents'))

  return [
    ...groups.flatMap(({ name, runs }) => mixedSettings(name, runs.map(settingsOf))),
    ...grid.columns.flatMap((column) => failuresIn(column, names)),
    ...grid.columns.flatMap((column) => leftOutOf(column, steps, names)),
    ...unmatched(grid, steps, names),
    ...differences([...names.keys()], sweepsAgents),
    ...profileSizes([...names.keys()]),
    ...changedRates(steps, names),
    ...recounts(steps, names),
    ...[...names].flatMap(([{ troubled }, { full }]) =>
      troubled.map(({ name, outcome }) => `${full}: stage ${name} is ${outcome}`),
    ),
    ...unknownSettings(groups),
    ...unknownTexts(names),
    ...doubts(names),
  ]
}

function mixedSettings(name: string, settings: readonly Settings[]): string[] {
  const differing = differingSettings(settings).map(inBrief)
  const texts = differing.map(
    ({ key, values }) => `${key} (${listed([...new Set(values)].filter((value) => value !== null))})`,
  )

  return texts.length === 0 ? [] : [`the settings differ within the label ${name}: ${listed(texts)}`]
}

/** Such a run would fit into another group as well. */
function unknownSettings(groups: readonly Group[]): string[] {
  const unlabelled = groups.filter(({ label }) => label === null)
  const keys = differingSettings(unlabelled.map(({ settings }) => settings)).map(({ key }) => key)

  return unlabelled.flatMap(({ name, runs, settings }) =>
    keys
      .filter((key) => settings.found.has(key))
      .flatMap((key) => {
        const { length } = runs.filter((run) => !run.settings.found.has(key))
        return length === 0 ? [] : `${name} includes ${plural(length, 'run')} with unknown ${key}`
      }),
  )
}

/** Names the settings with private texts that some runs lack, because this user can't read their whole plan. */
function unknownTexts(names: RunNames): string[] {
  const unknown = [...names].flatMap(([{ settings }, { column }]) =>
    [...(settings.plan ?? [])].flatMap(([key, value]) => (value.includes(PRIVATE) ? { key, column } : [])),
  )
  if (unknown.length === 0) return []

  const keys = listed([...new Set(unknown.map(({ key }) => key))])
  const columns = listed([...new Set(unknown.map(({ column }) => column))])
  return [
    `can't tell whether the runs differ in ${keys}: the plan.yaml of ${columns} is missing, or only its owner can read it`,
  ]
}

function failuresIn({ runs }: Group, names: RunNames): string[] {
  const counted = new Set(countedRuns(runs))

  return runs.flatMap((run) => {
    const failure = failureOf(run, names.get(run)?.full ?? '')
    if (failure === null) return []
    return counted.has(run) ? failure : `${failure}, so the figures of its group leave it out`
  })
}

/** Names the runs with a disturbed client, for which calm runs of their group stand in. */
function leftOutOf({ runs }: Group, steps: readonly MatchedStep[], names: RunNames): string[] {
  const measured = steps.filter(({ newest }) => newest.main.length > 0 && newest.entry === null)
  const withCalmRun = measured.filter(({ inRuns }) => runs.some((run) => inRuns.get(run)?.interference === null))

  return runs.flatMap((run) => {
    const disturbed = withCalmRun.filter(({ inRuns }) => inRuns.get(run)?.interference)
    const why = disturbed[0]?.inRuns.get(run)?.interference
    const where = listed(disturbed.map(({ name }) => name))
    return why ? `${names.get(run)?.full}: ${why}, so its group's figures of ${where} leave this run out` : []
  })
}

/** Steps, and then single figures, that some columns lack. */
function unmatched({ columns, rows }: Grid, all: readonly MatchedStep[], names: RunNames): string[] {
  const dropping = new Map(columns.map((column) => [column, droppedStepTest(all, column.runs)]))
  const whose = (own: readonly Group[]): string => listed(own.map((column) => calledIn(names, column)))
  const steps: { name: string; where: string }[] = []
  const figures: { name: string; where: string }[] = []

  for (const [step, own] of Map.groupBy(rows.filter(isMeasured), (row) => row.step)) {
    const having = columns.filter((_, at) => own.some(({ cells }) => cells[at]))
    // The rows of single targets only break a total down, and the first sentence says if the numbers of targets differ.
    const isOfTarget = step.newest.entry !== null && step.newest.load.targets !== undefined
    if (having.length < columns.length && !isOfTarget)
      steps.push({ name: step.name, where: whose(having) || 'runs that failed' })

    const inPart = having.filter((column) => countedRuns(column.runs).some((run) => dropping.get(column)?.(run, step)))
    if (inPart.length > 0) steps.push({ name: step.name, where: `some runs of ${whose(inPart)}` })

    for (const { op, metric, cells } of own.filter(isTelling)) {
      const known = columns.filter((_, at) => cells[at])
      const name = `${op === step.name ? '' : `${op ?? 'total'} `}${nameOfMetric(metric)} of ${step.name}`
      if (known.length > 0 && known.length < having.length) figures.push({ name, where: whose(known) })
    }
  }

  const sentences = (all: typeof steps, one: string, several: string): string[] =>
    [...Map.groupBy(all, ({ where }) => where)].map(([where, own]) => {
      const list = listed(
        own.map(({ name }) => name),
        20,
      )
      return own.length === 1 ? `${one} ${list} is only in ${where}` : `${several} ${list} are only in ${where}`
    })
  return [...sentences(steps, 'stage', 'stages'), ...sentences(figures, 'the', 'the')]
}

function differences(runs: readonly MeasuredRun[], sweepsAgents: boolean): string[] {
  const differing = (what: string, values: readonly string[]): string[] => {
    const known = [...new Set(values)].filter((value) => value !== '')
    return known.length > 1 ? [`the ${what} differ: ${listed(known, 8)}`] : []
  }

  const lacksPlan = runs.some(({ settings }) => settings.plan === null)
  return [
    ...(lacksPlan && new Set(runs.map(({ hash }) => hash)).size > 1 ? ['the plans differ'] : []),
    ...differing('numbers of agents', sweepsAgents ? [] : runs.map(({ agents }) => `${agents.length}`)),
    ...differing(
      'versions of Paceline',
      runs.map(({ version }) => version),
    ),
  ]
}

/** `paceline profile` fits its data into the free space, so the same command may run different plans. */
function profileSizes(runs: readonly MeasuredRun[]): string[] {
  const profiles = runs.flatMap(({ madeBy, settings }) => (madeBy === 'profile' ? settings : []))
  const keys = differingSettings(profiles).flatMap(({ key, values }) => (values.includes(NOT_SET) ? [] : key))

  // Another --time or --block-size explains the sizes.
  if (keys.some((key) => /\.(duration|block_size)$/.test(key))) return []
  if (!keys.some((key) => /\.(expected_tasks|versioned_tasks|size)$/.test(key))) return []
  return [
    'the profiles used different amounts of data, which may change their figures. A profile uses less if free space is low: give all the same --size',
  ]
}

/** One sentence for each row, about its newest run with a rate or a latency that didn't hold. */
function changedRates(steps: readonly MatchedStep[], names: RunNames): string[] {
  return steps.flatMap(({ title, inRuns }) => {
    const changed = [...inRuns].filter(([, own]) => own.entry === null && own.rateChanges.length > 0)
    const [run, own] = changed.at(-1) ?? []
    if (run === undefined) return []

    const others = changed.length > 1 ? `, and it changed in ${plural(changed.length - 1, 'other run')}` : ''
    // A rate that changes takes the latency with it.
    const trend = own?.rateChanges.findLast(({ isRate }) => isRate) ?? own?.rateChanges.at(-1)
    return `${names.get(run)?.full}: ${trend?.subject} of ${title} ${trend?.change}${others}. Its figures blend both levels`
  })
}

/** Names the runs that counted their figures in another way than a newer run with the same step. */
function recounts(steps: Study['steps'], names: RunNames): string[] {
  const older = steps.flatMap(({ inRuns }) => {
    const newest = Math.max(...[...inRuns.values()].map(({ counting }) => counting.generation))
    return [...inRuns].flatMap(([run, { counting }]) => (counting.generation < newest && names.get(run)?.full) || [])
  })
  if (older.length === 0) return []

  const runs = listed([...new Set(older)])
  return [`the result formats differ: ${runs} counted in another way, which may explain or hide any change`]
}

/** One sentence for each cause, which begins with the columns that have it. */
function doubts(names: RunNames): string[] {
  const all = [...names].flatMap(([run, called]) =>
    [...run.causes].map(([key, topic]) => ({ key, topic, run, called })),
  )

  return [...Map.groupBy(all, ({ key }) => key).values()].flatMap((own) => {
    const causes = own.flatMap(({ topic }) => [...topic.told, ...topic.explained])
    const [first, ...others] = causes.filter(({ code }) => distortsComparison(code, own.length === names.size))
    if (first === undefined) return []

    const agents = [...new Set(own.flatMap(({ run }) => run.agents))]
    const whose = new Set(own.map(({ called }) => (own.length === 1 ? called.full : called.column)))
    const { text } = mergedSentence([first, ...others.filter(({ code }) => code === first.code)], agents)
    return `${listed([...whose])}: ${text}`
  })
}

function distortsComparison(code: string, isInAllRuns: boolean): boolean {
  const { severity, effect, checks, shown } = rowOf(code) ?? {}
  if (shown === 'in_comparisons') return !isInAllRuns
  if (isRoutinePutCheck({ code })) return false

  // Another warning names the stages whose outcome a cause has changed.
  return severity === 'limit' || (effect === undefined && checks !== undefined)
}

/**
 * Returns the notes below a comparison: what its confidence intervals can't see, and what to run for a clear answer. `isOfGroups`: the
 * columns are groups, not single runs.
 */
export function notesOf({ rows, columns }: Grid, isOfGroups: boolean): string[] {
  const compared = rows.filter(({ cells }) => cells.some((cell) => cell?.difference))
  const cells = compared.flatMap((row) => row.cells).filter((cell) => cell !== null)
  const notes: string[] = []

  if (!isOfGroups && compared.some(({ history }) => history?.scatter)) {
    notes.push(
      'Changes are measured from the oldest period of stable performance. If a change has lasted, the newest run shows that of its whole period.',
    )
  }

  const sources = [
    ...(cells.some(({ source }) => source === 'repeat') ? ['the repeats'] : []),
    ...(cells.some(({ source }) => source === 'seconds') ? ['the seconds'] : []),
  ]
  if (sources.length > 0) {
    const which = cells.some(({ source }) => source === 'runs') ? 'Some' : 'The'
    notes.push(
      `${which} intervals come from ${sources.join(' or ')} of single runs, so they can't see how much runs vary.`,
    )
  }

  if (cells.some(({ difference }) => difference?.interval === null && isChange(difference.answer)))
    notes.push('A change without an interval is only rated because the figure has at least halved or doubled.')

  const open = cells.filter(
    ({ difference }) =>
      difference?.answer === 'unknown' || (difference?.answer !== 'same' && difference?.isSure === false),
  )
  if (open.length === 0 && sources.length === 0) return notes

  const fewest = Math.min(...columns.map(({ runs }) => countedRuns(runs).length))
  const what = isOfGroups ? 'each group' : 'each setting with its own --label'
  const longer = open.some(({ difference }) => difference?.interval === null) ? ', with stages of 10 s or longer' : ''
  return [...notes, `To tell more, run ${what} ${Math.max(3, 2 * fewest)} times, in turns${longer}.`]
}
