/** Each agent's lane of the timeline, and how the plan ended for it. Pure. */

import type { DecisionLine, ResultFolder, RunSummary, StageSummary } from '../../results/mod.ts'
import { KILLED } from '../../shared/deeds.ts'
import { compareNames } from '../../shared/names.ts'
import { describeTakeover } from '../events.ts'
import type { Fate, Mark, ReportAgent, Span } from '../types.ts'
import { lostAtLastBarrier } from './mesh-changes.ts'
import type { Moments } from './moments.ts'
import { spansAfterWork } from './releases.ts'

/** Returns each agent of a run with its row of the timeline, its host, and how the plan ended for it, sorted by name. */
export function agentsOf(folder: ResultFolder, moments: Moments): ReportAgent[] {
  const { summary } = folder
  const machines = new Map(summary.machines.map(({ name, ...machine }) => [name, machine]))
  const lostLate = lostAtLastBarrier(summary, folder.observed)
  return [...summary.agents].sort(compareNames).map((name) => {
    const ending = lostLate.has(name) ? lateEnding(name, moments) : endingOf(name, folder, moments)
    const { spans, marks } = laneOf(name, folder, moments, ending)
    if (lostLate.has(name)) marks.push({ kind: 'lost', at: ending.at ?? 0, text: ending.text })
    return {
      name,
      fate: ending.fate,
      fateText: ending.text,
      delivered: summary.stages
        .filter(({ counted, partial }) => counted.includes(name) || partial.includes(name))
        .map(({ sequence }) => sequence),
      machine: machines.get(name) ?? null,
      spans,
      marks,
    }
  })
}

interface Ending {
  readonly fate: Fate
  readonly text: string
  /** When it was lost or excluded; null if it wasn't. */
  readonly at: number | null
}

const TOOK_PART: Ending = { fate: 'took_part', text: '', at: null }

const WORDS = {
  dead: 'lost',
  left: 'left the run',
  failed: 'excluded because its stage failed',
  straggler: 'excluded because it was too slow',
  unreachable: 'not reachable',
} as const

function lateEnding(name: string, { observed }: Moments): Ending {
  const at = observed.findLast((one) => one.event === 'peer.left' && one.name === name)?.at ?? null
  return { fate: 'lost', text: 'lost at the end of the plan, after reporting all its work', at }
}

function endingOf(name: string, { summary, decisions }: ResultFolder, moments: Moments): Ending {
  const admittedIn = decisions.findLast(({ returned }) => returned?.includes(name))?.sequence ?? -1
  // A resumed run begins with all agents again.
  const back = Math.max(admittedIn, (summary.resumed?.at(-1)?.sequence ?? 0) - 1)
  for (const decision of decisions.filter(({ sequence }) => sequence > back)) {
    const reason = decision.excluded.findLast((one) => one.name === name)?.reason
    // An abort excludes nobody: it names the agents that caused it, and its stragglers were simply still running.
    if (reason === undefined || (decision.kind === 'abort' && reason === 'straggler')) continue
    const stage = summary.stages.find(({ sequence }) => sequence === decision.sequence)
    const ending = gone(name, reason, decision, moments, stage?.partial.includes(name))
    // If the agent came back and was lost again, the kill was its first loss.
    const isFirst = decision.excluded.filter((one) => one.name === name).length === 1
    return isFirst ? asKilled(ending, name, decision.sequence, summary) : ending
  }
  const last = summary.stages.findLast(({ members }) => members.includes(name))
  if (last === undefined || last.sequence <= back || last.counted.includes(name) || summary.status === 'running') {
    return TOOK_PART
  }
  const where = `stage ${last.sequence} (${last.name})`
  if (last.outcome === 'aborted') {
    return { fate: 'stopped', text: `stopped during ${where} when the plan was aborted`, at: null }
  }
  if (last.partial.includes(name)) return { fate: 'stopped', text: `stopped during ${where}`, at: null }
  return { fate: 'unknown', text: `sent no result for ${where}`, at: null }
}

