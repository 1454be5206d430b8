/** The output of `paceline validate`. Pure. */

import { type BarrierSpec, limitRules, type Wanted } from '../barrier/mod.ts'
import { type IterationOutline, joinedLoads, type Load, type Outline, type StageOutline } from '../criteria/mod.ts'
import { formatBytes, formatNanoseconds, formatShare, plural, withoutZeros } from '../shared/format.ts'
import { printable } from '../shared/width.ts'
import { effectsOf as effectsOnObjects } from '../work/kinds/effects.ts'
import { logOf } from '../work/kinds/replay/effects.ts'
import { byTenant } from '../work/lanes/lane-plan.ts'
import { THREAD_BYTES } from '../work/limits.ts'
import { cacheNote } from '../work/objects/amounts.ts'
import { storeNeeds } from '../work/services.ts'
import { type StoreOptions, signedBy } from '../work/store-options.ts'
import { depthsIn } from './depths.ts'
import { describeSteps } from './describe-steps.ts'
import { EarlierPuts } from './kinds/earlier-puts.ts'
import { entriesOf } from './kinds/execute/load.ts'
import { type Amount, type Effects, isStored, kinds, placesText, type Shares, type StageType } from './kinds/mod.ts'
import { nowhere } from './language/storage.ts'
import { memoryBoundsOf } from './memory.ts'
import { requestSettingsOf } from './requests.ts'
import { describeCommands } from './stages/commands.ts'
import { curveName, SEARCH_GAP } from './stages/iterations.ts'
import { describeResumedPlan, stagesLeft } from './stages/left.ts'
import type { Plan, PlanStage } from './types.ts'
import { agentsNotice, rejoinNotice, wantedAgents } from './wanted.ts'
import { wideRowNotices } from './wide-rows.ts'
import { dueObjectsIn, onlyOpsIn, otherWorkIn } from './work-groups.ts'
import { namesOf, sharesIn, sharesOf } from './work-shares.ts'

export interface StageDescription {
  readonly position: number
  readonly name: string
  readonly type: string
  readonly optional: boolean
  readonly barrier: BarrierSpec
  readonly seconds: number | null
  /** Objects that all agents together create. */
  readonly objects: number
  readonly bytes: number
  /** Upper bound per agent. */
  readonly memoryBytes: number
  readonly work: string
  /** Which one it is of several with the same settings, "round" or "run", or the "step" of a search; null if it runs once. */
  readonly run: { readonly kind: string; readonly number: number; readonly most: number } | null
}

export interface PlanDescription {
  readonly hash: string
  readonly agents: string
  readonly stages: readonly StageDescription[]
  readonly targets: readonly string[]
  /** Targets that are written as paths, so that each agent finds out whether it can use direct I/O. */
  readonly paths?: readonly string[]
  /** Credentials that the targets need. */
  readonly needs: readonly string[]
  readonly objects: number
  readonly bytes: number
  /** Upper bound per agent, for its largest stage. */
  readonly memoryBytes: number
  /** Sentences about the parts of that bound that an agent may not need. */
  readonly memoryNotes?: readonly string[]
  /** What the steps of each load curve are, and what ends them. */
  readonly curves: readonly string[]
  /** For each stage with steps: whether they are turns, a search or a list, and which of them the limits judge. */
  readonly steps?: readonly string[]
  /** Sentences: what the plan writes, what its cleanup deletes, and what it runs. */
  readonly effects: readonly string[]
  readonly notices: readonly string[]
}

/**
 * Works out what `paceline validate` shows about a plan: its iterations, targets, objects, bytes, memory and notices.
 * `agents`: assume this many, unless the plan names them. `hostBytes`: memory of a host, if it is known. `hasModule`: agents can load the C
 * module.
 */
