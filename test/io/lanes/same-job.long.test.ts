/** What makes a job as fast as in mdtest: no needless request, and all lanes at work in different folders. `bench/peers` has the rates. */

import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import path from 'node:path'
import process from 'node:process'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { mountRemoteFolder, type Request } from '../../../bench/calibration/storage/remote-folder.ts'
import { JOBS, textsOf } from '../../../bench/peers/jobs.ts'
import type { ExecuteWork, StageResult, StageWork, WorkloadOp } from '../../../src/work/types.ts'
import { onCleanup } from '../../cleanups.ts'
import { cleanup, execute, op, operations, tempFolder } from '../helpers.ts'
import { CHOOSERS } from '../traced-stages.ts'

const canMount = process.getuid?.() === 0 && existsSync('/dev/fuse')
const script = path.join(import.meta.dirname ?? 'test/io/lanes', '../run-stages.ts')
const LANES = 3
/** Of each agent. */
const NAMES = 12

const create = (name: 'put' | 'mkdir', base: string, bytes = 0): ExecuteWork => {
  const size = name === 'put' ? ({ kind: 'fixed', bytes } as const) : null
  return operations([op(name, base, { hasLaneFolders: true, size })], NAMES, { concurrency: LANES })
}
/** A fast lane would make more names than a slow one, so each folder gets a stage of its own. */
const createEvenly = (name: 'put' | 'mkdir', base: string): ExecuteWork[] =>
  Array(LANES).fill({ ...create(name, base), concurrency: 1, opsMax: NAMES / LANES })
const epoch = (name: WorkloadOp['op'], uri: string, more: Partial<ExecuteWork> = {}): ExecuteWork =>
  execute([op(name, uri)], { durationMs: null, isEpoch: true, concurrency: LANES, ...more })

/** Whether it is about a file or folder of an operation. */
const isOnName = (request: Request): boolean => /_d\/obj_/.test(request.path)

/**
 * Answers the first requests of each of these kinds only when `lanes` of them wait. The kernel sends one at a time for each folder, so the
 * test hangs unless all lanes work, each in another folder.
 */
function meetingOf(lanes: number, kinds: readonly string[]): (request: Request) => unknown {
  const meetings = new Map(kinds.map((kind) => [kind, { arrived: 0, ...Promise.withResolvers<void>() }]))
  return (request) => {
    const meeting = isOnName(request) ? meetings.get(request.kind) : undefined
    if (meeting !== undefined && ++meeting.arrived === lanes) meeting.resolve()
    return meeting?.promise
  }
}

it.for(JOBS)('the benchmark finds "$title" and its stages in the guide', (job) => {
  const { commands, plan } = textsOf(job, 5, '/folder')
  expect(commands[0]).toEqual(expect.arrayContaining([...job.programs]))
  for (const { stage } of job.phases) expect(plan).toContain(`name: ${stage}`)
})

describe.skipIf(!canMount).each(CHOOSERS)('chosen by %s (needs root)', (_name, flags) => {
  async function run(agents: string[], wait: (request: Request) => unknown, worksIn: (folder: string) => StageWork[]) {
    const folder = tempFolder()
    const { log, unmount } = await mountRemoteFolder(folder, wait)
    onCleanup(unmount)

    const running = promisify(execFile)(process.execPath, [...flags, script])
    onCleanup(() => void running.child.kill())
    running.child.stdin?.end(JSON.stringify({ folder, agents, works: worksIn(folder) }))
    const results: StageResult[][] = JSON.parse((await running).stdout)

    expect(results.flat().filter(({ reason, errorSamples }) => reason || errorSamples.length > 0)).toEqual([])
    return { folder, log }
  }

  it('each operation makes only the requests that it needs', async () => {
    const { log } = await run(['a'], meetingOf(LANES, ['mkdir', 'create']), (folder) => [
      create('mkdir', `file://${folder}/folders/`),
      epoch('stat', `file://${folder}/folders/*`),
      epoch('rmdir', `file://${folder}/folders/`),
      create('put', `file://${folder}/files/empty/`),
      create('put', `file://${folder}/files/full/`, 4096),
      epoch('stat', `file://${folder}/files/**`),
      epoch('get', `file://${folder}/files/**`),
      epoch('get', `direct://${folder}/files/full/**`),
      // The check of the puts would read some files before the stage.
      epoch('delete', `file://${folder}/files/**`, { checksPuts: false }),
    ])

    const expected = {
      folders: ['lookup mkdir', 'lookup', 'lookup rmdir'],
      'files/empty': ['lookup create', 'lookup', 'lookup open', 'lookup unlink'],
      'files/full': ['lookup create write', 'lookup', 'lookup open read', 'lookup open read', 'lookup unlink'],
    }
    for (const [start, phases] of Object.entries(expected)) {
      const own = log.filter((request) => request.path.startsWith(start))
      const byName = Map.groupBy(own.filter(isOnName), (request) => request.path)
      const histories = [...byName.values()].map((requests) => requests.map(({ kind }) => kind).join(' '))
      expect(histories).toEqual(Array(NAMES).fill(phases.join(' ')))

      const ahead = own.slice(0, own.findIndex(isOnName))
      expect(ahead.filter((request) => request.kind === 'mkdir' && request.path.endsWith('_d'))).toHaveLength(LANES)
    }
  })

  it('all lanes of two agents remove in different folders, also with a shift', async () => {
    const wait = meetingOf(2 * LANES, ['unlink', 'rmdir'])
    const { folder } = await run(['a', 'b'], wait, (folder) => [
      ...createEvenly('mkdir', `file://${folder}/new/`),
      epoch('rmdir', `file://${folder}/new/`),
      ...createEvenly('put', `file://${folder}/new/`),
      epoch('delete', `file://${folder}/new/**`, { shift: 1 }),
    ])
    expect((await readdir(folder, { recursive: true })).filter((name) => name.includes('_d/'))).toEqual([])
  })

  it('lanes help a slow one, renames give all names back, and the cleanup works in all folders at once', async () => {
    const together = meetingOf(LANES, ['rename', 'unlink'])
    const helped = Promise.withResolvers<void>()
    let opens = 0

    // The first get waits for all others, except for one that JavaScript may have given to its lane ahead.
    const wait = (request: Request): unknown => {
      if (request.kind !== 'open' || !isOnName(request)) return together(request)

      if (++opens === NAMES - 1) helped.resolve()
      return opens === 1 ? helped.promise : undefined
    }
    const { folder, log } = await run(['a'], wait, (folder) => [
      ...createEvenly('put', `file://${folder}/new/`),
      epoch('get', `file://${folder}/new/**`),
      epoch('rename', `file://${folder}/new/**`, { concurrency: 5 }),
      cleanup([], { putUris: [`file://${folder}/new/`], concurrency: LANES, checksPuts: false }),
    ])

    const namesOf = (kind: string): string[] =>
      log
        .flatMap((request) => (request.kind === kind && /_d\/obj_[\da-f_]+$/.test(request.path) ? request.path : []))
        .sort()
    for (const kind of ['open', 'rename', 'unlink']) expect(namesOf(kind), kind).toEqual(namesOf('create'))
    expect((await readdir(folder, { recursive: true })).filter((name) => name.includes('obj_'))).toEqual([])
  })
})
