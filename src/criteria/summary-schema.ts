/** The fields of summary.json. docs/reference/summary.md lists them from here. */

import { z } from 'zod'
import { schemas } from '../barrier/mod.ts'
import { aboutSchema } from '../shared/about.ts'
import { DELAY_KINDS } from '../shared/deeds.ts'
import { hostSettingsSchema } from '../work/results/result-schema.ts'
import { answerSchema, verdictSchema } from './answer-schema.ts'
import { attemptSchema } from './attempt-schema.ts'
import { bottleneckSchema } from './bottlenecks.ts'
import { checkSchema } from './check-schema.ts'
import { eventSchema } from './event-fields.ts'
import { KIND_FIELDS } from './kinds/table.ts'
import { outlineSchema } from './outline.ts'
import { firstFields, lastFields } from './stage-schema.ts'
import { runDisturbanceSchema } from './timeline-fields.ts'

/**
 * Of result folders. 2: text in TSV files is quoted like in CSV files, and kept from being read as a formula. 3: outline, metrics,
 * diagnostics, answers and verdict. 4: checks, files.json, and diagnostics without sentences in the agents' reports. 5: the causes of checks.
 * 6: the work of lost processes is in the figures, and so are operations that were due and never sent. 7: reports say what a stage
 * has done to objects. 8: the label, and the settings of the hosts. 9: jobs, loads, and the typed line. 10: the maximum and a
 * coarse histogram in each row over time. 11: fine histograms and loads in those rows, whose percentiles are true ones.
 * 12: only the plan for a resume has the values of `env` and `headers`, and the arguments of commands.
 * 13: no checksums of those either, and only the private folder has what commands have printed.
 */
export const FORMAT = 13

const number = z.number()
const text = z.string().max(100_000)
const names = z.array(text)

/** What a target is stored on, with the agents that agree about it. */
const storageSchema = z.object({
  agents: names,
  uri: text,
  /** Texts are empty if the system didn't say. */
  fileSystem: text,
  device: text,
  mountPoint: text,
  /** The stage that created the target's folder; null if it was there before. */
  createdBy: text.nullable(),
  settings: hostSettingsSchema.optional(),
})

/** A file of a result folder that isn't whole. `file`: its path in the folder. */
const damageSchema = z.object({ file: text, problem: z.enum(['missing', 'cut short', 'damaged', 'unreadable']) })

export const absenceSchema = z.object({
  agent: text,
  lostIn: number.describe('`sequence` of the iteration in which the agent was lost'),
  backIn: number.nullable().describe('`sequence` of the iteration in which the agent rejoined; null if it never did'),
  isInTime: z.boolean().describe('true if the agent came back within `rejoin`'),
  isResumed: z.literal(true).optional().describe('true if the agent came back because the run was [resumed](#resumed)'),
  from: number.describe("the agent's last sign of life or its `--kill`, as Unix time in ms on the leader's clock"),
  until: number.nullable().describe('when the agent took part again; null if it never did'),
  lacking: z
    .array(number)
    .describe("the iterations, by `sequence` number, from which some or all of the agent's work is missing"),
})

const killSchema = z.object({
  flag: text,
  sequence: number.nullable(),
  outcome: z.enum(['killed', 'missed', 'not_reached']),
  agent: text.optional(),
})

const delaySchema = killSchema.extend({
  kind: z.enum(DELAY_KINDS),
  outcome: z.enum(['delayed', 'missed', 'not_reached']),
})

export const stageSchema = z.object({ ...firstFields, ...KIND_FIELDS, ...lastFields })

