/** Timers wake the lanes, because a second thread would sleep in real time. */

import * as real from '../../../src/io/lanes/alarm.ts'

export class Alarm extends real.Alarm {
  override async prepare(): Promise<void> {}
}
