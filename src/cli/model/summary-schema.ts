/** The fields of summary.json. docs/reference/summary.md lists them from here. */

import { z } from 'zod'
import { hostSettingsSchema } from '../../io/mod.ts'
import { KIND_FIELDS } from '../kinds/findings.ts'
import { aboutSchema } from '../shared/about.ts'
import { answerSchema, verdictSchema } from './answer-schema.ts'
import { attemptSchema } from './attempt-schema.ts'
import { bottleneckSchema } from './bottlenecks.ts'
import { checkSchema } from './check-schema.ts'
import { outlineSchema } from './outline.ts'
import { firstFields, lastFields } from './stage-schema.ts'
import { runDisturbanceSchema } from './timeline-fields.ts'

/**
 * Of result folders. 2: text in TSV files is quoted like in CSV files, and kept from being read as a formula. 3: outline, metrics,
 * diagnostics, answers and verdict. 4: checks, files.json, and diagnostics without sentences in the agents' reports. 5: the causes of checks.
 * 6: the work of lost processes is in the figures, and so are operations that were due and never sent. 7: reports say what a stage
 * has done to objects. 8: the label, and the settings of the hosts. 9: jobs, loads, and the typed line.
 */
export const FORMAT = 9

/** Whether waiting counts in the figures of this format, and `max` and `errors` take the worst run. */
export function countsWaiting(format: number): boolean {
  return format >= 5
}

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
  lostIn: number.describe('`sequence` of the iteration in which its process was lost'),
  backIn: number.nullable().describe("`sequence` of the iteration in which it was admitted again; null if it wasn't"),
  isInTime: z.boolean().describe('it came back within `rejoin`'),
  isResumed: z.literal(true).optional().describe('it came back because the run was [resumed](#resumed)'),
  from: number.describe("its last sign of life: Unix time in ms by the leader's clock"),
  until: number.nullable().describe('when it worked or waited again; null if it never did'),
  lacking: z.array(number).describe('`sequence` of each iteration that lacks its work, in whole or in part'),
})

export const stageSchema = z.object({ ...firstFields, ...KIND_FIELDS, ...lastFields })

export const summarySchema = z.object({
  format: z
    .literal([1, 2, 3, 4, 5, 6, 7, 8, FORMAT])
    .describe('format of the folder; later releases open all older ones'),
  run: text.describe('run ID'),
  label: text.optional().describe('from `--label`'),
  line: text.optional().describe('the line of `paceline load` as it was typed, without secrets'),
  plan: number.describe('number of the plan in its run'),
  hash: text.describe('SHA-256 of `plan.yaml`'),
  status: z
    .enum(['completed', 'aborted', 'quorum_lost', 'excluded', 'running'])
    .describe('how the plan ended for this peer; `running` if the peer was killed before the end'),
  verdict: verdictSchema.default('unfinished'),
  reason: text.describe('why it did not complete'),
  unilateral: z.boolean().describe('this peer continued or stopped alone, without a quorum'),
  agents: names.describe('agents that began the run'),
  away: z.array(absenceSchema).optional().describe('with `rejoin`: each time that an agent was [away](#away)'),
  resumed: z.array(attemptSchema).optional().describe('if the run was [resumed](resume.md): its earlier attempts'),
  answers: z.array(answerSchema).default([]).describe('one for each measured stage'),
  checks: z.array(checkSchema).default([]),
  bottlenecks: z
    .array(bottleneckSchema)
    .optional()
    .describe('only for a diagnosis: the [causes](diagnose.md) that it found'),
  disturbances: z.array(runDisturbanceSchema).default([]).describe('the earliest first'),
  stages: z.array(stageSchema).describe('results by [iteration](glossary.md)'),
  notReached: names.default([]).describe('stages that never started'),
  leaders: z
    .array(z.object({ fromSequence: number, term: number, name: text }))
    .describe('leaders, and the first barrier that each decided'),
  machines: z
    .array(z.object({ name: text, ...aboutSchema.shape }))
    .default([])
    .describe('program, host and hardware of each agent'),
  storage: z
    .array(storageSchema)
    .default([])
    .describe(
      'file system, device and mount point of each target; since format 8 also its `settings`: `mountOptions`, `scheduler`, `readAhead`, `writeCache`',
    ),
  outline: outlineSchema.default({ name: '', stages: [] }).describe('as in `outline.json`'),
  damaged: z
    .array(damageSchema)
    .optional()
    .describe(
      'files that are [not whole](results.md#a-damaged-folder), each with its `problem`; only in the output of `--json`',
    ),
})

export type RunSummary = z.infer<typeof summarySchema>
export type Absence = z.infer<typeof absenceSchema>
export type Damage = z.infer<typeof damageSchema>
export type StageSummary = z.infer<typeof stageSchema>
export type TargetOnStorage = z.infer<typeof storageSchema>
