/** The line that the suites of SSH, Slurm and Kubernetes all run: jobs on a shared folder, on one agent and then on two. */

import { expect } from 'vitest'

/** The rate is low, so that a busy machine reaches it. */
export const SCALING_WORDS =
  'write randread --jobs 2 --depth 4 --size 1m --duration 2s --io-rate 20 --verify --agents 1,2'

/** Checks the table that the line has printed. Each agent adds its rate, and the second one reads its blocks right too. */
export function expectScaling(output: string): void {
  const rows = [...output.matchAll(/^(\w+) (\d) agents? +\d \wiB x 4 x 2 jobs +([\d.]+) /gm)].map(
    ([, phase, agents, rate]) => ({ phase, agents: Number(agents), timesTheRate: Math.round(Number(rate) / 20) }),
  )
  expect(rows, output).toEqual([
    { phase: 'write', agents: 1, timesTheRate: 1 },
    { phase: 'write', agents: 2, timesTheRate: 2 },
    { phase: 'randread', agents: 1, timesTheRate: 1 },
    { phase: 'randread', agents: 2, timesTheRate: 2 },
  ])
  expect(output).toMatch(/^randread 2 agents .*\n {2}Verified \d+ reads/m)
}
