/** The check `client_had_room`: no agent was held back by its threads or its CPUs. Pure. */

import { type Claim, withAdvice } from '../../model/mod.ts'
import { type Checked, claimsAbout } from './iteration.ts'

const name = 'client_had_room'

const HELD_BACK = ['LANES_IDLE', 'THREAD_BUSY', 'CPU_SATURATED', 'CPU_SATURATED_BY_CACHE']

export function clientHadRoom(iteration: Checked): Claim[] {
  const limits = iteration.isMeasured ? iteration.problems.filter(({ code }) => HELD_BACK.includes(code)) : []
  return [
    ...claimsAbout(name, iteration),
    ...limits.map(
      (one): Claim => ({ name, result: 'broken', text: withAdvice(one), agents: one.agents, verdict: 'passed' }),
    ),
  ]
}
