/** The output of `paceline validate`. Pure. */

import type { BarrierSpec, Wanted } from '../../barrier/mod.ts'
import {
  type CheckpointSpec,
  cacheNote,
  jobNames,
  jobWrites,
  meanBytes,
  patternsOf,
  type ReplaySpec,
  type SizeSpec,
  type StageWork,
  storeNeeds,
  treeFiles,
} from '../../io/mod.ts'
import { nowhere } from '../language/storage.ts'
import { formatBytes, formatCount, formatGibibytes, formatNanoseconds, formatShare, plural } from '../shared/format.ts'
import { printable, shellWord } from '../shared/width.ts'
import { memoryOf } from './memory.ts'
import { isRepeat } from './repeats.ts'
import type { Plan, PlanStage } from './types.ts'
import { agentsNotice, wantedAgents } from './wanted.ts'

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
  /** Estimate per agent. */
  readonly memoryBytes: number
  readonly work: string
  /** Which one it is of several with the same settings, "round" or "run"; null if it runs once. */
  readonly run: { readonly kind: string; readonly number: number; readonly most: number } | null
}

export interface PlanDescription {
  readonly hash: string
  readonly agents: string
  readonly stages: readonly StageDescription[]
  readonly targets: readonly string[]
  /** Credentials that the targets need. */
  readonly needs: readonly string[]
  readonly objects: number
  readonly bytes: number
  /** Estimate per agent, for its largest stage. */
  readonly memoryBytes: number
  /** What the steps of each load curve are, and what ends them. */
  readonly curves: readonly string[]
  /** Sentences: what the plan writes, what its cleanup deletes, and what it runs. */
  readonly effects: readonly string[]
  readonly notices: readonly string[]
}

/** `agents`: assume this many, unless the plan names them. `hostBytes`: memory of a host, if it is known. */
export function describePlan(
  plan: Plan,
  agents: number | null = null,
  hostBytes: number | null = null,
): PlanDescription {
  const wanted = wantedAgents(plan, agents)
  const notice = agentsNotice(plan, agents)
  const names = namesOf(wanted)
  const groups = plan.alike(names)
  const targets = new Set<string>()
  const cached = new Set<string>()
  const byFio = new Set<string>()
  const stages = plan.stages.map((stage): StageDescription => {
    const shares = groups.map(([name = '', ...others]) => ({
      work: stage.workFor(name, names),
      agents: 1 + others.length,
    }))
    const works = shares.map(({ work }) => work)
    for (const uri of works.flatMap(urisOf)) if (!uri.startsWith(nowhere)) targets.add(uri)
    for (const work of works) cached.add(cacheNote(work, hostBytes) ?? '')
    for (const place of works.flatMap((work) => (work.type === 'fio' ? jobWrites(work.job, work.env) : [])))
      byFio.add(place)
    const { position, name, type } = stage
    const { optional, barrier } = stage.spec
    const memoryBytes = Math.max(0, ...works.map(memoryOf))
    const made = madeByAll(shares)
    const [first] = works
    const work = first === undefined ? '' : summary(first, made)
    const seconds = first === undefined ? null : measuredSeconds(first)
    return { position, name, type, optional, barrier, seconds, ...made, memoryBytes, work, run: runOf(plan, stage) }
  })
  const objects = stages.reduce((sum, made) => sum + made.objects, 0)
  const bytes = stages.reduce((sum, made) => sum + made.bytes, 0)
  const places = groups.flatMap(([name = '']) => plan.placesFor(name))
  const written = new Set(places.flatMap(({ uri, writes }) => (writes && !/^(null:|\.\/)/.test(uri) ? uri : [])))
  return {
    hash: plan.hash,
    agents: agentsText(wanted),
    stages,
    targets: [...targets],
    needs: storeNeeds([...targets], plan.store),
    objects,
    bytes,
    effects: effectsOf(plan, [...written], [...byFio], { objects, bytes }),
    memoryBytes: Math.max(0, ...stages.map((stage) => stage.memoryBytes)),
    curves: curvesOf(plan),
    notices: [...plan.notices.map(({ message }) => message), notice ?? '', ...cached].filter((text) => text !== ''),
  }
}

function runOf({ stages }: Plan, { step }: PlanStage): StageDescription['run'] {
  if (step === null || !isRepeat(step.curve)) return null
  const last = stages.findLast((stage) => stage.step?.curve === step.curve)?.step?.value
  return { kind: step.curve.setting, number: Number(step.value), most: Number(last) }
}

const PLACES_SHOWN = 3

function placesText(places: readonly string[]): string {
  const more = places.length > PLACES_SHOWN ? ` and ${places.length - PLACES_SHOWN} more places` : ''
  return places.slice(0, PLACES_SHOWN).join(', ') + more
}

