/** The same case with limit.c: the system calls alone. */

import { execFile, execFileSync } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { ringsFor } from '../../src/io/lanes/rings.ts'
import { hasOneQueue } from '../../src/io/stores/mounts.ts'
import { native } from '../../src/io/system/native.ts'
import { type Case, FOLDERS, MIB, READ_FILES, WRITE_BYTES, WRITE_OBJECT_BYTES } from './cases.ts'
import { type Figures, figuresSchema, type Timing } from './figures.ts'
import { touchPages } from './pages.ts'

/** Whether the system permits io_uring. */
export function hasRing(): boolean {
  const library = native()
  const lanes = library?.open(2, 16, 1, 8192, 0, 0, 1).length
  library?.close()
  return lanes === 2
}

/** Puts the program into `folder`. Returns its path, or null without gcc. */
export function buildLimit(folder: string): string | null {
  const program = path.join(folder, 'limit')
  const source = path.join(import.meta.dirname, 'limit.c')
  try {
    execFileSync('gcc', ['-O2', '-pthread', '-o', program, source])
    return program
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null
    throw error
  }
}

/** `folder` contains the files to read, or is empty for cases that create files. `blocks`: the step for random blocks. */
export async function runLimit(
  program: string,
  one: Case,
  folder: string,
  timing: Timing,
  blocks: 'range' | 'share' = 'range',
): Promise<Figures> {
  const run = async (step: string, count: number, bytes: number, block: number): Promise<Figures> => {
    const files = [folder, count, bytes, block]
    const writes = one.kind === 'read' ? (one.writePercent ?? 0) : 0
    const args = [step, ...files, one.threads, one.direct ? 1 : 0, timing.warmupSeconds, timing.seconds, writes]
    const { stdout } = await promisify(execFile)(
      program,
      [...args, ringsFor(one.threads, hasOneQueue(folder))].map(String),
    )
    return figuresSchema.parse(JSON.parse(stdout))
  }
  if (one.kind === 'read') {
    // Like the engine, which lets lanes share threads for direct reads and writes of blocks.
    const isShared = one.direct && one.threads > 1 && hasRing()
    return await run(
      one.random ? (isShared ? 'ring' : blocks) : 'get',
      READ_FILES.count,
      READ_FILES.bytes,
      one.blockBytes,
    )
  }
  if (one.kind === 'write') {
    if (!one.direct) touchPages(folder, WRITE_BYTES)
    return await run('put', WRITE_BYTES / WRITE_OBJECT_BYTES, WRITE_OBJECT_BYTES, MIB)
  }
  if (one.kind === 'folders') return await run('mkdir', FOLDERS, 0, 0)
  if (one.kind !== 'small') throw new Error('Without storage there are no system calls')
  const { count, bytes } = one.files
  const made = await run('put', count, one.step === 'create-empty' ? 0 : bytes, bytes)
  if (one.step === 'create' || one.step === 'create-empty') return made
  return await run(one.step === 'read' ? 'get' : one.step, count, bytes, bytes)
}
