/** All mutations. */

import { liesOfAgreement } from './lies-of-agreement.ts'
import { liesOfGroups } from './lies-of-groups.ts'
import { liesOfLiveness } from './lies-of-liveness.ts'
import { liesOfPlans } from './lies-of-plans.ts'
import { liesOfSpreading } from './lies-of-spreading.ts'
import type { Mutation } from './mutation.ts'

export const mutations: readonly Mutation[] = [
  ...liesOfAgreement,
  ...liesOfPlans,
  ...liesOfLiveness,
  ...liesOfSpreading,
  ...liesOfGroups,
]
