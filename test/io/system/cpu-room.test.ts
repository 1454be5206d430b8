/** The CPUs and the quota of a process, from made-up files of the kernel. */

import { describe, expect, it } from 'vitest'
import { cpuLimits } from '../../../src/io/engine/meters/warnings.ts'
import { measureRoom, measureThread, usableCpus } from '../../../src/io/system/cpu.ts'
import type { CpuRoom } from '../../../src/work/results/evidence.ts'
import { plainResult } from '../../../src/work/results/result.ts'

type Files = Readonly<Record<string, string>>

/** `ticks`: user, idle and iowait of each CPU. */
function host(allowed: string, ticks: readonly (readonly number[])[]): Files {
  const rows = ticks.map(([user = 0, idle = 0, iowait = 0], cpu) => `cpu${cpu} ${user} 0 0 ${idle} ${iowait} 0 0 0 0 0`)
  return { '/proc/stat': `cpu  0 0 0 0\n${rows.join('\n')}\n`, '/proc/self/status': `Cpus_allowed_list:\t${allowed}\n` }
}

const times = (count: number, ticks: readonly number[] = []) => Array.from({ length: count }, () => ticks)

/** Over 10 s. */
function roomOf(before: Files, after: Files): CpuRoom {
  let [files, at] = [before, 0]
  const room = measureRoom(
    (file) => files[file] ?? '',
    () => at,
  )
  files = after
  at = 10_000
  return room()
}

function codesOf(room: CpuRoom): string[] {
  return cpuLimits({ ...plainResult({ startedAt: 0, endedAt: 10_000 }), room }).map(({ code }) => code)
}

describe('the CPUs that a process may use', () => {
  it('are saturated if its one CPU of 64 is', () => {
    const room = roomOf(host('0', times(64)), host('0', [[1000], ...times(63, [0, 1000])]))
    expect(room).toMatchObject({ cpus: 1, hostCpus: 64, busy: 1 })
    expect(codesOf(room)).toEqual(['CPU_SATURATED'])
  })

  it('are idle while they wait for the storage, whatever other CPUs do', () => {
    const room = roomOf(host('0,2-3', times(4)), host('0,2-3', [[100, 0, 900], [1000], ...times(2, [100, 0, 900])]))
    expect(room).toMatchObject({ cpus: 3, busy: 0.1 })
    expect(codesOf(room)).toEqual([])
  })

  it('are found in a container that numbers them anew', () => {
    expect(roomOf(host('8-9', times(2)), host('8-9', times(2, [1, 1])))).toMatchObject({ cpus: 2, busy: 0.5 })
  })

  it('are unknown without /proc', () => {
    expect(roomOf({}, {})).toMatchObject({ cpus: null, busy: null, quota: null, throttled: null })
  })
})

describe('a quota', () => {
  const v1 = (throttled: number): Files => ({
    '/proc/self/cgroup': '3:cpuset:/\n2:cpu,cpuacct:/docker/abc\n0::/\n',
    '/proc/self/mountinfo':
      '1 0 0:1 /docker/abc /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n2 0 0:2 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n',
    '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us': '50000\n',
    '/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us': '100000\n',
    '/sys/fs/cgroup/cpu,cpuacct/cpu.stat': `nr_periods 900\nnr_throttled ${throttled}\nthrottled_time 1\n`,
  })
  const v2 = (own: string): Files => ({
    '/proc/self/cgroup': `0::${own}\n`,
    '/proc/self/mountinfo': '1 0 0:1 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n',
  })
  const ofParent = (throttled: number): Files => ({
    ...v2('/pod/box'),
    '/sys/fs/cgroup/pod/cpu.max': '25000 50000\n',
    '/sys/fs/cgroup/pod/cpu.stat': `usage_usec 1\nnr_periods 900\nnr_throttled ${throttled}\n`,
    '/sys/fs/cgroup/pod/box/cpu.max': 'max 100000\n',
    '/sys/fs/cgroup/pod/box/cpu.stat': 'usage_usec 1\nnr_periods 0\nnr_throttled 0\n',
  })
  const hidden = (us: number): Files => ({
    ...v2('/'),
    '/sys/fs/cgroup/cpu.stat': 'nr_throttled 0\n',
    '/sys/fs/cgroup/cpu.stat.local': `throttled_usec ${us}\n`,
  })

  it.each([
    ['of version 1', v1(7), v1(58), 0.5, 0.5],
    ['of a parent in version 2', ofParent(0), ofParent(101), 0.5, 0.5],
    ['of a parent that the container hides', hidden(0), hidden(5_100_000), null, 0.5],
    ['that was only used up before the stage', v1(500), v1(501), 0.5, 0],
  ])('%s', (_, before, after, quota, throttled) => {
    const room = roomOf(before, after)
    expect(room).toMatchObject({ quota, throttled })
    expect(codesOf(room)).toEqual(throttled > 0 ? ['CPU_THROTTLED'] : [])
  })

  it('limits the usable CPUs, as affinity does', () => {
    const usable = (files: Files): number => usableCpus((file) => files[file] ?? '')
    expect(usable(host('0-2', times(8)))).toBe(3)
    expect(usable({ ...host('0-2', times(8)), ...ofParent(0) })).toBe(0.5)
  })
})

it('a thread knows on every runtime that it was busier while it computed than while it slept', async () => {
  const sleep = () => new Promise((resolve) => setTimeout(resolve, 200))
  await sleep()
  const computing = measureThread()
  // By CPU time, so that a thread on a crowded host gets enough of it.
  for (const start = process.cpuUsage(); process.cpuUsage(start).user < 50_000;) Math.random()
  const [busy, sleeping] = [computing(), measureThread()]
  await sleep()
  expect(busy).toBeGreaterThan(sleeping() ?? Number.NaN)
})
