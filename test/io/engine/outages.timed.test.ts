/** Storage that goes away, comes back or hangs while lanes work on it, and kernels whose io_uring can't be used. */

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { StageProgress, StageResult } from '../../../src/work/types.ts'
import {
  context,
  countOf,
  execute,
  isRoot,
  objectSet,
  onCleanup,
  onFiles,
  op,
  operations,
  prepare,
  runStage,
  tempFolder,
} from '../helpers.ts'
import { hasCompiler } from '../native/c-compiler.ts'

it('lanes find a folder that was replaced during the stage', async () => {
  const { base, folder, engine } = onFiles()
  const prepared = [objectSet(base, { count: 3 })]
  await runStage(engine, prepare(prepared))
  const stop = new AbortController()
  let opsBefore: number | null = null
  const onProgress = ({ ops, errors }: StageProgress): void => {
    if (!existsSync(`${folder}/old`) && ops > 0) {
      cpSync(`${folder}/data`, `${folder}/new`, { recursive: true })
      renameSync(`${folder}/data`, `${folder}/old`)
      renameSync(`${folder}/new`, `${folder}/data`)
      for (const number of [0, 1, 2]) rmSync(`${folder}/old/prepared-0000000${number}.dat`)
    } else if (opsBefore === null && errors > 0) opsBefore = ops
    else if (opsBefore !== null && ops > opsBefore + 100) stop.abort()
  }
  const work = execute([op('get', `${base}*`)], { prepared, durationMs: 20_000 })
  const result = await runStage(engine, work, context(), { onProgress, signal: stop.signal })
  expect([result.code, countOf(result, 'get').errors < 100]).toEqual(['CANCELLED', true])
})

it.skipIf(!isRoot || !existsSync('/dev/fuse'))(
  'op_timeout ends a stage without a duration if the mount hangs (needs root)',
  async () => {
    const folder = tempFolder()
    const server = spawn(
      process.execPath,
      [path.join(import.meta.dirname ?? 'test/io/engine', 'slow-mount.ts'), folder],
      {
        stdio: ['pipe', 'pipe', 'inherit'],
      },
    )
    const ended = once(server, 'exit')
    await once(server.stdout, 'data')
    const { engine } = onFiles('file', folder)
    onCleanup(async () => {
      server.kill('SIGCONT')
      server.stdin.end()
      await ended
    })
    const work = operations([op('put', `file://${folder}/`)], 1e9, { opTimeoutMs: 200 })
    const onProgress = ({ ops, errors }: StageProgress): void => void (ops + errors > 0 && server.kill('SIGSTOP'))
    const { code, reason } = await runStage(engine, work, context(), { onProgress })
    expect({ code, reason }).toEqual({
      code: 'LANE_LOST',
      reason: expect.stringContaining(`does not answer (file://${folder}/)`),
    })
  },
)

/** Answers io_uring_setup as Linux 5.4 does, or as a kernel that can lock no more memory. */
const OLD_KERNEL = `
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <linux/io_uring.h>
#include <stdlib.h>
#include <sys/syscall.h>
long syscall(long number, long a, long b, long c, long d, long e, long f) {
  long (*real)(long, ...) = dlsym(RTLD_NEXT, "syscall");
  if (number == SYS_io_uring_setup && getenv("NO_MEMORY") && (unsigned)a > 1) return errno = ENOMEM, -1;
  long result = real(number, a, b, c, d, e, f);
  if (number == SYS_io_uring_setup) ((struct io_uring_params *)b)->features &= getenv("NO_MEMORY") ? ~0u : IORING_FEAT_SINGLE_MMAP;
  return result;
}`

it.skipIf(!hasCompiler).each([{}, { NO_MEMORY: '1' }])(
  'without a usable ring, each lane has its own thread: %o',
  (more) => {
    const folder = tempFolder()
    writeFileSync(`${folder}/old.c`, OLD_KERNEL)
    execFileSync('gcc', ['-shared', '-fPIC', '-o', `${folder}/old.so`, `${folder}/old.c`, '-ldl'])
    const prepared = [objectSet(`direct://${folder}/data/`, { count: 2 })]
    const reads = operations([op('read', `direct://${folder}/data/*`)], 200, { prepared, concurrency: 256 })
    const input = JSON.stringify({ folder, agents: ['a'], works: [prepare(prepared), reads] })
    const env = { ...process.env, ...more, LD_PRELOAD: `${folder}/old.so` }
    const { stdout } = spawnSync(
      process.execPath,
      [path.join(import.meta.dirname ?? 'test/io/engine', '../run-stages.ts')],
      {
        input,
        env,
        encoding: 'utf8',
      },
    )
    const result: StageResult = JSON.parse(stdout)[1][0]
    expect([countOf(result, 'read').count, result.measuring.threads, result.measuring.lanes]).toEqual([200, 'own', 256])
  },
)
