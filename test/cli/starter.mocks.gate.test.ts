import { readFileSync } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { followStarter } from '../../src/cli/starter.ts'

vi.mock('node:fs', async (original) => ({ ...(await original<object>()), readFileSync: vi.fn() }))

it.each([
  { what: 'has ended', code: 'ENOENT', hasProc: true, signals: ['SIGKILL'] },
  { what: "can't be seen without /proc", code: 'ENOENT', hasProc: false, signals: [] },
  { what: "can't be seen with too many open files", code: 'EMFILE', hasProc: true, signals: [] },
])('a program whose launcher $what sends itself $signals', ({ code, hasProc, signals }) => {
  vi.mocked(readFileSync).mockImplementation((file) => {
    if (String(file).endsWith('cmdline')) return 'deno\0task'
    if (hasProc && file === `/proc/${process.pid}/stat`) return '1 (node) R'
    throw Object.assign(new Error(code), { code })
  })
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true)
  vi.stubEnv('PACELINE_STARTER_PID', undefined)
  vi.useFakeTimers()
  onTestFinished(() => void vi.clearAllTimers().useRealTimers().restoreAllMocks())

  followStarter()
  vi.advanceTimersToNextTimer()

  expect(kill.mock.calls.map(([, signal]) => signal)).toEqual(signals)
})
