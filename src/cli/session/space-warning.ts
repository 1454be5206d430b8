/** Passes on the agents' warning that a plan may fill their storage. The results have it too, but a long run would be over by then. */

import { type Decision, someOf } from '../../barrier/mod.ts'
import { localPeerNames, type Plan, withAgents } from '../../plan/mod.ts'
import { decodeReport, ifReadable } from '../../results/reports/stage-report.ts'
import { isRemote } from '../../shared/uri.ts'
import { printable } from '../../shared/width.ts'
import { describeAgentCause } from '../../work/results/causes.ts'

/** Tells whether the plan begins with a validation that compares what its fixed rates write with the free space of folders. */
export function checksSpaceOfRate(plan: Plan, agents: number | null): boolean {
  const names = localPeerNames(plan, agents)
  const named = withAgents(plan, names)
  const [first] = named.stages
  if (first?.validates !== true || plan.resumesAt !== undefined) return false

  return named.alike(names).some(([name = '']) => {
    const work = first.workFor(name, names)
    const needs = 'space' in work ? (work.space?.others ?? []) : []
    return needs.some(({ isTimed, uris }) => isTimed === true && !uris.every(isRemote))
  })
}

/** Returns one line of warning if this decision ends a validation in which agents have found too little free space. Otherwise null. */
export function spaceWarningOf({ stages }: Plan, decision: Decision): string | null {
  if (decision.kind !== 'release' || stages[decision.sequence - 1]?.validates !== true) return null

  const warned = decision.reports.flatMap(({ name, payload }) => {
    const causes = ifReadable(decodeReport, payload)?.result.diagnostics ?? []
    return causes.filter(({ code }) => code === 'SPACE_MAY_RUN_OUT').map((cause) => ({ name, cause }))
  })
  const [first] = warned
  if (first === undefined) return null

  const names = [...new Set(warned.map(({ name }) => name))]
  const who = decision.reports.length > 1 ? `${someOf(names)}: ` : ''
  return printable(`warning: ${who}${describeAgentCause(first.cause)}`)
}
