/** Timers wake the lanes, because a second thread would sleep in real time. It keeps nothing, because a history may end in a wait. */

import type * as real from '../../../src/io/lanes/alarm.ts'
import { spinUntil } from '../../../src/io/lanes/spinning.ts'
import { now, wait } from '../time.ts'

export class Alarm implements Pick<real.Alarm, 'prepare' | 'until'> {
  async prepare(): Promise<void> {}

  async until(at: number): Promise<void> {
    if (at - now() > 2) await wait(at - now() - 1)
    const leftMs = (): number => at - now()
    await spinUntil(() => now() >= at, leftMs)
  }
}
