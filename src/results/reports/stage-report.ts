/** What a member's READY contains: its result of the stage, its clock offset to the leader, and what it runs on. */

import { z } from 'zod'
import { barrierLimits, encodedBytes, type PlanSpec, type StageReport } from '../../barrier/mod.ts'
import { FORMAT } from '../../criteria/mod.ts'
import type { AgentFault } from '../../plan/mod.ts'
import { type About, aboutSchema } from '../../shared/about.ts'
import { DELAY_KINDS, type DelayKind } from '../../shared/deeds.ts'
import { PacelineError } from '../../shared/errors.ts'
import { IoError, orElse } from '../../shared/io-errors.ts'
import { readDeflatedJson } from '../../shared/system/deflated-json.ts'
import type { Yielder } from '../../shared/system/yielding.ts'
import { type Receipt, receiptSchema } from '../../work/inventory/effects.ts'
import { failResult, plainResult } from '../../work/results/result.ts'
import { checkResult, decodeResult, decodeResultWith, encodeResult } from '../../work/results/result-codec.ts'
import { samplesThatFit } from '../../work/results/sample-cells.ts'
import { type Action, commandNewsSchema, type ToldAction } from '../../work/timed-command.ts'
import type { StageResult } from '../../work/types.ts'
import { encodePrinted, type Printed, printedByCommands, printedByStage, printedIn } from './printed.ts'
import { smallerReports } from './smaller-reports.ts'
import { type StepLoad, stepLoadSchema } from './step-load-schema.ts'

export interface ReportContent {
  /** The result format by whose rules it was measured. `encodeReport` adds it. Missing up to format 5. */
  readonly format?: number | undefined
  readonly result: StageResult
  /** Leader's clock minus the own one, as used for the start of the stage, ms. */
  readonly offsetMs: number
  /** The most by which that offset can be wrong. Missing if it wasn't measured, and up to format 9. */
  readonly offsetErrorMs?: number | undefined
  /** The clocks were never compared, so the offset is only assumed to be 0. */
  readonly isOffsetUnknown?: boolean | undefined
  readonly about: About
  /** If a rule may end the load curve that the stage belongs to. */
  readonly load?: StepLoad | undefined
  /** For the inventories of the other agents. Only in a final report. */
  readonly receipt?: Receipt | undefined
  /** Why this step of a load curve was left out. */
  readonly skipped?: string | undefined
  /** The rate of this step of a search, in operations per second and agent. */
  readonly ioRate?: number | undefined
  /** When the agent was cut off from the others, since its last report. */
  readonly outages?: readonly Outage[] | undefined
  /** The values of `--kill` on its node. */
  readonly kills?: readonly ToldKill[] | undefined
  /** The flags that end this process as soon as it has handed over this report. */
  readonly killedBy?: readonly string[] | undefined
  /** With `killedBy`, from format 12 on: when the process ends, in its own clock. */
  readonly killAt?: number | undefined
  /** The values of `--slow`, `--freeze` and `--cut` on its node. */
  readonly delays?: readonly (ToldKill & { readonly kind: DelayKind })[] | undefined
  /** Those of them that this process gets as soon as it has handed over this report, with their lengths. */
  readonly delayedBy?: readonly { readonly kind: DelayKind; readonly flag: string; readonly ms: number }[] | undefined
  /** Another agent that `--kill` has ended before it could report. No agent sends this: only the migration of an old report adds it. */
  readonly victim?: string | undefined
  /** What the agent has heard of the submitter's commands. Missing if the stage has none, and up to format 4. */
  readonly commands?: readonly ToldAction[] | undefined
  /** What commands have printed. Once the report is encoded, the result and the commands no longer have that. Files don't have it either. */
  printed?: readonly Printed[] | undefined
  /** No decision contained it: a launcher or `report --join` has taken it from an agent's folder. See `markedAsAdded`. */
  readonly isAdded?: true | undefined
  /** It counts in an aborted stage like an added report, but nobody has added it. Only the migration of an old report sets this. */
  readonly countsAfterAbort?: true | undefined
}

export type ToldKill = Pick<AgentFault, 'flag' | 'at'>

/** Unix time in ms by the agent's clock. */
export interface Outage {
  readonly from: number
  readonly until: number
}

const faultFlag = z.string().max(2000)
const toldKill = z.object({ flag: faultFlag, at: z.number().or(z.literal('every')).nullable() })
const kind = z.enum(DELAY_KINDS)

