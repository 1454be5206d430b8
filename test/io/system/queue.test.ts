/** Single operations on files: the threads of the C module and workers on `node:fs` give the same answers. */

import { execFileSync } from 'node:child_process'
import {
  linkSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { describe, expect, it } from 'vitest'
import { ContentPool, contentKey } from '../../../src/io/contents/content.ts'
import { errorOf } from '../../../src/io/lanes/request-errors.ts'
import { FileStore } from '../../../src/io/stores/file.ts'
import { Folders } from '../../../src/io/stores/folders.ts'
import { Operation, type Step } from '../../../src/io/stores/operation.ts'
import { native, openLanes } from '../../../src/io/system/native.ts'
import type { LaneThreads } from '../../../src/io/system/queue.ts'
import { HALT, REQUEST, RESULT } from '../../../src/io/system/queue-layout.ts'
import { openWorkers } from '../../../src/io/system/queue-workers.ts'
import { codeOf } from '../../../src/shared/io-errors.ts'
import { allowing, onCleanup, RANDOM, tempFolder } from '../helpers.ts'

const SIZES = { lanes: 1, queueLength: 16, files: 8, rings: [], hasFillers: false, transferBytes: 1 << 20 } as const
const IMPLEMENTATIONS = [['the C module', openLanes] as const, ['workers', openWorkers] as const]

type Asked = Partial<Pick<Operation, 'size' | 'range' | 'pick' | 'keeps' | 'verifies'>> & { readonly known?: number }

/** Performs operations in a folder, one at a time. The answer is a number, 'kept', or the code of an error. */
function worker(open: typeof openLanes, scheme = 'file') {
  const folder = tempFolder()
  const threads: LaneThreads = open(SIZES)
  const folders = new Folders(allowing(folder), 8)
  const store = new FileStore(`${scheme}://${folder}/`, folders)
  const [queue] = threads.queues
  if (queue === undefined) throw new Error('There is no queue')
  onCleanup(() => {
    threads.close()
    folders.close()
  })
  let written = 0
  queue.begin(performance.now(), { measuredFrom: 0, deadline: Number.POSITIVE_INFINITY })
  const ask = (step: Step, name: string, asked: Asked = {}): number | string => {
    const op = new Operation()
    const cut = name.lastIndexOf('/') + 1
    op.ref.name(name.slice(0, cut), name.slice(cut))
    op.ref.size = asked.known ?? -1
    Object.assign(op, { store, step, data: RANDOM, ...asked })
    const slot = written & queue.mask
    try {
      queue.clear(slot, 0, -1)
      store.write(op, queue, slot)
      queue.offer(++written)
      while (queue.finished !== written) threads.poll(1)
      const at = queue.at(slot)
      const result = queue.times[at + REQUEST.RESULT] ?? 0
      if (result < 0) queue.resume(HALT.RUNS, 0)
      if (result === RESULT.KEPT) return 'kept'
      return result < 0 ? codeOf(errorOf(op, result, queue.times[at + REQUEST.DETAIL] ?? 0)) : result
    } catch (error) {
      return codeOf(error)
    } finally {
      store.end(op)
    }
  }
  return { folder, store, ask }
}

describe.skipIf(native() === null).each(IMPLEMENTATIONS)('%s', (_name, open) => {
  it('writes objects that others can verify, whatever their size', () => {
    const { folder, store, ask } = worker(open)
    for (const size of [0, 1, 4096, 100_000, 3_000_001]) {
      expect(ask('put', `size-${size}`, { size })).toBe(size)
      const data = readFileSync(`${folder}/size-${size}`)
      expect(data.length).toBe(size)
      expect(new ContentPool(RANDOM).findWrong(contentKey(store.base, `size-${size}`), 0, data)).toBe(-1)
      expect(ask('get', `size-${size}`, { verifies: true, known: size })).toBe(size)
    }
    expect(ask('put', 'sub/new', { size: 10 })).toBe(10)
  })

  it('keeps objects that have the right size, and replaces others', () => {
    const { folder, ask } = worker(open)
    expect(ask('put', 'a', { size: 5000, keeps: true })).toBe(5000)
    expect(ask('put', 'a', { size: 5000, keeps: true })).toBe('kept')
    expect(ask('put', 'a', { size: 400, keeps: true })).toBe(400)
    expect(statSync(`${folder}/a`).size).toBe(400)
  })

  it('reads ranges of objects whose size is known or not', () => {
    const { folder, ask } = worker(open)
    ask('put', 'a', { size: 10_000 })
    expect(ask('get', 'a', { range: 4000, pick: 0.99, known: 10_000, verifies: true })).toBe(4000)
    expect(ask('get', 'a', { range: 4000, pick: 0.99, verifies: true })).toBe(4000)
    expect(ask('get', 'a', { range: 1 << 20, verifies: true })).toBe(10_000)
    truncateSync(`${folder}/a`, 5000)
    expect(ask('get', 'a', { range: 4000, pick: 0.99, known: 10_000 })).toBe('TRUNCATED')
    expect(ask('get', 'a', { known: 10_000 })).toBe('TRUNCATED')
    truncateSync(`${folder}/a`, 0)
    expect([ask('get', 'a', { range: 4000 }), ask('get', 'a')]).toEqual(['TRUNCATED', 0])
  })

  it('finds wrong contents', () => {
    const { folder, ask } = worker(open)
    ask('put', 'a', { size: 10_000 })
    const data = readFileSync(`${folder}/a`)
    data[9000] = (data[9000] ?? 0) ^ 1
    writeFileSync(`${folder}/a`, data)
    expect([ask('get', 'a', { verifies: true }), ask('get', 'a')]).toEqual(['CORRUPT', 10_000])
    expect(ask('get', 'a', { range: 4096, pick: 0, verifies: true })).toBe(4096)
  })

  it('looks at, counts and removes objects', () => {
    const { folder, ask } = worker(open)
    for (const name of ['a', 'sub/b', 'sub/deep/c', 'sub/deep/naïve 日本']) ask('put', name, { size: 7 })
    expect(readdirSync(`${folder}/sub/deep`).sort()).toEqual(['c', 'naïve 日本'])
    symlinkSync(`${folder}/a`, `${folder}/link`)
    expect([ask('list', ''), ask('list', 'sub/'), ask('stat', 'sub/b')]).toEqual([4, 3, 7])
    expect([ask('rmdir', 'sub/deep/'), ask('delete', 'sub/deep/c'), ask('list', '')]).toEqual(['ENOTEMPTY', 0, 3])
    expect([ask('delete', 'sub/deep/naïve 日本'), ask('rmdir', 'sub/deep/')]).toEqual([0, 0])
    expect([ask('stat', 'nothing'), ask('delete', 'nothing'), ask('list', 'nothing/')]).toEqual(Array(3).fill('ENOENT'))
    rmSync(`${folder}/sub`, { recursive: true })
    expect(ask('list', 'sub/')).toBe('ENOENT')
  })

  it('refuses links, other names of a file, devices and names that lead elsewhere', () => {
    const { folder, ask } = worker(open)
    const other = `${tempFolder()}/precious`
    writeFileSync(other, 'precious')
    symlinkSync(other, `${folder}/link`)
    linkSync(other, `${folder}/hard`)
    execFileSync('mkfifo', [`${folder}/pipe`])
    expect([ask('get', 'link'), ask('put', 'link', { size: 1 }), ask('put', 'hard', { size: 1 })]).toEqual([
      'ELOOP',
      'ELOOP',
      'NOT_ALLOWED',
    ])
    expect(ask('put', 'pipe', { size: 1 })).toMatch(/NOT_ALLOWED|ENXIO/)
    expect([ask('get', 'x'.repeat(256)), ask('get', 'a\0b')]).toEqual(['ENAMETOOLONG', 'EINVAL'])
    expect(readFileSync(other, 'utf8')).toBe('precious')
  })

  it('does the same with O_DIRECT', () => {
    const { folder, ask } = worker(open, 'direct')
    for (const size of [5000, 3_000_001]) {
      expect(ask('put', 'a', { size })).toBe(size)
      expect(statSync(`${folder}/a`).size).toBe(size)
      expect([ask('get', 'a', { verifies: true }), ask('get', 'a', { verifies: true, known: size })]).toEqual([
        size,
        size,
      ])
      expect(ask('get', 'a', { range: 4096, pick: 0.999, verifies: true })).toBe(4096)
    }
  })
})
