/** What a replay in a new folder finds out from its log alone: what must exist, what stays, and who waits for whom. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { courseOfCapture } from '../../../../src/io/kinds/replay/captured/course.ts'
import { Order } from '../../../../src/io/kinds/replay/captured/order.ts'
import { Rehearsal, type Rehearsed } from '../../../../src/io/kinds/replay/captured/rehearsal.ts'
import { ABSENT, type Course, safePath } from '../../../../src/io/kinds/replay/course.ts'
import { courseOfObjects } from '../../../../src/io/kinds/replay/course-of-objects.ts'
import { Rounds } from '../../../../src/io/kinds/replay/rounds.ts'
import { ListedNames } from '../../../../src/io/lanes/load/parts.ts'
import { CAPTURE_HEADER, type CapturedCall } from '../../../../src/work/kinds/replay/captured-rows.ts'

function fileWith(lines: readonly string[]): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-course-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(path.join(folder, 'app.log'), `${lines.join('\n')}\n`)
  return path.join(folder, 'app.log')
}

const TIMES = { thread: 0, pause: 1000, took: 500 }
const captured = (...rows: object[]): string =>
  fileWith([CAPTURE_HEADER, ...rows.map((row) => JSON.stringify({ ...TIMES, ...row }))])

function sizesIn({ log }: Course, sizes: Float64Array): Record<string, number> {
  const names = new ListedNames(log.names)
  return Object.fromEntries([...sizes].flatMap((size, name) => (size === ABSENT ? [] : [[names.pathOf(name), size]])))
}

it.each(['..', '../../etc/passwd', '/etc/passwd', 'a/../../b', 'a//b', './.', 'a\nb', 'a\0b', `${'é'.repeat(200)}/x`])(
  'the name %j stays below its folder',
  (name) => {
    const safe = safePath(name)

    expect(path.resolve('/top', safe)).toBe(`/top/${safe}`)
    expect(safe).not.toMatch(/\p{Cc}/u)
    expect(Math.max(...safe.split('/').map((one) => Buffer.byteLength(one)))).toBeLessThan(256)
  },
)

it.each([1, 2, 3, 7])('%i agents play each object of each copy once', (agents) => {
  const [count, shares] = [5, 4]
  const played = Array.from({ length: agents }, (_, agentIndex) => new Rounds({ count, agentIndex, agents }, shares))
    .flatMap((rounds) => Array.from({ length: shares }, (_, share) => ({ rounds, share })))
    .flatMap(({ rounds, share }) =>
      Array.from({ length: rounds.copiesOf(share) }, (_, round) => rounds.copyOf(share, round) * shares + share),
    )
  expect(played.sort((a, b) => a - b)).toEqual([...Array(count * shares).keys()])
})

describe("a server's log", () => {
  const courseOf = (base: string, ...rows: string[]): Promise<Course> => {
    const timed = rows.map((row, at) => `${row},2027-01-10T12:00:0${at}.5Z`)
    const log = fileWith(['op,file,bytes,start', ...timed])
    return courseOfObjects({ log, speed: 1, from: null, base }, log)
  }

  it('expects the objects that it uses before it puts them', async () => {
    const course = await courseOf(
      's3://bucket/',
      ...['GET,s3://b/read,10', 'GET,s3://b/read,30', 'PUT,s3://b/new,7', 'GET,s3://b/new,7'],
      ...['DELETE,s3://b/old,0', 'PUT,s3://b/read,5'],
    )

    expect(sizesIn(course, course.before)).toEqual({ read: 30, old: 0 })
    expect(sizesIn(course, course.after)).toEqual({ read: 5, new: 7 })
    expect(course.recordedMs).toEqual({ lower: 5000, upper: 5000 })
  })

  it('plays the marker of a folder as an object in it', async () => {
    const line = (operation: string, key: string): string =>
      `79a5 b [10/Jan/2027:12:00:00 +0000] - - - ${operation} ${key} "GET /b?prefix=a/d/ HTTP/1.1" 200 - 0 0`
    const log = fileWith([line('REST.PUT.OBJECT', 'a/d/'), line('REST.GET.BUCKET', '-'), line('REST.PUT.OBJECT', 'c')])
    const course = await courseOfObjects({ log, speed: 1, from: null, base: 'file:///top/' }, log)

    expect([sizesIn(course, course.after), course.folders]).toEqual([{ 'a/d/%': 0, c: 0 }, ['a/d/']])
  })

  it('keeps an object apart from a folder of its name on files', async () => {
    const course = await courseOf('file:///top/', 'PUT,s3://b/a,1', 'PUT,s3://b/a/b,2', 'PUT,s3://b/c,3')
    expect(sizesIn(course, course.after)).toEqual({ 'a%': 1, 'a/b': 2, c: 3 })
  })
})

describe('a captured log', () => {
  const JOURNAL = [
    { op: 'had', file: 'db/main', bytes: 8192 },
    { op: 'open', file: 'db/journal', handle: 0, how: ['write', 'create'] },
    { op: 'write', handle: 0, bytes: 100 },
    { op: 'write', handle: 0, bytes: 20 },
    { op: 'close', handle: 0 },
    { op: 'rename', file: 'db/journal', to: 'db/main' },
  ]

  it('knows the files before and after it, and its time', async () => {
    const course = await courseOfCapture(captured(...JOURNAL), 1)

    expect(sizesIn(course, course.before)).toEqual({ 'db/main': 8192 })
    expect(sizesIn(course, course.after)).toEqual({ 'db/main': 120 })
    expect([course.folders, course.recordedMs, course.log.warnings]).toEqual([['db/'], { lower: 7.5, upper: 7.5 }, []])
    expect((await courseOfCapture(captured(...JOURNAL), null)).recordedMs).toEqual({ lower: 2.5, upper: 2.5 })
  })

  it.each([
    [10, 7.5],
    [200, 8.5],
  ])('with a doubt of %i µs in each call, it may have taken %f ms', async (doubt, upper) => {
    const course = await courseOfCapture(captured(...JOURNAL.map((row) => ({ ...row, doubt }))), 1)
    expect(course.recordedMs).toEqual({ lower: 7.5, upper: expect.closeTo(upper) })
  })

  it('says what it lacks, and what it cannot repeat', async () => {
    const log = captured(...JOURNAL, { op: 'unseen', what: 'mmap' }, { op: 'sync', handle: 9 })
    const { warnings } = (await courseOfCapture(log, 1)).log
    expect(warnings.map(({ code }) => code)).toEqual(['CAPTURE_INCOMPLETE', 'LOG_ROWS_MISSING'])
  })

  it.each([{ op: 'format' }, { op: 'stat', file: 'a', after: [5] }, { op: 'write', handle: 0, bytes: -1 }])(
    'is refused with the number of the line %j',
    async (row) => {
      await expect(courseOfCapture(captured({ op: 'stat', file: 'a' }, row, ...JOURNAL), 1)).rejects.toThrow(
        'app.log:3',
      )
    },
  )

  it('orders the threads on a name that changes, and leaves them free otherwise', () => {
    const calls: Partial<CapturedCall>[] = [
      { thread: 0, op: 'mkdir', file: 'd' },
      { thread: 1, op: 'open', file: 'd/a', handle: 0, how: ['write', 'create'] },
      { thread: 1, op: 'write', handle: 0, bytes: 10 },
      { thread: 2, op: 'stat', file: 'd/a' },
      { thread: 3, op: 'stat', file: 'other' },
      { thread: 0, op: 'rename', file: 'd/a', to: 'b' },
      { thread: 3, op: 'stat', file: 'b' },
    ]
    const [rehearsal, order] = [new Rehearsal(), new Order()]
    const waits = calls.map((one, at) => {
      const call = rehearsal.play({ ...TIMES, ...one } as CapturedCall) as Rehearsed
      const ofOthers = order.waitsOf(call, at, one.thread ?? 0).filter((other) => calls[other]?.thread !== one.thread)
      return [...new Set(ofOthers)].sort()
    })
    expect(waits).toEqual([[], [0], [], [0, 1], [], [1, 2, 3], [5]])
  })
})
