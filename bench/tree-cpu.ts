/** Records the CPU time of a process and of all its descendants, from /proc (Linux). */

import { readFileSync } from 'node:fs'
import { costOf } from './cost.ts'
import { sum } from './statistics.ts'

const SAMPLE_MS = 20

interface Sample {
  /** As `Date.now()`. */
  readonly at: number
  readonly cpuMs: number
}

export class TreeCpu {
  readonly #samples: Sample[] = []
  /** By process. One that has ended keeps its last value. */
  readonly #cpuMs = new Map<number, number>()
  readonly #timer: NodeJS.Timeout

  constructor(pid: number) {
    this.#timer = setInterval(() => {
      this.#read(pid)
      this.#samples.push({ at: Date.now(), cpuMs: sum([...this.#cpuMs.values()]) })
    }, SAMPLE_MS)
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  /** The CPUs that were busy on average, from the first sample after `from` to the last one before `to`. */
  cpusBetween(from: number, to: number): number {
    const within = this.#samples.filter(({ at }) => at >= from && at <= to)
    const [first, last] = [within[0], within.at(-1)]
    if (first === undefined || last === undefined || first === last)
      throw new Error('The load was too short to measure')
    return (last.cpuMs - first.cpuMs) / (last.at - first.at)
  }

  #read(pid: number): void {
    try {
      this.#cpuMs.set(pid, costOf({ pid }).cpuMs)
      const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? []
      for (const child of children) this.#read(Number(child))
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code !== 'ENOENT' && code !== 'ESRCH') throw error
    }
  }
}