export const summarySchema = z.object({
  format: z.literal([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, FORMAT]).describe('format version of the result folder'),
  run: text.describe('run ID'),
  label: text.optional().describe('from `--label`'),
  line: text
    .optional()
    .describe(
      'the `paceline load` command as it was typed, without [private texts](../guide/results.md#passing-results-on)',
    ),
  plan: number.describe('1 for the first plan submitted under this run ID, and so on'),
  hash: text.describe(
    'SHA-256 of `plan-shown.yaml`, or of `plan.yaml` if the folder has only that. [Older folders](../guide/results.md#older-formats) differ',
  ),
  status: z
    .enum(['completed', 'aborted', 'quorum_lost', 'excluded', 'running'])
    .describe(
      'how the plan ended for the peer (agent or command) that wrote this file; `running` if that peer was killed before the end',
    ),
  verdict: verdictSchema.default('unfinished'),
  isJudgedLater: z
    .literal(true)
    .optional()
    .describe("true if a later release than the run's own has [made the verdict](../guide/results.md#older-formats)"),
  storedVerdict: verdictSchema
    .optional()
    .describe(
      'the verdict that a [damaged folder](../guide/results.md#a-damaged-folder) has stored; only in the output of `--json`',
    ),
  reason: text.describe('why the plan did not complete'),
  ending: schemas.ending
    .nullable()
    .default(null)
    .describe('the same as [a `code` with values](#ending); null if the plan has completed, or its end is unknown'),
  unilateral: z.boolean().describe('true if this peer continued or stopped alone, without a quorum'),
  agents: names.describe('agents that began the run'),
  away: z.array(absenceSchema).optional().describe('each [absence](#away) of an agent, if the plan has `rejoin`'),
  resumed: z
    .array(attemptSchema)
    .optional()
    .describe('the earlier attempts of a [resumed](../guide/long-runs.md#resuming-a-run) run'),
  kills: z
    .array(killSchema)
    .optional()
    .describe(
      'each kill that [`--kill`](../guide/lost-agents.md#chaos-tests) asked for: its `flag`, the `sequence` of its barrier (null if the plan has no such stage), its `outcome` (`killed`, `missed` or `not_reached`), and the killed `agent`',
    ),
  delays: z
    .array(delaySchema)
    .optional()
    .describe(
      'the same for `--slow`, `--freeze` and `--cut`, with the `kind` of the fault. The `outcome` of one that happened is `delayed`',
    ),
  mayStillWork: z
    .array(z.object({ agent: text, until: number.nullable() }))
    .optional()
    .describe(
      "after an abort: each `agent` [whose end nobody has confirmed](../guide/lost-agents.md#agents-that-may-still-be-working), and `until` when it may work (Unix time in ms on the leader's clock; null if unknown)",
    ),
  answers: z
    .array(answerSchema)
    .default([])
    .describe('the [overall result](../guide/results.md#the-answer-of-a-stage) of each measured stage'),
  checks: z.array(checkSchema).default([]),
  bottlenecks: z
    .array(bottleneckSchema)
    .optional()
    .describe('the bottlenecks that [`paceline diagnose`](../guide/limit.md#whose-fault-is-it) found'),
  disturbances: z
    .array(runDisturbanceSchema)
    .default([])
    .describe('the periods in which something was wrong, earliest first'),
  events: z
    .array(eventSchema)
    .optional()
    .describe('the [events](#events) of the run, earliest first; from format 11 on'),
  eventsLeftOut: number
    .optional()
    .describe('how many more events there were than [could be kept](../guide/long-runs.md#events)'),
  stages: z.array(stageSchema).describe('the results of each [iteration](glossary.md)'),
  notReached: names.default([]).describe('stages that never started'),
  leaders: z
    .array(z.object({ fromSequence: number, term: number, name: text }))
    .describe('each elected leader, with its first barrier'),
  machines: z
    .array(z.object({ name: text, ...aboutSchema.shape }))
    .default([])
    .describe("each agent's Paceline version, runtime, host and hardware"),
  storage: z
    .array(storageSchema)
    .default([])
    .describe(
      'file system, device and mount point of each target. `settings` has `mountOptions`, `scheduler`, `diskSchedulers` (below LVM or RAID), `readAhead` and `writeCache`',
    ),
  outline: outlineSchema.default({ name: '', stages: [] }).describe('as in `outline.json`'),
  damaged: z
    .array(damageSchema)
    .optional()
    .describe(
      '[missing or damaged files](../guide/results.md#a-damaged-folder), each with its `problem`; only in the output of `--json`',
    ),
})

export type RunSummary = z.infer<typeof summarySchema>
export type Absence = z.infer<typeof absenceSchema>
export type Damage = z.infer<typeof damageSchema>
export type StageSummary = z.infer<typeof stageSchema>
export type TargetOnStorage = z.infer<typeof storageSchema>

/** A fault that the user has planned for an agent, and what came of it. */
export type PlannedFault = z.infer<typeof delaySchema> | (z.infer<typeof killSchema> & { readonly kind: 'kill' })

/** Returns the kills and delays that were planned for a run. */
export function plannedFaultsIn({ kills = [], delays = [] }: Pick<RunSummary, 'kills' | 'delays'>): PlannedFault[] {
  return [...kills.map((one) => ({ ...one, kind: 'kill' as const })), ...delays]
}
