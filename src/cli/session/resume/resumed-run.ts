/** Turns the result folder of a plan that didn't finish into the next attempt. Each start of a run is an attempt, with its own folder. */

import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { barrierLimits } from '../../../barrier/mod.ts'
import { type EndedAttempt, inCapitals, type RunSummary, sentenceOf } from '../../../criteria/mod.ts'
import { lackingVariables, withInherited } from '../../../plan/inherited.ts'
import { kinds } from '../../../plan/kinds/mod.ts'
import { type Plan, type PlanStage, parsePlan } from '../../../plan/mod.ts'
import {
  agentFolder,
  bestVerdictOf,
  firstUnreleased,
  hasEndedCleanly,
  type Origin,
  type Past,
  type PlanNote,
  type PlannedWork,
  packPast,
  type ReadAttempt,
  readAttempt,
  readDecisions,
  readWholePlan,
  reportsToJoin,
  safeName,
  standingCauses,
  withoutFigures,
} from '../../../results/mod.ts'
import { listed, plural } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { ownVersion } from '../../../shared/system/version.ts'
import { shellWord } from '../../../shared/width.ts'
import { effectsOf } from '../../../work/kinds/effects.ts'
import { say } from '../../terminal/say.ts'
import { checkAnswering } from '../mounts.ts'
import { cannotResume, whyNotResumable } from './refusals.ts'
import { describeRestoring } from './restoring.ts'

/** The leader sends the note to each agent itself, and keeps all copies in memory meanwhile. */
const COPIES_CHARS_MAX = 128 * 1024 * 1024
/** An agent may have worked this much longer than its last interim report shows. */
const UNSEEN_SECONDS = 2

/** A run that may be resumed, as far as its folder shows. */
export interface Unfinished extends ReadAttempt {
  /** As the user has named it. */
  readonly dir: string
  readonly id: string
  readonly origin: Origin
  readonly plan: Plan
}

export interface ResumedRun {
  readonly plan: Plan
  readonly note: PlanNote
  /** The finished iterations with all their figures, which the note may lack. */
  readonly past: Past
}

interface Flags {
  readonly runId: string | null
  readonly agents: number | null
}

/** Reads the result folder of a run that is to be resumed. Throws a PacelineError with advice if these flags can't resume it. */
export async function readUnfinished(dir: string, { runId, agents }: Flags): Promise<Unfinished> {
  await checkAnswering(dir)
  const read = await readAttempt(dir)
  const { summary, start } = read
  const origin = start.note?.origin

  if (start.id === undefined || origin?.version !== ownVersion()) {
    const anew = `"paceline run ${shellWord(path.join(dir, 'plan.yaml'))}" runs the plan from its start`
    const writer = origin === undefined ? 'an earlier release' : `Paceline ${origin.version}`
    throw cannotResume(dir, `${writer} has written it, and only the same release can go on. ${anew}`)
  }
  if (origin.isGenerated) {
    throw cannotResume(dir, 'it is a run of load, profile, check, diagnose or accept. Run that command again')
  }
  if (isOfExcludedAgent(dir, summary)) {
    const advice = 'Use the folder of the submitter, or of an agent that stayed to the end'
    throw cannotResume(dir, `its agent was excluded or has left, so the others may have gone on. ${advice}`)
  }

  const plan = await planToResume(dir, start.hash)
  const unfinished = { ...read, dir, id: start.id, origin, plan }
  checkRepeatable(unfinished)

  if (runId !== null && runId !== summary.run) {
    throw cannotResume(dir, `the run keeps its ID, ${summary.run}. Leave out --run-id ${runId}`)
  }
  if (agents !== null) checkAgents(unfinished, agents)

  await tellLaterAttempt(unfinished)
  return unfinished
}

/** All attempts must run the same plan, so the variables that fio got from the user's shell must have their former values. */
async function planToResume(dir: string, hash: string | undefined): Promise<Plan> {
  const stored = await readWholePlan(dir, hash)
  const lacking = lackingVariables(stored, process.env)
  if (lacking.length > 0) {
    const why = `its fio job took ${listed(lacking)} from your shell, which now has another value or none`
    const settings = lacking.map((name) => `${name}=...`).join(' ')
    throw cannotResume(dir, `${why}. Put ${settings} with the former value before the command, or start a new run`)
  }
  return parsePlan(withInherited(stored, process.env), path.join(dir, 'plan.yaml'))
}

/** Warns if this folder was resumed before. Repeating the same command after a second interruption would lose the second attempt. */
async function tellLaterAttempt({ dir, id, summary }: Unfinished): Promise<void> {
  const out = path.dirname(path.resolve(dir))
  const names = (await readdir(out).catch(() => [])).filter((name) => name.startsWith(safeName(summary.run)))

  for (const name of names.sort().reverse()) {
    const [start] = await readDecisions(path.join(out, name)).catch(() => [])
    if (!start?.note?.attempts?.some((attempt) => attempt.id === id)) continue

    const advice = 'To keep what that attempt has done and found, resume its folder instead'
    return say(`warning: this folder was resumed before, in ${path.join(out, name)}. ${advice}`)
  }
}

