/** The notes on jobs and their depth, in real runs on mounts whose answers are known. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { Files } from '../../bench/calibration/storage/folder.ts'
import { CALL, mountFuse } from '../../bench/calibration/storage/fuse.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { onCleanup } from '../cleanups.ts'
import { Cluster, type PeerOptions } from '../e2e/cluster.ts'
import { isRoot, tempFolder } from '../io/helpers.ts'

const BLOCK = 8192
/** Without `check_puts`, the cleanup reads nothing, so the mount's log has only measured reads. */
const ONCE = '--size 160k --block-size 8k --once --set check_puts=false'

interface Read {
  readonly file: string
  readonly block: number
  readonly arrivedAt: number
  answeredAt: number
}

/** Mounts a storage on which each read takes as long as `msOf` says. */
async function mountWith(msOf: (file: string, block: number) => number): Promise<{ folder: string; reads: Read[] }> {
  const folder = tempFolder()
  const files = new Files(new Service({ ms: 0 }), { isRemote: true })
  const reads: Read[] = []
  const unmount = await mountFuse(folder, (call) => {
    const file = files.pathOf(call)
    if (call.code !== CALL.READ || !file.includes('prepared-')) return files.serve(call)

    const block = Number(call.body.readBigUInt64LE(8)) / BLOCK
    const read = { file, block, arrivedAt: performance.now(), answeredAt: Number.POSITIVE_INFINITY }
    reads.push(read)
    setTimeout(
      () => {
        read.answeredAt = performance.now()
        files.serve(call)
      },
      msOf(file, block),
    )
  })
  onCleanup(unmount)
  return { folder, reads }
}

/** Returns the last screen, and the last iteration of the phase `randread` or `read`. */
async function load(line: string, options: PeerOptions = {}) {
  await using cluster = await Cluster.create()
  const program = cluster.command(['load', ...line.split(' '), '--out', 'submitter'], options)
  expect((await program.ended).code, program.stdout + program.stderr).toBe(0)

  const { stages } = (await cluster.summary()) as unknown as RunSummary
  const causes = stages.findLast(({ name }) => name.includes('read'))?.causes ?? []
  return { screen: program.stdout, causes, codes: causes.map(({ code }) => code) }
}

function mostAtOnce(reads: readonly Read[]): number {
  const openAt = (time: number): number => reads.filter((one) => one.arrivedAt <= time && time < one.answeredAt).length
  return Math.max(...reads.map(({ arrivedAt }) => openAt(arrivedAt)))
}

const slowIf =
  (pattern: RegExp) =>
  (file: string): number =>
    pattern.test(file) ? 300 : 50

