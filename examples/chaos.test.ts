// Purpose: chaos tests of your own, for Vitest
// Prerequisites: Paceline as a package, see docs/reference/library.md; vitest; five-stages.yaml beside this file
// Command: npx vitest run chaos.test.ts
// Look for: both tests pass. Change the policy to all_or_nothing, and the first one fails
import { type RunEvent, runPlan } from 'paceline'
import { expect, it } from 'vitest'

const plan = `${import.meta.dirname}/five-stages.yaml`

it('a majority finishes the plan without its leader', { timeout: 120_000 }, async () => {
  const events: RunEvent[] = []
  const { status, kills } = await runPlan(plan, {
    agents: 3,
    set: ['barrier=majority'],
    kill: ['leader@read'],
    onEvent: (event) => events.push(event),
  })
  expect(status).toBe('completed')
  expect(kills).toMatchObject([{ outcome: 'killed' }])

  const releases = events.filter((event) => event.event === 'barrier.released')
  const leaderAfter = (stage: string) => releases.find((release) => release.stage === stage)?.leader
  expect(leaderAfter('cleanup')).not.toBe(leaderAfter('prepare'))
})

it('all_or_nothing waits for a slow agent', { timeout: 120_000 }, async () => {
  const { stages } = await runPlan(plan, { agents: 3, slow: ['agent-2@read=3s'] })
  expect(stages.find(({ name }) => name === 'read')?.waitedFor).toBe('agent-2')
})
