/**
 * Measures how long threads have stood still at their calls, beyond the usual delay of strace. At each call, a thread waits for strace, and
 * both wait for a CPU. On a busy machine, those waits would look like pauses and slow calls.
 */

import { readFileSync } from 'node:fs'
import { orElse } from '../../../shared/io-errors.ts'
import type { TracedCall } from './trace-lines.ts'

/** If a thread waits longer for a CPU at each call, it would wait without strace too. */
const WAIT_OF_CALL_MAX_US = 10_000

/** What the kernel counts for a thread: its time on a CPU, and its time in the queue for one. */
interface CpuTimes {
  readonly ranUs: number
  readonly waitedUs: number
}

const NO_TIMES: CpuTimes = { ranUs: 0, waitedUs: 0 }

export class Stalls {
  readonly #stracePid: number
  readonly #lastTimes = new Map<number, CpuTimes>()

  constructor(stracePid: number) {
    this.#stracePid = stracePid
  }

  /**
   * Takes the calls that have just ended, and gives the first call of each thread that thread's stalls. `blockedUs`: how long strace may
   * have waited for its output to be read.
   */
  addTo(calls: readonly TracedCall[], blockedUs: number): TracedCall[] {
    const strace = this.#timesSinceLastLook(this.#stracePid)
    const ahead = callsAhead(calls)
    const stalls = new Map<TracedCall | undefined, number>()

    for (const [pid, own] of Map.groupBy(calls, ({ pid }) => pid)) {
      const forCpuUs = Math.min(this.#timesSinceLastLook(pid).waitedUs, own.length * WAIT_OF_CALL_MAX_US)
      const forOthersUs = ((ahead.get(pid) ?? 0) * strace.ranUs) / calls.length
      stalls.set(own[0], forCpuUs + forOthersUs + strace.waitedUs + blockedUs)
      if (own.at(-1)?.name === 'exit') this.#lastTimes.delete(pid)
    }
    return calls.map((call) => (stalls.has(call) ? { ...call, stalledUs: stalls.get(call) ?? 0 } : call))
  }

  /** A thread that has ended has no counters any more. */
  #timesSinceLastLook(pid: number): CpuTimes {
    const text = orElse(() => readFileSync(`/proc/${pid}/schedstat`, 'latin1'), null)
    if (text === null) return NO_TIMES

    const [ranUs = 0, waitedUs = 0] = text.split(' ').map((ns) => Number(ns) / 1000)
    const last = this.#lastTimes.get(pid) ?? NO_TIMES
    this.#lastTimes.set(pid, { ranUs, waitedUs })
    return { ranUs: ranUs - last.ranUs, waitedUs: waitedUs - last.waitedUs }
  }
}

/** strace serves the threads in turns. Counts for each thread the calls of others that were ahead of its own. */
function callsAhead(calls: readonly TracedCall[]): Map<number, number> {
  const ahead = new Map<number, number>()
  const latestFirst: number[] = []
  for (const { pid } of calls) {
    const place = latestFirst.includes(pid) ? latestFirst.indexOf(pid) : latestFirst.length
    ahead.set(pid, (ahead.get(pid) ?? 0) + place)
    latestFirst.splice(place, 1)
    latestFirst.unshift(pid)
  }
  return ahead
}
