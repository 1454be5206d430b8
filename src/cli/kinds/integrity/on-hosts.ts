/** The reads of `paceline verify --hosts`: what a host is asked, and what it answers. Both sides are the same build of the program. */

import { z } from 'zod'
import { unreadLedgers, verifyLedgers } from '../../../io/mod.ts'
import { problemIn } from '../../../shared/system/host-error.ts'
import { auditTopic } from '../../../work/kinds/integrity/audit-topic.ts'
import { auditedSchema, type Ledger } from '../../../work/kinds/integrity/data.ts'
import { ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import { agentOfWriter } from '../../../work/writers.ts'

type ReadOptions = Parameters<typeof verifyLedgers>[1]
type Read = ReturnType<typeof verifyLedgers>

export interface OwnHost {
  readonly target: string
  /** Otherwise it may depend on the order of the list, and the wrong host must not report that all is lost. */
  readonly isSure: boolean
}

/** Other hosts that do the reading. */
export interface AuditHosts {
  /** By agent. */
  readonly own: ReadonlyMap<string, OwnHost>
  /** The host that reads for all other writers. */
  readonly other: string
  /** Passes the request to `answerAudit` on that host. */
  ask(target: string, request: object): Promise<unknown>
}

const ledgersSchema = z.array(ledgerTopic.schema)
const requestSchema = z.object({
  ledgers: z.tuple([ledgerTopic.schema], ledgerTopic.schema),
  options: z.looseObject({ all: ledgersSchema, journal: ledgersSchema, audits: z.array(auditTopic.schema) }),
})
const answerSchema = z.object({ audited: z.array(auditedSchema), folder: z.string(), isCached: z.boolean() })

/**
 * Asks another host to read back and check the objects in these ledgers, and returns its findings. That is the host of the first writer, or
 * else `hosts.other`. If the request fails, the objects count as unchecked.
 */
export async function readOnHost(
  hosts: AuditHosts,
  ledgers: readonly [Ledger, ...Ledger[]],
  options: ReadOptions,
): Read {
  const { target, isSure } = hosts.own.get(agentOfWriter(ledgers[0].writer)) ?? { target: hosts.other, isSure: false }
  const found = await hosts
    .ask(target, { ledgers, options: { ...options, isTheirHost: isSure, signal: undefined } })
    .then((answer) => answerSchema.parse(answer))
    .catch((error: unknown) => unreadLedgers(ledgers, options, `${target}: ${problemIn(error)}`))
  return { ...found, folder: `${found.folder} on ${target}` }
}

/**
 * Handles a request of `readOnHost` on the host that it was sent to: checks the objects in its ledgers, and returns the findings. Null if
 * `request` isn't valid.
 */
export function answerAudit(request: unknown, signal: AbortSignal): Read | null {
  const { data } = requestSchema.safeParse(request)
  return data === undefined
    ? null
    : verifyLedgers(data.ledgers, { ...(data.options as unknown as ReadOptions), signal })
}
