/** Two plans are submitted to peers that are still looking for a leader: one runs, and the other submitter is told so. */

import { expect, it } from 'vitest'
import type { SubmitOutcome } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { Cluster } from './cluster.ts'
import { Prng } from './prng.ts'

const HOSTS = ['a', 'b', 'c']
const SUBMITTERS = ['a', 'b']
/** On a busy machine, processes start and connect this far apart, ms. */
const APART_MS = 1500

/** The longest times that a message, a timer and the preparation for a plan take, ms. */
interface Pace {
  readonly messageMs: number
  readonly timerMs: number
  readonly armMs: number
}

function compete(
  seed: number,
  { messageMs, timerMs, armMs }: Pace,
): { begun: readonly string[]; answers: ReadonlyMap<string, SubmitOutcome['status']> } {
  const prng = new Prng(seed)
  const begun = new Set<string>()
  const answers = new Map<string, SubmitOutcome['status']>()
  const cluster = new Cluster({
    prng: prng.fork(),
    hosts: HOSTS,
    stage: () => ({ durationMs: 60_000, status: 'ok' }),
    trace: null,
    clockOffsetMs: 1000,
    clockDrift: 0,
    copyMessages: false,
    meetMs: APART_MS,
    lateMs: () => prng.between(0, timerMs),
    armMs: () => prng.between(0, armMs),
  })
  cluster.network.weather = { ...cluster.network.weather, delayMinMs: 1, delayMaxMs: messageMs }
  cluster.watchers.push({
    booted: () => undefined,
    fed: () => undefined,
    carried: (_, output) => {
      if (output.type === 'plan_started') begun.add(output.decision.spec.submission)
      if (output.type === 'submit_outcome') answers.set(output.submission, output.outcome.status)
    },
  })
  for (const host of HOSTS) {
    cluster.at(prng.between(0, APART_MS), () => {
      const proc = cluster.boot(host)
      const plan = planOf({ submission: host, stages: 1, barrier: barrierSpec('all_or_nothing'), agents: HOSTS.length })
      if (SUBMITTERS.includes(host)) cluster.after(prng.between(0, 3000), () => cluster.submit(proc, plan))
    })
  }
  cluster.run(40_000)
  return { begun: [...begun], answers }
}

it.each([
  { how: 'on a busy machine', messageMs: 300, timerMs: 1, armMs: 0 },
  { how: 'while it starves them', messageMs: 600, timerMs: 1000, armMs: 3000 },
])('of two plans one runs $how, and the submitter of the other one is told so', (pace) => {
  for (let seed = 1; seed <= 500; seed += 1) {
    const { begun, answers } = compete(seed, pace)
    expect(begun, `seed ${seed}`).toHaveLength(1)
    for (const submitter of SUBMITTERS) {
      const answer = begun.includes(submitter) ? 'accepted' : 'busy'
      expect(answers.get(submitter), `seed ${seed}, the plan of ${submitter}`).toBe(answer)
    }
  }
})
