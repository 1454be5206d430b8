/** Makes a claim from a seed, lets the product judge it, and compares the run and its record with the truth. */

import { parsePlan } from '../../../src/plan/mod.ts'
import { recordOf } from '../../../src/report/mod.ts'
import { ResultsSoFar } from '../../../src/results/mod.ts'
import { madeUpRun, type Work } from '../../results/samples.ts'
import { Prng } from '../../sim/prng.ts'
import type { Claim } from './claim.ts'
import { ofLongLatencies, ofMissedRate, ofRounds } from './evidence.ts'
import { ofOverload, ofPeaks, ofRates, ofTurns } from './steps.ts'

const MAKERS = [ofTurns, ofRates, ofOverload, ofPeaks, ofMissedRate, ofRounds, ofLongLatencies]

/** Null if all is right. */
export function mistakeInClaim(seed: number): string | null {
  const random = new Prng(seed)
  const claim = random.pick(MAKERS)(random)
  const mistake = mistakeIn(claim)

  return mistake && `${mistake}. ${JSON.stringify([claim.stage, claim.errorHandling, claim.facts])}`
}

function mistakeIn(claim: Claim): string | null {
  const summary = summaryOf(claim)

  for (const [name, deserved] of Object.entries(claim.checks)) {
    const check = summary.checks.find((one) => one.name === name)
    if (check?.result !== deserved) return `${name} is ${check?.result} (${check?.text}), but must be ${deserved}`
  }
  if (summary.verdict !== claim.verdict) return `the run is ${summary.verdict}, but must be ${claim.verdict}`

  const { isAccepted } = recordOf([{ name: 'claim', outline: summary.outline, summary, folder: null, reason: '' }])
  const deservesIt = claim.isAccepted ?? claim.verdict === 'passed'
  return isAccepted === deservesIt ? null : `it is ${isAccepted ? 'accepted' : 'refused'} wrongly`
}

function summaryOf({ stage, errorHandling, works, agents = ['a'] }: Claim) {
  const workload = [{ op: 'get', path: 'old/*' }]
  const yaml = JSON.stringify({ target: 'file:///mnt/x/', workload, error_handling: errorHandling, stages: [stage] })
  const plan = parsePlan(yaml)

  const stages = works.map((own, at) => ({
    name: plan.stages[at]?.name ?? '',
    leader: 'a',
    term: 1,
    works: Object.fromEntries(agents.map((agent, index) => [agent, own[index] as Work])),
  }))
  const { start, decisions } = madeUpRun({ agents, yaml, stages })

  const results = new ResultsSoFar('made-up', start, plan.outline)
  for (const decision of decisions) results.add(decision, false, 0)
  return results.summary({ status: 'completed', ending: null, unilateral: false })
}