export function describePlan(
  plan: Plan,
  agents: number | null = null,
  hostBytes: number | null = null,
  hasModule = true,
): PlanDescription {
  const wanted = wantedAgents(plan, agents)
  const names = namesOf(wanted)
  const shares = sharesOf(plan, wanted)
  const runs = plan.outline.stages.flatMap(({ iterations, limit }) =>
    iterations.map((one, at) =>
      limit?.isSearch ? { kind: 'step', number: at + 1, most: iterations.length } : runOf(one, iterations),
    ),
  )
  const memories = memoryBoundsOf(plan, shares, hasModule)
  const [largest = { bytes: 0, threads: 0, entriesBytes: 0 }] = memories.toSorted((a, b) => b.bytes - a.bytes)
  const stages = plan.stages.map((stage, at) => ({
    ...describeIteration(stage, shares[at] ?? []),
    memoryBytes: memories[at]?.bytes ?? 0,
    run: runs[at] ?? null,
  }))
  const logs = new Set(shares.flat().map(({ work }) => `file://${logOf(work)}`))
  const places = plan.alike(names).flatMap(([name = '']) => plan.placesFor(name).map(({ uri }) => uri))
  const targets = [...new Set(places)].filter((uri) => !uri.startsWith(nowhere) && !logs.has(uri))
  const paths = [...new Set(names.flatMap((name) => plan.pathsFor(name)))]
  const { effects, notices } = announcePlan(plan, agents, hostBytes, false, shares)
  return {
    hash: plan.hash,
    agents: agentsText(wanted),
    stages,
    targets,
    ...(paths.length === 0 ? {} : { paths }),
    needs: tenantsOf(plan, agents).flatMap(({ uris, options }) => storeNeeds(uris, options)),
    ...sumOf(stages),
    effects,
    memoryBytes: largest.bytes,
    memoryNotes: memoryNotes(largest.entriesBytes, Math.max(0, ...memories.map(({ threads }) => threads))),
    curves: curvesOf(plan),
    steps: describeSteps(plan.outline),
    notices,
  }
}

/**
 * Returns the sentences that a run prints before it starts: what the plan writes, deletes and runs, and its notices. This is a part of
 * `describePlan`, whose other parts take much longer with many agents.
 */
export function announcePlan(
  plan: Plan,
  agents: number | null,
  hostBytes: number | null,
  isOfLine = false,
  shares: readonly Shares[] = sharesOf(plan, wantedAgents(plan, agents)),
): Pick<PlanDescription, 'effects' | 'notices'> {
  const wanted = wantedAgents(plan, agents)
  const effects = effectsOf(plan, shares)
  const grows =
    wanted.kind === 'all' && effectsOf(plan, sharesOf(plan, { kind: 'count', count: 2 })).join() !== effects.join()
  if (grows) effects.push('These numbers are for one agent, and grow with more. --agents N shows those of N agents.')
  if (plan.store.createBucket !== undefined) effects.push('This plan creates missing buckets. They stay.')

  const ofAgents = [agentsNotice(plan, agents), rejoinNotice(plan, agents)].filter((text) => text !== null)
  const cached = new Set(shares.flat().map(({ work }) => cacheNote(work, hostBytes) ?? ''))
  return {
    effects,
    notices: [
      ...plan.notices.map(({ message }) => message),
      ...ofAgents,
      ...cached,
      ...wideRowNotices(plan, shares, isOfLine),
    ].filter((text) => text !== ''),
  }
}

function memoryNotes(entriesBytes: number, threads: number): string[] {
  return [
    ...(entriesBytes === 0
      ? []
      : [`${formatBytes(entriesBytes)} of it are only needed for the longest possible listings or logs.`]),
    ...(threads < 2
      ? []
      : [
          `It includes up to ${threads} threads of ${formatBytes(THREAD_BYTES)} for object storage.`,
          'Unless the plan sets threads, an agent has at most one for each CPU. Set threads to get the bound for a smaller host.',
        ]),
  ]
}

/** Returns the outline of a plan, completed with the targets of these agents and a description of their work in each iteration. */
export function describedOutline(plan: Plan, agents: readonly { readonly name: string }[]): Outline {
  const members = agents.map(({ name }) => name)
  const groups = plan.alike(members)
  const earlierPuts = new EarlierPuts()
  const stages = plan.outline.stages.map((stage) => {
    // Runs and rounds repeat the same work.
    const alike = Map.groupBy(stage.iterations, ({ part, steps, role }) => JSON.stringify([part, steps, role]))
    const iterations = [...alike.values()].flatMap((own) => {
      const first = plan.stages[(own[0]?.sequence ?? 0) - 1]
      const work = first === undefined ? {} : outlineOfWork(plan, stage, first, members, earlierPuts)
      return own.map((one) => ({ ...one, ...work }))
    })
    return { ...stage, iterations: iterations.sort((a, b) => a.sequence - b.sequence) }
  })
  const targets = groups.flatMap(([name = '']) => {
    const own = plan.targetsFor(name)
    return own.length > 0 ? own : plan.placesFor(name).map(({ uri }) => uri)
  })
  const requests = requestSettingsOf(plan)
  // In the order of the schema, so that a rebuilt folder has the same bytes.
  const { name, madeBy, source, mustVerify, removal } = plan.outline
  return {
    name,
    madeBy,
    ...(source !== undefined && { source }),
    targets: [...new Set(targets)],
    ...(requests.length > 0 && { requests }),
    stages,
    ...(mustVerify && { mustVerify }),
    ...(removal && { removal }),
  }
}

