/** All mutations. */

import type { Mutation } from './mutation.ts'
import { liesOfAborts } from './mutations/lies-of-aborts.ts'
import { liesOfAgreement } from './mutations/lies-of-agreement.ts'
import { liesOfEditions } from './mutations/lies-of-editions.ts'
import { liesOfEnds } from './mutations/lies-of-ends.ts'
import { liesOfGroups } from './mutations/lies-of-groups.ts'
import { liesOfLeases } from './mutations/lies-of-leases.ts'
import { liesOfLiveness } from './mutations/lies-of-liveness.ts'
import { liesOfLongWork } from './mutations/lies-of-long-work.ts'
import { liesOfPaths } from './mutations/lies-of-paths.ts'
import { liesOfPlans } from './mutations/lies-of-plans.ts'
import { liesOfReturns } from './mutations/lies-of-returns.ts'
import { liesOfSilence } from './mutations/lies-of-silence.ts'
import { liesOfSpreading } from './mutations/lies-of-spreading.ts'

export const mutations: readonly Mutation[] = [
  ...liesOfAgreement,
  ...liesOfPlans,
  ...liesOfLiveness,
  ...liesOfSpreading,
  ...liesOfGroups,
  ...liesOfReturns,
  ...liesOfLongWork,
  ...liesOfLeases,
  ...liesOfEditions,
  ...liesOfSilence,
  ...liesOfAborts,
  ...liesOfPaths,
  ...liesOfEnds,
]
