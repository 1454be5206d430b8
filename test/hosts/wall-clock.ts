/** Wall clocks that a test can set, each for the processes that get its variables. Needs libfaketime. */

import { globSync, renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'

const [LIBRARY] = globSync('/usr/lib/*/faketime/libfaketimeMT.so.1')

export const hasFaketime = LIBRARY !== undefined

export class WallClock {
  /** How far it is ahead of this machine's clock. */
  aheadMs = 0
  readonly #file: string

  constructor(folder: string, name: string, aheadMs: number) {
    this.#file = path.join(folder, `${name}.clock`)
    this.set(aheadMs)
  }

  /** The monotonic clock and the times of files stay true. */
  get variables(): NodeJS.ProcessEnv {
    return {
      LD_PRELOAD: LIBRARY,
      FAKETIME_TIMESTAMP_FILE: this.#file,
      FAKETIME_NO_CACHE: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      FAKETIME_FORCE_MONOTONIC_FIX: '0',
      FAKETIME_DISABLE_SHM: '1',
      NO_FAKE_STAT: '1',
    }
  }

  /** Takes effect at once. `aheadMs`: whole seconds. */
  set(aheadMs: number): void {
    this.aheadMs = aheadMs
    writeFileSync(`${this.#file}.next`, `${aheadMs < 0 ? '' : '+'}${aheadMs / 1000}\n`)
    renameSync(`${this.#file}.next`, this.#file)
  }
}
