/** Evidence for the smaller conditions of a valid measurement. The causes of iterations are the evidence against them. Pure. */

import { type Cause, causeOf, isMeasurement } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { Checked } from './iteration.ts'

/**
 * Returns the causes that let a stage's checks of a valid measurement hold: no errors, no pause, the fixed rate was kept, the figures
 * became steady, and the commands succeeded. The first three are left out if a fault that the user asked for disturbed an iteration. It
 * doesn't look for pauses, missed rates or failed commands: their own causes break these checks.
 */
export function conditionsMet(iterations: readonly Checked[]): Cause[] {
  const all = iterations.map(({ result }) => result)
  // The errors, pauses and rate of a disturbed stage are its results, so these checks don't apply.
  const calm = iterations.some(({ isDisturbed }) => isDisturbed) ? [] : all
  const ops = calm.flatMap((one) => one.ops)
  const [count, errors] = [sum(ops, (one) => one.count), sum(ops, (one) => one.errors)]
  const measured = calm.filter(isMeasurement)
  const watched = measured.filter(({ watchesPauses }) => watchesPauses)
  const paced = measured.flatMap(({ agents }) => agents).filter(({ latencyFrom }) => latencyFrom === 'intended_start')
  const rounds = all.flatMap(({ steady }) => (steady?.isSteady ? steady.rounds : []))
  const commands = [...new Set(all.flatMap(({ actions }) => actions.map(({ name }) => JSON.stringify(name))))]
  const seconds = Number(sum(watched, (one) => one.seconds).toFixed(1))
  const isWhole = watched.every(({ longestOutageMs }) => longestOutageMs !== undefined)
  return [
    count > 0 && errors === 0 && causeOf('NONE_FAILED', { count }),
    watched.length > 0 && causeOf(isWhole ? 'NO_PAUSE_SEEN' : 'NO_WHOLE_PAUSE_SEEN', { seconds }),
    paced.length > 0 && count > 0 && causeOf('RATE_KEPT', {}),
    rounds.length > 0 && causeOf('BECAME_STEADY', { rounds: Math.max(...rounds) }),
    commands.length > 0 && causeOf('COMMANDS_SUCCEEDED', { names: commands.join(', ') }),
  ].filter((one) => one !== false)
}
