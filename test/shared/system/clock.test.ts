/** The clock of a process takes its date from the wall clock, but only when it is told to. */

import { afterEach, expect, it, vi } from 'vitest'
import { now, readDate, steadyNow } from '../../../src/shared/system/clock.ts'

const HOUR = 3_600_000
const trueNow = Date.now
/** Whole minutes, because the process may be interrupted between two readings. */
const minutesAhead = (time: number): number => Math.abs(Math.round((time - trueNow()) / 60_000))

afterEach(() => {
  vi.restoreAllMocks()
  readDate()
})

it.each([HOUR, -HOUR])(
  'a wall clock that is set by %i ms moves the time at the next plan, and never the steady one',
  (ms) => {
    vi.spyOn(Date, 'now').mockImplementation(() => trueNow() + ms)
    expect(minutesAhead(now())).toBe(0)

    readDate()
    expect([minutesAhead(now() - ms), minutesAhead(steadyNow())]).toEqual([0, 0])
  },
)
