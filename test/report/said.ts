import type { Overview } from '../../src/report/shown.ts'

/** Returns the lines that warn a reader: the checks that are broken, and then the remarks. */
export function warningsIn({ checks, remarks }: Overview): string[] {
  return [...checks.filter(({ result }) => result === 'broken').map(({ text }) => text), ...remarks]
}