describe.runIf(isRoot && existsSync('/dev/fuse'))('on a mount', () => {
  it('one slow file among four is named, with the rate while all jobs were working', async () => {
    const { folder, reads } = await mountWith(slowIf(/00000002/))
    const { screen, causes } = await load(`${folder} randread --jobs 4 --depth 1 ${ONCE}`)

    expect(screen).toMatch(/4 jobs ended at different times, .*; while all were working, they reached [\d.]+ ops\/s/)
    expect(screen).toContain(`the slowest file was ${folder}/${reads.at(-1)?.file}`)
    expect(reads.at(-1)?.file).toContain('00000002')
    expect(screen).not.toMatch(/more jobs|depth was not reached/)

    const ends = [...Map.groupBy(reads, ({ file }) => file).values()].map((own) => own.at(-1)?.answeredAt ?? 0)
    const firstEnd = Math.min(...ends)
    const seconds = (firstEnd - (reads[0]?.arrivedAt ?? 0)) / 1000
    const inLog = reads.filter(({ answeredAt }) => answeredAt <= firstEnd).length / seconds
    const told = causes.find(({ code }) => code === 'JOBS_ENDED_APART')?.values.opsPerSecond
    expect(Math.abs(Number(told) / inLog - 1)).toBeLessThan(0.25)
  })

  it('one slow target among three has the slowest file', async () => {
    const { folder } = await mountWith(slowIf(/^slow\//))
    const targets = ['a', 'slow', 'c'].map((name) => path.join(folder, name))
    for (const target of targets) await mkdir(target)

    const { screen } = await load(`${targets.join(' ')} randread --jobs 1 ${ONCE}`)
    expect(screen).toContain(`the slowest file was ${folder}/slow/`)
    expect(screen).not.toContain('more jobs')
  })

  it('a slow job with several files and a deep queue is named by its files', async () => {
    const { folder } = await mountWith(slowIf(/0000000[23]/))
    const { screen } = await load(`${folder} read --count 6 --jobs 3 --depth 2 ${ONCE}`)
    expect(screen).toMatch(/the slowest job had \S+00000002.dat and \S+00000003.dat$/m)
    expect(screen).not.toContain('more jobs')
  })

  it('buffered lanes that end at different times are told too', async () => {
    const { folder } = await mountWith(slowIf(/00000001/))
    const { screen } = await load(`file://${folder} randread --count 2 --concurrency 2 ${ONCE}`)
    expect(screen).toMatch(/2 lanes ended at different times.*the slowest file was \S+00000001.dat/)
  })

  it('agents share one line, and each step of a sweep has its own', async () => {
    const { folder } = await mountWith(slowIf(/0000000[01]/))
    const { screen } = await load(`${folder} randread --agents 2 --jobs 2 --depth 1,2 ${ONCE}`)
    const lines = screen.match(/^.*ended at different times, .*$/gm)
    expect(lines, screen).toEqual(Array(2).fill(expect.stringMatching(/agent-\d: 2 jobs .*; likewise agent-\d/)))
  })

  it('a job that has more files than the others is not called slow', async () => {
    const { folder } = await mountWith(() => 100)
    const { screen } = await load(`${folder} randread --count 3 --jobs 2 --depth 1 ${ONCE}`)
    expect(screen).toMatch(/2 jobs ended at different times.*the last job had more work: \S+ and \S+$/m)
    expect(screen).not.toContain('slowest')
  })

  it('jobs end together if all files are slow, or if a time limit ends them', async () => {
    const even = await mountWith(() => 200)
    expect((await load(`${even.folder} randread --jobs 4 ${ONCE}`)).codes).not.toContain('JOBS_ENDED_APART')

    const uneven = await mountWith((file) => (file.includes('00000001') ? 3000 : 20))
    const timed = await load(`${uneven.folder} randread --jobs 2 --size 160k --block-size 8k --duration 1s`)
    expect(timed.codes).not.toContain('JOBS_ENDED_APART')
  })

  it('more jobs are not advised if the lanes of a job only wait for its last block', async () => {
    const { folder } = await mountWith((_, block) => (block === 19 ? 4000 : 20))
    const { screen } = await load(`${folder} read --jobs 1 --depth 4 ${ONCE}`)
    expect(screen).toContain('the depth was not reached')
    expect(screen).not.toContain('more jobs')
  })

  it('more jobs keep more in flight on a file system that takes one request of a job at a time', async () => {
    const onBlockingMount = async (flags: string) => {
      const folder = tempFolder()
      const script = path.join(import.meta.dirname ?? '', '../io/engine/slow-mount.ts')
      const server = spawn(process.execPath, [script, folder], { stdio: ['pipe', 'pipe', 'inherit'] })
      const ended = once(server, 'exit')
      onCleanup(async () => {
        server.stdin.end()
        await ended
      })
      await once(server.stdout, 'data')
      const told = await load(`${folder} randread --existing --duration 2s ${flags}`)
      server.stdin.end()
      const [most] = await once(server.stdout, 'data')
      return { ...told, mostAtOnce: Number(most) }
    }

    const deep = await onBlockingMount('--jobs 1 --depth 8')
    expect(deep.mostAtOnce).toBe(1)
    expect(deep.codes).toContain('DEPTH_NOT_REACHED')
    // Other suites may saturate the CPUs.
    expect(deep.screen.includes('more jobs')).toBe(!deep.codes.some((code) => code.startsWith('CPU_')))

    const wide = await onBlockingMount('--jobs 8 --depth 1')
    expect(wide.mostAtOnce).toBe(8)
    expect(wide.screen).not.toContain('more jobs')
  })

  it('an agent without its C module says that it lacks AIO, but not at a depth of 1', async () => {
    const { folder } = await mountWith(() => 20)
    const options = { env: { NODE_OPTIONS: '--no-addons' } }
    const deep = await load(`${folder} read --jobs 1 --depth 4 ${ONCE}`, options)
    expect(deep.screen).toContain('could use neither Linux AIO nor io_uring')

    const flat = await load(`${folder} read --jobs 2 --depth 1 ${ONCE}`, options)
    expect(flat.screen).not.toContain('neither Linux AIO')
  })

  it('buffered I/O gets a note on the page cache, and direct I/O gives the storage the depth of the line', async () => {
    const { folder, reads } = await mountWith(() => 100)
    const flags = `read --jobs 1 --depth 4 ${ONCE}`
    expect((await load(`file://${folder} ${flags}`)).screen).toContain('the depth went to the page cache')

    reads.length = 0
    expect((await load(`${folder} ${flags}`)).screen).not.toMatch(/the depth (went|was not|may not)/)
    expect(mostAtOnce(reads)).toBe(4)
  })
})