/** `written`, `byFio`: places to which the plan writes objects, and to which its fio jobs write. */
function effectsOf(
  { stages }: Plan,
  written: readonly string[],
  byFio: readonly string[],
  { objects, bytes }: Made,
): string[] {
  const has = (type: string): boolean => stages.some((stage) => stage.type === type)
  const effects: string[] = []
  if (written.length > 0) {
    const what = objects === 0 ? 'objects' : `${formatCount(objects)} objects (${formatBytes(bytes)})`
    const end = has('cleanup')
      ? 'The cleanup deletes what this run creates, and nothing else.'
      : 'It has no cleanup stage, so they stay there.'
    effects.push(`This plan writes ${what} to ${placesText(written)}. ${end}`)
  }
  if (has('custom')) effects.push('This plan runs commands on each agent.')
  if (has('fio')) {
    const where = byFio.length === 0 ? '' : ` They write to ${placesText(byFio)}.`
    const end = has('cleanup') ? 'The cleanup deletes the data files that fio creates.' : 'Files that fio creates stay.'
    effects.push(`This plan runs fio jobs on each agent.${where} ${end}`)
  }
  return effects
}

/** "curve: concurrency 1, 2, 4, until p99 is above 10.0 ms or the rate grows by less than 5 %". */
function curvesOf({ stages }: Plan): string[] {
  const curves = Map.groupBy(
    stages.flatMap(({ step }) => step ?? []),
    ({ curve }) => curve,
  )
  return [...curves].flatMap(([curve, steps]) => {
    if (isRepeat(curve)) return []
    const { name, setting, stopWhen } = curve
    // A fio job has two stages for each step.
    const values = [...new Set(steps.map(({ value }) => value))].join(', ')
    const { p99AboveMs = null, gainBelow = null, gainSteps = 1, busyBelow } = stopWhen ?? {}
    const ends = [
      ...(busyBelow === undefined ? [] : [`they are less than ${formatShare(busyBelow)} busy`]),
      ...(p99AboveMs === null ? [] : [`p99 is above ${formatNanoseconds(p99AboveMs * 1e6)}`]),
      ...(gainBelow === null
        ? []
        : [`the rate grows by less than ${formatShare(gainBelow)}${gainSteps > 1 ? ` in ${gainSteps} steps` : ''}`]),
    ]
    return `${name}: ${setting} ${values}${ends.length === 0 ? '' : `, until ${ends.join(' or ')}`}`
  })
}

/** Null if the stage has no duration. */
function measuredSeconds(work: StageWork): number | null {
  const isTimed = (work.type === 'execute' || work.type === 'hybrid') && work.durationMs !== null
  return isTimed ? work.durationMs / 1000 : null
}

/** The agents that the plan names, or placeholders for their number; one if it says nothing. */
function namesOf(wanted: Wanted): readonly string[] {
  if (wanted.kind === 'names') return wanted.names
  return Array.from({ length: wanted.kind === 'count' ? wanted.count : 1 }, (_, at) => `#${at + 1}`)
}

export function renderPlanDescription(description: PlanDescription): string {
  const lines = [`plan ${description.hash.slice(0, 12)}, agents: ${description.agents}`, '']
  for (const { position, name, type, optional, barrier, seconds, work, run } of description.stages) {
    if (run !== null && run.number > 1) continue
    const times = run === null ? '' : `, ${run.kind === 'round' ? 'at most ' : ''}${plural(run.most, run.kind)}`
    const time = seconds === null ? '' : ` for ${seconds} s`
    const grace = barrier.policy === 'majority' ? `, straggler grace ${barrier.stragglerGraceMs / 1000} s` : ''
    const timeout = `timeout ${barrier.barrierTimeoutMs / 1000} s`
    lines.push(`${position} ${name}: ${type}${time}${optional ? ' (optional)' : ''}, ${work}${times}`)
    lines.push(
      `    barrier stage-${position}-${name}: ${barrier.policy}${barrier.untimed === true ? ', waits for all that are alive' : `${grace}, ${timeout}`}`,
    )
  }
  lines.push('', `objects: ${description.objects} (${formatBytes(description.bytes)})`)
  lines.push(`memory: at most about ${formatBytes(description.memoryBytes)} per agent`)
  lines.push(...description.targets.map((uri) => `target: ${uri}`))
  lines.push(...description.needs.map((need) => `needs: ${need}`))
  lines.push(...description.effects)
  lines.push(...description.curves.map((curve) => `load curve: ${curve}`))
  lines.push(...description.notices.map((notice) => `note: ${notice}`))
  return `${lines.map(printable).join('\n')}\n`
}

function agentsText(wanted: Wanted): string {
  if (wanted.kind === 'names') return wanted.names.join(', ')
  return wanted.kind === 'count' ? String(wanted.count) : 'all present'
}

interface Made {
  readonly objects: number
  readonly bytes: number
}

/** Work that some agents have in common. */
interface Shares {
  readonly work: StageWork
  readonly agents: number
}