/** It adds the puts of this iteration to `earlierPuts`. */
function outlineOfWork(
  plan: Plan,
  { metrics, limits = [] }: StageOutline,
  iteration: PlanStage,
  members: readonly string[],
  earlierPuts: EarlierPuts,
): Pick<
  IterationOutline,
  'description' | 'descriptionOfAll' | 'otherWork' | 'onlyOps' | 'dueObjects' | 'load' | 'depths' | 'entries'
> {
  const { type, turn, workFor } = iteration
  const describe = (shares: Shares): string =>
    shares[0] === undefined ? '' : kinds[type].describe(shares[0].work, shares)
  const ofAll = sharesIn(plan, { workFor }, members)
  const descriptionOfAll = describe(ofAll)
  const isOfAll = iteration.agents === undefined && turn === undefined
  const description = isOfAll ? descriptionOfAll : describe(sharesIn(plan, iteration, members)) || descriptionOfAll

  const otherWork = metrics.length === 0 ? [] : otherWorkIn(iteration, members, ofAll)
  const onlyOps = limits.some(({ isOfEachAgent }) => isOfEachAgent) ? onlyOpsIn(ofAll) : []
  const dueObjects = plan.onlyPrepares ? dueObjectsIn(ofAll) : []

  const loads =
    metrics.length === 0 ? [] : ofAll.flatMap<Load>(({ work }) => kinds[type].load?.(work, earlierPuts) ?? [])
  const depths = metrics.length === 0 ? [] : depthsIn(type, ofAll, members, earlierPuts)
  const entries = loads.length === 0 ? [] : ofAll.flatMap(({ work }) => ('ops' in work ? entriesOf(work.ops) : []))
  for (const { work } of ofAll) if ('ops' in work) earlierPuts.add(work.ops)
  return {
    description,
    ...(turn !== undefined && description !== descriptionOfAll && { descriptionOfAll }),
    ...(otherWork.length > 0 && { otherWork }),
    ...(onlyOps.length > 0 && { onlyOps }),
    ...(dueObjects.length > 0 && { dueObjects }),
    ...(loads.length > 0 && { load: joinedLoads(loads) }),
    ...(depths.length > 0 && { depths }),
    ...(entries.length > 0 && { entries }),
  }
}

function describeIteration(stage: PlanStage, shares: Shares): Omit<StageDescription, 'run' | 'memoryBytes'> {
  const { position, name, type, spec } = stage
  const first = shares[0]?.work
  const { writes = [] } = kinds[type].effects({ iterations: [shares], mayEndEarly: false, isCleaned: false })
  return {
    position,
    name,
    type,
    optional: spec.optional,
    barrier: spec.barrier,
    seconds: first !== undefined && 'durationMs' in first && first.durationMs !== null ? first.durationMs / 1000 : null,
    ...sumOf(writes.map(({ amount }) => amount)),
    work: first === undefined ? '' : (kinds[type].describeWhole ?? kinds[type].describe)(first, shares),
  }
}

/** Of the amounts that are known. */
function sumOf(amounts: readonly (Amount | string)[]): Amount {
  const known = amounts.filter((amount) => typeof amount !== 'string')
  const sum = (key: keyof Amount): number => known.reduce((total, amount) => total + amount[key], 0)
  return { objects: sum('objects'), bytes: sum('bytes') }
}

/** Each run of a step is listed by itself, but not each of its rounds. */
function runOf({ part, steps, repeat }: IterationOutline, all: readonly IterationOutline[]): StageDescription['run'] {
  if (repeat === null || (steps.length > 0 && repeat.word !== 'round')) return null
  const last = all.findLast((one) => one.part === part && one.repeat?.word === repeat.word)
  return { kind: repeat.word, number: repeat.number, most: last?.repeat?.number ?? 1 }
}

