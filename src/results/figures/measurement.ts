/** A measurement is what one stage, or one of its steps, has measured. Every view of a run reads these. Pure. */

import type {
  Answer,
  AnswerPoint,
  Depth,
  IterationOutline,
  RunSummary,
  StageOutline,
  StageSummary,
} from '../../criteria/mod.ts'

/** The figures of one part and step, as summary.json has them, with the iterations and the plan behind them. */
export interface Measurement extends AnswerPoint {
  /** The iterations that its metrics are made from. */
  readonly results: readonly StageSummary[]
  /** Those that ran: also earlier rounds, and those that were cut short. */
  readonly all: readonly StageSummary[]
  readonly role: IterationOutline['role']
  /** Undefined if the plan is unknown. */
  readonly stage: StageOutline | undefined
  /** Its first iteration, as the plan has it. */
  readonly planned: IterationOutline | undefined
  /** Undefined if the stage's `concurrency` says it all, or if the plan is unknown. */
  readonly depths: readonly Depth[] | undefined
  /** Null if its stage only sets up, or is still being judged. */
  readonly answer: Answer | null
}

/** Returns the measurements of a run in the order of its answers, and then those of the iterations that only set up. */
export function measurementsOf({ answers, stages, outline }: RunSummary): Measurement[] {
  const bySequence = new Map(stages.map((result) => [result.sequence, result]))
  const resultsOf = (sequences: readonly number[]) => sequences.flatMap((one) => bySequence.get(one) ?? [])
  const plans = new Map(
    outline.stages.flatMap((stage) => stage.iterations.map((planned) => [planned.sequence, { stage, planned }])),
  )

  const measurementOf = (point: AnswerPoint, answer: Answer | null): Measurement => {
    const { stage, planned } = plans.get(point.sequences[0] ?? 0) ?? {}
    const { depths, role = 'answer' } = planned ?? {}
    const results = resultsOf(point.counted)
    return { ...point, results, all: resultsOf(point.sequences), role, stage, planned, depths, answer }
  }

  const answered = new Set(answers.flatMap(({ sequences }) => sequences))
  const setUps = stages.filter(({ sequence, metrics }) => !answered.has(sequence) && metrics.length > 0)
  return [
    ...answers.flatMap((answer) => answer.points.map((point) => measurementOf(point, answer))),
    ...setUps.map((result) => measurementOf(pointOfSetUp(result), null)),
  ]
}

/** Returns the figures of a measurement as summary.json stores them. */
export function storedPoint({
  results,
  all,
  role,
  stage,
  planned,
  depths,
  answer,
  ...stored
}: Measurement): AnswerPoint {
  return stored
}

/** Splits measurements into those of each stage, or of each part if a stage measures several things, such as writes and then reads. */
export function byPart<M extends Measurement>(measurements: readonly M[]): M[][] {
  const stages = Map.groupBy(measurements, (one) => one.answer ?? one).values()
  return [...stages].flatMap((own) => [...Map.groupBy(own, ({ part }) => part).values()])
}

function pointOfSetUp({ sequence, name, metrics, outcome }: StageSummary): AnswerPoint {
  const isWhole = outcome === 'complete' || outcome === 'degraded'
  const marks = { isWhole, isChosen: false, isKnee: false, steady: null, ended: '' }
  return { part: name, steps: [], repeat: null, sequences: [sequence], counted: [sequence], metrics, ...marks }
}
