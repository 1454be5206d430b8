/** The schemas with which other parts check what they read from outside: the mesh, the commands, the result files. */

import type { z } from 'zod'
import { decision, unreported } from './decisions.ts'
import { ending, exclusionReason, pathFault, stopRequest } from './endings.ts'
import { digest, message, outcome } from './messages.ts'
import { members, plan, policy } from './plans.ts'
import { leaderless, planStatus, status } from './status.ts'
import type { Data } from './values.ts'

/** Changes only the type: the values of the core have read-only lists, and must fit into a larger schema's type. */
function readOnly<Schema extends z.ZodType>(schema: Schema): z.ZodType<Data<Schema>> {
  return schema as z.ZodType<Data<Schema>>
}

export const schemas = {
  plan,
  planStatus,
  policy,
  exclusionReason,
  pathFault,
  ending,
  stopRequest,
  members: readOnly(members),
  decision: readOnly(decision),
  unreported: readOnly(unreported),
  digest: readOnly(digest),
  outcome: readOnly(outcome),
  leaderless: readOnly(leaderless),
  status: readOnly(status),
  message: readOnly(message),
}
