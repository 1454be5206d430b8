/** Gives a class to the errors in results up to format 4, which only have words. No other code may read our own messages. Pure. */

import { classOf, type ErrorClass } from '../../shared/io-errors.ts'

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

/**
 * Turns the error samples of a format 1 result into failures with an op and a class. They have only messages, which begin with the
 * operation and the name of an object.
 */
export function failuresInOldSamples(
  samples: readonly { readonly message: string; readonly count: number }[],
): { op: string; reason: string; class: ErrorClass; count: number }[] {
  return samples.map(({ message, count }) => ({
    op: message.split(' ')[0] ?? '',
    reason: message,
    class: classOfOldText(message),
    count,
  }))
}
