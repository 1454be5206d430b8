/** What an agent reported about a stage. All other results can be made from these files again. */

import { z } from 'zod'

export interface AgentReport {
  readonly agent: string
  readonly sequence: number
  /** It came after the barrier was released. */
  readonly late: boolean
  /** No decision contained it. */
  readonly undelivered: boolean
  /** Text of `encodeReport`. */
  readonly payload: string
}

export const agentReportSchema = z
  .object({
    agent: z.string().max(256),
    sequence: z.number().int().min(1),
    late: z.boolean(),
    undelivered: z.literal(true).optional(),
    report: z.unknown(),
  })
  .transform(
    ({ report, undelivered = false, ...rest }): AgentReport => ({
      ...rest,
      undelivered,
      payload: JSON.stringify(report),
    }),
  )

export function agentReportText({ payload, undelivered, ...rest }: AgentReport): string {
  const head = JSON.stringify({ ...rest, ...(undelivered ? { undelivered } : {}) })
  // The payload is a large JSON document that was read before, so it is copied unchanged.
  return `${head.slice(0, -1)},"report":${payload}}\n`
}
