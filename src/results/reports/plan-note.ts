/** What the submitter says about a plan beside its text. The note travels with the start decision, so every folder has it. Pure. */

import { z } from 'zod'
import { barrierLimits, type PlanSpec } from '../../barrier/mod.ts'
import { attemptSchema, type EndedAttempt } from '../../criteria/mod.ts'
import { jsonIn } from '../../shared/json-in.ts'

const text = z.string().max(10_000)

/** How the run was started, as far as `--resume` and comparisons have to know. */
const originSchema = z.object({
  version: text,
  /** From `--label`. */
  label: text.optional(),
  /** The line of `paceline load`, without secrets. */
  line: text.optional(),
  /** From `--endpoint`. */
  endpoint: text.optional(),
  /** Where `paceline run` has started the agents of the newest attempt. Missing if the user has started them. */
  agentsOn: z.enum(['this machine', 'hosts']).optional(),
  /** Where fio works, for agents on the user's machine. */
  workingFolder: text.optional(),
  /** Files of the user's machine that pods get a copy of. */
  inputs: z.array(text).optional(),
  /** A command such as `profile` has made the plan, and does more than run it. */
  isGenerated: z.literal(true).optional(),
  /** The command has drawn the run's ID, so no earlier run has it. */
  isNewRun: z.literal(true).optional(),
})

/** The part that folders keep. */
export const keptNoteSchema = z.object({ origin: originSchema, attempts: z.array(attemptSchema).min(1).optional() })

const noteSchema = keptNoteSchema.extend({
  /** These two are only for a resumed plan: the names of its agents, and the text of `packPast`. */
  agents: z.array(z.string().min(1).max(256)).min(1).max(barrierLimits.membersMax).optional(),
  past: z.string().optional(),
})

export type Origin = z.infer<typeof originSchema>
export type PlanNote = z.infer<typeof noteSchema>

type Noted = Pick<PlanSpec, 'note'>

const read = new WeakMap<Noted, PlanNote | undefined>()

/**
 * Returns the submitter's note in a plan's spec: how the run was started, and its earlier attempts. Undefined if the plan has none, or if
 * it can't be read.
 */
export function noteOf(spec: Noted): PlanNote | undefined {
  if (spec.note !== undefined && !read.has(spec)) read.set(spec, noteSchema.safeParse(jsonIn(spec.note)).data)
  return read.get(spec)
}

/** Returns the earlier attempts of a resumed plan, the earliest first. Empty if it wasn't resumed. */
export function attemptsBefore(spec: Noted): readonly EndedAttempt[] {
  return noteOf(spec)?.attempts ?? []
}

/** The sequence of the first iteration that this attempt runs. */
export function firstSequenceOf(spec: Noted): number {
  return attemptsBefore(spec).at(-1)?.sequence ?? 1
}

/**
 * Tells whether the plan was resumed at the iteration `sequence`. Each attempt begins with all agents, also those that the one before had
 * lost.
 */
export function beginsAttempt(spec: Noted, sequence: number): boolean {
  return attemptsBefore(spec).some((attempt) => attempt.sequence === sequence)
}
