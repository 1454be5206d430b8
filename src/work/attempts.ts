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

/**
 * Returns the attempt (the first start of a plan, or a resumption) that ran the stage `sequence` last. Undefined unless the plan was
 * resumed.
 */
export function attemptOf(context: InPlan, sequence: number = context.sequence): Attempt | undefined {
  return context.attempts?.findLast(({ from }) => from <= sequence)
}

/**
 * Returns the number that stands for the plan in the names of a stage's puts: the plan's number in its run, or in a resumed plan the tag of
 * the attempt that ran the stage last.
 */
export function planTagOf(context: InPlan, sequence: number = context.sequence): number {
  return attemptOf(context, sequence)?.tag ?? context.plan
}

/** Tells whether this is the stage at which the plan was last resumed, so that an earlier attempt may have done a part of it. */
export function isRepeated({ attempts, sequence }: InPlan): boolean {
  return attempts?.at(-1)?.from === sequence
}

/**
 * Tells whether an object with this plan tag and stage sequence in its name was put by this plan, and must still have what was written.
 * False if a power cut may have damaged the unsynced files of that stage.
 */
export function isTrustedPut({ plan, attempts }: InPlan, tag: number, sequence: number): boolean {
  if (attempts === undefined) return tag === plan
  return attempts.some((one) => one.tag === tag && !one.unsynced.includes(sequence))
}
