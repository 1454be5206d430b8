/**
 * What commands have printed during a stage. It may have a password in a form that no mask finds. So a report carries it in a field of its
 * own, which `withoutPrinted` cuts out before the report is saved. Pure.
 */

import { deflateSync } from 'node:zlib'
import { z } from 'zod'
import { orElse } from '../../shared/io-errors.ts'
import { uncheckedResult } from '../../work/results/result-codec.ts'
import type { Action } from '../../work/timed-command.ts'
import type { StageResult } from '../../work/types.ts'

const printedSchema = z.object({
  /** The name of a command of `before` or `during`. Missing for the stage's own program. */
  name: z.string().optional(),
  text: z.string(),
  hasFailed: z.boolean(),
})
export type Printed = z.infer<typeof printedSchema>

/** Inside a JSON string, quotes are escaped. So this only matches the field itself. */
const FIELD = /,"printed":"([A-Za-z0-9+/=]*)"/

/** Returns what the stage's own program has printed, if anything. */
export function printedByStage({ output, status, code }: StageResult): Printed[] {
  return output === '' ? [] : [{ text: output, hasFailed: status !== 'ok' && code !== 'CANCELLED' }]
}

/** Returns what those of these commands have printed that failed. */
export function printedByCommands(actions: readonly Action[] = []): Printed[] {
  return actions.flatMap(({ name, output }) => (output === undefined ? [] : { name, text: output, hasFailed: true }))
}

/** Encodes the field `printed` of a report. Undefined if nothing was printed. */
export function encodePrinted(all: readonly Printed[]): string | undefined {
  return all.length === 0 ? undefined : deflateSync(JSON.stringify(all)).toString('base64')
}

/** Reads what was printed from the text of a report. No figure depends on it, so a damaged field counts as empty. */
export function printedIn(payload: string): Printed[] {
  const [, field] = FIELD.exec(payload) ?? []
  return field === undefined ? [] : orElse(() => z.array(printedSchema).parse(uncheckedResult(field)), [])
}

/** Returns the text of a report as files may have it. */
export function withoutPrinted(payload: string): string {
  return payload.replace(FIELD, '')
}