/** Throws NOT_RESUMABLE unless `count` is the number of agents that the unfinished run had. */
export function checkAgents({ dir, summary }: Unfinished, count: number): void {
  const { length } = summary.agents
  if (count === length) return
  throw cannotResume(
    dir,
    `it needs ${plural(length, 'agent')} as before, not ${count}. Use as many, or start a new run`,
  )
}

function checkRepeatable({ dir, plan, summary }: Unfinished): void {
  const first = firstUnreleased(summary)
  const before = summary.resumed?.at(-1)
  if (before !== undefined && first < before.sequence) {
    throw cannotResume(dir, `it ended before it had copied the earlier results. Resume ${before.folder} again`)
  }

  const why = whyNotResumable(plan, summary, dir)
  if (why !== null) throw cannotResume(dir, why)
}

/**
 * Tells whether the folder is that of one agent which the others went on without. The status alone doesn't show that, because all agents
 * leave if their command is killed. `run --attach` then adds all their logs to one folder, which stands for the whole run.
 */
function isOfExcludedAgent(dir: string, { status, agents }: RunSummary): boolean {
  const logged = agents.filter((name) => existsSync(path.join(dir, agentFolder(name), 'events.jsonl')))
  return status === 'excluded' && 2 * logged.length <= agents.length
}

function tellDamaged(why: string): undefined {
  say(`warning: what only one former agent knew may be missing, because its folder is damaged: ${why}`)
}

/** Returns the `folders` of the run's attempt with their numbers of agreed decisions, the highest first. Warns of unreadable ones. */
export async function ofSameAttempt(
  { id }: Unfinished,
  folders: readonly string[],
): Promise<{ readonly dir: string; readonly agreed: number }[]> {
  const same: { dir: string; agreed: number }[] = []
  for (const dir of folders) {
    const lines = await readDecisions(dir).catch(({ message }: Error) => tellDamaged(message))
    if (lines === undefined) continue

    if (lines.length === 0) tellDamaged(`${path.join(dir, 'decisions.jsonl')} is missing or has no whole line`)
    if (lines[0]?.id === id) same.push({ dir, agreed: lines.filter(({ unilateral }) => !unilateral).length })
  }
  return same.sort((a, b) => b.agreed - a.agreed)
}

/**
 * Returns the unfinished run with what its agents' result `folders` know in addition: a command that is killed may not have saved the last
 * decision, or the agents' last interim reports. Throws NOT_RESUMABLE if they show that the plan has finished, or can't go on. `fetch`: the
 * command that gets their results, if these folders are only copies.
 */
export async function withNewsOf(
  unfinished: Unfinished,
  folders: readonly string[],
  fetch?: string,
): Promise<Unfinished> {
  const same = (await ofSameAttempt(unfinished, [unfinished.dir, ...folders])).map(({ dir }) => dir)
  if (same.length < 2) return unfinished

  const { furthest, read } = await readTogether(unfinished.dir, same)
  if (read.summary.status === 'completed') {
    const command = fetch ?? `paceline report ${shellWord(furthest)}`
    throw cannotResume(unfinished.dir, `its agents have finished the plan. "${command}" shows their results`)
  }

  const newer = { ...unfinished, ...read }
  checkRepeatable(newer)
  return newer
}

/** Joins the folders of one attempt: the decisions of the furthest, and the reports of all. Any but `named` may be damaged. */
async function readTogether(named: string, all: readonly string[]): Promise<{ furthest: string; read: ReadAttempt }> {
  const isReadable = (reading: Promise<unknown>): Promise<boolean> =>
    reading.then(Boolean, ({ message }: Error) => {
      tellDamaged(message)
      return false
    })

  let furthest: string | undefined
  const others: string[] = []
  for (const dir of all) {
    if (dir !== named && !(await isReadable(reportsToJoin(named, [dir])))) continue

    if (furthest === undefined && (dir === named || (await isReadable(readAttempt(dir))))) furthest = dir
    else others.push(dir)
  }
  furthest ??= named
  return { furthest, read: await readAttempt(furthest, others) }
}