function gone(
  name: string,
  reason: keyof typeof WORDS,
  decision: DecisionLine,
  moments: Moments,
  isAtWork = false,
): Ending {
  const { kind, sequence, stage, unilateral } = decision
  const where = stage === null || stage === undefined ? `stage ${sequence}` : `stage ${sequence} (${stage})`
  if (kind === 'abort' && reason === 'failed') return { fate: 'failed', text: `failed during ${where}`, at: null }
  const lost = reason === 'dead' || reason === 'left' || reason === 'unreachable'
  const released = moments.endOf(sequence)
  // When its connection last closed before the decision. A host that simply goes silent leaves no such event.
  const seen = moments.observed.findLast((one) => one.event === 'peer.left' && one.name === name && one.at <= released)
  const { lostAt } = decision.excluded.findLast((one) => one.name === name) ?? {}
  const alone = unilateral === true ? ', as seen by this agent only' : ''
  const when = isAtWork || moments.workOf(sequence, name) === undefined ? 'during' : 'after'
  return {
    fate: lost ? 'lost' : 'excluded',
    text: `${WORDS[reason]} ${lost ? when : 'at the end of'} ${where}${alone}`,
    at: lost ? (lostAt === undefined ? (seen?.at ?? null) : moments.decided(sequence, lostAt)) : released,
  }
}

/** Returns the ending as that of a kill if `--kill` has ended the agent at this barrier, and otherwise unchanged. */
function asKilled(ending: Ending, name: string, sequence: number, { stages, events = [] }: RunSummary): Ending {
  const stage = stages.find((one) => one.sequence === sequence)
  if (!stage?.killed?.includes(name)) return ending

  const event = events.find((one) => one.sequence === sequence && one.killed?.includes(name))
  const wasLeader = stages.find((one) => one.sequence === sequence - 1)?.leader === name || event?.killed?.length === 1
  const takeover = event !== undefined && wasLeader ? describeTakeover(event) : ''
  return { ...ending, fate: 'killed', text: `${KILLED} after stage ${sequence} (${stage.name})${takeover}` }
}

/** The losses of the agent in this stage that didn't end the plan for it, because it came back. */
function interruptionsOf(name: string, sequence: number, { summary, decisions }: ResultFolder, moments: Moments) {
  const decision = decisions.find((one) => one.sequence === sequence)
  const reasons = (decision?.excluded ?? []).flatMap((one) => (one.name === name ? one.reason : []))
  const own = (summary.away ?? []).filter((one) => one.agent === name && one.lostIn === sequence)
  const report = summary.stages.find((one) => one.sequence === sequence)?.agents.find((one) => one.name === name)
  const workedUntil = report?.lateByMs === undefined ? moments.workOf(sequence, name)?.to : undefined
  return own.flatMap(({ from, until, backIn }, index) => {
    const reason = reasons[index]
    if (backIn === null || until === null || decision === undefined || reason === undefined) return []
    const back = moments.decided(backIn, until)
    const at = Math.max(workedUntil ?? moments.startOf(sequence), moments.decided(sequence, from))
    const ending = gone(name, reason, decision, moments, workedUntil === undefined || report?.partial)
    const { fate, text } = index === 0 ? asKilled(ending, name, sequence, summary) : ending
    return [{ fate, text, at: Math.min(back, at), back, backIn }]
  })
}

