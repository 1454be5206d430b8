/** A control group with a CPU quota, in either version of control groups. */

import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'

export const IS_V1 = existsSync('/sys/fs/cgroup/cpu/cpu.cfs_quota_us')

export interface CpuGroup {
  add(pid: number): void
  /** Sets the CPU time that its processes may use in 100 ms, µs. */
  allow(us: number): void
  /** Its processes must have ended. */
  remove(): void
}

/** Makes a group that may use `us` of CPU time in 100 ms. */
export function cpuGroup(us: number): CpuGroup {
  const own = (IS_V1 ? /:cpu(?:,cpuacct)?:(.*)/ : /^0::(.*)/m).exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1]
  const parent = path.join('/sys/fs/cgroup', IS_V1 ? 'cpu' : '', own ?? '')
  const group = path.join(parent, `paceline-${randomBytes(4).toString('hex')}`)
  const allow = (quota: number): void =>
    writeFileSync(path.join(group, IS_V1 ? 'cpu.cfs_quota_us' : 'cpu.max'), `${quota}`)

  mkdirSync(group)
  allow(us)
  return { add: (pid) => moveInto(group, pid), allow, remove: () => rmdirSync(group) }
}

/** Linux refuses while a thread of the agent has real-time priority, which it has for a moment at the start of a stage. */
function moveInto(group: string, pid: number): void {
  const script = 'for try in $(seq 100); do echo "$1" > "$2" && exit; sleep 0.02; done; exit 1'
  execFileSync('sh', ['-c', script, 'sh', String(pid), path.join(group, 'cgroup.procs')], { stdio: 'pipe' })
}