/** Everything that the stages write, delete and run. `shares`: for each iteration. */
function effectsOf(plan: Plan, shares: readonly Shares[]): string[] {
  const { stages, cleanupRun } = plan
  const left = stagesLeft(plan)
  const lastCleanup = stages.findLast(({ cleans }) => cleans)?.position ?? 0
  const measured = plan.outline.stages.filter(({ metrics }) => metrics.length > 0)
  const all = left.map(({ name, type, iterations, steady }) => {
    const isCleaned = (iterations[0]?.sequence ?? 0) < lastCleanup
    const effects = kinds[type as StageType].effects({
      name: measured.length > 1 ? name : undefined,
      iterations: iterations.map(({ sequence }) => shares[sequence - 1] ?? []),
      mayEndEarly: steady !== null || iterations.some(({ sequence }) => stages[sequence - 1]?.stopWhen != null),
      isCleaned,
      cleanupRun,
    })
    const writes = (effects.writes ?? []).map((one) => ({ ...one, places: one.places.filter(isStored) }))
    return { ...effects, isCleaned, writes: writes.filter(({ places }) => places.length > 0) }
  })
  const commands = left.flatMap(({ name, iterations }) =>
    describeCommands(
      name,
      iterations.flatMap(({ sequence }) => stages[sequence - 1] ?? []),
    ),
  )
  const searches = left.flatMap(({ name, iterations }) => {
    const first = stages[(iterations[0]?.sequence ?? 0) - 1]
    return first === undefined ? [] : searchText(name, first)
  })
  const stays = all.some(({ writes, isCleaned }) => writes.length > 0 && !isCleaned)
  const why =
    lastCleanup === 0
      ? 'It runs no cleanup stage, so they stay there.'
      : 'What it writes after its cleanup stays there.'
  const written = writesText(
    all.flatMap(({ writes }) => writes),
    preparesTwice(shares) || plan.resumesAt !== undefined,
  )
  const first = written === '' ? [] : [`This plan writes ${written}.${stays ? ` ${why}` : ''}`]
  return [
    ...describeResumedPlan(plan, shares),
    ...first,
    ...new Set(all.flatMap(({ sentences }) => sentences ?? [])),
    ...searches,
    ...commands,
  ]
}

/** Whether a prepare may keep objects of an earlier one. */
function preparesTwice(shares: readonly Shares[]): boolean {
  const filled = new Set<string>()
  for (const { work } of shares.flatMap((all) => all.slice(0, 1))) {
    const { prepares, cleans } = effectsOnObjects(work)
    if (cleans !== undefined) filled.clear()
    if (prepares === undefined) continue

    const bases = [...prepares.objects, ...prepares.trees].flatMap(({ baseUris }) => baseUris)
    if (!prepares.forceOverwrite && bases.some((base) => filled.has(base))) return true
    for (const base of bases) filled.add(base)
  }
  return false
}

/** The rates of a search aren't known before it runs, so this says how high they may go. */
function searchText(name: string, { stopWhen }: PlanStage): string[] {
  if (stopWhen?.searchFrom === undefined) return []
  const limit = withoutZeros(formatNanoseconds((stopWhen.p99AboveMs ?? 0) * 1e6))
  const start = `starts at ${stopWhen.searchFrom.toLocaleString('en-US')} ${stopWhen.searchUnit ?? 'ops/s'} per agent`
  return [
    `Stage "${name}" overloads the storage on purpose: it ${start}, and doubles that until p99 is above ${limit} or the rate isn't reached.`,
  ]
}

/** "600 objects (37.5 MiB) to A, and as much as it can in 5 s to B". */
function writesText(writes: NonNullable<Effects['writes']>, mayKeepSome: boolean): string {
  const known = writes.filter(({ amount }) => typeof amount !== 'string')
  const { objects, bytes } = sumOf(known.map(({ amount }) => amount))
  const sum = {
    amount: `${mayKeepSome ? 'up to ' : ''}${plural(objects, 'object')} (${formatBytes(bytes)})`,
    places: known.flatMap(({ places }) => places),
  }
  return [...(known.length === 0 ? [] : [sum]), ...writes.filter(({ amount }) => typeof amount === 'string')]
    .map(({ amount, places }) => `${amount} to ${placesText(places)}`)
    .join(', and ')
}