function laneOf(name: string, folder: ResultFolder, moments: Moments, last: Ending): { spans: Span[]; marks: Mark[] } {
  const spans: Span[] = []
  const marks: Mark[] = []
  for (const stage of folder.summary.stages) {
    const { sequence } = stage
    const aways = interruptionsOf(name, sequence, folder, moments)
    const report = stage.agents.find((one) => one.name === name)
    const whole = moments.workOf(sequence, name)
    const isResumed = whole !== undefined && report?.lateByMs !== undefined
    const work = isResumed ? { ...whole, from: whole.from + (report.lateByMs ?? 0) / 1000 } : whole
    const former = isResumed ? formerWork(stage, report, whole.from) : []
    if (stage.members.includes(name)) {
      spans.push(...former)
      if (work === undefined || (isResumed && former[0]?.from !== whole.from))
        spans.push(silence(stage, moments, aways[0] ?? last))
      if (work !== undefined && !isResumed) spans.push(...worked(name, stage, work, moments, aways[0] ?? last))
    }
    for (const [index, { fate, text, at, back, backIn }] of aways.entries()) {
      marks.push(
        { kind: fate === 'lost' || fate === 'killed' ? fate : 'excluded', at, text },
        { kind: 'back', at: back, text: 'came back' },
      )
      spans.push({ kind: 'away', sequence, from: at, to: back, text: 'away' })
      const lostAgainAt = aways[index + 1]?.at
      const to = lostAgainAt ?? (isResumed && backIn === sequence ? back : moments.endOf(backIn))
      const [kind, what] =
        lostAgainAt === undefined ? (['wait', 'waiting for the others'] as const) : (['silent', 'no result'] as const)
      const hasWorked = former.some((one) => one.to > back && one.from < to)
      if (to > back && !hasWorked) spans.push({ kind, sequence: backIn, from: back, to, text: `back, ${what}` })
    }
    const isGone = stage.excluded.filter((one) => one.name === name).length > aways.length
    if (work !== undefined && isResumed) spans.push(...worked(name, stage, work, moments, isGone ? last : TOOK_PART))
    if (report?.status === 'failed' && !report.partial && work !== undefined) {
      marks.push({ kind: 'failed', at: work.to, text: `failed: ${report.reason}` })
    }
    if (report?.late === true && work !== undefined) {
      marks.push({ kind: 'late', at: work.to, text: `finished ${stage.name} after the others had moved on` })
    }
    const { fate, text, at } = last
    if (isGone && (fate === 'lost' || fate === 'killed' || fate === 'excluded'))
      marks.push({ kind: fate, at: at ?? moments.endOf(sequence), text })
  }
  return { spans, marks }
}

/** The processes of an agent before its last one. `startAt`: the start of its stage, s. */
function formerWork(
  { sequence, name }: StageSummary,
  { processes = [], lateByMs = 0 }: StageSummary['agents'][number],
  startAt: number,
): Span[] {
  return processes
    .filter(({ fromMs }) => fromMs < Math.floor(lateByMs))
    .map(({ fromMs, untilMs }) => ({
      kind: 'work',
      sequence,
      from: startAt + fromMs / 1000,
      to: startAt + untilMs / 1000,
      text: `${name}: worked until it was lost`,
    }))
}

function silence(stage: StageSummary, moments: Moments, ending: Ending): Span {
  const { sequence, name } = stage
  const from = moments.startOf(sequence)
  const released = moments.endOf(sequence)
  const to = ending.at !== null && ending.at >= from ? Math.min(ending.at, released) : released
  const why = ending.fate === 'stopped' ? 'stopped when the plan was aborted' : 'no result'
  return { kind: 'silent', sequence, from, to, text: `${name}: ${why}` }
}

function worked(
  name: string,
  stage: StageSummary,
  work: { readonly from: number; readonly to: number },
  moments: Moments,
  ending: Ending,
): Span[] {
  const { sequence } = stage
  const report = stage.agents.find((one) => one.name === name)
  if (report?.partial === true) {
    const how = report.reason === '' ? 'its work is known up to here' : `stopped early, ${report.reason}`
    return [{ kind: 'partial', sequence, ...work, text: `${stage.name}: ${how}` }]
  }
  const failed = report?.status === 'failed'
  const text = `${stage.name}: ${failed ? `failed, ${report.reason}` : 'done'}`
  const span: Span = { kind: failed ? 'failed' : 'work', sequence, ...work, text }
  const hasEnded = ending.fate === 'lost' || ending.fate === 'killed'
  const goneAt = hasEnded && stage.excluded.some((one) => one.name === name) ? ending.at : null
  return [span, ...spansAfterWork(name, stage, moments, work.to, goneAt)]
}
