/** The same case with fio's psync engine, or with its engines for metadata. */

import { execFile } from 'node:child_process'
import os from 'node:os'
import { promisify } from 'node:util'
import { z } from 'zod'
import { type Case, FIXED_RATE, MIB, READ_FILES, WRITE_BYTES, WRITE_OBJECT_BYTES } from './cases.ts'
import type { Figures, Timing } from './figures.ts'
import { touchPages } from './pages.ts'

const direction = z.object({ total_ios: z.number(), io_bytes: z.number(), runtime: z.number() })
const report = z.object({
  jobs: z.tuple([
    z.object({ error: z.number(), usr_cpu: z.number(), sys_cpu: z.number(), read: direction, write: direction }),
  ]),
})

/**
 * How fio is used: blocking calls, the same with a buffer that begins 64 bytes into its page, io_uring in a thread per core, or io_uring in
 * a single thread. On some CPUs, the place of fio's buffer changes the speed of the kernel's copies several times over.
 * With `-refill`, it makes new contents for each write, as Paceline does.
 */
export type FioVariant = 'fio' | 'fio-align' | 'fio-refill' | 'fio-uring' | 'fio-ring1' | 'fio-ring1-refill'

/** `folder` contains the files to read, or is empty for cases that create files. */
export async function runFio(variant: FioVariant, one: Case, folder: string, timing: Timing): Promise<Figures> {
  const rings = variant === 'fio-uring' ? os.availableParallelism() : Number(variant.startsWith('fio-ring1'))
  const jobs = Math.min(one.threads, rings || one.threads)
  const engine =
    rings > 0
      ? ['--ioengine=io_uring', '--fixedbufs', `--iodepth=${Math.ceil(one.threads / jobs)}`]
      : ['--ioengine=psync', `--iomem_align=${variant === 'fio-align' ? 64 : 0}`]
  const args = [
    '--name=bench',
    '--thread',
    '--group_reporting',
    '--output-format=json',
    '--invalidate=0',
    '--fallocate=none',
    `--numjobs=${jobs}`,
    `--direct=${one.direct ? 1 : 0}`,
    ...engine,
    ...(variant.endsWith('-refill') ? ['--refill_buffers'] : []),
    // Of options that are given twice, fio takes the last.
    ...argumentsOf(one, jobs, folder, timing),
  ]
  if (one.kind === 'write' && !one.direct) touchPages(folder, WRITE_BYTES)
  const { stdout } = await promisify(execFile)('fio', args, { maxBuffer: 16 * MIB })
  // fio may print notices before the JSON document.
  const [job] = report.parse(JSON.parse(stdout.slice(stdout.indexOf('{')))).jobs
  if (job.error !== 0) throw new Error(`fio failed with ${job.error}: fio ${args.join(' ')}`)
  const ios = job.read.total_ios + job.write.total_ios
  const reported = Math.max(job.read.runtime, job.write.runtime) / 1000
  const cpuSeconds = ((job.usr_cpu + job.sys_cpu) / 100) * reported * jobs
  // fio reports the time of the slowest job. Short jobs may end before others begin, but together they took at least
  // their CPU time divided by the number of cores.
  const seconds = Math.max(reported, cpuSeconds / os.availableParallelism())
  return { ops: ios, bytes: job.read.io_bytes + job.write.io_bytes, seconds, cpuUsPerOp: (cpuSeconds * 1e6) / ios }
}

function argumentsOf(one: Case, jobs: number, folder: string, timing: Timing): string[] {
  if (one.kind === 'read') {
    const names = Array.from(
      { length: READ_FILES.count },
      (_, i) => `${folder}prepared-${String(i).padStart(8, '0')}.dat`,
    )
    return [
      `--filename=${names.join(':')}`,
      `--bs=${one.blockBytes}`,
      ...(one.random
        ? ['--rw=randrw', `--rwmixwrite=${one.writePercent ?? 0}`, '--norandommap', '--file_service_type=random:1']
        : ['--rw=read', '--file_service_type=sequential']),
      ...(one.hasRate ? [`--rate_iops=${FIXED_RATE / jobs}`] : []),
      ...forSomeTime(timing),
    ]
  }
  if (one.kind === 'write') {
    return [
      `--directory=${folder}`,
      '--rw=write',
      '--bs=1m',
      `--nrfiles=${WRITE_BYTES / WRITE_OBJECT_BYTES / jobs}`,
      `--filesize=${WRITE_OBJECT_BYTES}`,
      ...oneFileAfterAnother,
      '--create_on_open=1',
    ]
  }
  if (one.kind === 'null') {
    return [
      '--ioengine=null',
      '--size=1g',
      '--bs=4k',
      '--rw=randrw',
      '--rwmixwrite=30',
      '--norandommap',
      ...forSomeTime(timing),
    ]
  }
  if (one.kind !== 'small') throw new Error(`fio has no case ${one.name}`)
  const { count, bytes } = one.files
  const files = [`--directory=${folder}`, `--nrfiles=${count / jobs}`, ...oneFileAfterAnother]
  const size = [`--filesize=${bytes}`, `--bs=${bytes}`]
  switch (one.step) {
    case 'create-empty':
      return ['--ioengine=filecreate', ...files, ...size, '--create_on_open=1', '--rw=write']
    case 'create':
      return [...files, ...size, '--create_on_open=1', '--rw=write']
    case 'stat':
      return ['--ioengine=filestat', ...files, ...size, '--rw=read', ...forSomeTime(timing)]
    case 'read':
      return [...files, ...size, '--rw=read', ...forSomeTime(timing)]
    case 'delete':
      // Before a write, fio creates empty files, which take less time to delete.
      return ['--ioengine=filedelete', ...files, ...size, '--rw=read']
  }
}

/** The fastest order for many files. With the others, fio has to search for the next file. */
const oneFileAfterAnother = ['--file_service_type=sequential', '--openfiles=1', '--fadvise_hint=0']

/** fio reads a number without a unit as whole seconds. */
function forSomeTime({ seconds, warmupSeconds }: Timing): string[] {
  return ['--time_based', `--runtime=${1000 * seconds}ms`, `--ramp_time=${1000 * warmupSeconds}ms`]
}
