import v8 from 'node:v8'
import vm from 'node:vm'
import { expect, it, onTestFinished, vi } from 'vitest'
import { collectGarbageWhenIdle } from '../../src/agent/spare-memory.ts'
import type { Mesh } from '../../src/mesh/mod.ts'

it.skipIf(process.versions.deno !== undefined)(
  'cached code stays valid after an idle node has collected garbage',
  () => {
    vi.useFakeTimers()
    const collects = vi.spyOn(vm, 'runInNewContext')
    onTestFinished(() => void vi.useRealTimers())
    const before = v8.cachedDataVersionTag()
    collectGarbageWhenIdle({ status: () => ({ plan: null }) } as Mesh).meshEvent?.({ type: 'listening', addrs: [] })
    vi.runAllTimers()
    expect(collects).toHaveReturnedWith(expect.any(Function))
    expect(v8.cachedDataVersionTag()).toBe(before)
  },
)