const envelope = z.object({
  format: z.number().optional(),
  /** Also in the result, which takes longer to read. Missing in reports of format 1. */
  startedAt: z.number().optional(),
  offsetMs: z.number(),
  offsetErrorMs: z.number().min(0).optional(),
  isOffsetUnknown: z.boolean().optional(),
  about: aboutSchema,
  load: stepLoadSchema.optional(),
  skipped: z.string().max(1000).optional(),
  ioRate: z.number().positive().optional(),
  outages: z.array(z.object({ from: z.number(), until: z.number() })).optional(),
  kills: z.array(toldKill).optional(),
  delays: z.array(toldKill.extend({ kind })).optional(),
  delayedBy: z
    .array(z.object({ kind, flag: faultFlag, ms: z.number() }))
    .min(1)
    .optional(),
  killedBy: z.array(faultFlag).min(1).optional(),
  killAt: z.number().optional(),
  commands: commandNewsSchema.shape.actions.optional(),
  isAdded: z.literal(true).optional(),
  /** Text of `encodeResult`. */
  result: z.string(),
})

/** Encodes an agent's report of a stage as text, which `decodeReport` reads. */
export function encodeReport({ result, commands, printed = [], ...more }: ReportContent): string {
  const { startedAt, actions } = result
  return JSON.stringify({
    format: FORMAT,
    startedAt,
    ...more,
    commands: commands?.map(withoutOutput),
    result: encodeResult({ ...result, output: '', ...(actions && { actions: actions.map(withoutOutput) }) }),
    printed: encodePrinted([
      ...printedByStage(result),
      ...printed,
      ...printedByCommands(actions),
      ...printedByCommands(commands),
    ]),
  })
}

function withoutOutput<Own extends Action>({ output, ...rest }: Own): Omit<Own, 'output'> {
  return rest
}

export interface ToldReport {
  /** The result of the stage for other peers. */
  readonly result: StageResult
  /** Text of `encodeReport`. */
  readonly payload: string
  /** The original report if it is too large to be sent; otherwise null. */
  readonly whole: string | null
}

/** The bytes that one member's report may have, because a decision contains the reports of all. */
export function reportShare({ stages }: Pick<PlanSpec, 'stages'>, members: number): number {
  // A decision also contains the reports that were late for the one before it, and those of processes that were replaced.
  const mayBeLate = stages.some(({ barrier }) => barrier.policy === 'best_effort')
  const usable = barrierLimits.reportsCharsMax * (mayBeLate ? 0.5 : 0.9)
  return Math.min(barrierLimits.payloadCharsMax, Math.floor(usable / members))
}

/** Encodes a report for a decision of this many members: its rows over time are joined until they fit, and it keeps to its `reportShare`. */
export function reportForDecision(report: ReportContent, spec: Pick<PlanSpec, 'stages'>, members: number): ToldReport {
  const perf = samplesThatFit(report.result.perf, members)
  return toldReport({ ...report, result: { ...report.result, perf } }, reportShare(spec, members))
}

/**
 * Encodes a report for other peers, with as much detail as fits into `shareBytes`. If even the smallest form doesn't fit, it is sent all
 * the same: other members may need less than their share. A result that no peer would accept becomes a failure that says why.
 */
export function toldReport(report: ReportContent, shareBytes: number = barrierLimits.payloadCharsMax): ToldReport {
  const whole = encodeReport(report)
  let told: ToldReport = { result: report.result, payload: whole, whole: null }
  if (encodedBytes(whole) <= shareBytes) return told

  for (const smaller of smallerReports(report)) {
    told = { result: smaller.result, payload: encodeReport(smaller), whole }
    if (encodedBytes(told.payload) <= shareBytes) return told
  }

  const charsMax = barrierLimits.payloadCharsMax
  if (told.payload.length <= charsMax) return told

  const { stats, perf } = report.result
  const parts = `${stats.length} histograms, ${perf.length} samples`
  const sizes = `has ${whole.length} characters (${parts}), but at most ${charsMax} can be sent`
  const advice = 'use fewer operations and object sizes in one stage, or a shorter one'
  const error = new PacelineError(
    'RESULT_TOO_LARGE',
    `The result of this stage ${sizes}: it is only kept on this agent; ${advice}`,
  )
  const result = failResult(plainResult(report.result), error)
  return { result, payload: encodeReport({ ...report, result }), whole }
}

