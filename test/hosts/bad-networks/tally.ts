/** Counts the outcomes of many seeds, and says whether the suite has passed. Pure. */

export interface Outcome {
  readonly seed: number
  /** The judge has found no fault. */
  readonly isRight: boolean
  /** Paceline's verdict is PASSED. */
  readonly isPassed: boolean
  readonly isHarmless: boolean
  /** It was harmless and ran on a calm machine. */
  readonly mustPass: boolean
}

/** From this number of harmless seeds on, `CALM_MIN` of them must have run on a calm machine. */
const HARMLESS_MIN = 10
/** A busy machine is a true cause for many doubts, so without calm runs nothing shows that Paceline can pass. */
const CALM_MIN = 5

const countIn = (outcomes: readonly Outcome[], field: Exclude<keyof Outcome, 'seed'>): number =>
  outcomes.filter((one) => one[field]).length

/** Tells whether too few harmless seeds have run on a calm machine. */
export function lacksCalm(outcomes: readonly Outcome[]): boolean {
  return countIn(outcomes, 'isHarmless') >= HARMLESS_MIN && countIn(outcomes, 'mustPass') < CALM_MIN
}

/** Returns the suite's last line, and whether it has passed. */
export function tally(outcomes: readonly Outcome[]): { readonly line: string; readonly isOk: boolean } {
  const count = (field: Exclude<keyof Outcome, 'seed'>): number => countIn(outcomes, field)
  const isOk = count('isRight') === outcomes.length && !lacksCalm(outcomes)

  const counts = [
    `${count('isRight')} of ${outcomes.length} seeds are right`,
    `${count('isPassed')} are PASSED`,
    `${count('mustPass')} of ${count('isHarmless')} harmless ones ran on a calm machine`,
  ]
  const advice = lacksCalm(outcomes) ? `, but ${CALM_MIN} must. Stop other programs` : ''
  return { line: `${isOk ? 'OK' : 'FAILED'}: ${counts.join(', ')}${advice}`, isOk }
}
