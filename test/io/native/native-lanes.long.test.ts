/** The threads of the C module under sanitizers, without JavaScript: see test/io/native/lanes.c. */

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { tempFolder } from '../helpers.ts'
import { hasCompiler } from './c-compiler.ts'

const root = path.resolve(import.meta.dirname ?? 'test/io/native', '../../..')
const native = path.join(root, 'src/io/native')
const sources = readdirSync(native).filter((name) => name.endsWith('.c') && name !== 'module.c')
const replaced = ['pread', 'pwrite', 'end_block', 'syscall', 'start_thread'].map((name) => `-Wl,--wrap=${name}`)
const flags = ['-std=gnu11', '-g', '-O1', '-Wall', '-Wextra', '-Werror', '-DTESTS', '-I', native, ...replaced]
/** Only ends a program that hangs. Compiling and running take about 10 s of CPU time, but much longer on a busy machine. */
const TIMEOUT_MS = 180_000
/** This version of the sanitizer doesn't know where the system puts memory. */
const TOO_OLD = 'unexpected memory mapping'

describe.skipIf(!hasCompiler).each(['address,undefined', 'thread'])('lanes with -fsanitize=%s', (sanitizer) => {
  it('perform loads and all kinds of requests, stop, halt and hang without an error', {
    timeout: 2 * TIMEOUT_MS,
  }, (context) => {
    const [program, folder] = [path.join(tempFolder(), 'lanes'), path.join(tempFolder(), 'files')]
    const files = [path.join(root, 'test/io/native/lanes.c'), ...sources.map((name) => path.join(native, name))]
    const checks = [`-fsanitize=${sanitizer}`, '-fno-sanitize-recover=all']
    execFileSync('gcc', [...flags, ...checks, '-o', program, ...files])
    mkdirSync(folder)
    const env = { ...process.env, TSAN_OPTIONS: 'atexit_sleep_ms=0' }
    const { signal, status, stdout, stderr } = spawnSync(program, {
      cwd: folder,
      env,
      encoding: 'utf8',
      timeout: TIMEOUT_MS,
    })
    if (stderr.includes(TOO_OLD)) context.skip(TOO_OLD)
    process.stderr.write(stdout)
    expect({ signal, status, stderr }).toEqual({ signal: null, status: 0, stderr: '' })
  })
})