/** Decodes reports one by one, with other work in between. The returned function gives each report, or throws its error. */
export async function readAhead(
  reports: readonly { readonly payload: string }[],
  yielder: Yielder,
): Promise<typeof decodeReport> {
  const read = new Map<string, ReportContent>()
  for (const { payload } of reports) {
    await yielder.yieldIfDue()
    const opened = ifReadable(openEnvelope, payload)
    const result = opened && (await decodeResultWith(opened.result, readDeflatedJson).catch(() => undefined))
    if (opened && result) read.set(payload, contentOf(opened, result, payload))
  }
  return (payload) => read.get(payload) ?? decodeReport(payload)
}

/** Decodes the text of `encodeReport`. Throws IoError BAD_RESULT for text that isn't a report. */
export function decodeReport(payload: string): ReportContent {
  const opened = openEnvelope(payload)
  return contentOf(opened, decodeResult(opened.result), payload)
}

/** Returns a readable report with the mark by which it counts in the totals of an aborted stage, although the abort didn't contain it. */
export function markedAsAdded(report: StageReport): StageReport {
  return { ...report, payload: JSON.stringify({ ...JSON.parse(report.payload), isAdded: true }) }
}

/** Tells whether a payload is an undamaged report. */
export function isWholeReport(payload: string): boolean {
  return orElse(() => {
    checkResult(openEnvelope(payload).result)
    return true
  }, false)
}

function contentOf(
  { startedAt, load, ...content }: z.infer<typeof envelope>,
  result: StageResult,
  payload: string,
): ReportContent {
  const printed = printedIn(payload)
  return { ...content, result, ...(printed.length > 0 && { printed }) }
}

/** Returns `read(payload)`, or undefined if that throws for a damaged report. The results of its stage say what is wrong with it. */
export function ifReadable<T>(read: (payload: string) => T, payload: string): T | undefined {
  return orElse(() => read(payload), undefined)
}

/** Reads from a report when its agent started the stage, on its own clock, and its clock offset, ms. Undefined if it can't be read. */
export function beginningIn(
  payload: string,
): ({ startedAt: number } & Pick<ReportContent, 'offsetMs' | 'offsetErrorMs'>) | undefined {
  const opened = ifReadable(openEnvelope, payload)
  const startedAt = opened && (opened.startedAt ?? ifReadable(decodeResult, opened.result)?.startedAt)
  if (opened === undefined || startedAt === undefined) return undefined
  return { startedAt, offsetMs: opened.offsetMs, offsetErrorMs: opened.offsetErrorMs }
}

/** Reports of stages that were left out are short, so long ones needn't be read. */
const SKIPPED_CHARS_MAX = 10_000

/** Why the stage of a report was left out; undefined if it ran. */
export function skippedIn(payload: string): string | undefined {
  return payload.length > SKIPPED_CHARS_MAX ? undefined : ifReadable(openEnvelope, payload)?.skipped
}

/**
 * Reads what the rules of a load curve need from a report: the agent's totals in its step, and the faults that it gets. Empty if the
 * report can't be read.
 */
export function stepIn(payload: string): Pick<ReportContent, 'load' | 'killedBy' | 'delayedBy'> {
  return ifReadable(openEnvelope, payload) ?? {}
}

/**
 * Reads an agent's totals in a step of a load curve from its report, without decoding the whole result. Undefined if the report has none,
 * or can't be read.
 */
export function loadIn(payload: string): StepLoad | undefined {
  return stepIn(payload).load
}

const receiptEnvelope = z.object({ receipt: receiptSchema })

/**
 * Reads the receipt from a report, with which the other agents update their inventories of objects. Undefined if the report has none, or
 * can't be read.
 */
export function receiptIn(payload: string): Receipt | undefined {
  return ifReadable((text) => receiptEnvelope.parse(JSON.parse(text)).receipt, payload)
}

function openEnvelope(payload: string): z.infer<typeof envelope> {
  let document: unknown
  try {
    document = JSON.parse(payload)
  } catch (error) {
    throw new IoError('BAD_RESULT', "Cannot read a report: it isn't JSON", { cause: error })
  }
  const parsed = envelope.safeParse(document)
  if (parsed.success) return parsed.data
  const [issue] = parsed.error.issues
  throw new IoError('BAD_RESULT', `Cannot read a report: ${issue?.path.join('.')}: ${issue?.message}`)
}
