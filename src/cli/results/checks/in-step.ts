/** The check `in_step`: the agents' loads overlapped, so their rates may be added. Pure. */

import { type Claim, diagnose, type StageDiagnostic, type StageSummary } from '../../model/mod.ts'
import { formatMilliseconds } from '../../shared/format.ts'
import { type Checked, claimsAbout } from './iteration.ts'

const name = 'in_step'

export function inStep(iteration: Checked): Claim[] {
  const { startSpreadMs } = iteration.result
  if (!iteration.isMeasured || startSpreadMs === null) return []
  const text = `The agents started within ${formatMilliseconds(startSpreadMs)}`
  return [{ name, result: 'held', text }, ...claimsAbout(name, iteration)]
}

/** Shorter stages have no rates worth a warning. */
const SKEW_STAGE_SECONDS_MIN = 1
const SKEW_MS_MIN = 250
const SKEW_SHARE_MIN = 0.1

/** Agents that didn't work at the same time didn't load the storage together, so their total rate is too high. */
export function startsApart({
  startSpreadMs,
  seconds,
}: Pick<StageSummary, 'startSpreadMs' | 'seconds'>): StageDiagnostic[] {
  if (startSpreadMs === null || seconds < SKEW_STAGE_SECONDS_MIN) return []
  if (startSpreadMs < SKEW_MS_MIN || startSpreadMs / 1000 / seconds < SKEW_SHARE_MIN) return []
  const tenths = (value: number): number => Number(value.toFixed(1))
  return [diagnose('STARTS_APART', { apart: tenths(startSpreadMs / 1000), seconds: tenths(seconds) })]
}
