/** What shells can complete, taken from the table of commands. Pure. */

const FILES = new Set(['FILE', 'PLAN.yaml'])

/** What a script says to complete the values of a placeholder. */
interface Completions {
  readonly files: string
  readonly folders: string
  readonly anything: string
  readonly words: (words: readonly string[]) => string
}

/**
 * Chooses the piece of shell script that completes a value, by its placeholder: files for FILE, folders for DIR, the words of `a|b`, or
 * else `anything`.
 */
export function completionFor(placeholder: string, { files, folders, anything, words }: Completions): string {
  if (placeholder.includes('|')) return words(placeholder.split('|'))
  if (FILES.has(placeholder)) return files
  return placeholder === 'DIR' || placeholder === 'TARGET' ? folders : anything
}

/** Puts a text in single quotes for sh, bash and zsh. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`
}