/** Returns the plan that goes on at the first unfinished iteration, and the note with the earlier results. Throws if that is too large. */
export function nextAttempt(unfinished: Unfinished, agentsOn?: Origin['agentsOn']): ResumedRun {
  const { dir, summary } = unfinished
  const origin = { ...unfinished.origin, agentsOn }
  // A run that ended in its validation may have lacked a mount, so its mounts prove nothing.
  const past = hasWorked(unfinished.plan, summary) ? unfinished.past : { ...unfinished.past, mounts: [] }
  const { agents, resumed = [] } = summary
  const ended = endedAttempt(unfinished)
  tellUnrepeatableNext(unfinished.plan, ended)
  const note = { origin, attempts: [...resumed, ended], agents }

  // The earlier results get the rest of the note. If they don't fit, they go without their figures.
  const room = barrierLimits.noteCharsMax - 2 * JSON.stringify(note).length - Buffer.byteLength(unfinished.plan.yaml)
  const whole = packPast(past, Math.min(room, COPIES_CHARS_MAX / agents.length))
  const packed = whole ?? packPast(withoutFigures(past), room)
  if (packed === null) {
    const advice = 'Remove the finished stages from the plan, and run it with --skip-prepare and the same --run-id'
    throw cannotResume(dir, `it has too many reports to send them to the agents. ${advice}`)
  }
  if (whole === null) say("note: the figures so far are too large to be sent. The agents' folders will lack them")

  const wanted = { kind: 'names', names: agents } as const
  const aboutResume = [...describeRestoring(unfinished.plan, summary, ended), describeBest(summary, ended)]
  const neededAgents = { count: agents.length, why: `the run had ${agents.length}`, isExact: true }
  const plan = { ...unfinished.plan, wanted, neededAgents, needsNames: false, resumesAt: ended.sequence, aboutResume }
  return { plan, note: { ...note, past: packed }, past }
}

/** Whether the run has begun more than its validation. */
export function hasWorked({ stages }: Plan, summary: RunSummary): boolean {
  return stages.slice(0, firstUnreleased(summary)).some(({ validates }) => validates !== true)
}

function describeBest(summary: RunSummary, ended: EndedAttempt): string {
  const { verdict, cause } = bestVerdictOf(summary, ended)
  const why = cause === undefined ? '' : ` ${sentenceOf(cause).text.replace(/\.?$/, '.')}`
  return `The best verdict that is still possible is ${inCapitals(verdict)}.${why}`
}

/** Warns if the agents may have begun a stage that can't be repeated, although no folder or node in reach shows that. */
function tellUnrepeatableNext({ stages }: Plan, { sequence, interrupted, mayHaveGoneOn }: EndedAttempt): void {
  const next = stages[interrupted.at(-1)?.sequence ?? sequence]
  if (!mayHaveGoneOn || next === undefined || kinds[next.type].isUnrepeatable !== true) return

  const advice = `This run won't check or delete what they wrote there: use "paceline verify" with their folders`
  say(`warning: former agents may have begun the ${next.type} stage "${next.name}" unnoticed. ${advice}`)
}

/** Returns what a resumed run keeps of this attempt: how and where it ended, and what it had done in the interrupted iterations. */
export function endedAttempt({
  dir,
  id,
  summary,
  plan,
}: Pick<Unfinished, 'dir' | 'id' | 'summary' | 'plan'>): EndedAttempt {
  const sequence = firstUnreleased(summary)
  const interrupted = summary.stages.filter((stage) => stage.sequence >= sequence)

  const last = interrupted.at(-1)
  const plannedSeconds = plan.stages[(last?.sequence ?? sequence) - 1]?.expectedSeconds ?? 0
  const workedSeconds = Math.max(0, ...(last?.agents ?? []).map((one) => (one.endedAt - one.startedAt) / 1000))
  const workIn = (one: number): PlannedWork => plannedWork(plan.stages[one - 1] as PlanStage, summary)

  return {
    folder: path.basename(path.resolve(dir)),
    plan: summary.plan,
    id,
    status: summary.status,
    reason: summary.reason,
    isClean: hasEndedCleanly(summary),
    sequence,
    mayHaveGoneOn: last?.outcome !== 'aborted' && workedSeconds + UNSEEN_SECONDS >= plannedSeconds,
    interrupted: interrupted.map(({ sequence, name, seconds, ops }) => ({ sequence, name, seconds, ops })),
    machines: summary.machines,
    causes: standingCauses(summary, sequence, workIn),
  }
}

/** Returns whether an iteration tests the storage, and the most operations that it can do: infinite without a rate or a count. */
function plannedWork({ workFor, validates, type, position }: PlanStage, { agents, stages }: RunSummary): PlannedWork {
  const searchedRate = stages.find(({ sequence }) => sequence === position)?.ioRate

  const opsMaxOf = (agent: string): number => {
    const { loads } = effectsOf(workFor(agent, agents, searchedRate))
    if (loads === undefined) return Number.POSITIVE_INFINITY

    const rates = new Set(loads.ops.map(({ rate = loads.rate }) => rate))
    const perSecond = sum([...rates], ({ opsPerSecond }) => opsPerSecond ?? Number.POSITIVE_INFINITY)
    const byRate = loads.durationMs === null ? Number.POSITIVE_INFINITY : (perSecond * loads.durationMs) / 1000
    return Math.min(byRate || Number.POSITIVE_INFINITY, loads.opsMax ?? Number.POSITIVE_INFINITY)
  }
  return { testsStorage: validates !== true && kinds[type].isCommand !== true, opsMax: sum(agents, opsMaxOf) }
}