/** "curve: concurrency 1, 2, 4, until p99 is above 10.0 ms or the rate grows by less than 5 %". */
function curvesOf({ stages, outline }: Plan): string[] {
  const curves = outline.stages.flatMap(({ iterations }) => [...Map.groupBy(iterations, curveName)])
  return curves.flatMap(([name, own]) => {
    const steps = own.flatMap(({ steps }) => steps.slice(0, 1).filter(({ isTurn }) => !isTurn))
    const setting = steps[0]?.setting
    if (setting === undefined) return []
    const values = [...new Set(steps.map(({ value }) => value))]
    const {
      p99AboveMs = null,
      gainBelow = null,
      gainSteps = 1,
      busyBelow,
      searchFrom,
      searchUnit = '',
    } = stages[(own[0]?.sequence ?? 0) - 1]?.stopWhen ?? {}
    const ends = [
      ...(busyBelow === undefined ? [] : [`they are less than ${formatShare(busyBelow)} busy`]),
      ...(p99AboveMs === null ? [] : [`p99 is above ${formatNanoseconds(p99AboveMs * 1e6)}`]),
      ...(gainBelow === null
        ? []
        : [`the rate grows by less than ${formatShare(gainBelow)}${gainSteps > 1 ? ` in ${gainSteps} steps` : ''}`]),
    ]
    if (searchFrom !== undefined) {
      const then = `then the gap is halved down to ${formatShare(SEARCH_GAP)}, in at most ${values.length} steps`
      return `${name}: ${setting} doubles from ${searchFrom}${searchUnit} until ${ends.join()}; ${then}`
    }
    return `${name}: ${setting} ${values.join(', ')}${ends.length === 0 ? '' : `, until ${ends.join(' or ')}`}`
  })
}

function describeLimits(barrier: BarrierSpec): string {
  const { grace, timeout } = limitRules(barrier)
  const limits: string[] = []
  if (barrier.policy === 'majority' && grace !== 'never')
    limits.push(`straggler grace ${barrier.stragglerGraceMs / 1000} s`)
  if (timeout !== 'never') limits.push(`timeout ${barrier.barrierTimeoutMs / 1000} s`)
  return limits.length === 0 ? 'waits for all that are alive' : limits.join(', ')
}

/** Formats a description as the text that `paceline validate` prints. */
export function renderPlanDescription(description: PlanDescription): string {
  const lines = [`plan ${description.hash.slice(0, 12)}, agents: ${description.agents}`, '']
  for (const { position, name, type, optional, barrier, seconds, work, run } of description.stages) {
    if (run !== null && run.number > 1) continue
    const times =
      run === null ? '' : `, ${['round', 'step'].includes(run.kind) ? 'at most ' : ''}${plural(run.most, run.kind)}`
    const time = seconds === null ? '' : ` for ${seconds} s`
    const rejoin = barrier.rejoinMs === undefined ? '' : `, rejoin ${barrier.rejoinMs / 1000} s`
    lines.push(`${position} ${name}: ${type}${time}${optional ? ' (optional)' : ''}, ${work}${times}`)
    lines.push(`    barrier stage-${position}-${name}: ${barrier.policy}, ${describeLimits(barrier)}${rejoin}`)
  }
  lines.push('', `objects: ${description.objects} (${formatBytes(description.bytes)})`)
  lines.push(`memory: at most about ${formatBytes(description.memoryBytes)} per agent`)
  lines.push(...(description.memoryNotes ?? []).map((note) => `    ${note}`))
  lines.push(...description.targets.map((uri) => `target: ${uri}`))
  for (const path of description.paths ?? []) {
    lines.push(`A load that can't use direct I/O in ${path} syncs its writes, and drops the cache before it reads.`)
  }
  lines.push(...description.needs.map((need) => `needs: ${need}`))
  lines.push(...description.effects)
  lines.push(...description.curves.map((curve) => `load curve: ${curve}`))
  lines.push(...(description.steps ?? []))
  lines.push(...description.notices.map((notice) => `note: ${notice}`))
  return `${lines.map(printable).join('\n')}\n`
}

function agentsText(wanted: Wanted): string {
  if (wanted.kind === 'names') return wanted.names.join(', ')
  return wanted.kind === 'count' ? String(wanted.count) : 'all present'
}

/**
 * Groups the URIs of a plan by the credentials that access them, and returns each group with its store options: one for each tenant, and
 * one for the plan's own credentials. `agents`: assume this many, unless the plan names them.
 */
export function tenantsOf(plan: Plan, agents: number | null = null): { uris: string[]; options: StoreOptions }[] {
  const places = plan.alike(namesOf(wantedAgents(plan, agents))).flatMap(([name = '']) => plan.placesFor(name))
  return byTenant(places).map((own) => ({
    uris: [...new Set(own.map(({ uri }) => uri))],
    options: signedBy(plan.store, own[0]?.credentials),
  }))
}
