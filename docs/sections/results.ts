import type { z } from 'zod'
import { agentSchema, figuresSchema, stageSchema, summarySchema } from '../../src/cli/model/summary-schema.ts'
import { markdownTable } from './table.ts'

const parts: readonly (readonly [title: string, fields: Readonly<Record<string, z.ZodType>>])[] = [
  ['The run', summarySchema.shape],
  ['stages[]', stageSchema.shape],
  ['stages[].agents[]', agentSchema.shape],
  ['ops[]', figuresSchema.shape],
]

/** The fields of summary.json. */
export function resultsTable(): string {
  const tables = parts.map(([title, fields]) => {
    const rows = Object.entries(fields).map(([name, schema]) => [`\`${name}\``, schema.description ?? ''])
    return `### ${title}\n\n${markdownTable(['field', 'meaning'], rows)}`
  })
  return `${tables.join('\n\n')}\n`
}
