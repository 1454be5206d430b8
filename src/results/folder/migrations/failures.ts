/** Gives a class to the errors in results up to format 4, which only have words. Pure. */

import { z } from 'zod'
import { classOf, type ErrorClass } from '../../../shared/io-errors.ts'
import type { Failure, StageResult } from '../../../work/types.ts'

/** The words of those releases. The first match counts. */
const WORDS: readonly (readonly [RegExp, ErrorClass])[] = [
  [/is not what was written|bytes, but \d+ were written|ends after \d+ of \d+ bytes/, 'wrong_data'],
  [/was too busy|SlowDown|temporarily unavailable|resource busy/i, 'busy'],
  [/access was denied|permission denied/i, 'denied'],
  [/does not exist|no such file/i, 'missing'],
  [/the server's certificate|TLS|is its file system mounted|nothing is mounted/, 'unreachable'],
  [/\((408|504)\b|RequestTimeout|timed out|the limit is \d+ ms|no (complete )?answer|not answer|stalled/, 'no_answer'],
  [/connection was (closed|reset)|no connection within|breaks off/, 'no_answer'],
]

/** Returns the class of an error from its message, for results up to format 4, which have only the words. */
export function classOfOldText(text: string): ErrorClass {
  const ofCode = classOf({ code: /\((E[A-Z_]+)\)$/.exec(text)?.[1] })
  return ofCode === 'other' ? (WORDS.find(([words]) => words.test(text))?.[1] ?? 'other') : ofCode
}

/** Returns a failure of a report with its class. */
export function withClass(failure: Failure): Failure {
  return { ...failure, class: failure.class ?? classOfOldText(failure.reason) }
}

/** Returns the failures of a result, each with its class. Format 1 has only messages, which begin with the operation and an object's name. */
export function failuresIn({ failures, errorSamples }: Pick<StageResult, 'failures' | 'errorSamples'>): Failure[] {
  if (failures.length > 0) return failures.map(withClass)
  return errorSamples.map(({ message, count }) =>
    withClass({ op: message.split(' ')[0] ?? '', reason: message, count }),
  )
}

const storedFailures = z.looseObject({ reasons: z.array(z.string()), classes: z.array(z.unknown()).default([]) })
const storedStage = z.looseObject({ failures: z.array(storedFailures).default([]) })
const storedSummary = z.looseObject({ stages: z.array(storedStage) })

/** Returns an unchecked summary.json in which all failures have `classes`. A damaged one stays as it is, so the schema can say what is wrong. */
export function withFailureClasses(written: unknown): unknown {
  const summary = storedSummary.safeParse(written).data
  if (summary === undefined) return written

  const stages = summary.stages.map((stage) => ({ ...stage, failures: stage.failures.map(withClasses) }))
  return { ...summary, stages }
}

function withClasses(failures: z.infer<typeof storedFailures>): z.infer<typeof storedFailures> {
  const { reasons, classes } = failures
  if (classes.length > 0) return failures
  return { ...failures, classes: reasons.length === 0 ? ['other'] : [...new Set(reasons.map(classOfOldText))] }
}
