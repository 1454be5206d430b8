/** A plan that is resumed runs in several attempts. Each gives its objects names of its own. Pure. */

export interface Attempt {
  /** That of its channel. */
  readonly id: string
  /** Takes the place of the plan's number in the names of its puts. */
  readonly tag: number
  /** The sequence of its first stage. */
  readonly from: number
  /** Its stages whose new files a power cut may have damaged since, because nobody synced them. */
  readonly unsynced: readonly number[]
}

interface InPlan {
  readonly plan: number
  readonly sequence: number
  readonly attempts?: readonly Attempt[]
}

/** Returns the attempt whose run of the stage `sequence` counts. Undefined unless the plan was resumed. */
export function attemptOf(context: InPlan, sequence: number = context.sequence): Attempt | undefined {
  return context.attempts?.findLast(({ from }) => from <= sequence)
}

/** The number that stands for the plan in the names of a stage's puts. */
export function planTagOf(context: InPlan, sequence: number = context.sequence): number {
  return attemptOf(context, sequence)?.tag ?? context.plan
}

/** Whether an earlier attempt may have done a part of this stage. */
export function isRepeated({ attempts, sequence }: InPlan): boolean {
  return attempts?.at(-1)?.from === sequence
}

/** Whether a put with these numbers in its name is this plan's, and must still have what was written. */
export function isTrustedPut({ plan, attempts }: InPlan, tag: number, sequence: number): boolean {
  if (attempts === undefined) return tag === plan
  return attempts.some((one) => one.tag === tag && !one.unsynced.includes(sequence))
}
