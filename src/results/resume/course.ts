/**
 * Joins the decisions of a resumed plan with those of its earlier attempts. Pure.
 *
 * For the mesh it is a new plan with all its barriers. If it goes on with iteration 15, the agents check the storage before barrier 1,
 * and pass the barriers 2 to 14 without work. Agents and folders get the earlier releases in the place of these 14.
 */

import type { AbortDecision, Decision, Ending, PlanSpec, ReleaseDecision, StartDecision } from '../../barrier/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import { orElse } from '../../shared/io-errors.ts'
import { decisionOf } from '../folder/restored.ts'
import { firstSequenceOf, noteOf } from '../reports/plan-note.ts'
import { decodeReport, ifReadable } from '../reports/stage-report.ts'
import { type Past, unpackPast } from './past.ts'

export interface Decided {
  readonly decision: Decision
  readonly unilateral: boolean
  readonly waitedMs: number
}

const NO_PAST: Past = { releases: [], states: [], servers: [], mounts: [], removals: { seen: 'unknown', taken: null } }
const unpacked = new WeakMap<PlanSpec, Past>()

/**
 * Unpacks what a resumed plan carries from its earlier attempts, such as their releases and reports. It is empty if the plan wasn't
 * resumed. Throws if it is damaged.
 */
export function pastOf(spec: PlanSpec): Past {
  const text = noteOf(spec)?.past
  if (text !== undefined && !unpacked.has(spec)) unpacked.set(spec, unpackPast(text))
  return unpacked.get(spec) ?? NO_PAST
}

/**
 * Returns a plan's spec for the mesh with its submitter's note, `text`. For a resumed plan, it also asks for the same agents, and makes the
 * finished iterations barriers that all must pass. Throws a PacelineError if the note can't be read, or if a resumed run had another
 * version than this node's `version`.
 */
export function withNote(plain: PlanSpec, text: string | undefined, version: string): PlanSpec {
  if (text === undefined) return plain

  const spec = { ...plain, note: text }
  const note = noteOf(spec)
  const first = firstSequenceOf(spec)
  const isWhole = first <= spec.stages.length && orElse(() => pastOf(spec).releases.length === first - 1, false)
  if (note === undefined || !isWhole) throw new PacelineError('BAD_REQUEST', 'This node cannot read the submission')

  const { agents, origin } = note
  if (agents === undefined) return spec
  if (origin.version !== version) {
    const message = `The run used Paceline ${origin.version}, but this node has ${version}: install that version everywhere`
    throw new PacelineError('OTHER_VERSION', message)
  }

  // Nobody may be lost before the plan goes on, and the check takes as long as its listings.
  const passed = { policy: 'all_or_nothing', rejoinMs: undefined, untimed: true } as const
  const stages = spec.stages.map((stage, at) =>
    at + 1 < first
      ? { name: stage.name, barrierName: stage.barrierName, optional: false, barrier: { ...stage.barrier, ...passed } }
      : stage,
  )
  const wanted = spec.wanted.kind === 'names' ? spec.wanted : ({ kind: 'count', count: agents.length } as const)
  return { ...spec, stages, wanted, formerNames: agents }
}

/**
 * Returns the decisions that the results must record for one decision of the mesh: usually just that one. A resumed plan passes the
 * barriers of its finished iterations again. So its start is followed by the releases of the earlier attempts, a release of such a barrier
 * gives nothing, and an abort there moves to the first iteration that is left.
 */
export function inWholeRun(start: StartDecision, decided: Decided, past: Past = pastOf(start.spec)): Decided[] {
  const { decision } = decided
  if (decision.kind === 'start') return [decided, ...past.releases.map((release) => restored(release, start))]

  const first = firstSequenceOf(start.spec)
  if (decision.sequence >= first) return [decided]
  if (decision.kind === 'release') return []
  return [
    { ...decided, decision: { ...decision, sequence: first, ending: whyRefused(decision), excluded: [], reports: [] } },
  ]
}

/** Its members are the present processes with the same names. */
function restored({ line, ready, reports }: Past['releases'][number], start: StartDecision): Decided {
  const byName = new Map(start.members.map((member) => [member.name, member]))
  const peerOf = (name: string): string => byName.get(name)?.peer ?? name
  const named = decisionOf(line, [], ready) as ReleaseDecision

  const decision = {
    ...named,
    members: named.members.map((member) => byName.get(member.name) ?? member),
    returned: named.returned?.map((member) => ({ ...member, peer: peerOf(member.name) })),
    ready: ready.map(peerOf),
    reports,
  }
  return { decision, unilateral: line.unilateral === true, waitedMs: decision.waitedMs }
}

/** Returns the error codes of the agents that have failed, from the reports in an abort. */
export function codesIn({ reports }: AbortDecision): string[] {
  return reports.flatMap(({ payload }) => ifReadable(decodeReport, payload)?.result.code || [])
}

function whyRefused({ ending, reports }: AbortDecision): Ending {
  for (const { name, payload } of reports) {
    const result = ifReadable(decodeReport, payload)?.result
    if (result?.status === 'failed') return { code: 'resume_refused', name, message: result.reason, error: result.code }
  }
  return ending
}
