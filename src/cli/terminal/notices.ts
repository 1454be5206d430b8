/** Prints what a user should know before a plan starts. */

import { impliedClouds } from '../../io/mod.ts'
import { describePlan, type Plan } from '../plan/mod.ts'
import { printable } from '../shared/width.ts'
import { say } from './say.ts'

/** Also says what the plan writes and deletes, or `announcement` instead. `agents`: from the command line. `hostBytes`: memory of the agents' host, if it is known. */
export function tellNotices(
  { plan, announcement }: { readonly plan: Plan; readonly announcement?: string | undefined },
  agents: number | null,
  hostBytes: number | null = null,
): void {
  const { notices, effects } = describePlan(plan, agents, hostBytes)
  for (const notice of notices) say(`note: ${notice}`)
  for (const effect of announcement === undefined ? effects : [announcement]) say(printable(effect))
}

/** `endpoint`: from the command line. For peers on this host, which have the same environment. */
export async function tellAws(plan: Plan, endpoint: string | null): Promise<void> {
  for (const note of await impliedClouds(describePlan(plan).targets, endpoint, plan.store)) {
    say(`note: ${note}. For another server, use --endpoint`)
  }
}
