/** Hosts with CPU time to spare, however busy the real one is. */

import type * as real from '../../../src/io/system/cpu.ts'

export * from '../../../src/io/system/cpu.ts'

export const usableCpus: typeof real.usableCpus = () => 1
export const usableMemory: typeof real.usableMemory = () => 2 ** 34
export const measureCpu: typeof real.measureCpu = () => () => ({ host: 0.1, process: 0.1 })
export const measureThread: typeof real.measureThread = () => () => 0.1
export const hostCores: typeof real.hostCores = () => {
  const total = performance.now()
  const times = { user: total / 20, system: total / 20, iowait: 0, busy: total / 10, total }
  return { cores: new Map([[0, times]]), areExact: true }
}
export const measureRoom: typeof real.measureRoom = () => () => ({
  cpus: 1,
  hostCpus: 1,
  busy: 0.1,
  quota: null,
  throttled: 0,
})