/** Agents that find the same objects share the work; isolated ones make their own. */
function madeByAll(shares: readonly Shares[]): Made {
  const [checkpoint] = shares.flatMap(({ work }) => ('checkpoint' in work ? work.checkpoint : undefined) ?? [])
  if (checkpoint?.stagesAgo === null) {
    return { objects: checkpoint.ranks ?? shares.reduce((sum, { agents }) => sum + agents, 0), bytes: checkpoint.bytes }
  }
  // Agents that share objects have one list of sharers, so that it can be a key.
  const known = new Map<unknown, Set<number>>()
  let [objects, bytes] = [0, 0]
  for (const { work, agents } of shares) {
    if (work.type !== 'prepare') continue
    const sets = [
      ...work.objects.map((set) => ({ ...set, mean: meanBytes(set) })),
      ...work.trees.map((tree) => ({ ...tree, count: treeFiles(tree), mean: meanBytes(tree) })),
    ]
    for (const [position, { count, mean, sharers }] of sets.entries()) {
      const isolated = work.sharing === 'isolated'
      const seen = known.get(sharers) ?? new Set<number>()
      if (!isolated && seen.has(position)) continue
      known.set(sharers, seen.add(position))
      objects += count * (isolated ? agents : 1)
      bytes += count * mean * (isolated ? agents : 1)
    }
  }
  return { objects, bytes: Math.round(bytes) }
}

function urisOf(work: StageWork): string[] {
  if (work.type === 'validation') return work.targets.map(({ uri }) => uri)
  if (work.type === 'prepare') return [...work.objects, ...work.trees].flatMap(({ baseUris }) => baseUris)
  return work.type === 'execute' || work.type === 'hybrid'
    ? work.ops.flatMap(patternsOf).map(({ folder }) => folder)
    : []
}

function summary(work: StageWork, { objects, bytes }: Made): string {
  switch (work.type) {
    case 'validation':
      return `${work.targets.length} targets`
    case 'prepare':
      return `${objects} objects${sizesOf([...work.objects, ...work.trees])}, ${formatBytes(bytes)}, ${work.concurrency} lanes per agent`
    case 'execute':
    case 'hybrid': {
      if (work.replay != null) return replaySummary(work.replay, work.concurrency)
      if (work.checkpoint !== undefined) return checkpointSummary(work.checkpoint)
      if (work.pace !== undefined) {
        const { accelerators, batch, computeMs } = work.pace
        const each = `${plural(accelerators, 'accelerator')} and ${work.concurrency} lanes per agent`
        return `batches of ${plural(batch, 'get')}, ${formatNanoseconds(computeMs * 1e6)} of computing each, ${each}`
      }
      const total = work.ops.reduce((sum, { weight }) => sum + weight, 0)
      const ops = work.ops.map(
        ({ op, weight, size }) =>
          `${op} ${Math.round((100 * weight) / Math.max(1, total))}%${size === null ? '' : sizesOf([{ size }])}`,
      )
      const { opsPerSecond } = work.rate
      const rate = opsPerSecond === null ? '' : `, ${formatCount(opsPerSecond)} ops/s per agent`
      return `${ops.join(', ')}, ${work.concurrency} lanes per agent${rate}`
    }
    case 'cleanup':
      return `deletes prepared and put objects, ${work.concurrency} lanes per agent`
    case 'custom':
      return commandLine(work)
    case 'fio':
      return work.phase === 'layout' ? 'creates the files of the next stage' : `fio ${jobNames(work.job).join(', ')}`
  }
}

function checkpointSummary({ bytes, ranks, stagesAgo }: CheckpointSpec): string {
  const who = ranks === null ? 'one rank per agent' : plural(ranks, 'rank')
  return `${stagesAgo === null ? 'writes' : 'reads'} ${formatGibibytes(bytes)} by ${who}`
}

function replaySummary({ log, speed, target }: ReplaySpec, lanes: number): string {
  const pace = speed === null ? 'as fast as possible' : speed === 1 ? 'at its own speed' : `at ${speed} times its speed`
  return `repeats ${log} ${pace}${target === null ? '' : ` on ${target}`}, ${lanes} lanes per agent`
}

/** The whole command as one would type it, with what the plan adds to its environment. */
function commandLine({ command, args, env }: Extract<StageWork, { type: 'custom' }>): string {
  const settings = Object.entries(env).map(([name, value]) => `${name}=${value === '' ? '' : shellWord(value)}`)
  return [...settings, ...[command, ...args].map(shellWord)].join(' ')
}

/** " of 4,096 bytes", " of 1 to 4,096 bytes": exact, as units are easily mistaken. */
function sizesOf(sets: readonly { readonly size: SizeSpec }[]): string {
  const sizes = sets.map(({ size }) => (size.kind === 'fixed' ? { min: size.bytes, max: size.bytes } : size))
  const [min, max] = [Math.min(...sizes.map((size) => size.min)), Math.max(...sizes.map((size) => size.max))]
  if (sizes.length === 0) return ''
  return min === max ? ` of ${formatCount(min)} bytes` : ` of ${formatCount(min)} to ${formatCount(max)} bytes`
}
