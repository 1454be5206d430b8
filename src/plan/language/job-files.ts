/** The job files that a plan names, and their texts as YAML. */

/** Texts of job files, by the names that a plan uses. */
export type JobFiles = Pick<ReadonlyMap<string, string>, 'get'>

/**
 * Returns the text of a fio job as a YAML value: a readable block of lines if YAML can represent them exactly, else a quoted string.
 * `before`: what is before the key in its line.
 */
export function scalarOf(job: string, before: string): string {
  const lines = job.trimEnd().split('\n')
  const isPlain = lines.every((line) => /^[\t\x20-\x7e\u00a0-\ud7ff]*$/.test(line))
  // A mapping in braces has no lines of its own.
  if (!isPlain || !/^[ -]*$/.test(before)) return JSON.stringify(job)
  const margin = ' '.repeat(before.length + 2)
  return `|2\n${lines.map((line) => (line === '' ? '' : margin + line)).join('\n')}`
}
