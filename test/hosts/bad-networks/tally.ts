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

/** Returns the suite's last line, and whether it has passed. */
export function tally(outcomes: readonly Outcome[]): { readonly line: string; readonly isOk: boolean } {
  const count = (field: Exclude<keyof Outcome, 'seed'>): number => outcomes.filter((one) => one[field]).length
  const lacksCalm = count('isHarmless') >= HARMLESS_MIN && count('mustPass') < CALM_MIN
  const isOk = count('isRight') === outcomes.length && !lacksCalm

  const counts = [
    `${count('isRight')} of ${outcomes.length} seeds are right`,
    `${count('isPassed')} are PASSED`,
    `${count('mustPass')} of ${count('isHarmless')} harmless ones ran on a calm machine`,
  ]
  const advice = lacksCalm ? `, but ${CALM_MIN} must. Stop other programs, or lower --at-once` : ''
  return { line: `${isOk ? 'OK' : 'FAILED'}: ${counts.join(', ')}${advice}`, isOk }
}
