/** The lanes of the C module at a fixed rate, on a virtual clock: see virtual-lanes.c. */

import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { ARRIVALS } from '../../../src/io/lanes/load/load-layout.ts'
import { newSchedule } from '../../../src/io/system/schedule.ts'
import { tempFolder } from '../helpers.ts'
import { CASES, DURATION_MS, expectSame, oneQueue, timesOf } from '../lanes/one-queue.ts'
import { hasCompiler } from './c-compiler.ts'

const here = import.meta.dirname ?? 'test/io/native'
const native = path.resolve(here, '../../../src/io/native')

function compile(): string {
  const program = path.join(tempFolder(), 'virtual-lanes')
  const sources = readdirSync(native).filter((name) => name.endsWith('.c') && name !== 'module.c')
  const replaced = ['now_ns', 'sleep_ns', 'perform'].map((name) => `-Wl,--wrap=${name}`)
  const flags = ['-std=gnu11', '-Wall', '-Wextra', '-Werror', '-DTESTS', '-I', '.', ...replaced]
  const checks = ['-fsanitize=address,undefined', '-fno-sanitize-recover=all']
  execFileSync('gcc', [...flags, ...checks, '-o', program, path.resolve(here, 'virtual-lanes.c'), ...sources], {
    cwd: native,
  })
  return program
}

it.skipIf(!hasCompiler)('lanes in C are one queue, with the same times as in TypeScript', { timeout: 180_000 }, () => {
  const program = compile()
  for (const one of CASES) {
    const { name, lanes, opsPerSecond: perSecond, arrivals, takesMs } = one
    const shared = newSchedule({ perSecond, arrivals, seed: 0xfedcba98, phase: 0.25, durationMs: DURATION_MS })
    const times = timesOf(shared)
    const head = [lanes, DURATION_MS, perSecond, shared.firstMs, ARRIVALS.indexOf(arrivals), shared.seed]
    const input = [...head, ...times.map((_, number) => takesMs(number))].join(' ')

    const lines = execFileSync(program, { input, encoding: 'utf8' }).trim().split('\n')
    const pairs = lines.map((line) => line.split(' ').map(Number))
    const [queued = -1, queuedMs = -1] = pairs.pop() ?? []
    const sent = pairs.map(([dueMs = -1, begunMs = -1]) => ({ dueMs, begunMs }))
    expect(() => expectSame(sent, oneQueue(times, one), queued, queuedMs), `${name}, ${arrivals}`).not.toThrow()
  }
})
