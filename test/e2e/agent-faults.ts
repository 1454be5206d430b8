/** Each policy with each fault of a leader and of a follower, and what the last screen must then say. Three agents are in each run. */

import { expect } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { FAULT_KINDS, type FaultKind } from '../../src/shared/deeds.ts'

export interface FaultCase {
  readonly policy: 'all_or_nothing' | 'majority' | 'best_effort'
  readonly kind: FaultKind
  readonly who: 'leader' | 'follower'
}

export const FAULT_CASES: readonly FaultCase[] = (['all_or_nothing', 'majority', 'best_effort'] as const).flatMap(
  (policy) => FAULT_KINDS.flatMap((kind) => (['leader', 'follower'] as const).map((who) => ({ policy, kind, who }))),
)

export const planWith = (policy: string): string => `
target: null://x/
concurrency: 1
io_rate: 20
workload: [{ op: put, size: 1 }]
barrier: { type: ${policy} }
stages:
  - { name: first, type: execute, duration: 500ms }
  - { name: second, type: execute, duration: 500ms }
  - { name: third, type: execute, duration: 500ms }
`

/** A freeze or a cut outlasts the 5 s after which a silent agent is lost, except under `all_or_nothing`. */
const TIMES = { kill: '', slow: '=2s', freeze: '=9s', cut: '=9s' }

/** No flag names a follower. But `random` spares the leader if that has another fault, which is too short to matter. */
export function flagsOf({ kind, who }: FaultCase): string[] {
  const fault = [`--${kind}`, `${who === 'leader' ? 'leader' : 'random'}@second${TIMES[kind]}`]
  return who === 'leader' ? fault : [...fault, '--slow', 'leader@second=1ms']
}

const DID = { kill: 'Killed', slow: 'Delayed', freeze: 'Froze', cut: 'Cut off' }

/** Checks a command's output and its summary against what the policy promises. */
export function expectTrueEnd(
  { policy, kind, who }: FaultCase,
  code: number | null,
  text: string,
  summary: RunSummary,
): void {
  const said = text.replace(/\s+/g, ' ')
  const [first, second] = summary.stages
  const delayed = second?.delayed?.find((one) => one.kind === kind && one.ms > 1)?.agent
  const victim = (kind === 'kill' ? second?.killed?.[0] : delayed) ?? expect.fail(text)
  expect(victim === first?.leader, text).toBe(who === 'leader')
  expect(said).toContain(`${DID[kind]} ${who === 'leader' ? 'the leader ' : ''}${victim} `)
  expect(said).toMatch(/The decision logs (of all 3 agents|in this result folder and the 3 beside it) agree/)

  const isReplaced = who === 'leader' && kind !== 'slow'
  expect(second?.leader !== first?.leader, text).toBe(isReplaced)
  expect(said.includes(`${second?.leader} took over`), text).toBe(isReplaced)

  if (policy === 'all_or_nothing' && kind === 'kill') {
    expect([summary.status, code === 0], text).toEqual(['aborted', false])
    return
  }
  expect([summary.status, code], text).toEqual(['completed', 0])

  const isLost = kind === 'kill' || (kind !== 'slow' && policy !== 'all_or_nothing')
  expect(
    summary.stages.map(({ counted }) => counted.length),
    text,
  ).toEqual([3, 3, isLost ? 2 : 3])
  const release = `barrier 2 \\(second\\) released by ${second?.leader} in term \\d+: `
  const answer = isLost
    ? `2 of 3 ready \\(${policy}\\),.* without ${victim} \\(${kind === 'kill' ? 'killed' : 'lost'}\\)`
    : `all 3 ready \\(${policy}\\), after waiting [\\d.]+ s for ${victim}`
  expect(said).toMatch(new RegExp(release + answer))

  // Under best_effort, an agent that lives may go on alone.
  expect(summary.verdict, text).toBe(isLost && kind !== 'kill' && policy === 'best_effort' ? 'doubtful' : 'passed')
}
