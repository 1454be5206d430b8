import { expect, it } from 'vitest'
import { describeRestoring } from '../../../src/cli/session/resume/restoring.ts'
import type { EndedAttempt } from '../../../src/criteria/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { summaryOf } from '../../results/runs.ts'

/** What a resume announces if this many agents, each with its own target, were interrupted in their puts. */
function announcementFor(count: number): string[] {
  const agents = Array.from({ length: count }, (_, at) => `a${at}`)
  const yaml = `target: file:///mnt/test/
distributed: { agents: [${agents.map((id) => `{ id: ${id}, target_override: "file:///mnt/${id}/" }`)}] }
stages: [{ type: execute, workload: [{ op: put, path: new/, size: 1KiB }] }]
`
  const run = summaryOf(yaml, [{ seconds: 1 }], { agents, status: 'aborted', last: { aborted: 'cancelled' } })
  return describeRestoring(parsePlan(yaml), run, { mayHaveGoneOn: false } as EndedAttempt)
}

it('counts the puts of all agents, and says if it has checked the prepared objects of only some', () => {
  expect(announcementFor(16)).toEqual([expect.stringContaining('and 13 more')])
  expect(announcementFor(20)).toEqual([
    expect.stringContaining('and 17 more'),
    expect.stringContaining('only 16 of the 20 groups of agents'),
  ])
})
